"""These tests use a handout as a student does. It has every assignment, so it hides as much as one can."""

import ast
import os
import re
import shlex
import sys
from pathlib import Path

import pytest

from homework.grading.isolated_run import load_assignment
from homework.instructor import handout_texts
from homework.instructor.gradebook_columns import Choices
from homework.instructor.grading_plan import make_plan
from homework.instructor.handout import write as write_handout
from lab.course_modules import DEMOS
from lab.real_servers.docker_backend import connect
from lab.real_servers.ensemble import UnavailableError
from tests.commands import ROOT, ended, surroundings
from tests.docs.pages import anchors, blocks, commands, prose
from tests.homework import ANSWERS

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

TUTORIAL = "docs/tutorial.md"
NEEDS_A_CLUSTER = ("minikube ", "kubectl ", "docker ", "eval ")
# The tests' own virtual environment takes the place of the one that make would install.
# The path is quoted three times: for the shell of a recipe, for make, and for the shell that starts make.
PY = shlex.quote(shlex.quote(sys.executable).replace("$", "$$"))
MAKE = f"make -s -o ready-demo -o ready-all PY={PY}"
LINK = re.compile(r"!?\[([^]\[]+)\]\(([^)#\s:]*)(?:#([^)\s]*))?\)")


@pytest.fixture(scope="module")
def handout(tmp_path_factory):
    folder = tmp_path_factory.mktemp("class") / "handout"
    write_handout(folder, list(ANSWERS))
    return folder


def typed(command, handout, keys="", **variables):
    """Run a command in the handout, as in a terminal with an activated environment. Return its output."""
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    hidden = ("PYTHONPATH", "PYTEST_ADDOPTS", "TEST_TIMES", "MAKEFLAGS", "PYTEST")
    environment = surroundings(*hidden) | {"PATH": path} | variables
    line = re.sub(r"\bmake(?= )", lambda _: MAKE, command.removeprefix(".venv/bin/"))
    process = ended("sh", "-c", line, cwd=handout, env=environment, input=keys, timeout=500)
    assert process.returncode == 0, f"{command}\n{process.stdout[-2000:]}{process.stderr[-2000:]}"
    return process.stdout


def offered_commands(handout):
    """Return the commands in the README, the tutorial and the scripts' docstrings, except for a cluster."""
    found = [*commands(handout / "README.md"), *commands(handout / TUTORIAL)]
    for script in DEMOS.values():
        docstring = ast.get_docstring(ast.parse((handout / script).read_text("utf-8")))
        found += re.findall(r"^(?:Run|Test): +(.+)", docstring, re.M)
    return [line for line in dict.fromkeys(found) if not line.startswith((*NEEDS_A_CLUSTER, ". .venv/"))]


def test_the_commands_for_the_scripts_work(handout, disposable_ensemble):
    offered = [line for line in offered_commands(handout) if "pytest" not in line]
    assert [script for script in DEMOS.values() if script not in " ".join(offered)] == []
    for line in offered:
        command = re.sub(r"ZK_HOSTS=\S+ ", "", line)
        output = typed(command, handout, "\nquit\n", ZK_HOSTS=disposable_ensemble.hosts)
        assert "demo" not in command or "VERDICT held" in output, output


def test_the_commands_for_pytest_work(handout):
    offered = [line for line in offered_commands(handout) if "pytest" in line and "container" not in line]
    for_one_file = [line for line in offered if ".py" in line]
    assert len(offered) > len(for_one_file) >= len(DEMOS)
    for line in offered:
        if line in for_one_file:  # another command runs all files
            assert "tests collected" in typed(line, handout, PYTEST_ADDOPTS="--collect-only")
        else:
            assert " passed" in typed(line, handout, PYTEST_ADDOPTS="-k 'follows or late or share'")


def test_make_test_finds_the_scripts_tests(handout):
    found = re.findall(r"<Module (\S+)>", typed("make test PYTEST=--collect-only", handout))
    assert sorted(found) == sorted(script.replace("demo_", "test_") for script in DEMOS.values())


@pytest.mark.docker
def test_the_readme_tests_the_scripts_against_a_container(handout):
    try:
        connect().close()
    except UnavailableError as error:
        pytest.skip(str(error))
    (line,) = [line for line in commands(handout / "README.md") if "--zookeeper container" in line]
    first_test = typed("pytest --collect-only -q", handout).splitlines()[0]
    assert "1 passed" in typed(f"{line} {shlex.quote(first_test)}", handout)


def test_the_readmes_command_grades_a_starter_file(handout):
    offered = re.findall(r"`(make homework [^`]+)`", prose(handout / "README.md"))
    assert len(offered) == len(ANSWERS)
    assert "is not written yet" in typed(offered[-1], handout)


def test_the_readme_has_the_projects_commands_for_minikube(handout):
    own = {line for line in commands(handout / "README.md") if line.startswith(NEEDS_A_CLUSTER)}
    assert {line.split()[0] for line in own} == {start.strip() for start in NEEDS_A_CLUSTER}
    assert own <= set(commands("README.md"))


def start_games(first_lines, handout):
    """Start each game in one process of the handout. A first line that cannot be played raises an error."""
    program = "import sys; from lab.scenarios import Game; [Game(line.strip()).close() for line in sys.stdin]"
    typed(f"python -c '{program}'", handout, "\n".join(first_lines))


