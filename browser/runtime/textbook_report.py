"""This module describes a history in the textbook's notation, and the checker's findings, for a page.

The build uses it for the chapter's examples, and the browser for the histories that students type.
browser/static/history_diagram.js and model_results.js describe the fields.
"""

import math
from collections.abc import Sequence
from typing import Any

from app.checker.check_all_models import Finding
from app.checker.history import INITIAL_WRITER, History, Operation, writes
from app.checker.imported_history import Times
from app.checker.operation_descriptions import natural_sort_key
from app.checker.report import order_lines, weaker_violated_models
from app.checker.textbook_models import iter_textbook_findings
from app.checker.textbook_notation import columns_of, notation_of


def textbook_report(
    history: History,
    *,
    has_real_time: bool = True,
    is_at_rest: bool = False,
    other_times: Sequence[Times] = (),
) -> dict[str, Any]:
    """Check a history against all models.

    Args:
        history: A history from app.checker.textbook_notation.
        has_real_time: Whether the columns say which operations of different processes came first.
        is_at_rest: Whether the history states that its last reads are final.
        other_times: The times in the other readings of the text.

    Returns:
        JSON data with the processes and their operations, the initial values, the stated orders of writes,
            and the findings.
    """
    found: dict[str, Finding] = dict(
        iter_textbook_findings(
            history, has_real_time=has_real_time, is_at_rest=is_at_rest, other_times=other_times
        )
    )
    findings = {
        model: {
            "verdict": finding.verdict,
            "sentence": finding.sentence,
            "witness": finding.indexes,
            "rule": finding.rule,
            "orders": order_lines(finding, history),
            "weaker": weaker_violated_models(model, found),
        }
        for model, finding in found.items()
    }
    typed = {
        index: operation
        for index, operation in enumerate(history.operations)
        if operation.process != INITIAL_WRITER
    }
    scale = max(map(_scale_to_fit, typed.values()), default=1)
    lanes: dict[str, list[dict[str, Any]]] = {}
    for index, operation in typed.items():
        first, last = columns_of(operation)
        columns = {"first": first * scale, "last": (last + 1) * scale - 1}
        lanes.setdefault(operation.process, []).append(
            {"index": index, "text": notation_of(operation), **columns}
        )
    initial = [
        f"{first.key} = {first.value}" for first in history.operations if first.process == INITIAL_WRITER
    ]
    processes = [{"name": name, "operations": lanes[name]} for name in sorted(lanes, key=natural_sort_key)]
    orders = [
        {"variable": key, "values": values}
        for key, operations in history.by_key().items()
        if (values := _stated_order(operations))
    ]
    report: dict[str, Any]
    report = {"processes": processes, "initial": initial, "orders": orders, "findings": findings}
    report |= {"at_rest": True} if is_at_rest else {}
    return report if has_real_time else {**report, "untimed": True}


def _scale_to_fit(operation: Operation) -> int:
    """Return how many times wider the columns must be, because "W(x)1" may have been typed as "Wx1"."""
    first, last = columns_of(operation)
    return math.ceil(len(notation_of(operation)) / (last - first + 1))


def _stated_order(operations: list[Operation]) -> list[str]:
    return [
        value
        for _, value in sorted(
            (write.version, str(write.value)) for write in writes(operations) if write.version
        )
    ]
