"""This module finds what the top-level statements of a Python file define and use, and where they stand."""

import ast
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import cached_property
from symtable import SymbolTable, symtable

_COMMENT = re.compile(rb"\s*#(?!.*\bcoding[:=])")  # the declaration of an encoding belongs to the whole file
Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef
_SCOPES = Definition | ast.Lambda | ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp


class Statement:
    """A top-level statement.

    Attributes:
        node: Its syntax tree.
        lines: The indexes of its lines in the file, with the comments that touch it.
    """

    def __init__(self, node: ast.stmt, source: Sequence[bytes], previous_end: int) -> None:
        self.node = node
        first = min(one.lineno for one in (node, *getattr(node, "decorator_list", ()))) - 1
        end = node.end_lineno or node.lineno
        while first > previous_end and _COMMENT.match(source[first - 1]):
            first -= 1
        for index, line in enumerate(source[end:], end):
            if _COMMENT.match(line) and (index == end or line[:1].isspace()):
                end = index + 1  # an indented comment is still in the body
            elif line.strip():
                break
        self.lines = range(first, end)

    @cached_property
    def defined(self) -> set[str]:
        """The global names that it binds, or changes as in ``TABLE[key] = value``."""
        found = set()
        for node in _in_scope(self.node):
            if isinstance(node, Definition):
                found.add(node.name)
            elif isinstance(node, ast.alias):
                found.add(node.asname or node.name.partition(".")[0])
            elif isinstance(getattr(node, "ctx", None), ast.Store | ast.Del):
                found.add(first_name(node))
        return found

    @cached_property
    def changed(self) -> set[str]:
        """The names in ``defined``, and those that it may change as in ``TABLE.append(value)``."""
        calls = [node.value for node in _in_scope(self.node) if isinstance(node, ast.Expr)]
        methods = [call.func for call in calls if isinstance(call, ast.Call)]
        return self.defined | {first_name(one) for one in methods if isinstance(one, ast.Attribute)}

    @cached_property
    def used(self) -> set[str]:
        """The other global names that it mentions. A local variable of the same name does not count."""
        return _global_names(symtable(ast.unparse(self.node), "", "exec")) - self.defined

    def cut(self, lines: list[bytes]) -> bytes:
        """Empty its lines and its comments in a list of the file's lines, and return their text."""
        text = b"".join(lines[index] for index in self.lines)
        lines[self.lines.start : self.lines.stop] = [b""] * len(self.lines)
        return text

    @property
    def is_import(self) -> bool:
        """Whether it is an import."""
        return isinstance(self.node, ast.Import | ast.ImportFrom)


def statements(source: bytes) -> list[Statement]:
    """Return a file's top-level statements. Those that share a line count as one.

    Raises:
        SyntaxError: The source is not valid Python.
    """
    nodes: list[ast.stmt] = []
    for node in ast.parse(source).body:
        if nodes and nodes[-1].end_lineno == node.lineno:
            both = [nodes.pop(), node]
            nodes.append(ast.If(ast.Constant(1), both, lineno=both[0].lineno, end_lineno=node.end_lineno))
        else:
            nodes.append(node)
    lines = source.splitlines()
    ends = [0, *(node.end_lineno or 0 for node in nodes)]
    return [Statement(node, lines, end) for node, end in zip(nodes, ends, strict=False)]


def needed_for(names: Iterable[str], among: Collection[Statement]) -> list[Statement]:
    """Return the statements that give these names their values, and all that those statements need."""
    imported = {name for one in among if one.is_import for name in one.defined}
    wanted = set(names)
    found: list[Statement] = []
    while more := [
        one for one in among if one not in found and wanted & (one.defined | one.changed - imported)
    ]:
        found += more
        wanted.update(*(one.used for one in more))
    return found


def spelled_names(nodes: Iterable[ast.AST]) -> set[str]:
    """Return the names in these nodes, and the dotted names such as ``protocol.decision``."""
    inner = (one for node in nodes for one in ast.walk(node))
    return {ast.unparse(one) for one in inner if isinstance(one, ast.Name | ast.Attribute)}


def first_name(node: ast.AST) -> str:
    """Return the name with which an expression such as ``table[key].add(value)`` begins, or ""."""
    while isinstance(node, ast.Attribute | ast.Subscript | ast.Call):
        node = node.func if isinstance(node, ast.Call) else node.value
    return node.id if isinstance(node, ast.Name) else ""


def _in_scope(node: ast.AST) -> Iterator[ast.AST]:
    yield node
    if not isinstance(node, _SCOPES):
        for child in ast.iter_child_nodes(node):
            yield from _in_scope(child)


def _global_names(table: SymbolTable) -> set[str]:
    is_class = table.get_type() == "class"  # there, `limit = limit` reads a global name
    own = {
        symbol.get_name()
        for symbol in table.get_symbols()
        if (symbol.is_global() or (is_class and symbol.is_referenced())) and not symbol.is_comp_iter()
    }
    return own.union(*map(_global_names, table.get_children()))
