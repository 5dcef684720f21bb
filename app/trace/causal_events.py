"""This module records the version vectors of the causal protocol's replicas and clients.

A trace shortens the data of a znode, and no znode shows a client's vectors or a write that is held back. The
functions do nothing while no trace is recorded. Their arguments are objects of ``app.consistency.causal``.
"""

from typing import Any

from app.trace import hooks


def trace_replica(replica: Any) -> None:
    """Record what a replica has applied, and what it holds back."""
    if (tracer := hooks.tracer) is None:
        return

    def described(write: Any) -> dict[str, Any]:
        key, value = map(tracer.payloads.value, (write.key, write.value))
        return {"key": key, "value": value, "origin": write.origin, "vector": list(write.vector)}

    tracer.add(
        "replica",
        store=replica.store,
        replica=replica.index,
        applied=list(replica.state.applied),
        values=list(map(described, replica.state.values.values())),
        held_back=list(map(described, replica.held_back)),
    )


def trace_client(name: str, client: Any, replica: Any, operation: str | None = None) -> None:
    """Record a client's vectors, just after an operation has begun or just before it returns.

    Args:
        name: The client's name in the history.
        client: The client.
        replica: The replica that the operation uses.
        operation: "read" or "write" at the beginning, and None at the end.
    """
    if hooks.tracer is not None:
        hooks.tracer.add(
            "client",
            participant=name,
            store=replica.store,
            replica=replica.index,
            guarantees=list(client.guarantees),
            read_vector=list(client.read_vector),
            write_vector=list(client.write_vector),
            requires=operation and list(client.requires(operation)),
        )
