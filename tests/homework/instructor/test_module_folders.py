"""These tests check that a module's copies, data files and place change neither a grade nor a handout."""

import compileall
import json
import shutil
import zipfile

import pytest

from lab import project_files
from tests.commands import python, surroundings
from tests.homework.few_runs import shorten_grading
from tests.homework.instructor.test_module_handout import RESULTS, SOLUTION, copy_module, files_with

pytestmark = pytest.mark.slow
# Each test case has a bank that is ready, so only the simulation and the demo find this mistake.
WRONG = f"""{SOLUTION}
correct = decision
def decision(states):
    return correct(states) if "ready" in states else "committed"
"""
NEEDS_DATA = """
from pathlib import Path
NAMES = (Path(__file__).parent / {path}).read_text()
"""


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    """The project's own files with their bytecode, which saves each test from compiling them."""
    folder = tmp_path_factory.mktemp("original")
    for name, file in project_files.project_files().items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(file, folder / name)
    shorten_grading(folder)
    for package in ("app", "homework", "lab", "proof"):
        compileall.compile_dir(folder / package, quiet=2)
    return folder


@pytest.fixture
def top(original, tmp_path):
    """A copy of the project's own files."""
    return shutil.copytree(original, tmp_path / "top")


@pytest.fixture
def module(top):
    return top / "docs" / "examples" / "commit"


@pytest.fixture
def run(top):
    """A function that runs a module of the copy, by default in the top folder."""
    return lambda *words, cwd=top: python(
        "-m", *words, cwd=cwd, env=surroundings() | {"PYTHONPATH": str(top)}
    )


@pytest.fixture(params=["in docs/examples", "elsewhere"])
def working_folder(request, module, tmp_path):
    """The module's own folder, or a copy with the same name outside the project."""
    return module if request.param == "in docs/examples" else shutil.copytree(module, tmp_path / "commit")


@pytest.mark.parametrize(
    "command",
    [
        "homework commit",
        "homework handout out --only commit",
        "homework autograder gradescope commit",
        "proof simulate --workload commit --seeds 1",
    ],
)
def test_a_name_that_a_backup_makes_ambiguous_is_refused(module, run, command):
    shutil.copytree(module, module.with_name("commit_old"))

    process = run(*command.split())

    assert process.returncode in (2, 4)
    assert "docs/examples/commit and docs/examples/commit_old both have demo_commit.py" in process.stderr


def test_a_backup_brings_no_reference_into_the_handout_of_another_assignment(module, run, tmp_path):
    shutil.copytree(module, module.with_name("commit_old"))

    assert run("homework", "handout", tmp_path / "out", "--only", "quorum").returncode == 0
    assert files_with(RESULTS, tmp_path / "out") == []


def test_a_handout_from_a_copy_of_the_modules_folder_has_no_reference(module, run, tmp_path):
    copy = shutil.copytree(module, tmp_path / "commit")

    assert run("homework", "handout", tmp_path / "out", "--only", "commit", cwd=copy).returncode == 0
    assert files_with(RESULTS, tmp_path / "out") == []


def test_a_wrong_solution_fails_the_simulation_inside_the_modules_folder(working_folder, run, tmp_path):
    (tmp_path / "wrong.py").write_text(WRONG, encoding="utf-8")

    process = run("homework", "commit", tmp_path / "wrong.py", cwd=working_folder)

    assert process.returncode == 1
    assert "SCORE 75 of 100" in process.stdout
    assert '{"demo"' not in process.stdout


def add_data(module, file, path):
    (module / "data").mkdir()
    (module / "data" / "names.txt").write_text("ada", encoding="utf-8")
    code = (module / file).read_text(encoding="utf-8")
    head, separator, rest = code.partition("\n\n\n")
    (module / file).write_text(head + NEEDS_DATA.format(path=path) + separator + rest, encoding="utf-8")


def test_an_autograder_has_a_data_file_whose_path_is_written_in_parts(module, run, tmp_path):
    add_data(module, "demo_commit.py", '"data" / "names.txt"')
    (module / "data" / "grades.txt").touch()

    assert run("homework", "autograder", "gradescope", "commit", tmp_path / "a.zip").returncode == 0
    with zipfile.ZipFile(tmp_path / "a.zip") as archive:
        data = [name for name in archive.namelist() if "/commit/data/" in name]
    assert data == ["docs/examples/commit/data/names.txt"]


