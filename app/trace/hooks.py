"""This module holds the tracer of the process, to which the client, the disk and the harness report.

While nothing is recorded, ``tracer`` is None, and a hook costs one comparison. The module imports nothing
else at run time, so every layer may import it.
"""

from contextlib import AbstractContextManager, nullcontext
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from app.trace.tracer import Tracer

tracer: Tracer | None = None


def name_client(client: object, *, owner: str | None = None, via: str | None = None) -> None:
    """Tell the trace, if one is recorded, whom a ZooKeeper client belongs to.

    Args:
        client: The client.
        owner: The participant that sends all requests of this client. Without an owner, a request belongs
            to the client operation during which it is sent.
        via: The participant whose link the client uses, if that is not the owner.
    """
    if tracer is not None:
        tracer.name_client(client, owner=owner, via=via)


def add_participant(name: str, role: str = "other", replica: int | None = None) -> None:
    """Add a participant to the trace, if one is recorded. The arguments are the event's fields."""
    if tracer is not None:
        tracer.add("participant", name=name, role=role, replica=replica if role == "host" else None)


def add_alias(alias: str, participant: str) -> None:
    """Tell the trace, if one is recorded, that a name in the history stands for a participant.

    For example, a history may name the link of a host, or each incarnation of a process.
    """
    if tracer is not None:
        tracer.aliases[alias] = participant


def add_transaction_id(transaction_id: str, key: str) -> None:
    """Tell the trace, if one is recorded, the id by which znodes and disks know a key of the history."""
    if tracer is not None:
        tracer.transaction_ids[key] = transaction_id


def acting_as(name: str) -> AbstractContextManager[None]:
    """Attribute the requests of a ``with`` block to the client ``name``, outside any recorded operation."""
    return nullcontext() if tracer is None else tracer.acting_as(name)
