"""This module prints a history in the textbook's notation, so that the reader gets the same history back."""

from collections.abc import Sequence

from app.checker.history import INITIAL_WRITER, History, Operation, writes
from app.checker.operation_descriptions import natural_sort_key
from app.checker.textbook_notation import notation_of


def printed(history: History, *, has_real_time: bool, is_at_rest: bool = False) -> list[str]:
    """Return the lines of a typed history, in which operations share a column only if they are concurrent."""
    initial = [f"{one.key} = {one.value}" for one in history.operations if one.process == INITIAL_WRITER]
    operations = [one for one in history.operations if one.process != INITIAL_WRITER]
    names = sorted({one.process for one in operations}, key=natural_sort_key)
    margin = max(map(len, names)) + 2
    rows = {name: f"{name}:".ljust(margin) for name in names}
    if has_real_time:
        for operation, column, text in _drawn(operations):
            rows[operation.process] = rows[operation.process].ljust(margin + column) + text
    else:
        for operation in operations:
            rows[operation.process] += f"{notation_of(operation)} "
    lines = [f"Initially {', '.join(initial)}"] if initial else []
    lines += [row.rstrip() for row in rows.values()]
    for key, own in History(tuple(operations)).by_key().items():
        if ordered := sorted((write.version, str(write.value)) for write in writes(own) if write.version):
            lines.append(f"order of {key}: {' '.join(value for _, value in ordered)}")
    return [*lines, "The last reads are final"] if is_at_rest else lines


def _drawn(operations: Sequence[Operation]) -> list[tuple[Operation, int, str]]:
    """Return each operation with its column and its text. The operations are in the order of their starts."""
    # A step is a largest group of operations that are all concurrent. Its last operation stands for it.
    steps: list[Operation] = []
    running: list[Operation] = []
    for operation in operations:
        if not steps or any(other.precedes(operation) for other in running):
            steps.append(operation)
        steps[-1] = operation
        running = [other for other in running if not other.precedes(operation)] + [operation]
    spans = [
        [at for at, step in enumerate(steps) if one.invoked_ns <= step.invoked_ns and not one.precedes(step)]
        for one in operations
    ]
    processes = {one.process for one in operations}
    beginners = {one.process for one, span in zip(operations, spans, strict=True) if span[0] == 0}
    needs_bars = any(len(span) > 1 for span in spans) or len(beginners) == len(processes) > 1
    width = max(len(notation_of(one)) for one in operations) + (5 if needs_bars else 1)
    drawn = []
    for operation, span in zip(operations, spans, strict=True):
        text = notation_of(operation)
        drawn.append(
            (operation, span[0] * width, f"|{text:-^{len(span) * width - 3}}|" if needs_bars else text)
        )
    return drawn
