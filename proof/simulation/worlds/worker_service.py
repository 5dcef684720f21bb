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
from lab.simulated.tree import Node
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
        came_ms = (nodes[paths.node(name)].ctime_ms for name in nodes[paths.NODES].children)
        known = sum(stage.moment_s(one) < began_s - LOOK * stage.exchange_s for one in came_ms)
        is_ready = known >= self._min_nodes and host.life and stage.has_a_backup(host.life.client, began_s)
        if is_ready and not told.get("aborted"):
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
                    elif entry.ended:  # it goes with its session
                        with acting(None):
                            eventlet.spawn(self._follow, job_id, change.path, entry)
                    else:  # done, or given back
                        self._in_hand[job_id, self._holders[change.path]] -= 1

    @judging()
    def _follow(self, job_id: str, lock: str, death: LogEntry) -> None:
        """While its task is open, the job isn't silent for longer than a quick master and a free worker need.

        A worker that is back before the master has looked was never gone: then the safety net has to do.
        """
        stage, nodes, lost_s = self._stage, self._stage.ensemble.nodes, now_s()
        task, node = lock.removesuffix("/lock"), paths.node(self._holders[lock])
        master, lost = self._offered_by.get(job_id), nodes.get(task)
        lives = [(host, host.life) for host in self._hosts if host.life and job_id in host.life.crew.doing]
        eventlet.sleep(LOOK * stage.exchange_s)
        is_missed = node not in nodes and any(change.path == node for change in death.changes)
        while (offer := self._offer_of(job_id, task, lost)) is not None:
            stirred_s = self._stirred_s[job_id]
            bound_s = (_CLAIM + len(offer.left)) * stage.exchange_s + _SPARE_S
            eventlet.sleep(bound_s if is_missed else bound_s + _SAFETY_NET_S)
            if self._stirred_s[job_id] == stirred_s and self._offer_of(job_id, task, lost):
                quick = [host for host, life in lives if stage.is_quick(life.client, lost_s)]
                quick = [host for host in quick if not host.process.is_dead]
                free = [host.name for host in quick if not self._in_hand[job_id, host.name]]
                if free and any(host.leads and host.session == master for host in quick):
                    idle = f"{task} is open from {lost_s:.3f} to {now_s():.3f} s, and {free[0]} is free"
                    self.violations.append(Violation("a dead worker's task is taken up", idle))
                return

    def _offer_of(self, job_id: str, task: str, lost: Node | None) -> Offer | None:
        """Its job's, while it is untouched, doesn't rest, and needs no quorum: as in the first phase."""
        found, offered = map(self._stage.ensemble.nodes.get, (task, paths.board(job_id)))
        if not (found and offered) or found is not lost or found.children:
            return None
        offer, rests = Offer.from_bytes(offered.data), rest_s(Attempt.from_bytes(found.data))
        return offer if offer.phase == jobs.find(offer.job).phases[0] and not rests else None
