"""These tests check that a handout of a course module works without the module's reference solution."""

import ast
import re
import shutil
import zipfile

import pytest

from app.errors import BadSettingError
from homework.instructor.handout import write as write_handout
from homework.instructor.handout_reference import remove_reference
from tests.commands import ROOT, python

MODULE = ROOT / "docs" / "examples" / "commit"
PROTOCOL = (MODULE / "two_phase_commit.py").read_text("utf-8")
FUNCTIONS = [
    node for node in ast.parse(PROTOCOL).body if getattr(node, "name", "") in ("decision", "successor")
]
SOLUTION = "\n".join(ast.get_source_segment(PROTOCOL, node) for node in FUNCTIONS)
RESULTS = [ast.get_source_segment(PROTOCOL, node.body[-1]) for node in FUNCTIONS]


def files_with(texts, handout):
    """Return the names of the files that have one of the texts, also in an archive."""
    contents = {str(file): file.read_bytes() for file in handout.rglob("*") if file.is_file()}
    for file in handout.rglob("*.zip"):
        with zipfile.ZipFile(file) as archive:
            contents |= {name: archive.read(name) for name in archive.namelist()}
    return [name for name, content in contents.items() if any(text.encode() in content for text in texts)]


@pytest.fixture(scope="module")
def handout(tmp_path_factory):
    folder = tmp_path_factory.mktemp("handout")
    write_handout(folder, ["commit"])
    return folder


@pytest.mark.slow
def test_no_file_and_no_archive_has_the_reference(handout):
    assert files_with(RESULTS, MODULE)
    assert files_with(RESULTS, handout) == []


@pytest.mark.slow
def test_the_demo_asks_for_an_unwritten_function(handout):
    process = python("-m", "lab", "demo", "commit", "--simulated", "--seed", "1", cwd=handout)
    assert "first write it in commit.py" in process.stderr
    assert "Traceback" not in process.stderr


@pytest.mark.slow
def test_a_correct_solution_runs_the_demo_and_gets_full_marks(handout, tmp_path):
    own = shutil.copytree(handout, tmp_path / "own")
    (own / "docs" / "examples" / "commit" / "commit.py").write_text(SOLUTION, encoding="utf-8")
    assert (
        "VERDICT held" in python("-m", "lab", "demo", "commit", "--simulated", "--seed", "1", cwd=own).stdout
    )
    assert "SCORE 100 of 100" in python("-m", "homework", "commit", cwd=own).stdout


@pytest.mark.slow
def test_the_simulation_of_a_demo_that_stops_for_an_unwritten_function_names_the_demo(handout):
    process = python("-m", "proof", "simulate", "--workload", "commit", "--seeds", "1", cwd=handout)
    assert process.returncode == 4
    assert "demo_commit.py has stopped with an error" in process.stdout


@pytest.mark.slow
def test_the_grader_reads_and_names_the_file_of_the_readme(handout):
    process = python("-m", "homework", "commit", cwd=handout)
    assert f"grading {handout / 'docs' / 'examples' / 'commit' / 'commit.py'}" in process.stderr
    assert not (handout / "commit.py").exists()


@pytest.mark.slow
def test_a_file_that_only_the_reference_imports_is_left_out(tmp_path):
    module = tmp_path / "module"
    module.mkdir()
    for file in MODULE.glob("*.py"):
        shutil.copyfile(file, module / file.name.replace("commit", "bank", file.stem != "two_phase_commit"))
    (module / "answers.py").write_text(f"from __future__ import annotations\n{SOLUTION}", encoding="utf-8")
    with (module / "bank_cases.py").open("a", encoding="utf-8") as cases:
        cases.write("import answers\nREFERENCE = {'decision': answers.decision}\n")
    command = "-m", "homework", "handout", tmp_path / "handout", "--only", "bank"
    assert python(*command, cwd=module, env={"PYTHONPATH": str(ROOT)}).returncode == 0
    assert files_with(RESULTS, tmp_path / "handout") == []


@pytest.fixture
def stripped(tmp_path):
    """Provide a function that returns a protocol and its test cases as a handout has them."""

    def strip(protocol, cases="", **others):
        for name, text in {"rules": protocol, "bank_cases": cases, **others}.items():
            (tmp_path / f"{name}.py").write_text(text, encoding="utf-8")
        remove_reference("bank", ["decide"], tmp_path / "rules.py", tmp_path / "bank_cases.py")
        return (tmp_path / "rules.py").read_text("utf-8"), (tmp_path / "bank_cases.py").read_text("utf-8")

    return strip


HELPERS = "SECRET = 7\nLIMIT = 3\n@cache\ndef _helper(): return SECRET\ndef other(): return LIMIT, decide()\n"


