"""These tests check that the troubleshooting page quotes messages that the worker has."""

import ast
import re

import pytest

from tests.conftest import ROOT

PAGE = ROOT / "docs/guides/troubleshooting.md"
SYMPTOMS = re.findall(r"^\| (.*?) \|", PAGE.read_text(encoding="utf-8"), re.MULTILINE)


@pytest.fixture(scope="module")
def messages():
    """Return the string literals in ``app``, without the docstrings."""
    return [
        child.value
        for file in (ROOT / "app").rglob("*.py")
        for node in ast.walk(ast.parse(file.read_bytes()))
        if not isinstance(node, ast.Expr)
        for child in ast.iter_child_nodes(node)
        if isinstance(child, ast.Constant) and isinstance(child.value, str)
    ]


def test_every_symptom_in_a_log_quotes_a_message_of_the_worker(messages):
    in_a_log = [symptom for symptom in SYMPTOMS if re.search(r"\blog\b", symptom)]
    assert in_a_log
    for symptom in in_a_log:
        quotes = re.findall(r'"(.*?)"', symptom)
        assert quotes, f"quote the log's own words: {symptom}"
        assert [quote for quote in quotes if not any(quote in message for message in messages)] == []
