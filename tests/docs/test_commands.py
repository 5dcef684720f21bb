"""These tests check every command in the docs against its parser, and run the demos among them.

The commands for a cluster are tested in tests/k8s, and those of the tutorial and the exercises are run by
their own tests.
"""

import importlib.util
import re
import shlex
from itertools import takewhile

import pytest

from docs.generate import outputs
from docs.generate.parsers import actions, command_names, demo_parser, module_parser, subcommands
from lab.demos import DEMOS
from lab.kubernetes import deploy
from tests.commands import ended, surroundings
from tests.conftest import ROOT
from tests.docs.pages import PAGES, commands, prose, typed

MAKEFILE = (ROOT / "Makefile").read_text(encoding="utf-8")
PYTHON = r"(?:\.venv/bin/)?python3?"
INLINE = re.compile(rf"`((?:make|kubectl|docker|minikube|eval|k8s-zk-template|{PYTHON}) [^`\n]+)`")
PRINTED = re.findall(r"^  (kubectl .*)$", deploy.DEPLOYED_MESSAGE, flags=re.M)  # by `make deploy`
# The changelog describes earlier releases too, so its commands need not exist.
CURRENT_PAGES = [page for page in PAGES if page != "CHANGELOG.md"]
IN_BLOCKS = {line for page in CURRENT_PAGES for line in commands(page)}
ALL = sorted(
    {*PRINTED, *IN_BLOCKS, *(line for page in CURRENT_PAGES for line in INLINE.findall(prose(page)))}
)
CLUSTER = [line for line in ALL if line.split()[0] in ("kubectl", "docker", "minikube", "eval", "kind")]
OURS = [line for line in ALL if re.match(rf"(?:[A-Z_]+=\S+ )*(?:make|k8s-zk-template|{PYTHON}) ", line)]
SCRIPTS = {script: name for name, script in DEMOS.items()}
WITH_WORDS = ("demo", "tour", "homework", "play", "test")
WITH_PARSER = ("lab", "proof", "homework", "app.checker", "app.viewer")


def is_placeholder(word):
    return bool(re.fullmatch(r"[A-Z][A-Z_]*(\.\w+|\.\.\.)?|\.\.\.", word))


def python_arguments(line):
    """Return the arguments with which a command runs Python, or [] for a make target that does not."""
    words = takewhile(lambda word: word not in ("|", ">", "2>&1", "<", "&", "&&"), shlex.split(line))
    words = [word for word in words if not re.match(r"(?!OPTIONS=)[A-Z_]+=", word)]
    program, *arguments = words
    if program == "k8s-zk-template":
        return ["-m", "lab", *arguments]
    if program != "make":
        return arguments
    if not arguments or is_placeholder(arguments[0]):
        return []
    target, *rest = arguments
    assert re.search(rf"^(?:[\w-]+ )*{target}[: ]", MAKEFILE, flags=re.M), f"there is no `make {target}`"
    options = []
    for word in rest:
        assert word.startswith("OPTIONS=") or target in WITH_WORDS, f"make does not pass on {word}"
        options += shlex.split(word.removeprefix("OPTIONS="))
    return ["-m", "lab", target, *options] if target in command_names() else []


def check_options(parsers, arguments, is_complete):
    """Check arguments against the parsers that share them. Of an incomplete command, check only the names."""
    known = {name for parser in parsers for action in actions(parser) for name in action.option_strings}
    own = takewhile(lambda word: word != "--", arguments)
    assert {word.partition("=")[0] for word in own if word.startswith("--")} <= known
    if is_complete and not {"--help", "--version"} & {*arguments}:
        for parser in parsers[:-1]:
            _, arguments = parser.parse_known_args(arguments)
        parsers[-1].parse_args(arguments)


def check_command(line, is_complete):
    first, *arguments = python_arguments(line) or [""]
    if first in SCRIPTS:
        assert arguments[:1] in ([], ["--help"]) or (SCRIPTS[first], arguments[0]) == ("easy", "--live")
    if first != "-m" or is_placeholder(arguments[0]):
        return
    module, *arguments = arguments
    if module == "dask" and not importlib.util.find_spec(module):
        pytest.skip("needs distributed, of requirements-dev.txt")
    assert importlib.util.find_spec(module), f"there is no module {module}"
    if module == "app.demo" and arguments and arguments[0] in DEMOS:
        check_options([demo_parser(arguments[0])], arguments[1:], is_complete)
    if module not in WITH_PARSER:
        return
    parser, rest = module_parser(module, arguments)
    if subcommands(parser):
        assert not rest or rest[0].startswith("-") or is_placeholder(rest[0]), f"unknown command {rest[0]}"
    if arguments[:1] in (["demo"], ["tour"]):
        names = [*takewhile(lambda word: not word.startswith("-"), rest)]
        if arguments[0] == "demo" and {*names} <= {*DEMOS}:
            check_options([parser], rest[len(names) :], is_complete)
            return
        demo = next((name for name in names if name in DEMOS), "hard")
        check_options([parser, demo_parser(demo)], rest[len(names) :], is_complete)
    else:
        check_options([parser], rest, is_complete)


