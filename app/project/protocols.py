"""This module records what belongs to each built-in protocol. It holds only data.

The parts of a course module are found by their file names instead: see ``lab.course_modules``.
"""

from typing import NamedTuple


class ProtocolParts(NamedTuple):
    """The names of one protocol's parts.

    Attributes:
        name: The name of its simulated workload and of its replay's view, and the first word of a scenario.
        source: The file with the workers' implementation.
        demo: Its name in ``make demo`` and ``make tour``.
        script: Its standalone script in the top folder, if it has one.
        tour: The file of its tour.
        claim: What its demo shows, in one line.
        assignments: The homework assignments whose solutions replace code in ``source``.
        moves: The module in lab/scenarios/protocols that makes it playable.
        has_odd_values: Whether its workload pads the values, or adds control characters to them.
    """

    name: str
    source: str
    demo: str
    script: str | None
    tour: str
    claim: str
    assignments: tuple[str, ...]
    moves: str
    has_odd_values: bool

    @property
    def tour_module(self) -> str:
        """The name of the module in ``tour``."""
        return self.tour.removesuffix(".py").replace("/", ".")


EVENTUAL = ProtocolParts(
    name="eventual",
    source="app/consistency/eventual.py",
    demo="easy",
    script="demo_easy_eventual.py",
    tour="app/demo/tours/eventual_tour.py",
    claim="eventual consistency: copies converge, no update is lost",
    assignments=("eventual",),
    moves="eventual_moves",
    has_odd_values=False,
)
PRIMARY_BACKUP = ProtocolParts(
    name="pair",
    source="app/consistency/primary_backup.py",
    demo="medium",
    script="demo_medium_primary_backup.py",
    tour="app/demo/tours/primary_backup_tour.py",
    claim="primary-backup: an acknowledged write is on two disks",
    assignments=("pair",),
    moves="primary_backup_moves",
    has_odd_values=True,
)
QUORUM = ProtocolParts(
    name="quorum",
    source="app/consistency/quorum.py",
    demo="hard",
    script="demo_hard_quorum.py",
    tour="app/demo/tours/quorum_tour.py",
    claim="quorums: five replicas behave like a single copy",
    assignments=("quorum", "register"),
    moves="quorum_moves",
    has_odd_values=True,
)
CAUSAL = ProtocolParts(
    name="causal",
    source="app/consistency/causal.py",
    demo="causal",
    script=None,
    tour="app/demo/causal/demo_causal.py",
    claim="causal consistency: clients move between replicas, and keep four guarantees",
    assignments=("causal",),
    moves="causal_moves",
    has_odd_values=True,
)

# By name, in the order of the course.
PROTOCOLS = {protocol.name: protocol for protocol in (EVENTUAL, PRIMARY_BACKUP, QUORUM, CAUSAL)}
