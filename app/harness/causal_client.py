"""This module provides a client of the causal store that records its operations for the checker."""

from collections.abc import Collection

from app.checker.history import Recorder, Value, Version
from app.consistency.causal import ALL_GUARANTEES, Client, Guarantee, Replica, Write
from app.harness.operation_recording import recorded_read, recorded_write
from app.trace import trace_client


def replica_name(index: int) -> str:
    """Return the name of a replica in histories and traces."""
    return f"replica-{index}"


class RecordedClient:
    """A client whose operations are recorded with their versions, and with the replica that served them.

    Args:
        recorder: Receives the operations.
        name: The client's name in the history.
        guarantees: The session guarantees to switch on.
        wait_s: How long a replica that is behind may wait, in seconds.
        prefix: Precedes each key in the history.

    Attributes:
        client: The protocol's client, which has the vectors.
    """

    def __init__(
        self,
        recorder: Recorder,
        name: str,
        guarantees: Collection[Guarantee] = ALL_GUARANTEES,
        *,
        wait_s: float = 2.0,
        prefix: str = "",
    ) -> None:
        self.name = name
        self.client = Client(guarantees, wait_s=wait_s)
        self._recorder = recorder
        self._prefix = prefix

    def read(self, replica: Replica, key: str) -> Value:
        """Read ``key`` at ``replica``, and return its value or None. Errors are those of ``Client.read``."""

        def read() -> tuple[Value, Version | None]:
            trace_client(self.name, self.client, replica, "read")
            write = self.client.read(replica, key)
            trace_client(self.name, self.client, replica)
            return (None, None) if write is None else (write.value, write.version)

        served_by = [replica_name(replica.index)]
        return recorded_read(self._recorder, self.name, self._prefix + key, read, served_by)

    def write(self, replica: Replica, key: str, value: str) -> Write:
        """Write ``value`` to ``key`` at ``replica``. The result and errors are those of ``Client.write``."""
        made: list[Write] = []

        def write() -> Version:
            trace_client(self.name, self.client, replica, "write")
            made.append(self.client.write(replica, key, value))
            trace_client(self.name, self.client, replica)
            return made[0].version

        served_by = [replica_name(replica.index)]
        recorded_write(self._recorder, self.name, self._prefix + key, value, write, served_by)
        return made[0]
