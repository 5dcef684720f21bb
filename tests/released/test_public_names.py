"""These tests check that every public top-level name since release 14.0 still exists, documented or not."""

import pytest

from tests.commands import python
from tests.released import RELEASES
from tests.released.commits import extract_release

PROMISED = RELEASES[RELEASES.index("14.0") :]
INVENTED = """
import os
from app import exported as exported
__all__ = ["listed"]
class Refused: pass
class Class: member = 1
def function(): local = 1
def _private(): pass
FIRST, SECOND = 1, 2
with OldNames(globals()):
    alias = function
if __name__ == "__main__":
    status = 0
"""


def lost_names(*trees):
    process = python("-m", "tests.released.public_names", *trees)
    assert process.returncode == 0, process.stderr
    return process.stdout.splitlines()


def test_no_public_name_of_a_release_is_lost(tmp_path):
    pytest.importorskip("distributed", reason="app.jobs.on_dask needs distributed, of requirements-dev.txt")
    for release in PROMISED:
        (tmp_path / release).mkdir()
        extract_release(release, tmp_path / release, "*.py", ":!tests")
    # This script ended with sys.exit, so no program could import a name from it.
    (tmp_path / "14.0" / "proof" / "cluster" / "uploader.py").unlink()
    lost = lost_names(*(tmp_path / release for release in PROMISED))
    assert not lost, "\n".join(["Keep these names, as app/_old_names.py shows:", *lost])


def test_every_kind_of_public_name_is_missed(tmp_path):
    (tmp_path / "app").mkdir()
    for name, source in {"errors": INVENTED, "gone": "MODULE = 1", "_internal": "NAME = 1"}.items():
        (tmp_path / "app" / f"{name}.py").write_text(source, encoding="utf-8")
    lost = {line.rpartition(".")[2] for line in lost_names(tmp_path)}
    assert lost == {"exported", "listed", "Class", "function", "FIRST", "SECOND", "alias", "MODULE"}
