"""These tests check ``python -m lab play``: its exit statuses, its options and its prompt."""

import io
import os
import subprocess
import sys
from unittest.mock import Mock

import pytest

from app.trace.reader import load_trace
from app.viewer import replay_data
from lab.commands.teaching_kit import play_main
from lab.scenarios import Scenario
from tests.commands import ROOT
from tests.homework import register_answers

EXERCISES = ROOT / "docs" / "exercises"


@pytest.fixture
def play(monkeypatch, capsys, tmp_path):
    """Provide a function that runs the command in a temporary folder, and returns its status and output."""
    monkeypatch.chdir(tmp_path)

    def run(*arguments, typed=""):
        monkeypatch.setattr(sys, "stdin", io.StringIO(typed))
        try:
            status = play_main([*map(str, arguments)], "play")
        except SystemExit as ending:
            status = ending.code
        return status, "".join(capsys.readouterr())

    return run


@pytest.mark.parametrize(
    ("text", "status", "verdict"),
    [
        ("quorum\nA writes blue via all", 0, "held"),
        ("quorum r=1 w=1\nA writes blue via 1\nB reads via 2", 1, "violated"),
        ("eventual\nA sets colour=blue", 4, "in doubt"),
    ],
)
def test_a_file_ends_with_a_verdict_and_its_status(text, status, verdict, play, tmp_path):
    (tmp_path / "moves.txt").write_text(text, encoding="utf-8")
    found, output = play("moves.txt")
    assert (found, output.splitlines()[-1].partition(":")[0]) == (status, f"VERDICT {verdict}")


@pytest.mark.parametrize(
    "arguments",
    [
        ("missing.txt",),
        (".",),
        ("bad.txt",),
        ("good.txt", "--variant", "nothing"),
        ("good.txt", "--compare", "ack_first"),
        ("good.txt", "--solution", "missing.py"),
        ("good.txt", "--timeline", "good.txt"),
        ("good.txt", "--trace", "no/folder/trace.jsonl"),
    ],
    ids=" ".join,
)
def test_bad_input_gives_status_2_and_no_verdict(arguments, play, tmp_path):
    (tmp_path / "good.txt").write_text("quorum\nB reads", encoding="utf-8")
    (tmp_path / "bad.txt").write_text("quorum\nB -> 1", encoding="utf-8")
    status, output = play(*arguments)
    assert (status, "VERDICT" in output) == (2, False)


@pytest.mark.parametrize("name", ["no_write_back", "no_epoch_check", "naive_pair", "blind_publisher"])
def test_the_replay_ends_with_the_verdict_of_the_game(name, play, tmp_path):
    _, output = play(EXERCISES / f"{name}.txt", "--trace", "trace.jsonl", "--timeline", "page.html")
    trace = load_trace(tmp_path / "trace.jsonl")
    assert [event for event in trace.events if event["kind"] == "gap"] == []
    assert replay_data(trace)["scenes"][-1]["verdict"]["outcome"] == "violated"
    assert (tmp_path / "page.html").stat().st_size
    assert output.splitlines()[-1] == play(EXERCISES / f"{name}.txt")[1].splitlines()[-1]


def test_a_trace_quotes_the_patched_code(play, tmp_path):
    play(EXERCISES / "blind_publisher.txt", "--trace", "trace.jsonl")
    lines = [
        event["text"] for event in load_trace(tmp_path / "trace.jsonl").events if event["kind"] == "code"
    ]
    assert any("set_async(paths.CONFIG, data)" in line for line in lines)


@pytest.mark.parametrize(
    ("name", "variant", "sentence"),
    [
        ("no_write_back", "full", "first differ in move 4"),
        ("naive_causal", "full", "first differ in move 4"),
        ("naive_pair", "full", "first differ in move 2"),
        ("naive_quorum", "full", "first differ in move 2"),
        ("naive_eventual", "full", "first differ in move 2"),
        ("clients_id", "full", "first differ in move 6"),
        ("no_write_back", "no_write_back", "already runs no_write_back"),
    ],
)
def test_a_comparison_names_the_first_move_that_differs(name, variant, sentence, play):
    status, output = play(EXERCISES / f"{name}.txt", "--compare", variant)
    assert (status, sentence in output) == (1, True), output


