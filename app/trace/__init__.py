"""This package records and reads traces. A trace lists every message, state change and fault of a run.

The format is described in docs/reference/traces.md. The modules ``format`` and ``reader`` need neither kazoo
nor eventlet.
"""

from app.trace.causal_events import trace_client, trace_replica
from app.trace.fault_table import ENDINGS, FAULTS, active_after, ends, is_blocked, kind_of, label_of

__all__ = [
    "ENDINGS",
    "FAULTS",
    "active_after",
    "ends",
    "is_blocked",
    "kind_of",
    "label_of",
    "trace_client",
    "trace_replica",
]