def test_every_game_that_play_lists_or_the_tutorial_names_starts(handout):
    menu = typed("make play", handout, "quit\n")
    listed = re.findall(r"^  (\w+(?: [\w=-]+)*?)  ", menu, re.M)
    named = re.findall(r"^new (.+)", "\n".join(block.text for block in blocks(handout / TUTORIAL)), re.M)
    assert "quorum patch=no_write_back" in listed
    start_games([*listed, *named], handout)


def test_the_game_of_every_scenario_file_starts(handout):
    first_lines = [file.read_text("utf-8").splitlines()[0] for file in handout.glob("docs/exercises/*.txt")]
    assert first_lines
    start_games(first_lines, handout)


def test_a_patch_changes_the_hidden_code(handout):
    assert "VERDICT violated" in typed("make play OPTIONS=docs/exercises/no_write_back.txt", handout)


def test_every_target_of_make_help_has_its_files(handout):
    """Most targets take minutes, so only their modules are imported and their options are parsed."""
    targets = re.findall(r"^  ([a-z-]+) ", typed("make help", handout), re.M)
    assert {"demo", "test", "deploy", "play", "homework"} <= set(targets)
    recipes = typed(f"make --dry-run {' '.join(targets)}", handout)
    assert not re.search(r"\btests\b|lab (?:mutants|power)", recipes)
    for command in set(re.findall(r" -m lab ([a-z-]+)", recipes)):
        assert "usage:" in typed(f"python -m lab {command} --help", handout)


def test_every_make_command_in_a_page_is_a_target(handout):
    targets = re.search(r"^COMMANDS = (.*)", (handout / "Makefile").read_text("utf-8"), re.M)[1].split()
    named = {
        (page.name, target)
        for page in handout.rglob("*.md")
        for target in re.findall(r"`make ([a-z-]+)", "`".join([prose(page), *commands(page)]))
    }
    assert ("commands.md", "homework") in named
    assert {(page, target) for page, target in named if target not in targets} == set()


def test_no_link_is_broken(handout):
    for page in handout.rglob("*.md"):
        for _, path, anchor in LINK.findall(re.sub(r"`[^`]*`", "code", prose(page))):
            target = page.parent / path if path else page
            assert target.exists(), (page, path)
            assert not anchor or target.suffix != ".md" or anchor in anchors(target), (page, path, anchor)


def test_a_page_differs_from_the_original_only_in_its_links(handout):
    def words(page):
        return re.sub(r" \(\w+ not in this handout\)", "", LINK.sub(r"\1", page.read_text("utf-8")))

    pages = [page.relative_to(handout) for page in handout.glob("docs/**/*.md")]
    assert Path(TUTORIAL) in pages
    changed = {page.name for page in pages if words(handout / page) != words(ROOT / page)}
    assert changed == {"commands.md", "install.md"}


def test_code_that_looks_like_a_link_is_kept(handout):
    code = "`handlers[name](event)`\n\n```python\nhandlers[name](event)\n```\n"
    page = handout / "docs" / "own.md"
    page.write_text(f"{code}[Grading](teaching/grading.md)", encoding="utf-8")
    try:
        handout_texts.write(handout, {name: f"homework/{name}.py" for name in ANSWERS})
        assert page.read_text("utf-8") == f"{code}Grading (page not in this handout)"
    finally:
        page.unlink()


@pytest.fixture(scope="module")
def handout_of_pair(tmp_path_factory):
    folder = tmp_path_factory.mktemp("pair")
    write_handout(folder, ["pair"])
    return folder


def test_a_handout_has_neither_the_site_nor_the_instructors_tools_nor_another_module(handout_of_pair):
    folders = "browser", "homework/instructor", "docs/generate", "docs/teaching", "docs/examples/commit"
    assert [name for name in folders if (handout_of_pair / name).exists()] == []


def test_an_untouched_handout_that_is_handed_in_gets_zero(handout_of_pair, tmp_path):
    (tmp_path / "class").mkdir()
    (tmp_path / "class" / "student").symlink_to(handout_of_pair)
    (task,) = make_plan(tmp_path / "class", "pair", None, Choices(), tmp_path).tasks
    assert (task.description, task.problem) == ("homework/pair.py", "")


def test_a_handout_refuses_the_instructors_commands_in_a_line(handout_of_pair):
    process = ended(sys.executable, "-m", "homework", "collect", ".", cwd=handout_of_pair)
    assert (process.returncode, process.stderr.count("\n")) == (2, 1)


@pytest.mark.parametrize("name", ["eventual", "pair", "quorum", "causal", "tasks"])
def test_no_text_has_a_line_of_a_built_in_solution(name, handout_of_pair):
    handout = handout_of_pair
    assignment = load_assignment(name)
    code = (ROOT / assignment.ours).read_text(encoding="utf-8")
    bodies = [node.body[1:] for node in ast.parse(code).body if getattr(node, "name", "") in assignment.names]
    lines = [ast.get_source_segment(code, line).splitlines()[0] for body in bodies for line in body]
    results = [line for line in lines if len(line) > (22 if line.startswith("return") else 60)]
    texts = [
        file.read_text("utf-8") for file in handout.rglob("*.*") if file.suffix in (".py", ".md", ".patch")
    ]
    assert results
    assert [line for line in results if any(line in text for text in texts)] == []


def test_the_only_patches_are_exercises_that_show_no_solution(handout):
    patches = list(handout.rglob("*.patch"))
    assert {patch.parent for patch in patches} == {handout / "docs" / "exercises"}
    assert "no_hold_back" not in {patch.stem for patch in patches}