@pytest.mark.parametrize("line", OURS)
def test_a_documented_command_is_accepted(line):
    # A course module that the reader writes adds names that the parsers cannot know yet.
    check_command(line, is_complete=line in IN_BLOCKS and not re.search(r"guests|\b[A-Z]{4,}\b(?!=)", line))


@pytest.mark.parametrize(
    "line",
    [
        "make nothing",
        "make simulate --seconds 5",
        'make demo OPTIONS="easy --weak"',
        'make simulate OPTIONS="--seconds many"',
        "make homework OPTIONS=nothing",
        "python -m lab nothing",
        "python -m lab judge",
        "python -m app.nothing",
        "python demo_hard_quorum.py --protocol short",
    ],
)
def test_a_wrong_command_is_detected(line):
    with pytest.raises((AssertionError, SystemExit)):
        check_command(line, is_complete=True)


def demo_arguments(line):
    """Return the arguments after ``python -m lab`` if a command runs a demo by itself, or else ()."""
    if not re.search(r"\b(demo|tour)", line) or re.search(
        r"--(live|watch|participants|help)|^[A-Z_]+=", line
    ):
        return ()
    match python_arguments(line):
        case ["-m", "lab", "tour", name, *options] if name in (*DEMOS, "cache"):
            return ("tour", name, *options)
        case ["-m", "lab", "demo", "cache", *options]:
            return ("tour", "cache", *options)
        case ["-m", "app.demo", name, *options] if name in DEMOS:
            return ("tour", name, *options)
    return ()


# These pages change the code before they run a demo.
RUN_ELSEWHERE = ("docs/tutorial.md", "docs/guides/exercises.md")
RUNNABLE = {line for page in CURRENT_PAGES if page not in RUN_ELSEWHERE for line in commands(page)}


def repeatable(arguments):
    """Return a demo's command with simulated servers and a fixed seed, so that every run has one verdict."""
    command = shlex.join(["python", "-m", "lab", *arguments]).replace("--operations 2000", "--operations 120")
    if "--seed" not in command:
        command += " --seed 5"
    return command if "--simulated" in command else command.replace(" --seed", " --simulated --seed")


DEMO_COMMANDS = {repeatable(found) for line in OURS if line in RUNNABLE if (found := demo_arguments(line))}
# The docs show output of these commands, so test_expected_output.py needs the same runs.
SAMPLED = {
    (sample["command"] or "").partition(" | ")[0]
    for page in CURRENT_PAGES
    for sample in outputs.SAMPLE.finditer((ROOT / page).read_text(encoding="utf-8"))
}


@pytest.mark.slow
@pytest.mark.parametrize("command", sorted(DEMO_COMMANDS))
def test_a_documented_demo_runs_to_its_verdict(command, tmp_path):
    last_line = outputs._run(command).splitlines()[-1] if command in SAMPLED else typed(command, {}, tmp_path)
    assert last_line.startswith(("VERDICT ", "NAIVE ", "{"))


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_the_measurement_of_zookeepers_limits_runs(ensemble):
    servers = {"ZK_HOSTS": ensemble.hosts, "LAB_CONTROL": ensemble.control or ""}
    assert typed("python -m lab run -- python -m docs.limits --quick", servers)


@pytest.mark.slow
def test_a_history_is_written_checked_and_drawn(tmp_path):
    """The commands run in the page's order and write to a temporary folder."""
    for line in commands("docs/reference/histories.md"):
        if re.search(r"\b(history\.jsonl|timeline\.html)", line):
            light = ["--simulated", "--operations", "30"] if demo_arguments(line) else []
            typed(shlex.join(["python", *python_arguments(line), *light]), {}, tmp_path)
    assert "client-1" in (tmp_path / "timeline.html").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("goals", "runs"),
    [
        ("demo hard", "demo hard"),
        ("demo hard OPTIONS=--step", "demo hard --step"),
        ("homework quorum", "homework quorum"),
        ("homework", "homework"),
        ("tour hard", "tour hard"),
        ("play attack.txt", "play attack.txt"),
        ("play docs/exercises/ack_first.txt OPTIONS=--help", "play docs/exercises/ack_first.txt --help"),
        ("play OPTIONS=attack.txt", "play attack.txt"),
        ("check demo", "demo"),
    ],
)
def test_a_second_word_after_make_demo_homework_or_play_is_its_option(goals, runs):
    process = ended("make", "--dry-run", *goals.split(), env=surroundings("MAKEFLAGS", "OPTIONS"))
    (line,) = (line for line in process.stdout.splitlines() if " -m lab " in line)
    assert re.split("[&|]", line.partition(" -m lab ")[2])[0].split() == runs.split()


def test_make_play_does_not_take_the_word_of_another_target():
    process = ended("make", "--dry-run", "demo", "hard", "play", env=surroundings("MAKEFLAGS", "OPTIONS"))
    assert re.findall(r" -m lab (\w+) *(\w*)", process.stdout) == [("demo", "hard"), ("play", "")]
