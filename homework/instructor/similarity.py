"""This module finds solutions that resemble each other or the reference. It never changes a score.

It compares sequences of tokens in which all names are replaced, like the k-grams of Schleimer, Wilkerson and
Aiken, "Winnowing" (SIGMOD 2003). Comments, docstrings, annotations and the assignment's own text are ignored.
"""

import ast
import io
import keyword
import tokenize
import warnings
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations

MAX_SOURCE_BYTES = 1 << 17
_SEQUENCE_TOKENS = 8
# Two natural one-line functions have about 30 sequences, and the shortest complete solution has about 43.
_MIN_SEQUENCES = 36
_MIN_SHARE = 0.8
_NEARLY_IDENTICAL = 0.9

Fingerprint = frozenset[tuple[str, ...]]


@dataclass(frozen=True, slots=True)
class Group:
    """Students whose solutions are similar.

    Attributes:
        students: Their labels, sorted.
        percent: The lowest similarity among the pairs that link the group.
    """

    students: Sequence[str]
    percent: int


def similar_groups(solutions: Mapping[str, bytes | Sequence[bytes]], template: bytes) -> list[Group]:
    """Return the groups of similar solutions, however large they are.

    Args:
        solutions: The source of each student's solution, or the sources of its files.
        template: The assignment as it was handed out.
    """
    given = _fingerprint(template)
    authors: dict[Fingerprint, list[str]] = {}
    for student, source in solutions.items():
        if len(own := _fingerprint_of_all(source) - given) >= _MIN_SEQUENCES:
            authors.setdefault(own, []).append(student)
    # Identical solutions count once here, or a large group would make its own code look commonplace.
    spread = Counter(sequence for fingerprint in authors for sequence in fingerprint)
    common = {sequence for sequence, count in spread.items() if count > max(3, len(authors) // 4)}
    rare = {fingerprint: fingerprint - common for fingerprint in authors}

    links = []
    for first, second in combinations(authors, 2):
        share = len(first & second) / max(len(first), len(second))
        if share < _NEARLY_IDENTICAL:
            shorter = min(len(rare[first]), len(rare[second]))
            share = len(rare[first] & rare[second]) / shorter if shorter >= _MIN_SEQUENCES else 0
        if share >= _MIN_SHARE:
            links.append((share, first, second))

    groups = {fingerprint: Group(sorted(students), 100) for fingerprint, students in authors.items()}
    # Joining the closest pairs first makes a group's percentage independent of the order of the students.
    for share, first, second in sorted(links, key=lambda link: -link[0]):
        left, right = groups[first], groups[second]
        if left is not right:
            percent = min(left.percent, right.percent, int(100 * share))
            merged = Group(sorted([*left.students, *right.students]), percent)
            groups = {
                key: merged if group is left or group is right else group for key, group in groups.items()
            }
    distinct = {group.students[0]: group for group in groups.values() if len(group.students) > 1}
    return [distinct[student] for student in sorted(distinct)]


def similar_to_reference(
    solutions: Mapping[str, bytes | Sequence[bytes]],
    template: bytes,
    reference: bytes,
    functions: Collection[str] | None,
) -> dict[str, int]:
    """Return the students whose solution resembles the reference, with the similarity in percent.

    Args:
        solutions: The source of each student's solution, or the sources of its files.
        template: The assignment as it was handed out.
        reference: The module that contains the reference solution.
        functions: The names of the functions and classes in it that form the solution, or None for all.
    """
    given = _fingerprint(template)
    module, solution = _fingerprint(reference) - given, _fingerprint(reference, functions) - given
    similar = {}
    for student, source in sorted(solutions.items()):
        own = _fingerprint_of_all(source) - given
        # Most of the student's code is in the module, or most of the solution is in the student's code.
        shares = [len(own & module) / len(own)] if len(own) >= _MIN_SEQUENCES else []
        shares += [len(own & solution) / len(solution)] if len(solution) >= _MIN_SEQUENCES else []
        if max(shares, default=0) >= _MIN_SHARE:
            similar[student] = int(100 * max(shares))
    return similar


def _fingerprint_of_all(sources: bytes | Sequence[bytes]) -> Fingerprint:
    files = [sources] if isinstance(sources, bytes) else sources
    return frozenset(sequence for source in files for sequence in _fingerprint(source))


def _fingerprint(source: bytes, names: Collection[str] | None = None) -> Fingerprint:
    """Return the token sequences of each top-level statement, so that their order does not matter."""
    sequences: set[tuple[str, ...]] = set()
    try:
        with warnings.catch_warnings(action="ignore"):
            module = ast.parse(source[:MAX_SOURCE_BYTES])
        _strip_documentation(module)
        for statement in module.body:
            is_wanted = names is None or getattr(statement, "name", "") in names
            if is_wanted and not isinstance(statement, ast.Import | ast.ImportFrom):
                tokens = _tokens(ast.unparse(statement))
                starts = range(len(tokens) - _SEQUENCE_TOKENS + 1)
                sequences.update(tuple(tokens[start : start + _SEQUENCE_TOKENS]) for start in starts)
    except SyntaxError, ValueError, RecursionError, MemoryError, tokenize.TokenError:
        return frozenset()  # the parser reports very deep nesting as a MemoryError
    return frozenset(sequences)


def _strip_documentation(module: ast.Module) -> None:
    for node in ast.walk(module):
        if isinstance(node, ast.arg):
            node.annotation = None
        if isinstance(node, ast.FunctionDef):
            node.returns = None
        if isinstance(node, ast.Module | ast.ClassDef | ast.FunctionDef) and ast.get_docstring(node):
            node.body = node.body[1:]


def _tokens(code: str) -> list[str]:
    return [
        "name" if token.type == tokenize.NAME and not keyword.iskeyword(token.string) else token.string
        for token in tokenize.generate_tokens(io.StringIO(code).readline)
        if token.string.strip()
    ]
