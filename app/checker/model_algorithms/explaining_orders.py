"""This module constructs the orders that show why a history satisfies a data-centric model."""

from collections.abc import Iterable, Sequence

from app.checker.consistency_models import MODELS, ModelName, Versions
from app.checker.history import Operation
from app.checker.model_algorithms import write_orders
from app.checker.operation_descriptions import natural_sort_key
from app.checker.order_search import NumberedEvents, OrderSearch


def explaining_orders(
    name: ModelName, operations: Sequence[Operation], versions: Versions, budget: int
) -> list[tuple[str, list[Operation]]]:
    """Return each order that the model's definition asks for, with a title.

    An order that satisfies a stronger model also satisfies the weaker ones. Such an order is preferred, so
    that the reader has only one order to follow.

    Args:
        name: A model that the operations satisfy. A session guarantee has no order of operations.
        operations: The operations, in the order of their invocation.
        versions: The order of the writes as the system recorded it.
        budget: The maximum number of search steps.
    """
    if name in write_orders.SESSION_PAIRS:
        return []
    events = NumberedEvents.of(operations)

    def recorded(order: Iterable[int]) -> list[Operation]:
        return [events[number] for number in order if number >= events.sessions[0][0]]

    for model in (MODELS["linearizable"], MODELS["sequential"]):
        past = events.closure(model.constraints(events, versions), events.reads_of())
        if past is not None and (search := OrderSearch(events, past)).decide(budget) == "held":
            return [("order", recorded(search.order()))]
    if name == "causal convergence":
        order = write_orders.arbitration(events, versions, write_orders.causal_past(events) or []) or []
        return [("order of the writes", [event for event in recorded(order) if event.op == "write"])]
    if MODELS[name].order_for == "all":
        return []
    pairs = list(MODELS[name].constraints(events, versions))
    readers = sorted({event.process for event in events.events if event.op == "read"}, key=natural_sort_key)
    return [(f"order for {process}", recorded(_view(events, pairs, process))) for process in readers]


def _view(events: NumberedEvents, pairs: Sequence[tuple[int, int]], process: str) -> list[int]:
    """Order all writes and one process's reads. Before each read, place only what must precede the read."""
    reads = events.reads_of(process)
    past = events.closure(pairs, reads) or []
    # An event has more predecessors than each of its predecessors has.
    ranked = sorted(range(len(past)), key=lambda number: past[number].bit_count())
    needed = [
        number
        for read in ranked
        if reads >> read & 1
        for number in ranked
        if _up_to(read, past) >> number & 1
    ]
    order = dict.fromkeys([*needed, *ranked])
    return [number for number in order if events[number].op == "write" or reads >> number & 1]


def _up_to(event: int, past: Sequence[int]) -> int:
    return past[event] | 1 << event
