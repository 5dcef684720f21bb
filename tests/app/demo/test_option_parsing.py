"""These tests check a demo's command line: usage errors, the order of the help, and the defaults."""

import re

import pytest

from app.demo.options import parse

# Invalid arguments, each with the texts that its error line must contain.
REFUSED = [
    (["--frobnicate"], ["--frobnicate"]),
    (["--proto", "full"], ["--proto"]),  # no abbreviations
    (["now"], ["now"]),
    (["--protocol", "raft"], ["raft"]),
    (["--participants", "everybody"], ["everybody"]),
    (["--seed", "lucky"], ["--seed", "lucky"]),
    (["--seed"], ["--seed"]),
    (["--operations", "0"], ["--operations"]),
    (["--operations", "1000001"], ["--operations"]),
    (["--operations", "1.5"], ["--operations"]),
    (["--clients", "0"], ["--clients"]),
    (["--clients", "65"], ["--clients: '65'", "1 to 64"]),
    (["--faults", "earthquake"], ["earthquake"]),
    (["--ack-timeout-s", "0"], ["--ack-timeout-s"]),
    (["--ack-timeout-s", "nan"], ["--ack-timeout-s"]),
    (["--ack-timeout-s", "inf"], ["--ack-timeout-s"]),
    (["--session-timeout-s", "0.5"], ["--session-timeout-s"]),
    (["--simulated", "--participants", "pods"], ["--simulated"]),
    (["--history", "-", "--json"], ["--json"]),
    (["--w", "0"], ["w=0", "n=5", "choose 1 to 5"]),
    (["--w", "0", "--weak"], ["w=0"]),
    (["--r", "6", "--n", "5"], ["r=6"]),
    (["--n", "0", "--weak"], ["n=0"]),
    (["--n", "52", "--w", "50", "--r", "50"], ["n=52", "choose 1 to 51"]),
    (["--r", "2", "--w", "3"], ["r=2 + w=3 is not greater than n=5", "--weak"]),
    (["--live", "nonsense"], ["--live", "'nonsense' is not KEY=VALUE", "chunk_size=2048"]),
    (["--live", "=5"], ["--live", "'=5' is not KEY=VALUE"]),
    (["--live", "chunk_size=5", "--history", "h.jsonl"], ["--live", "--history"]),
    (["--live", "chunk_size=5", "--timeline", "t.html"], ["--live", "--timeline"]),
    (["--timeline", "-"], ["--timeline", "file name"]),
    (["--timeline", "same", "--history", "same"], ["--history and --timeline", "two file names"]),
    (["--watch", "5", "--n", "3"], ["--watch needs"]),
    (["--watch", "5", "--protocol", "notes"], ["--watch needs"]),
]

ADVANCED = ("history", "operations", "clients", "faults", "ack-timeout-s", "session-timeout-s", "no-color")


def parsed(*argv, quorum=True):
    """Parse as the hard demo, which alone has ``--watch``, or as the easy one, which alone has ``--live``."""
    return parse(list(argv), program="demo.py", claim="A claim.", quorum=quorum, live="--live" in argv)


@pytest.mark.parametrize(("argv", "said"), REFUSED, ids=lambda part: " ".join(part))
def test_bad_usage_prints_one_line_and_exits_with_status_2(argv, said, capsys):
    with pytest.raises(SystemExit) as raised:
        parsed(*argv)
    printed = capsys.readouterr()
    assert raised.value.code == 2
    assert printed.out == ""
    assert printed.err.count("\n") == 1
    assert printed.err.startswith("demo.py: ")
    assert "--help lists the options" in printed.err
    assert [words for words in said if words not in printed.err] == []


def test_only_the_quorum_demo_accepts_quorum_options(capsys):
    with pytest.raises(SystemExit) as raised:
        parsed("--w", "3", quorum=False)
    assert raised.value.code == 2
    assert capsys.readouterr().err.count("\n") == 1


def test_help_lists_the_basic_options_first(capsys):
    with pytest.raises(SystemExit) as raised:
        parsed("--help")
    assert raised.value.code == 0
    first, advanced = capsys.readouterr().out.split("Advanced:")
    listed = re.findall(r"^  (?:-h, )?(--[a-z-]+)", first, re.MULTILINE)
    assert [name for name in listed if name != "--help"] == [
        "--step", "--protocol", "--participants", "--seed", "--json",
    ]  # fmt: skip
    assert [option for option in ADVANCED if f"--{option}" not in advanced] == []


def test_the_defaults_are_both_protocols_and_a_short_seed():
    options = parsed()
    assert options.shows == ("notes", "full")
    assert 0 <= options.seed < 10_000
    assert (options.quorum.n, options.quorum.w, options.quorum.r) == (5, 3, 3)
    assert parsed("--protocol", "notes", "--seed", "0").shows == ("notes",)
    assert parsed("--protocol", "full", "--seed", "0").seed == 0
    assert parsed("--r", "2", "--w", "3", "--weak").quorum.weak
