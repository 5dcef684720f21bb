"""These tests check the output and the exit status of `python -m app.checker`, for any file encoding."""

import io
import itertools
import re
import subprocess
import sys
from dataclasses import replace
from threading import Event
from unittest.mock import MagicMock

import pytest

from app.checker import __main__
from app.checker.check_all_models import GUARANTEES
from app.checker.file_verdict import Assessment
from app.checker.history import History
from tests.app.checker.making import read, write
from tests.conftest import ROOT

WRITTEN = [write("client-1", "v1", 0, 1), write("client-1", "v2", 2, 3)]
HELD = History.of([*WRITTEN, read("client-é", "v2", 4, 5)])
STALE = History.of([*WRITTEN, read("client-2", "v1", 4, 5)])


def judged(text, folder, *options):
    """Write `text` to a history file, run the checker on it, and return the exit status."""
    path = folder / "history.jsonl"
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    return __main__.main([str(path), *options])


@pytest.mark.parametrize(
    ("history", "status", "verdict"),
    [
        (HELD, 0, "VERDICT held: the system behaved like a single copy of the data (3 operations, "),
        (STALE, 1, 'VERDICT violated: not linearizable: client-2 read "v1" at 4.000 s although'),
        (History(), 4, "VERDICT in doubt: nothing was recorded"),
    ],
    ids=["held", "violated", "nothing"],
)
def test_verdict_is_printed_first_and_last_and_sets_the_exit_status(
    history, status, verdict, tmp_path, capsys
):
    assert judged("\n".join(history.lines()), tmp_path) == status
    first, checked, *models, last = capsys.readouterr().out.splitlines()
    assert checked.startswith(f"CHECKED {len(history.operations)} operations")
    assert first == last
    assert first.startswith(verdict)
    named = [re.match(r"(.*?) (?:held|violated|undecided): ", line)[1] for line in models if line[0] != " "]
    assert named == list(GUARANTEES)


@pytest.mark.parametrize(
    ("change", "status"),
    [
        ({}, 0),
        ({"version": None}, 1),
        ({"version": (18, "client-1")}, 1),
        ({"key": "x"}, 1),
        ({"value": 7}, 1),
        ({"returned_ns": 5}, 1),
    ],
    ids=str,
)
def test_only_the_easy_demo_of_release_10_1_may_read_an_unwritten_value(change, status, tmp_path):
    first = replace(read("replica-1", 1024, 0, 0, version=(18, "")), key="full/chunk_size")
    assert judged(replace(first, **change).to_json(), tmp_path) == status


@pytest.mark.parametrize("on_a_terminal", [False, True])
def test_verdict_is_printed_before_the_models_which_have_a_time_limit(on_a_terminal, tmp_path, monkeypatch):
    screen, seen = io.BytesIO(), list[bytes]()

    def never(_):
        seen.append(screen.getvalue())
        return iter(Event().wait, None)

    monkeypatch.setattr(Assessment, "findings", never)
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(screen, "utf-8"))
    monkeypatch.setattr(sys.stdout, "isatty", lambda: on_a_terminal)
    assert judged("\n".join(STALE.lines()), tmp_path, "--limit-s=0") == 1
    first, checked, *models = screen.getvalue().decode().splitlines()
    assert first.startswith("VERDICT violated: ")
    assert seen == [f"{first}\n{checked}\n".encode()]
    undecided = [
        f"{name} undecided: no result within 0 s (raise --limit-s to wait longer)" for name in GUARANTEES
    ]
    undecided[0] = first.replace("VERDICT violated: not linearizable", "linearizable violated")
    assert models == undecided + [first] * (not on_a_terminal)


def test_keyboard_interrupt_exits_with_status_130(tmp_path, monkeypatch):
    monkeypatch.setattr(Assessment, "findings", MagicMock(side_effect=KeyboardInterrupt))
    assert judged("\n".join(HELD.lines()), tmp_path) == 130


@pytest.mark.parametrize("history", [HELD, History.of([WRITTEN[0], write("client-1", "v1", 2, 3)])])
def test_a_closed_pipe_causes_no_traceback(history, tmp_path):
    (tmp_path / "history.jsonl").write_text("\n".join(history.lines()), encoding="utf-8")
    command = [sys.executable, "-m", "app.checker", str(tmp_path / "history.jsonl")]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout
        assert process.stderr
        process.stdout.close()
        assert process.stderr.read() == b""
    assert process.returncode == 0


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"])
@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
def test_windows_encodings_and_line_endings_are_accepted(encoding, line_end, tmp_path):
    assert judged(line_end.join(HELD.lines()).encode(encoding), tmp_path) == 0


def test_the_order_of_the_lines_changes_nothing(tmp_path, capsys):
    """Two reads begin in the same clock tick. Only the other models need to know which came first."""
    tied = [WRITTEN[0], read("client-2", "v1", 5, 9), read("client-2", "v1", 5, 5)]
    outputs = set()
    for order in itertools.permutations(tied):
        assert judged("\n".join(operation.to_json() for operation in order), tmp_path) == 0
        outputs.add(capsys.readouterr().out)
    assert len(outputs) == 1


@pytest.mark.parametrize("text", [b"\xe9", b"[1]", b"{}"])
def test_unreadable_input_prints_one_line_and_exits_with_status_2(text, tmp_path, capsys):
    assert judged(text, tmp_path) == 2
    printed = capsys.readouterr()
    assert printed.out == ""
    assert printed.err.startswith("checker: ")
    assert printed.err.count("\n") == 1


def test_missing_file_is_named_in_the_error(tmp_path, capsys):
    assert __main__.main([str(tmp_path / "none.jsonl")]) == 2
    assert "none.jsonl: No such file" in capsys.readouterr().err
