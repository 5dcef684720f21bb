"""These tests check that every mutant's patch applies to the current tree and leaves runnable code."""

import importlib.util
import re
import shutil
import sys
from collections import Counter

import pytest

from app.project.folders import TOP
from lab.exercise_patches import EXERCISES
from lab.patched_copies import apply, copy_source_tree
from proof.mutants import catalogue
from proof.simulation import COURSE_WORKLOADS, WORKLOADS
from tests.commands import ended, python
from tests.prerequisites import require_program
from tests.user_files import user_modules

USER_MODULES = user_modules()
MUTANTS = [mutant for mutant in catalogue() if mutant.workload not in USER_MODULES]
LEAST = {"quorum": 10, "pair": 12, "eventual": 6, "worker": 12, "causal": 12}
MOST_LINES = 12  # removed plus added: one guard, not a new protocol


@pytest.fixture(scope="module")
def unmutated_tree(tmp_path_factory):
    return copy_source_tree(tmp_path_factory.mktemp("tree"), ["app", "docs/examples"])


def changed_lines(patch):
    """Return the lines that the patch adds or removes."""
    lines = patch.read_text(encoding="utf-8").splitlines()
    return [line for line in lines if line[:1] in ("-", "+") and line[:4] not in ("--- ", "+++ ")]


def test_each_workload_has_enough_mutants_and_all_exercises_are_mutants():
    found = Counter(mutant.workload for mutant in MUTANTS)
    assert set(found) <= {*WORKLOADS, *COURSE_WORKLOADS}
    assert all(found[workload] >= least for workload, least in LEAST.items())
    exercises = set((TOP / "docs" / "exercises").rglob("*.patch"))
    assert {mutant.patch for mutant in MUTANTS if "exercises" in mutant.patch.parts} == exercises
    assert len(EXERCISES) == len(exercises)
    assert len({(mutant.workload, mutant.name) for mutant in MUTANTS}) == len(MUTANTS)


@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: f"{mutant.workload}/{mutant.name}")
def test_a_mutant_has_one_sentence_a_small_patch_and_can_be_imported(mutant, unmutated_tree, tmp_path):
    assert re.fullmatch(r"[A-Z]((?!\. ).)*\.", mutant.sentence), (
        f"begin {mutant.patch} with `# ` and one sentence that states the guarantee that it breaks"
    )
    assert len(changed_lines(mutant.patch)) <= MOST_LINES
    changed = patch_copies(mutant, unmutated_tree, tmp_path)
    assert changed
    for name in changed:
        assert (tmp_path / name).read_bytes() != (unmutated_tree / name).read_bytes()
        load_module_copy(tmp_path / name)


def test_no_mutant_uses_an_undefined_name(unmutated_tree, tmp_path):
    """A NameError would be a crash, which does not show that the checker detects the mutant."""
    pytest.importorskip("ruff", reason="ruff, of requirements-dev.txt, knows the names")
    for mutant in MUTANTS:
        patch_copies(mutant, unmutated_tree, tmp_path / mutant.workload / mutant.name)
    rules = "F821,F822,F823"
    options = "--isolated", "--no-cache", "--target-version=py314", "--select", rules
    found = python("-m", "ruff", "check", *options, tmp_path)
    assert found.returncode == 0, found.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    "tool", [("git", "apply"), ("patch", "--force", "-p1", "--input")], ids=["git", "patch"]
)
def test_the_usual_tools_apply_and_undo_every_mutant(tool, unmutated_tree, tmp_path):
    require_program(tool[0])
    for mutant in MUTANTS:
        ours = tmp_path / mutant.workload / mutant.name / "ours"
        theirs = ours.with_name("theirs")
        changed = patch_copies(mutant, unmutated_tree, ours)
        shutil.copytree(ours, theirs)
        for options, expected in (["-R"], unmutated_tree), ([], ours):
            process = ended(*tool, mutant.patch, *options, cwd=theirs)
            advice = f"give each change in {mutant.patch} a line of context on both sides"
            assert process.returncode == 0, f"{process.stdout}{process.stderr}{advice}"
            for name in changed:
                assert (theirs / name).read_bytes() == (expected / name).read_bytes(), advice


def patch_copies(mutant, tree, to):
    """Apply the mutant to copies of only the files that it names, and return their names."""
    lines = mutant.patch.read_text(encoding="utf-8").splitlines()
    for name in [line.removeprefix("--- a/") for line in lines if line.startswith("--- a/")]:
        (to / name).parent.mkdir(parents=True, exist_ok=True)
        (to / name).write_bytes((tree / name).read_bytes())
    return apply(mutant.patch, to)


def load_module_copy(path):
    """Execute the file as a module under another name, so that the real module stays in place."""
    spec = importlib.util.spec_from_file_location("mutated", path)
    module = importlib.util.module_from_spec(spec)
    sys.modules["mutated"] = module  # dataclasses look their module up
    try:
        spec.loader.exec_module(module)
    finally:
        del sys.modules["mutated"]
