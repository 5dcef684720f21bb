"""These tests follow docs/tutorial.md. tests/docs checks that its samples of output are up to date."""

import re

import pytest

from tests.commands import ROOT, python
from tests.docs.pages import blocks

PAGE = "docs/tutorial.md"
SCRIPT = "demo_hard_quorum.py"
EDITS = [block.text for block in blocks(PAGE) if block.kind == "diff"]
TEXTS = [block.text.strip() for block in blocks(PAGE) if block.kind == "text"]
# The lines that the page tells the reader to type after step 4, in order.
TYPED = [text for text in TEXTS if text.startswith(("new ", "save ", "compare "))]
# What a reader may type to solve each task, with only the moves that the page has taught.
SOLUTIONS = {
    "new quorum initial=green r=1 w=1": ["A writes blue via 1", "B reads via 3"],
    "new quorum initial=green patch=no_write_back": [
        "A writes blue", "A <-> 2 3", "A <-> 3", "B reads via 3 1", "B reads via 1 2",
    ],
    "new quorum initial=green": [
        "A writes blue", "A <-> 2 3", "A <-> 3", "B reads", "B <-> 3 1",
        "crash 1", "drop A 2", "time out A", "run B",
    ],
}  # fmt: skip


def edited_script(diff, folder):
    """Write the script into a folder, with the edit that one of the page's diff blocks shows."""
    source = (ROOT / SCRIPT).read_text(encoding="utf-8")
    old, new = ("".join(f"{line[1:]}\n" for line in diff.splitlines() if line[0] == sign) for sign in "-+")
    assert source.count(old) == 1
    (folder / SCRIPT).write_text(source.replace(old, new), encoding="utf-8")
    return folder / SCRIPT


@pytest.mark.parametrize(("number", "verdict"), [(0, "violated"), (1, "violated"), (2, "held")])
def test_an_edit_gives_the_verdict_that_the_page_states(number, verdict, tmp_path):
    script = edited_script(EDITS[number], tmp_path)
    process = python("-m", "lab", "run", "--simulated", "--seed", "5", "--", script)
    assert f"VERDICT {verdict}" in process.stdout, process.stdout + process.stderr


@pytest.fixture(scope="module")
def game(tmp_path_factory):
    """Type the whole game of steps 4 to 6. Return the process, and the file that it has saved."""
    saved = tmp_path_factory.mktemp("tutorial") / "attack.txt"
    lines = [
        "",
        *(move for text in TEXTS for move in re.findall(r"^\d> (.+)", text, re.M)),
        "B reads via 2 3",
    ]
    for line in TYPED:
        lines += [line.replace("attack.txt", str(saved)), *SOLUTIONS.get(line, ())]
    return python("-m", "lab", "play", input="\n".join([*lines, "quit"])), saved


def test_the_reader_wins_each_task_and_then_fails_to_break_the_full_version(game):
    process, _ = game
    assert SOLUTIONS.keys() <= set(TYPED)
    assert process.stdout.count("You broke it") == 2, process.stdout + process.stderr
    assert (process.returncode, process.stdout.splitlines()[-1].split(":")[0]) == (0, "VERDICT held")


def test_the_comparison_shows_the_write_back(game):
    assert re.search(r"only with the correct version:\n +B -> \d: store blue", game[0].stdout)


def test_the_saved_attack_can_be_played_again(game):
    assert python("-m", "lab", "play", game[1]).returncode == 1
