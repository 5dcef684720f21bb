"""This module checks that a linearizable register can also follow the order of writes that it recorded.

It uses the zones of app.checker.linearizability. A forward zone occupies the time from its first end to its
last start. A backward zone needs only one instant between those two times, outside every forward zone.

Invariant: the zones are placed in the order of their versions, each as early as possible. If a zone can no
longer be placed, no linearization agrees with the versions. For n operations, this takes O(n log n) steps.
"""

import math
from bisect import bisect_left
from collections.abc import Sequence
from itertools import groupby

from app.checker.consistency_models import Versions, find_model_violation, recorded_versions
from app.checker.history import INITIAL_WRITER, Operation
from app.checker.linearizability import Zone, zones_of
from app.checker.operation_descriptions import OperationFormatter
from app.checker.stale_reads import RegisterHistory, has_unique_writes, is_initial
from app.checker.verdict import Verdict, broken_rule


def find_order_violation(operations: Sequence[Operation], say: OperationFormatter) -> Verdict | None:
    """Return a violation if no linearization agrees with the recorded versions, or None.

    Args:
        operations: Linearizable operations on one key, in the order of their invocation. If a value is
            written twice, its version identifies no write, so there is no recorded order.
        say: Formats operations for the verdict's sentence.
    """
    versions = recorded_versions(operations)
    if not versions or not has_unique_writes(operations):
        return None
    zones = _zones_in_conflict(zones_of(RegisterHistory.of(operations)), versions)
    if not zones:
        return None
    involved = {one for zone in zones for one in (zone.write, zone.first, zone.last) if not is_initial(one)}
    part = [operation for operation in operations if operation in involved]
    # The first function needs a program order, which a process with overlapping operations does not have.
    return find_model_violation("linearizable", part, versions, say) or broken_rule(
        say.describe_all(part), "the recorded order of the writes contradicts real time", *part
    )


def _zones_in_conflict(zones: Sequence[Zone], versions: Versions) -> list[Zone]:
    """Return a zone that cannot be placed, and the zones that are in its way. Return nothing if all fit."""
    forward = sorted(
        (zone for zone in zones if zone.first.precedes(zone.last)), key=lambda zone: zone.first.ended_ns
    )
    ranked = [
        (versions[place], zone)
        for zone in zones
        if (place := (zone.write.key, zone.write.value)) in versions and zone.write.process != INITIAL_WRITER
    ]
    ranked.sort(key=lambda pair: pair[0])
    now, causes = -math.inf, list[Zone]()
    for _, equals in groupby(ranked, key=lambda pair: pair[0]):
        older_end, older = now, causes
        for _, zone in equals:
            if zone.first.ended_ns < older_end:
                return [*older, zone]
            end: float = zone.last.invoked_ns
            reasons = [zone]
            before = bisect_left(forward, end, key=lambda other: other.first.ended_ns)
            if before and (around := forward[before - 1]).last.invoked_ns > end:
                end, reasons = around.last.invoked_ns, [zone, around]
            if end > now:
                now, causes = end, reasons
    return []
