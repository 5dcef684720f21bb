"""These tests check that docstrings name only arguments, attributes and modules that exist."""

import ast
import re

import pytest

from tests.commands import ROOT

PACKAGES = ["app", "browser", "docs", "homework", "lab", "proof"]
# A line of a package's index: one or more names, and then their description in a second column.
INDEX_LINE = re.compile(r"^ *([a-z_]+/?(?:, [a-z_]+)*)  +\S", re.MULTILINE)
SECTION = re.compile(r"^(?:Args|Attributes):\n((?:    .*\n?)+)", re.MULTILINE)


def source_files(package, pattern):
    return [file for file in (ROOT / package).rglob(pattern) if "node_modules" not in file.parts]


def documented_names(definition):
    entries = "".join(SECTION.findall(ast.get_docstring(definition) or ""))
    return set(re.findall(r"^    \*{0,2}(\w+):", entries, re.MULTILINE))


def existing_names(definition):
    """Return the parameters of a function, or every name that occurs in the code of a class."""
    scope = definition.args if isinstance(definition, ast.FunctionDef) else definition
    return {getattr(node, field, None) for node in ast.walk(scope) for field in ("arg", "attr", "id", "name")}


@pytest.mark.parametrize("package", PACKAGES)
def test_every_documented_argument_and_attribute_exists(package):
    unknown = [
        (file.name, node.name, name)
        for file in source_files(package, "*.py")
        for node in ast.walk(ast.parse(file.read_bytes()))
        if isinstance(node, ast.FunctionDef | ast.ClassDef) and (documented := documented_names(node))
        for name in documented - existing_names(node)
    ]
    assert unknown == []


@pytest.mark.parametrize("package", PACKAGES)
def test_the_index_of_a_package_lists_only_modules_that_exist(package):
    unknown = [
        (file.parent.name, name)
        for file in source_files(package, "__init__.py")
        for names in INDEX_LINE.findall(ast.get_docstring(ast.parse(file.read_bytes())) or "")
        for name in names.split(", ")
        if not (file.parent / name).is_dir() and not (file.parent / f"{name}.py").is_file()
    ]
    assert unknown == []