@pytest.mark.parametrize(
    "assigned", ["def decide(): return _helper() + LIMIT", "class decide: x = _helper()"]
)
def test_the_helpers_that_only_the_reference_needs_are_removed(stripped, assigned):
    protocol, _ = stripped(f"{HELPERS}{assigned}\n")
    assert [word for word in ("SECRET", "_helper", "LIMIT = 3", "def other") if word in protocol] == [
        "LIMIT = 3",
        "def other",
    ]


@pytest.mark.parametrize(
    "other",
    [
        "def other(best): return best",
        "def other():\n    best = 1\n    return lambda: best",
        "OTHER = [best for best in (1, 2)]",
        "class Other:\n    def best(self): return self.best",
    ],
)
def test_a_local_name_does_not_keep_a_helper(stripped, other):
    assert "SECRET" not in stripped(f"def best(): return 'SECRET'\ndef decide(): return best()\n{other}\n")[0]


def test_only_the_comments_that_touch_a_removed_definition_go(stripped):
    parts = "# 1\n\n# a\n# b\n{}\n    # c\n# d\n\n# 2\n"
    protocol = parts.format("def decide():\n    return 7") + "TABLE = [decide]\n"
    cases = parts.format("REFERENCE = {}")
    for text in stripped(protocol, cases):
        assert re.findall(r"^ *# (\w)$", text, re.M) == ["1", "2"]


@pytest.mark.parametrize("demo", ["from rules import SECRET as s", "import rules\nrules.SECRET"])
def test_a_name_that_another_file_imports_is_kept(stripped, demo):
    protocol, _ = stripped(f"{HELPERS}def decide(): return _helper()\n", demo_bank=demo)
    assert "SECRET = 7" in protocol


@pytest.mark.parametrize(
    ("imports", "prefix"), [("from shared import given, solve", ""), ("import shared", "shared.")]
)
def test_a_shared_file_loses_what_only_the_reference_needs(stripped, tmp_path, imports, prefix):
    shared = "def _step(): return 'SECRET'\n# SECRET\ndef solve(): return _step()\ndef given(): return 7\n"
    protocol = f"{imports}\ndef decide(): return {prefix}solve()\ndef other(): return {prefix}given()\n"

    stripped(protocol, shared=shared)

    assert "SECRET" not in (tmp_path / "shared.py").read_text("utf-8")
    assert python("-c", f"{imports}; print({prefix}given())", cwd=tmp_path).stdout == "7\n"


def test_a_private_method_that_only_the_reference_calls_is_removed(stripped):
    methods = (
        "    # SECRET\n    def _solve(self):\n        return 'SECRET'\n    def add(self): return 'GIVEN'\n"
    )
    protocol, _ = stripped(
        f"class Book:\n{methods}def decide(book): return book._solve(), book.add()\ndef other(): Book()\n"
    )
    assert ("SECRET" in protocol, "GIVEN" in protocol) == (False, True)


@pytest.mark.parametrize(("other", "stays"), [("", False), ("def other(): return STEPS\n", True)])
def test_a_registered_helper_goes_with_its_table(stripped, other, stays):
    table = (
        "STEPS = []\ndef step(function):\n    STEPS.append(function)\n@step\ndef first(): return 'SECRET'\n"
    )
    protocol, _ = stripped(f"{table}def decide(): return STEPS[0]()\n{other}")
    assert ("SECRET" in protocol) == stays


def test_a_starter_file_that_offers_a_removed_helper_is_refused(stripped):
    with pytest.raises(BadSettingError, match="from rules import taken"):
        stripped("def taken(): pass\ndef decide(): taken()\n", bank="import rules  # you may use taken\n")


def test_the_table_of_references_and_its_functions_are_removed(stripped):
    cases = "def _right(): return 7\nREFERENCE = {}\nREFERENCE['decide'] = _right\nFUNCTIONS = ()\n"
    assert stripped("def decide(): pass\n", cases)[1].split() == [
        "FUNCTIONS",
        "=",
        "()",
        "HANDED_OUT",
        "=",
        "True",
    ]


@pytest.mark.parametrize(
    "cases",
    [
        "def _right(): return 7\nREFERENCE = {'decide': _right}\ndef _decide(s): return _right()",
        "REFERENCE = {'decide': lambda: 7}\ndef _decide(s): return REFERENCE['decide']()",
        "from rules import decide as right\ndef _decide(s): return s.decide() == right()",
        "import rules\ndef _decide(s): return s.decide() == rules.decide()",
    ],
)
def test_cases_that_compare_with_the_reference_are_refused(stripped, cases):
    with pytest.raises(BadSettingError, match="expected results as values"):
        stripped("def decide(): pass\n", cases)
