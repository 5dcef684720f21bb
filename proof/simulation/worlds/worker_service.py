"""What the simulated workers owe while they can: to take an upload, and to take up a dead worker's task."""

from collections import Counter
from collections.abc import Mapping, Sequence

import eventlet

from app import jobs
from app.mapreduce.claims import rest_s
from app.mapreduce.records import Attempt, Offer
from app.zookeeper import paths
from lab.simulated.clock import acting, judging, now_s
from lab.simulated.replicated_log import LogEntry
from proof.chaos.audit import Violation
from proof.simulation.simulated_stage import LOOK, SimulatedStage
from proof.simulation.worlds.worker_hosts import Host

# Exchanges from the master's knowing of a death to the next claim. It gathers and offers in four, and may be
# at that already; a worker looks, learns, reads and claims. And one for each task that it tries before.
_CLAIM = 12
# In seconds: a worker without a share waits for the others; and the master's safety net, at the latest.
_SPARE_S, _SAFETY_NET_S = 0.25, 12.5


class WorkerService:
    """Hears of refused uploads, and the store's log."""

    def __init__(self, stage: SimulatedStage, hosts: Sequence[Host], min_nodes: int) -> None:
        self._stage, self._hosts, self._min_nodes = stage, hosts, min_nodes
        self._holders: dict[str, str] = {}  # by lock
        self._in_hand: Counter[tuple[str, str]] = Counter()  # by job and worker; lost ones, too: it may go on
        self._stirred_s: dict[str, float] = {}  # by job: when a task of it was last claimed or done
        self._offered_by: dict[str, int] = {}  # by job: the session
        self.violations: list[Violation] = []

    def refused(self, host: Host, began_s: float, told: Mapping[str, object]) -> None:
        """A master that knows of its backup and of enough workers turns none away. (Aborts: ``pair``.)"""
        stage, nodes = self._stage, self._stage.ensemble.nodes
        if not told.get("aborted") and host.life is not None:
            came_s = [
                stage.moment_s(nodes[paths.node(name)].ctime_ms) for name in nodes[paths.NODES].children
            ]
            known = sum(one_s < began_s - LOOK * stage.exchange_s for one_s in came_s)
            if known >= self._min_nodes and stage.has_a_backup(host.life.client, began_s):
                stage.needless(told["error"], began_s, f"{known} workers lived, and one backed it up")

    def heard(self, entry: LogEntry) -> None:
        for change in entry.changes:
            match change.path.split("/")[1:]:
                case ["board", job_id]:
                    self._offered_by[job_id] = entry.session
                case ["jobs", job_id, _, _, "lock"]:
                    self._stirred_s[job_id] = now_s()
                    if change.kind == "created" and change.node is not None:
                        self._holders[change.path] = change.node.data.decode()
                        self._in_hand[job_id, self._holders[change.path]] += 1
                    elif change.kind == "deleted":
                        self._unlocked(job_id, change.path, entry)

    def _unlocked(self, job_id: str, lock: str, entry: LogEntry) -> None:
        name = self._holders.pop(lock)
        if not entry.ended:  # given back, or done
            self._in_hand[job_id, name] -= 1
            return
        is_gone = any(change.path == paths.node(name) for change in entry.changes)
        with acting(None):
            eventlet.spawn(self._follow, job_id, lock.removesuffix("/lock"), name, with_its_node=is_gone)

    @judging()
    def _follow(self, job_id: str, task: str, name: str, *, with_its_node: bool) -> None:
        """While it is open, its job isn't silent for longer than a quick master and a free worker need.

        A worker that is back before the master has looked was never gone: then the safety net has to do.
        """
        stage, lost_s = self._stage, now_s()
        master = self._offered_by.get(job_id)
        lives = [(host, host.life) for host in self._hosts if host.life and job_id in host.life.crew.doing]
        eventlet.sleep(LOOK * stage.exchange_s)
        is_seen = with_its_node and paths.node(name) not in stage.ensemble.nodes
        while (offer := self._offer_of(job_id, task)) is not None:
            stirred_s = self._stirred_s[job_id]
            bound_s = (_CLAIM + len(offer.left)) * stage.exchange_s + _SPARE_S
            eventlet.sleep(bound_s if is_seen else bound_s + _SAFETY_NET_S)
            if self._stirred_s[job_id] == stirred_s and self._offer_of(job_id, task):
                quick = [host for host, life in lives if stage.is_quick(life.client, lost_s)]
                quick = [host for host in quick if not host.process.is_dead]
                free = [host.name for host in quick if not self._in_hand[job_id, host.name]]
                if free and any(host.leads and host.session == master for host in quick):
                    idle = f"{task} has since {lost_s:.3f} s; at {now_s():.3f} s {free[0]} has nothing to do"
                    self.violations.append(Violation("a dead worker's task doesn't lie idle", idle))
                return

    def _offer_of(self, job_id: str, task: str) -> Offer | None:
        """Its job's, while it is open, doesn't rest, and needs no quorum: as in the first phase."""
        nodes = self._stage.ensemble.nodes
        found, offered = nodes.get(task), nodes.get(paths.board(job_id))
        if found is None or offered is None or found.children or rest_s(Attempt.from_bytes(found.data)):
            return None
        offer = Offer.from_bytes(offered.data)
        return offer if offer.phase == jobs.find(offer.job).phases[0] else None
