"""This module finds out how the clients of a quorum notice that a replica's host has failed.

If a client reaches a replica through the link of its host, the replica stops answering at once. A client of a
pod uses no such link. Its requests only check the host's ephemeral znode, so the replica answers until the
host's session expires. A trace does not say which of the two holds, but its replies show it.
"""

from collections.abc import Mapping

from app.trace import is_blocked
from app.viewer.replay.base_view import Material
from app.viewer.replay.run_state import RunState


def answers_without_host(material: Material, hosts: Mapping[str, str]) -> bool:
    """Return whether a replica serves a request that was sent, and answered, while its host was down.

    Args:
        material: The act, before any of its events was applied to the state.
        hosts: The host of each replica, by the replica's path.
    """
    state = RunState(faults=dict(material.state.faults), active_faults=dict(material.state.active_faults))
    waiting: dict[int, str] = {}  # the host of each request that was sent during that host's fault
    for event in material.events:
        if event["kind"] == "fault":
            state.apply(event)
            waiting = {sent: host for sent, host in waiting.items() if is_blocked(state.faults.get(host, ""))}
        elif event["kind"] == "request" and state.faults:
            exchange = material.exchanges.get(event["request"])
            if exchange and exchange.operation is not None and exchange.error is None:
                host = hosts.get(exchange.main_action["path"], "")
                if event is exchange.requests[0] and is_blocked(state.faults.get(host, "")):
                    waiting[exchange.requests[-1]["request"]] = host
        elif event["kind"] == "reply" and event["request"] in waiting:
            return True
    return False
