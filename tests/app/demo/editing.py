"""These helpers write edited copies of the tours, as a student would."""

from app.project.protocols import PROTOCOLS
from tests.app.demo.playing import ROOT


def tour_source(demo):
    (file,) = (each.tour for each in PROTOCOLS.values() if each.demo == demo)
    return (ROOT / file).read_text(encoding="utf-8")


def edited_tour(folder, demo, old, new):
    """Write a program that runs a tour with one text replaced, and return its path."""
    source = tour_source(demo)
    assert source.count(old) == 1
    program = folder / "demo_edited.py"
    program.write_text(source.replace(old, new), encoding="utf-8")
    return str(program)
