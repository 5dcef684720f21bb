"""This module words the findings for all models as one report, in which nothing is said twice.

A violation is explained under the weakest model that it breaks, and the stronger models refer to that one.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from app.checker.check_all_models import Finding
from app.checker.history import History
from app.checker.textbook_notation import notation_of
from app.checker.verdict import Verdict

_SESSION_GUARANTEES = ("monotonic reads", "monotonic writes", "read your writes", "writes follow reads")
# The models that each model directly implies. See app.checker.consistency_models.
_IMPLIES = {
    "strict": ("linearizable",),
    "linearizable": ("sequential", "real-time causal"),
    "sequential": ("causal", "causal convergence"),
    "real-time causal": ("causal",),
    "causal": _SESSION_GUARANTEES,
    "causal convergence": _SESSION_GUARANTEES,
}


class Row(NamedTuple):
    """What a report says about one model."""

    verdict: str
    sentence: str
    orders: Sequence[str] = ()


def reconciled(findings: Mapping[str, Finding], verdict: Verdict) -> dict[str, Finding]:
    """Return the findings, completed so that they agree with each other and with the file's verdict.

    Args:
        findings: The findings on one history, by model. A limit may have left some of them undecided.
        verdict: Whether that history is linearizable.
    """
    result, own = dict(findings), findings["linearizable"]
    outcome = "undecided" if verdict.outcome == "in doubt" else verdict.outcome
    if own.verdict != outcome and "undecided" in (own.verdict, outcome) and own.verdict != "violated":
        result["linearizable"] = Finding(outcome, own.operations, verdict.sentence)
    for model, finding in result.items():
        broken = (result[weaker] for weaker in _weaker_models(model) if result[weaker].verdict == "violated")
        if finding.verdict == "undecided":
            result[model] = next(broken, finding)
    return result


def weaker_violated_models(model: str, findings: Mapping[str, Finding]) -> list[str]:
    """Return the violated models that ``model`` implies, the weakest first.

    Args:
        model: A model's name. The result is empty unless this model is violated too.
        findings: The findings on one history, by model.
    """
    violated = {name for name, finding in findings.items() if finding.verdict == "violated"}
    return [name for name in dict.fromkeys(_weaker_models(model)) if {model, name} <= violated]


def _weaker_models(model: str) -> Iterator[str]:
    """Yield the models that ``model`` implies, each after those that it implies itself."""
    for weaker in _IMPLIES.get(model, ()):
        yield from _weaker_models(weaker)
        yield weaker


def order_lines(finding: Finding, history: History) -> list[str]:
    """Return a line for each order that explains the reads, such as "order: P1:W(x)a, P2:R(x)a"."""
    lines = []
    for title, positions in finding.orders:
        operations = map(history.operations.__getitem__, positions)
        steps = (f"{operation.process}:{notation_of(operation)}" for operation in operations)
        lines.append(f"{title}: {', '.join(steps)}")
    return lines


def report_rows(findings: Mapping[str, Finding], history: History) -> Iterator[tuple[str, Row]]:
    """Yield each model with its row, in the order of ``findings``."""
    earlier: dict[str, Finding] = {}
    for model, finding in findings.items():
        if weaker := weaker_violated_models(model, findings):
            yield model, Row("violated", f'because the weaker model "{weaker[0]}" is violated (see below)')
            continue
        orders = [] if _first_with(earlier, finding, "orders") else order_lines(finding, history)
        yield model, Row(finding.verdict, _sentence(finding, earlier), orders)
        earlier[model] = finding


def _sentence(finding: Finding, earlier: Mapping[str, Finding]) -> str:
    if finding.verdict == "held":
        model = _first_with(earlier, finding, "orders")
        return f"{finding.sentence}; see the order for {model}" if model else finding.sentence
    if not finding.indexes:
        return finding.sentence
    if model := _first_with(earlier, finding, "sentence"):
        return f"for the same reason as {model}"
    if finding.rule and (model := _first_with(earlier, finding, "indexes")):
        return f"the same operations as for {model}: {finding.rule}"
    return finding.sentence


def _first_with(earlier: Mapping[str, Finding], finding: Finding, field: str) -> str | None:
    """Return the first earlier model that has the same verdict, and the same value in a field."""
    value = getattr(finding, field)
    same = (
        model
        for model, other in earlier.items()
        if value and other.verdict == finding.verdict and getattr(other, field) == value
    )
    return next(same, None)
