"""This module renders a class or function, with its Google-style docstring, as GitHub Markdown."""

import ast
import inspect
import re
import textwrap
from collections.abc import Container, Iterator
from typing import Any

_SECTION = re.compile(r"^(Args|Attributes|Returns|Yields|Raises|Example):\n((?: {4}.*\n|\n)+)", re.MULTILINE)
_LITERAL_BLOCK = re.compile(r"::\n\n((?: {4}.*\n|\n)+)")
_LIST_TITLES = {"Args": "Arguments", "Attributes": "Attributes", "Raises": "Raises"}
_WIDTH = 88  # a longer signature would scroll sideways


def _section(section: re.Match[str]) -> str:
    body = textwrap.dedent(section[2]).strip()
    if section[1] not in _LIST_TITLES:
        return f"**{section[1]}:** {body}\n\n"
    items = re.sub(r"^(\S[^:\n]*):", r"- ``\1``:", body, flags=re.M)
    return f"**{_LIST_TITLES[section[1]]}:**\n\n{re.sub(r'(?m)^ {4}', '  ', items)}\n\n"


def markdown(docstring: str) -> str:
    """Convert a docstring with Google-style sections and reStructuredText markup to Markdown."""
    text = _SECTION.sub(_section, inspect.cleandoc(docstring) + "\n")
    parts = _LITERAL_BLOCK.split(text)
    parts[::2] = [re.sub(r":\w+:(?=`)", "", part).replace("``", "`") for part in parts[::2]]
    parts[1::2] = [f":\n\n```python\n{textwrap.dedent(part).strip()}\n```\n\n" for part in parts[1::2]]
    return "".join(parts).strip()


def _definition(code: Any) -> Any:
    return ast.parse(textwrap.dedent(inspect.getsource(code))).body[0]


def _call(name: str, parameters: list[str], result: str = "") -> str:
    line = f"{name}({', '.join(parameters)}){result}"
    if len(line) <= _WIDTH:
        return line
    return "\n".join([f"{name}(", *(f"    {parameter}," for parameter in parameters), f"){result}"])


def _parameter(name: str, annotation: ast.expr | None, default: ast.expr | None) -> str:
    typed = f"{name}: {ast.unparse(annotation)}" if annotation else name
    return f"{typed} = {ast.unparse(default)}" if default else typed


def _parameters(function: ast.FunctionDef) -> list[str]:
    """Return the parameters as the source spells them, because their run-time form varies by Python."""
    given = function.args
    positional = [*given.posonlyargs, *given.args]
    defaults = [*[None] * (len(positional) - len(given.defaults)), *given.defaults]
    found = [
        _parameter(arg.arg, arg.annotation, value) for arg, value in zip(positional, defaults, strict=True)
    ]
    if given.vararg:
        found.append(_parameter(f"*{given.vararg.arg}", given.vararg.annotation, None))
    elif given.kwonlyargs:
        found.append("*")
    keywords = zip(given.kwonlyargs, given.kw_defaults, strict=True)
    found += [_parameter(arg.arg, arg.annotation, value) for arg, value in keywords]
    if given.kwarg:
        found.append(_parameter(f"**{given.kwarg.arg}", given.kwarg.annotation, None))
    return found


def _function(node: ast.FunctionDef) -> str:
    decorators = [ast.unparse(decorator) for decorator in node.decorator_list]
    result = ast.unparse(node.returns) if node.returns else "None"
    if any(decorator.endswith("property") for decorator in decorators):
        signature = f"{node.name}: {result}"
    else:
        call = _call(f"def {node.name}", _parameters(node), f" -> {result}")
        signature = "\n".join([*(f"@{decorator}" for decorator in decorators), call])
    return f"```python\n{signature}\n```\n\n{markdown(ast.get_docstring(node) or '')}"


def _class_signature(node: ast.ClassDef) -> str:
    bases = ", ".join(map(ast.unparse, node.bases))
    lines = [f"class {node.name}({bases}):" if bases else f"class {node.name}:"]
    for member in node.body:
        if isinstance(member, ast.AnnAssign) and not (name := ast.unparse(member.target)).startswith("_"):
            lines.append(_parameter(name, member.annotation, member.value))
        elif isinstance(member, ast.FunctionDef) and member.name == "__init__":
            lines += _call("def __init__", _parameters(member)).splitlines()
    return "\n    ".join(lines).removesuffix(":")


def _methods(cls: type) -> Iterator[ast.FunctionDef]:
    """Yield the documented public methods of a class, and those that it inherits from this project."""
    seen = set()
    for owner in cls.__mro__:
        if owner.__module__.partition(".")[0] == cls.__module__.partition(".")[0]:
            for member in _definition(owner).body:
                is_method = isinstance(member, ast.FunctionDef) and ast.get_docstring(member)
                if is_method and not member.name.startswith("_") and member.name not in seen:
                    seen.add(member.name)
                    yield member


def describe(code: Any) -> str:
    """Return the signature and the docstring of a function, or of a class and each of its methods."""
    node = _definition(code)
    if isinstance(node, ast.FunctionDef):
        return _function(node)
    parts = [f"```python\n{_class_signature(node)}\n```", markdown(ast.get_docstring(node) or "")]
    parts += [f"#### `{node.name}.{method.name}`\n\n{_function(method)}" for method in _methods(code)]
    return "\n\n".join(parts)


def _short_call(name: str, function: ast.FunctionDef) -> str:
    """Return a call with the names of the parameters. ``=...`` marks one that has a default."""
    if any(ast.unparse(decorator).endswith("property") for decorator in function.decorator_list):
        return name
    names = [re.split("[: ]", text)[0] + "=..." * (" = " in text) for text in _parameters(function)]
    return f"{name}({', '.join(name for name in names if name not in ('self', 'cls'))})"


def _first_paragraph(node: ast.FunctionDef | ast.ClassDef) -> str:
    return " ".join(markdown(ast.get_docstring(node) or "").partition("\n\n")[0].split())


def summarize(code: Any, left_out: Container[str] = ()) -> str:
    """Return the first paragraph of a docstring, and a class's fields and methods except ``left_out``."""
    node = _definition(code)
    if isinstance(node, ast.FunctionDef):
        return f"`{_short_call(node.name, node)}`: {_first_paragraph(node)}"
    listed = [one for one in _methods(code) if one.name not in left_out]
    methods = [f"- `{_short_call(one.name, one)}`: {_first_paragraph(one)}" for one in listed]
    names = [ast.unparse(member.target) for member in node.body if isinstance(member, ast.AnnAssign)]
    fields = ", ".join(f"`{name}`" for name in names if not name.startswith("_"))
    return "\n\n".join(
        filter(None, [_first_paragraph(node), fields and f"Fields: {fields}.", "\n".join(methods)])
    )