@pytest.mark.parametrize("file", ["demo_commit.py", "commit_cases.py"])
def test_a_module_that_computes_the_path_of_its_data_is_refused(module, run, tmp_path, file):
    add_data(module, file, '"data/{}.txt".format("names")')

    process = run("homework", "handout", tmp_path / "out", "--only", "commit")

    assert (process.returncode, (tmp_path / "out").exists()) == (4, False)
    assert "reads a file that would not be published" in process.stderr
    assert "names.txt" in process.stderr


def test_a_backup_of_test_cases_stops_the_handout(top, run, tmp_path):
    shutil.copyfile(top / "homework/grading/quorum_cases.py", top / "homework/grading/old_quorum_cases.py")

    process = run("homework", "handout", tmp_path / "out", "--only", "quorum")

    assert (process.returncode, (tmp_path / "out").exists()) == (2, False)
    assert "would lack homework/grading/old_quorum_cases.py" in process.stderr


def test_collect_grades_nobody_while_data_in_homework_is_unlisted(top, run, tmp_path):
    (top / "homework/limits.json").touch()
    (tmp_path / "class/ada").mkdir(parents=True)
    shutil.copy(top / "homework/quorum.py", tmp_path / "class/ada")

    process = run("homework", "collect", tmp_path / "class", "--only", "quorum", "--no-container")

    assert process.returncode == 2
    assert "would lack homework/limits.json" in process.stderr


def test_edited_test_cases_find_their_listed_data_in_a_handout(top, run, tmp_path):
    with (top / "homework/grading/causal_cases.py").open("a", encoding="utf-8") as cases:
        cases.write("Path(__file__).with_name('limits.json').read_bytes()\n")
    (top / "homework/grading/limits.json").touch()
    with (top / project_files.LIST).open("a", encoding="utf-8") as listed:
        listed.write("homework/grading/limits.json\n")
    assert run("homework", "handout", tmp_path / "out", "--only", "causal").returncode == 0

    process = python("-m", "homework", "causal", "--json", cwd=tmp_path / "out", env=surroundings())

    assert json.loads(process.stdout)["score"] == 0


def test_a_handout_has_listed_data_beside_the_scripts_tests(top, run, tmp_path):
    (top / "tests/data").mkdir()
    (top / "tests/data/values.json").touch()
    with (top / project_files.LIST).open("a", encoding="utf-8") as listed:
        listed.write("tests/data/values.json\n")

    run("homework", "handout", tmp_path / "out", "--only", "causal")

    assert (tmp_path / "out/tests/data/values.json").is_file()


def test_a_forgotten_file_of_the_scripts_tests_stops_the_handout(top, run, tmp_path):
    (top / "tests/scripts/conftest.py").touch()

    process = run("homework", "handout", tmp_path / "out", "--only", "causal")

    assert (process.returncode, (tmp_path / "out").exists()) == (2, False)
    assert "would lack tests/scripts/conftest.py" in process.stderr


def test_two_modules_can_have_files_of_the_same_name(module, run, tmp_path):
    exam = copy_module(module.with_name("exam"), "exam")
    for folder, name in (module, "commit"), (exam, "exam"):
        (folder / "sizes.py").write_text(f"{name.upper()} = 1\n", encoding="utf-8")
        with (folder / f"{name}_cases.py").open("a", encoding="utf-8") as cases:
            cases.write(f"from sizes import {name.upper()}\n")

    process = run("homework", "handout", tmp_path / "out", "--only", "commit,exam")

    assert process.returncode == 0, process.stderr


def test_test_cases_that_search_a_folder_for_their_data_are_refused(module, run, tmp_path):
    (module / "cases").mkdir()
    (module / "cases" / "one.json").write_text("[]", encoding="utf-8")
    with (module / "commit_cases.py").open("a", encoding="utf-8") as cases:
        cases.write("import pathlib\n")
        cases.write("MORE = [file.read_text() for file in pathlib.Path(__file__).parent.glob('cases/*')]\n")

    process = run("homework", "autograder", "gradescope", "commit", tmp_path / "a.zip")

    assert process.returncode == 4
    assert "cases/one.json" in process.stderr


def test_a_references_copy_in_the_top_folder_stays_out_of_the_handout(top, module, run, tmp_path):
    shutil.copy(module / "commit_reference.py", top)

    assert run("homework", "handout", tmp_path / "out", "--only", "commit").returncode == 0
    assert files_with(RESULTS, tmp_path / "out") == []


def test_a_references_copy_in_the_top_folder_does_not_run_in_place_of_a_solution(top, module, run, tmp_path):
    shutil.copy(module / "commit_reference.py", top)
    (tmp_path / "wrong.py").write_text(WRONG, encoding="utf-8")

    assert "SCORE 75 of 100" in run("homework", "commit", tmp_path / "wrong.py").stdout


