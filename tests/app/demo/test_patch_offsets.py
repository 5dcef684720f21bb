"""This test checks the line numbers of the exercises' patches. An offset leaves a .orig file."""

import re

import pytest

from tests.conftest import ROOT

PATCHES = sorted((ROOT / "docs" / "exercises").glob("*.patch"))


@pytest.mark.parametrize("patch", PATCHES, ids=lambda patch: patch.stem)
def test_each_hunk_names_the_line_at_which_it_applies(patch):
    header, *hunks = re.split(r"^@@ -", patch.read_text(encoding="utf-8"), flags=re.M)
    source = (ROOT / re.search(r"^--- a/(\S+)", header, flags=re.M)[1]).read_text(encoding="utf-8")
    assert hunks
    for hunk in hunks:
        numbers, *lines = hunk.splitlines()
        old = "".join(f"{line[1:]}\n" for line in lines if not line.startswith("+"))
        line = source[: source.index(old)].count("\n") + 1
        assert int(numbers.partition(",")[0]) == line, "out of date: run `python -m docs.generate.diffs`"
