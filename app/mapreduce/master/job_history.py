"""What has ended: it leaves ``/jobs``, so that no leader or backup ever lists it again.

    /ended/<id>                     what stays of it; asked for by id, never listed
    /history/<page>/<number>~<id>   the order of ends, two hundred to a page

One transaction moves a job, checked against the epoch: at every moment its decision is in one place. So a
new master or backup reads what is unfinished; a list of jobs reads a page; and forgetting reads the oldest.
(An index in buckets, since ZooKeeper lists all children of a znode or none, and 25,000 names are a megabyte.)
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from eventlet import semaphore
from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError

from app.consistency.engine.transactions import KEEP_LAST, KEEP_S, Outcome
from app.consistency.primary_backup import Primary
from app.errors import Malformed
from app.mapreduce.records import EndedJob, Manifest, Result, checked_result
from app.zookeeper import client as zk, paths
from app.zookeeper.reconcile import troubles_of

PAGE = 200  # a page's names are some ten kilobytes
# An end in a hundred is worth a look at what may be forgotten, and then some pages go.
_FORGET_EVERY = 100
_MOST_PAGES = 3
_ENTRY = re.compile(r"(?P<number>\d{10})~(?P<id>[A-Za-z0-9_][A-Za-z0-9_.-]{0,99})", re.ASCII)
_PAGE_NAME = re.compile(r"\d{8}", re.ASCII)
# Two thousand million ends: whoever writes a page behind it leaves us the numbers that we can write.
_NO_PAGE_OF_OURS = 10_000_000


def is_forgettable(page: int, newest_age_s: float, following: int, keep_s: float = KEEP_S) -> bool:
    """Whether all of a page may be forgotten: none of it is young, or among the last thousand.

    ``newest_age_s``: of its newest entry. ``following``: the number of the next end.
    """
    return newest_age_s > max(keep_s, KEEP_S) and (page + 1) * PAGE <= following - KEEP_LAST


class JobHistory:
    """The history under one master. Everything raises one of zk.NO_REPLY."""

    def __init__(self, client: KazooClient, primary: Primary, keep_s: float) -> None:
        self._client = client
        self._primary = primary
        self._keep_s = keep_s  # a record stays at least so long: as long as its result may
        self._following: int | None = None  # the number of the next end
        self._turn = semaphore.Semaphore()
        self._troubles = troubles_of(client)

    # -- moving --

    def retire(
        self,
        job_id: str,
        started: float,
        manifest: Manifest | None = None,
        result: Result | None = None,
        first: Sequence[str] = (),  # what has to go before, and goes with it
    ) -> int | None:
        """Move what is over from ``/jobs`` to here; its number, or None if it is not there (any more).

        Raises Refused, Malformed, or zk.TransactionFailed where somebody has added to it just now.
        """
        deadline = zk.Deadline(2 * zk.STEP_S)
        root = paths.job(job_id)
        listed, decided = self._client.get_children_async(root), self._client.get_async(paths.outcome(job_id))
        try:
            names = zk.wait(listed, deadline)
            outcome = Outcome.from_bytes(zk.wait(decided, deadline)[0])
        except NoNodeError:
            return None
        before = self._of_an_earlier_end(job_id, deadline)
        number = self.next_number()
        ended = EndedJob(outcome=outcome, number=number, started=started, manifest=manifest, result=result)
        zk.check_size(ended.to_bytes(), f"what stays of {job_id}")

        def build(transaction: Any) -> None:
            for path in (*before, *first):
                transaction.delete(path)
            for name in names:
                transaction.delete(paths.listed(root, name))
            transaction.delete(root)
            transaction.create(paths.ended(job_id), ended.to_bytes())
            transaction.create(paths.history(number // PAGE, number, job_id), b"")

        try:
            self._primary.commit(build, deadline)
        except zk.TransactionFailed as failed:
            if isinstance(failed.cause, NoNodeError):  # somebody has deleted where it goes
                for path in (paths.ENDED, paths.history_page(number // PAGE)):
                    zk.wait(self._client.ensure_path_async(path), deadline)
            raise
        if number % _FORGET_EVERY == 0 and (now := zk.get(self._client, paths.ended(job_id), deadline)):
            self.forget_old(now[1].ctime / 1000)
        return number

    def _of_an_earlier_end(self, job_id: str, deadline: zk.Deadline) -> list[str]:
        """What is here of a job that has ended before: a release that knows no history ran it again."""
        found = zk.get(self._client, paths.ended(job_id), deadline)
        if found is None:
            return []
        listed = []
        with suppress(Malformed):
            number = EndedJob.from_bytes(found[0]).number
            listed = [paths.history(number // PAGE, number, job_id)]
        there = [path for path in listed if zk.wait(self._client.exists_async(path), deadline) is not None]
        return [paths.ended(job_id), *there]

    def next_number(self) -> int:
        """Each is given once, and belongs to a page that is there; a gap means nothing."""
        with self._turn:
            if self._following is None:
                self._following = self._after_the_last()
            number, page = self._following, paths.history_page(self._following // PAGE)
            if number % PAGE == 0:
                zk.wait(self._client.ensure_path_async(page), zk.Deadline(zk.STEP_S))
            self._following = number + 1
            return number

    def _after_the_last(self) -> int:
        """No other adds to it: we have raised the epoch, and an older one's entries are in the store."""
        page = max((page for page in self._pages() if page < _NO_PAGE_OF_OURS), default=0)
        numbers = [number for number, _ in self._entries(page) if number // PAGE == page]
        return numbers[-1] + 1 if numbers else page * PAGE

    # -- reading --

    def find(self, job_id: str) -> EndedJob | None:
        """What stays of a job. Raises Malformed, too."""
        found = zk.get(self._client, paths.ended(job_id), zk.Deadline(zk.STEP_S))
        return _ended(job_id, found[0]) if found else None

    def before(self, number: int | None, most: int) -> list[tuple[str, EndedJob]]:
        """The last jobs with a result that ended before the ``number``-th, newest first."""
        found: list[tuple[str, EndedJob]] = []
        for page in reversed(self._pages()):
            if number is not None and page * PAGE >= number:
                continue
            entries = [one for one in reversed(self._entries(page)) if number is None or one[0] < number]
            while entries and len(found) < most:
                batch, entries = entries[:most], entries[most:]
                found += self._read([job_id for _, job_id in batch])
            if len(found) >= most:
                break
        return found[:most]

    def _read(self, job_ids: list[str]) -> list[tuple[str, EndedJob]]:
        """Their records, but for those that have no result."""
        known = []
        wanted = [paths.ended(job_id) for job_id in job_ids]
        found = zk.get_all(self._client, wanted, zk.Deadline(zk.STEP_S))
        for job_id, one in zip(job_ids, found, strict=True):
            try:
                ended = _ended(job_id, one[0]) if one is not None else None
            except Malformed as error:
                self._troubles.met(paths.ended(job_id), error)  # whoever lists it again doesn't hear it again
                continue
            if ended is not None and ended.result is not None:
                known.append((job_id, ended))
        return known

    def _pages(self) -> list[int]:
        return sorted(int(name) for name in self._names(paths.HISTORY) if _PAGE_NAME.fullmatch(name))

    def _entries(self, page: int) -> list[tuple[int, str]]:
        """A page's numbers and ids, in order."""
        fits = [_ENTRY.fullmatch(name) for name in self._names(paths.history_page(page))]
        return sorted((int(one["number"]), one["id"]) for one in fits if one is not None)

    def _names(self, path: str) -> list[str]:
        return zk.names_below(self._client, path, zk.Deadline(zk.STEP_S))

    # -- forgetting --

    def forget_old(self, now_s: float) -> int:
        """Delete the oldest pages that may be forgotten now, by the store's clock; how many."""
        following, forgotten = self._following or 0, 0
        for page in self._pages()[:_MOST_PAGES]:
            entries = self._entries(page)
            newest_age_s = now_s - self._ended_s(page, *entries[-1]) if entries else now_s
            if not is_forgettable(page, newest_age_s, following, self._keep_s):
                break
            self._forget(page, entries)
            forgotten += 1
        return forgotten

    def _ended_s(self, page: int, number: int, job_id: str) -> float:
        """When it ended, by the store's clock; now, if that can't be known any more."""
        asked = self._client.exists_async(paths.history(page, number, job_id))
        stat = zk.wait(asked, zk.Deadline(zk.STEP_S))
        return stat.ctime / 1000 if stat else float("inf")

    def _forget(self, page: int, entries: list[tuple[int, str]]) -> None:
        deadline, asked = zk.Deadline(2 * zk.STEP_S), []
        for number, job_id in entries:  # each with its entry: an id that is new again is not forgotten
            both = self._client.transaction()
            both.delete(paths.ended(job_id))
            both.delete(paths.history(page, number, job_id))
            asked.append(both.commit_async())
        for result in asked:
            zk.wait(result, deadline)
        root = paths.history_page(page)
        left = [paths.listed(root, name) for name in self._names(root)]  # somebody else's, too
        zk.delete_all(self._client, [*left, root], deadline)


def _ended(job_id: str, data: bytes) -> EndedJob:
    """What stays of a job. Raises Malformed."""
    ended = EndedJob.from_bytes(data)
    if ended.result is not None:
        checked_result(job_id, ended.result)
    return ended