@pytest.mark.parametrize("place", ["top", "elsewhere"])
def test_a_module_outside_docs_examples_is_graded_with_its_data(module, run, tmp_path, place):
    add_data(module, "commit_cases.py", '"data" / "names.txt"')
    shutil.copytree(module, tmp_path / place, dirs_exist_ok=True)
    shutil.rmtree(module)
    (tmp_path / "right.py").write_text(SOLUTION, encoding="utf-8")

    process = run("homework", "commit", tmp_path / "right.py", cwd=tmp_path / place)

    assert "SCORE 100 of 100" in process.stdout, process.stderr


def students_score(run, tmp_path, cwd):
    """Hand the module out, and return the grader's output for a correct solution in the handout."""
    assert run("homework", "handout", tmp_path / "out", "--only", "commit", cwd=cwd).returncode == 0
    next((tmp_path / "out").rglob("commit.py")).write_text(SOLUTION, encoding="utf-8")
    return python("-m", "homework", "commit", cwd=tmp_path / "out").stdout


@pytest.mark.parametrize(
    ("place", "file"), [("top", "two_phase_commit.py"), ("elsewhere", "commit_cases.py")]
)
def test_the_handout_of_a_module_outside_docs_examples_works_with_its_data(
    module, run, tmp_path, place, file
):
    add_data(module, file, '"data" / "names.txt"')
    shutil.copytree(module, tmp_path / place, dirs_exist_ok=True)
    shutil.rmtree(module)

    assert "SCORE 100 of 100" in students_score(run, tmp_path, tmp_path / place)


def test_a_handouts_protocol_can_call_an_assigned_function_at_its_import(top, module, run, tmp_path):
    with (module / "two_phase_commit.py").open("a", encoding="utf-8") as protocol:
        protocol.write('FIRST = decision(["ready"])\n')

    assert "SCORE 100 of 100" in students_score(run, tmp_path, top)


MARKER = "Only-the-instructor-may-read-this"
PLANTED = f"""
from functools import singledispatch
from pathlib import Path
ANSWERS = (Path(__file__).parent / "data" / "answers.txt").read_text()  # {MARKER}
class Solver:
    def solve(self): return "{MARKER}"
decision = singledispatch(decision)
@decision.register(dict)
def _(states): return Solver().solve(), "{MARKER}"
"""


@pytest.mark.parametrize("place", ["top/docs/examples/commit", "top", "elsewhere"])
def test_no_handout_has_a_marker_of_the_reference_file_its_data_or_a_patch(top, module, run, tmp_path, place):
    (module / "data").mkdir()
    additions = {"commit_reference.py": PLANTED, "data/answers.txt": MARKER, "commit_guesses.patch": MARKER}
    for name, text in additions.items():
        with (module / name).open("a", encoding="utf-8") as file:
            file.write(text)
    if tmp_path / place != module:
        shutil.copytree(module, tmp_path / place, dirs_exist_ok=True)
        shutil.rmtree(module)

    process = run("homework", "handout", tmp_path / "out", "--only", "commit", cwd=tmp_path / place)

    assert process.returncode == 0, process.stderr
    assert files_with([MARKER], tmp_path / "out") == []


def test_no_handout_has_the_references_data_from_another_folder(module, run, tmp_path):
    (module.parent / "answers.txt").write_text(MARKER, encoding="utf-8")
    with (module / "commit_reference.py").open("a", encoding="utf-8") as reference:
        reference.write('ANSWERS, PAGE = "../answers.txt", "../../tutorial.md"\n')

    assert run("homework", "handout", tmp_path / "out", "--only", "commit").returncode == 0
    assert (files_with([MARKER], tmp_path / "out"), (tmp_path / "out/docs/tutorial.md").exists()) == (
        [],
        True,
    )


def test_the_generated_file_is_not_listed_as_included(top, run, tmp_path):
    listed = (top / project_files.LIST).read_text(encoding="utf-8")
    (top / project_files.LIST).write_text(listed.replace("docs/examples/commit/", "# "), encoding="utf-8")

    lines = run("homework", "handout", tmp_path / "out", "--only", "commit").stderr.splitlines()

    assert [line.split()[0] for line in lines if "commit_reference.py" in line] == ["replaced"]


def test_notes_in_a_folder_that_no_handout_has_do_not_stop_it(top, run, tmp_path):
    (top / "docs/teaching/my-notes.md").touch()

    assert run("homework", "handout", tmp_path / "out", "--only", "causal").returncode == 0
