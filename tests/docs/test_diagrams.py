"""These tests check that Mermaid diagrams use only simple syntax and declare their participants."""

import re

import pytest

from tests.conftest import ROOT
from tests.docs.pages import DOCS, blocks

DIAGRAMS = [
    block
    for page in sorted(DOCS.rglob("*.md"))
    for block in blocks(str(page.relative_to(ROOT)))
    if block.kind == "mermaid"
]
_PARTICIPANT = re.compile(r"participant (\w+)(?: as (.+))?")
_MESSAGE = re.compile(r"(\w+)(?:->>|-->>|-x|--x)(\w+): (.+)")
_NOTE = re.compile(r"Note (?:over (\w+)(?:,(\w+))?|(?:left|right) of (\w+)): (.+)")
# Mermaid reads these as the end of a statement, an entity or a comment.
_FORBIDDEN = re.compile(r"[;#]|%%")


def faults(diagram):
    """Return the lines of a diagram that are outside the accepted syntax or use an undeclared name."""
    first, *lines = diagram.splitlines()
    found = [] if first == "sequenceDiagram" else [first]
    known = set()
    for line in (raw.strip() for raw in lines):
        if introduced := _PARTICIPANT.fullmatch(line):
            known.add(introduced[1])
            continue
        statement = _MESSAGE.fullmatch(line) or _NOTE.fullmatch(line)
        speakers = {name for name in (statement.groups()[:-1] if statement else ()) if name}
        if statement is None or _FORBIDDEN.search(line) or not speakers <= known:
            found.append(line)
    return found


def test_each_protocol_has_diagrams_of_a_good_run_and_a_violation():
    for page in ("eventual", "primary-backup", "quorum"):
        headings = [block.heading for block in DIAGRAMS if block.page == f"docs/protocols/{page}.md"]
        assert headings[:2] == ["The good run", "The notes' break"]


@pytest.mark.parametrize("diagram", DIAGRAMS, ids=lambda block: f"{block.page}: {block.heading}")
def test_a_diagram_has_valid_syntax(diagram):
    assert faults(diagram.text) == []


@pytest.mark.parametrize(
    "line", ["A->>C: who is C?", "A->B: one arrow", "A->>B: a; b", "A->>B:", "Note over A: 50 #percent"]
)
def test_an_invalid_diagram_line_is_detected(line):
    assert faults(f"sequenceDiagram\nparticipant A\nparticipant B\n{line}") == [line]
