"""These tests check that a submission is loaded alike by every version of Python, or gets a warning."""

import io
from contextlib import redirect_stdout

import pytest

from homework.grading.case_runner import check_functions, load_submission
from homework.grading.isolated_run import ASSIGNMENTS, starter_file
from homework.grading.portability import portability_warnings
from homework.grading.rubric import scored
from tests.homework import complaints, eventual_answers, handed_in

ANNOTATED = eventual_answers.RIGHT.replace(
    "(held, offered)", "(held: Copy, offered: Dict[str, int]) -> Later"
)
RECURSIVE = (
    "from functools import partial\ndef newer(held, offered):\n    return partial(newer)(held, offered)"
)
NEW_SYNTAX = ["lazy import json", "[*one for one in []]", "{**one for one in []}", "sizes = frozendict(n=5)"]
OLD_SYNTAX = ["type Configuration = dict", 'text = f"{ {"a": 1}["a"] }"', "[[*one] for one in []]"]
CHOICES_OF_UTF8 = {
    "wrapped": "sys.stdout = io.TextIOWrapper(sys.stdout.buffer, encoding='utf-8')",
    "detached": "sys.stdout = codecs.getwriter('utf-8')(sys.stdout.detach())",
    "reopened": "sys.stdout = open(sys.stdout.fileno(), 'w', encoding='utf-8', closefd=False)",
    "reconfigured": "sys.stdout.reconfigure(encoding='utf-8')",
    "named": "if sys.stdout.name == '<stdout>': sys.stdout.reconfigure(encoding='utf-8')",
    "input": "sys.stdin = io.TextIOWrapper(sys.stdin.buffer, encoding='utf-8')",
}


@pytest.mark.parametrize("place", ["Windows", "browser"])
@pytest.mark.parametrize("choice", CHOICES_OF_UTF8)
def test_an_answer_may_choose_the_encoding_of_its_streams(choice, place, tmp_path):
    prints = "print('→')\nright = newer\ndef newer(*copies): return print('→') or right(*copies)"
    answer = "\n".join(["import codecs, io, sys", CHOICES_OF_UTF8[choice], eventual_answers.RIGHT, prints])
    with redirect_stdout(io.StringIO() if place == "browser" else io.TextIOWrapper(io.BytesIO(), "cp1252")):
        assert complaints("eventual", handed_in(answer, tmp_path)) == ["", ""]


@pytest.mark.parametrize("choice", ["wrapped", "detached", "reconfigured"])
def test_a_print_at_the_top_level_of_an_answer_is_shown(choice, tmp_path, capsys):
    load_submission(handed_in(f"import codecs, io, sys\n{CHOICES_OF_UTF8[choice]}\nprint('→')", tmp_path))

    assert capsys.readouterr().out == "→\n"


def test_a_traceback_can_get_the_source_of_an_answer_from_its_spec(tmp_path):
    spec = load_submission(handed_in("limit = 3", tmp_path)).__spec__

    assert spec.loader.get_source(spec.name).strip() == "limit = 3"


def test_an_annotation_may_name_something_that_is_not_defined(tmp_path):
    assert not any(complaints("eventual", handed_in(f"limit: Final = 3\n{ANNOTATED}", tmp_path)))


def test_the_same_holds_in_a_second_file(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(tmp_path)
    (tmp_path / "annotated.py").write_text(ANNOTATED, encoding="utf-8")
    assert not any(complaints("eventual", handed_in("from annotated import *", tmp_path)))


def test_endless_recursion_is_stopped_before_a_browsers_stack_overflows(tmp_path):
    answer = RECURSIVE.replace(
        "    return", "    assert len(__import__('traceback').extract_stack()) < 300; return"
    )
    assert complaints("eventual", handed_in(answer, tmp_path))[0].startswith(
        "newer, line 3 raised RecursionError"
    )


@pytest.mark.parametrize("ending", ["def publish(znode, change)", "assert False", "import missing_package"])
def test_a_file_that_cannot_be_loaded_is_reported_as_such(ending, tmp_path):
    file = handed_in(f"{eventual_answers.RIGHT}{ending}\n", tmp_path)
    result = scored("eventual", list(check_functions("eventual", file)), [])
    assert (result.score, result.is_final, result.summary) == (0, True, result.load_error)
    assert "eventual.py, line 11" in result.load_error
    assert "newer" not in result.load_error


@pytest.mark.parametrize(
    ("code", "named"),
    [
        ("from typing import Any, TypeForm", "typing.TypeForm"),
        ("import math; math.fmax(1, 2)", "math.fmax"),
        ("from distutils.version import Version", "distutils"),
        ("def unused(): import pandas.io", "pandas"),
    ],
)
def test_a_library_that_the_grader_may_lack_gets_a_warning(code, named, tmp_path):
    (warning,) = portability_warnings("eventual", handed_in(f"\n{code}\n", tmp_path))
    assert f"line 2 uses {named}," in warning


@pytest.mark.parametrize("code", NEW_SYNTAX)
def test_new_syntax_gets_a_warning(code, tmp_path):
    (warning,) = portability_warnings("eventual", handed_in(f"{code}\n{eventual_answers.RIGHT}", tmp_path))
    assert "eventual.py, line 1 needs Python 3.15" in warning


@pytest.mark.parametrize(
    "code", [*OLD_SYNTAX, "import mine, uuid\nfrom . import other\nfrom app import errors"]
)
def test_portable_code_gets_no_warning(code, tmp_path):
    (tmp_path / "mine.py").touch()
    assert portability_warnings("eventual", handed_in(code, tmp_path)) == []


@pytest.mark.parametrize("name", ASSIGNMENTS)
def test_a_starter_file_gets_no_warning(name):
    assert portability_warnings(name, starter_file(name)) == []
