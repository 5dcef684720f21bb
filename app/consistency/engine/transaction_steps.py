"""This module names the steps that primary-backup replication reports to its callback ``on_step``.

A primary also reports its decision, "committed" or "aborted". The names appear in the log. A worker in a tour
also sends them to the tour's process, which may belong to another release.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:  # `make check` imports this module, and must run without kazoo
    from app.consistency.engine.transactions import Decision

ON_PRIMARYS_DISK = "primary has it on disk"
PUBLISHED = "published"
ON_BACKUPS_DISK = "backup has it on disk"
ACK_CREATED = "ACK created"
ACK_RECEIVED = "ACK received"
NO_COPY_KEPT = "aborted, no copy kept"


def known_as(decision: Decision | None) -> str:
    """Return the step in which the primary finds an earlier attempt of a request, which may be undecided."""
    return f"known as {decision}" if decision else "known already"


def settled_as(decision: Decision) -> str:
    """Return the step in which a new primary decides a transaction that it has found open."""
    return f"settled as {decision}"