def test_a_comparison_does_not_blame_the_full_version_for_small_quorums(play):
    _, output = play(typed="quorum initial=green r=1 w=1\nA writes blue via 1\nB reads via 2\ncompare full\n")
    assert "keeps the other options of the first line" in output
    assert "the verdict with the correct version is violated" not in output


def test_a_comparison_says_when_two_variants_do_the_same(play):
    _, output = play(typed="quorum patch=no_write_back\nA writes blue\ncompare full\n")
    assert "no_write_back and the correct version do the same in every move" in output


@pytest.mark.parametrize(
    "typed",
    [
        "causal only=monotonic-reads\nA writes blue at 1\nrun\nA reads at 2",
        "quorum naive initial=green r=3\nB reads via all",
        "pair naive\nP writes blue via zk",
    ],
)
def test_a_comparison_ignores_what_two_variants_only_print_differently(typed, play):
    assert "do the same in every move" in play(typed=f"{typed}\ncompare full\n")[1]


@pytest.mark.parametrize(("move", "is_listed"), [("B writes blue at 2", False), ("2 -> 1", True)])
def test_the_possible_moves_do_not_bury_the_reason_for_a_refused_operation(move, is_listed, play, tmp_path):
    (tmp_path / "moves.txt").write_text(f"causal\nA writes blue at 1\n{move}", encoding="utf-8")
    status, output = play("moves.txt")
    assert (status, "possible moves" in output) == (2, is_listed)


def test_ctrl_c_at_the_prompt_keeps_the_game(monkeypatch):
    typed = ["causal naive", "A writes blue at 1", KeyboardInterrupt, "A reads at 2", "quit"]
    monkeypatch.setattr(sys, "stdin", Mock(isatty=lambda: True))
    monkeypatch.setattr("builtins.input", Mock(side_effect=typed))
    assert play_main([], "play") == 1


def test_a_value_that_a_crashed_backup_has_lost_is_found_missing_by_a_check(play):
    _, output = play(typed="pair naive\nP writes blue\nrun\ncrash B\n")
    assert "yet a check of B found nothing there in move 3" in output


def test_a_game_with_a_solution_introduces_the_initial_write(play, tmp_path):
    (tmp_path / "mine.py").write_text(register_answers.RIGHT, encoding="utf-8")
    _, output = play("--solution", "mine.py", typed="quorum initial=green\n")
    assert "a client named init" in output


def test_a_solutions_own_format_is_shown_with_the_znode_version(play, tmp_path):
    (tmp_path / "mine.py").write_text(register_answers.RIGHT, encoding="utf-8")
    _, output = play("--solution", "mine.py", typed="quorum initial=green\n")
    assert "(znode version 1)" in output


def test_save_writes_the_moves_that_were_not_undone(play, tmp_path):
    play(typed="pair\nP writes blue\ncrash B\nundo\nhelp\nmoves\nP->zk\nsave mine.txt\n")
    saved = Scenario.read(tmp_path / "mine.txt")
    assert (saved.first_line, saved.moves) == ("pair", ["P writes blue", "P -> zk"])


def test_save_does_not_overwrite_another_file(play, tmp_path):
    (tmp_path / "notes.txt").write_text("mine", encoding="utf-8")
    assert play(typed="\nsave notes.txt\n")[0] == 2
    assert (tmp_path / "notes.txt").read_text(encoding="utf-8") == "mine"


def test_a_file_can_be_continued_at_the_prompt(play):
    status, _ = play(EXERCISES / "no_write_back.txt", "--interactive", typed="undo\nB reads via 1 3\n")
    assert status == 0


def test_a_terminal_completes_moves_and_survives_a_mistake():
    pty = pytest.importorskip("pty")
    pytest.importorskip("readline")
    ours, theirs = pty.openpty()
    command = [sys.executable, "-m", "lab.scenarios"]
    with subprocess.Popen(command, cwd=ROOT, stdin=theirs, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        try:
            seen = b""
            for prompt, keys in ((b"protocol> ", b"\n"), (b"1> ", b"nonsense\n"), (b"1> ", b"A w\t\n")):
                while not seen.endswith(prompt):
                    seen += os.read(ours, 4096)
                os.write(ours, keys)
                seen = b""
            while not seen.endswith((b"1> ", b"2> ")):
                seen += os.read(ours, 4096)
            assert b"A -> 1: what do you have?" in seen
        finally:
            process.kill()
            os.close(ours)
