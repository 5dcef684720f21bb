"""This module divides a trace into acts, and decides which verdict belongs to which act."""

from dataclasses import dataclass, field

from app.trace.format import Event, Trace

_VARIANTS = {"notes": "naive", "full": "full"}


@dataclass(eq=False, slots=True)
class Act:
    """The events from the beginning of one act to the beginning of the next.

    Attributes:
        number: The act's number in the demo's output, or 0 for the events before the first act.
        title: The act's title, or the trace's title if the run has no acts.
        key: The act's name in ``questions.toml``, if it has one.
        variant: "naive", "full", or None if the run has no naive version.
        events: The events in their order.
        verdict: The ``verdict`` event that is shown with the act, if any.
        is_opening: Whether the act only sets a demo up, before any version of the protocol runs.
    """

    number: int
    title: str
    key: str | None = None
    variant: str | None = None
    events: list[Event] = field(default_factory=list)
    verdict: Event | None = None
    is_opening: bool = False


def split_acts(trace: Trace) -> list[Act]:
    """Return the acts of a trace. The first has the number 0, and has all events if the run has no acts."""
    is_opening = any(event["kind"] == "chapter" for event in trace.events)
    acts = [Act(0, trace.header["title"], is_opening=is_opening)]
    variant = None
    # An exercise runs only the correct version's code, with a flaw patched in, so it must not be called that.
    has_naive = any(event["kind"] == "chapter" and event["protocol"] == "notes" for event in trace.events)
    sizes = trace.header.get("quorum")
    is_weak = sizes and sizes["r"] + sizes["w"] <= sizes["n"]  # then no version is correct
    act_of_operation: dict[int, Act] = {}
    for event in trace.events:
        kind = event["kind"]
        if kind == "chapter":
            variant = _VARIANTS[event["protocol"]] if has_naive and not is_weak else None
            is_opening = False
        elif kind == "act":
            acts.append(Act(len(acts), event["title"], event.get("scene"), variant, is_opening=is_opening))
        elif kind == "verdict":
            _attach(event, acts, act_of_operation)
        else:
            acts[-1].events.append(event)
            if kind in ("invoke", "observe"):
                act_of_operation[event["operation"]] = acts[-1]
    return acts


def _attach(verdict: Event, acts: list[Act], act_of_operation: dict[int, Act]) -> None:
    """Give a violation to the act in which it became complete, and any other verdict to the latest act."""
    if verdict["outcome"] == "violated" and verdict["witness"]:
        act = act_of_operation[max(verdict["witness"])]
    else:
        variant = _VARIANTS.get(verdict.get("protocol", ""))
        act = next((act for act in reversed(acts) if variant in (None, act.variant)), acts[-1])
    if act.verdict is None or (verdict["outcome"] == "violated" and act.verdict["outcome"] != "violated"):
        act.verdict = verdict
