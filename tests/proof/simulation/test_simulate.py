"""These tests check that ``make simulate`` passes correct code, catches broken code and is repeatable."""

import os
import re
import shlex
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest

from app.os_support import REPRODUCIBLE_ENVIRONMENT
from lab.patched_copies import copy_source_tree
from proof import mutants
from proof.mutation.runner import run_mutant
from proof.simulation import command
from proof.simulation.harness import RunSpec
from proof.simulation.workloads import WORKLOADS
from tests.commands import python
from tests.conftest import ROOT
from tests.prerequisites import require_program
from tests.proof.simulation.playing import copy_of_the_code


def simulate(tree, *options):
    return python("-W", "ignore", "-m", "proof", "simulate", *options, cwd=tree, timeout=300)


@pytest.fixture(scope="module")
def broken_project(tmp_path_factory):
    """Return a copy of the project in which a read uses a plain get."""
    require_program("git")
    tree = copy_source_tree(tmp_path_factory.mktemp("broken"), ("app", "lab", "proof"))
    subprocess.run(["git", "apply", ROOT / "docs/exercises/plain_get.patch"], cwd=tree, check=True)
    return tree


@pytest.mark.parametrize(
    "workload",
    [name if name == "quorum" else pytest.param(name, marks=pytest.mark.slow) for name in WORKLOADS],
)
def test_workload_holds_and_a_seed_repeats_its_history_exactly(workload, tmp_path):
    for folder in ("once", "again"):
        result = simulate(ROOT, "--workload", workload, "--seed", "2", "--export", str(tmp_path / folder))
        assert result.returncode == 0, result.stdout
        assert result.stdout.splitlines()[-1].startswith("VERDICT held: ")
    once, again = ((tmp_path / folder / f"{workload}-2.jsonl").read_bytes() for folder in ("once", "again"))
    assert once == again


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_violation_is_caught_shrunk_drawn_and_reproducible(broken_project):
    # The options of docs/guides/exercises.md. Seed 12 cannot be shrunk, but seed 18 shrinks a lot.
    options = "--workload quorum --seconds 120 --from 15 --timeline seen.html"
    found = simulate(broken_project, *options.split())
    assert found.returncode == 1, found.stdout
    verdict = found.stdout.splitlines()[-1]
    assert re.match(r'VERDICT violated: linearizable: ("\w": )?client-', verdict)
    assert "linearizable" in (broken_project / "seen.html").read_text()
    [history] = broken_project.glob("simulate-results/*.jsonl")
    once = history.read_bytes()
    # A stale read needs a write and a read; most seeds have two hundred operations. If this fails, find
    # another starting seed, and update the page too.
    assert once.count(b'"op": "read"') + once.count(b'"op": "write"') < 10
    command = re.search(r"again .* simulate (.*)", found.stdout)
    again = simulate(broken_project, *shlex.split(command[1]))
    assert again.returncode == 1
    assert again.stdout.splitlines()[-1] == verdict
    assert history.read_bytes() == once


@pytest.fixture(scope="module")
def raising_project(tmp_path_factory):
    """Return a copy of the project in which a replica's rule raises NameError in a background thread."""
    tree = copy_of_the_code(tmp_path_factory.mktemp("raising"))
    with (tree / "app/consistency/quorum.py").open("a", encoding="utf-8") as source:
        source.write("\n\ndef adopts(held, offered):\n    return true\n")
    return tree


def test_exception_in_a_green_thread_puts_the_search_in_doubt(raising_project):
    result = simulate(raising_project, "--workload", "quorum", "--seed", "1")
    line = (raising_project / "app/consistency/quorum.py").read_text(encoding="utf-8").count("\n")
    assert result.returncode == 4, result.stdout
    assert result.stdout.endswith(f"NameError: name 'true' is not defined (quorum.py, line {line})\n")


def test_mutant_that_only_raises_is_not_killed(raising_project):
    mutant = mutants.Mutant("raises", "quorum", "", Path(os.devnull))
    assert run_mutant(mutant, raising_project, 60, 1, seeds=1).ending == "undecided"


def test_two_violations_do_not_share_the_timeline(tmp_path):
    tree = copy_of_the_code(tmp_path)
    source = (
        "from app.checker.verdict import violated\n"
        "from proof.simulation.harness import SimulationHarness\n"
        "def play(spec):\n"
        "    return SimulationHarness(spec).run_result([('rule', violated('broken'))], 1)\n"
    )
    for name in ("one", "two"):
        (tree / f"proof/simulation/workloads/{name}_workload.py").write_text(source, encoding="utf-8")
    script = (
        "import sys; from proof.simulation import command; from proof.__main__ import main\n"
        "parallel = command.run_in_parallel\n"  # let both runs end, as they can on two cores
        "command.run_in_parallel = lambda specs, *_, **__: parallel(specs, 1, lambda: False)\n"
        "main('simulate --workload one --workload two --seed 1 --timeline seen.html'.split())"
    )
    result = python("-c", script, cwd=tree, env=os.environ | REPRODUCIBLE_ENVIRONMENT)
    assert len({*re.findall(r"^timeline +(.*)", result.stdout, re.M)}) == 2, result.stdout + result.stderr
    assert "one, seed 1" in (tree / "seen.html").read_text(encoding="utf-8")


def test_runs_are_counted_by_their_seeds_whichever_ends_first():
    ended = [(SimpleNamespace(spec=RunSpec("quorum", seed)), 0.0) for seed in (7, 5, 6, 9, 8)]
    assert [run.spec.seed for run, _ in command._in_order(iter(ended), 5)] == [5, 6, 7, 8, 9]
