"""What users do to the simulated workers: uploads with known results, and changes of the configuration."""

import io
import json
import random
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import eventlet

from app.consistency.eventual import publish
from app.demo.recording import NOT_A_RESULT, recorded_write
from app.mapreduce.master.job_list import LISTED
from proof.common.patience import Answer, Ending, Found, became, until_known
from proof.simulation.jobs import seals
from proof.simulation.simulated_stage import SimulatedStage
from proof.simulation.worlds.worker_hosts import Host

CHUNK_SIZES = (2, 3, 5, 8, 20)
# A user's patience with one request, and with one upload, in seconds.
_REQUEST_S = (0.3, 2.0, 8.0, 15.0)
_UPLOAD_S = 40.0
_BREATH_S = (0.1, 1.0)
_THINK_S = ((0.0, 0.5), (0.5, 3.0), (2.0, 10.0))
_STUBBORN = 0.8
# How often a user sends an upload again that is stored already.
_SENDS_AGAIN = 0.3
_STEP_S = 5.0
# Why an upload is refused, by words of the answer.
_REASONS = {"Aborted": b"aborted", "NoBackup": b"no backup", "TooFewNodes": b"alive", "NotMaster": b"master"}


@dataclass(eq=False)
class Expected:
    """One upload: what is sent, what must come of it, and what did."""

    name: str  # the file's, which no other upload has
    job: str
    data: bytes
    right: bytes | None  # its result; None where its job has to fail
    reduced: bytes | None  # the reduced value that its job must have; None where any bytes will do
    key: str
    ids: list[str] = field(default_factory=list)  # those that its user was told
    ending: Ending = "in doubt"
    found: Found = "unseen"
    told: bytes = b""  # the last answer

    def is_right(self, result: bytes) -> bool:
        if self.job == "wordcount" and self.right is not None:
            return bool(json.loads(result)["words"] == json.loads(self.right))
        return result == self.right


def drawn(name: str, choose: random.Random) -> Expected:
    """An input, and its result by another hand than the job's."""
    key = name if choose.random() < 0.7 else f"{choose.getrandbits(128):032x}"
    if choose.random() < 0.5:
        lines = [
            " ".join(choose.choices(("ant", "bee", "cow", "dog"), k=4)) for _ in range(choose.randint(1, 30))
        ]
        counted = Counter(word for line in lines for word in line.split())
        return Expected(name, "wordcount", "\n".join(lines).encode(), json.dumps(counted).encode(), None, key)
    data = choose.randbytes(seals.ROW_BYTES * choose.randint(1, 30))
    value = seals.value_of(seals.rows_of(data))
    right = None if seals.fails(data) else seals.result_of(data)
    return Expected(name, "seals", data, right, value, key)


class MasterService:
    """All workers, as a user knows them: one of them is the master, and each says whether it is."""

    def __init__(self, hosts: Sequence[Host]) -> None:
        self._hosts = hosts
        self._guess = 0

    def ask(
        self, method: str, path: str, patience_s: float, file: Any = None, **more: Any
    ) -> tuple[Answer | None, bool]:
        """The master's answer, or the last worker's; and whether anybody may have acted on it unheard.

        ``file``: to upload; its name, its bytes and the job.
        """
        unknown, answer = False, None
        for _ in self._hosts:
            if file is not None:  # anew, since it is read by whoever it is sent to
                more["data"] = {"job": file[2], "image": (io.BytesIO(file[1]), file[0])}
            answer = self._hosts[self._guess].ask(method, path, patience_s, **more)
            if answer is not None and answer.status not in (0, 403):
                return answer, unknown
            unknown = unknown or answer is None
            self._guess = (self._guess + 1) % len(self._hosts)
        return answer, unknown


class Uploader:
    """Uploads, insists, and asks for results."""

    def __init__(self, stage: SimulatedStage, hosts: Sequence[Host], name: str, judge: Any) -> None:
        """``judge``: told of every upload before it is sent, and of every list of jobs."""
        self._judge = judge
        self._recorder = stage.recorder
        self._cluster = MasterService(hosts)
        self._choose = stage.chance(name)
        self._name = name
        self._patience_s = self._choose.choice(_REQUEST_S)
        self._think_s = self._choose.choice(_THINK_S)
        self.uploads: list[Expected] = []

    def act(self, uploads: int) -> None:
        for number in range(1, uploads + 1):
            upload = drawn(f"{self._name}-{number}", self._choose)
            self.uploads.append(upload)
            self._judge.expect(upload)
            self._record(upload)
            eventlet.sleep(self._choose.uniform(*self._think_s))
            if self._choose.random() < _SENDS_AGAIN:
                self._again([one for one in self.uploads if one.ending != "refused"])
            self.look(self._choose.choice(self.uploads))
            if listed := self.listed():
                self._judge.violations += self._judge.of_list(listed)

    def _record(self, upload: Expected) -> None:
        pending = self._recorder.invoke(self._name, "write", upload.name, upload.name)
        stubborn = self._choose.random() < _STUBBORN
        rest_s = partial(self._choose.uniform, *_BREATH_S)
        upload.ending = until_known(partial(self._send, upload), _UPLOAD_S, rest_s, stubborn=stubborn)
        if upload.ending == "refused":
            pending.refused(
                next((name for name, words in _REASONS.items() if words in upload.told), "Refused")
            )
        else:
            (pending.ok if upload.ending == "stored" else pending.unknown)()

    def _send(self, upload: Expected) -> tuple[Answer | None, bool]:
        answer, unheard = self._cluster.ask(
            "POST", "/upload", self._patience_s, file=(upload.name, upload.data, upload.job),
            headers={"Idempotency-Key": upload.key},
        )  # fmt: skip
        upload.told = b"" if answer is None else answer.body
        if answer is not None and answer.status == 200:
            upload.ids.append(answer.json["job_id"])
        return answer, unheard

    def _again(self, uploads: Sequence[Expected]) -> None:
        """Send one of them again: an answer that it is stored counts, whenever it comes."""
        if not uploads:
            return
        upload = self._choose.choice(uploads)
        answer, _ = self._send(upload)
        if answer is not None and answer.status == 200:
            upload.ending = "stored"

    # -- results --

    def look(self, upload: Expected) -> bool:
        """Ask for what came of an upload that was told to be stored; whether that is known now."""
        if not upload.ids or upload.found in ("wrong", "failed"):
            return True
        pending = self._recorder.invoke(self._name, "read", upload.name)
        found = became(self._get, upload.ids[0], upload.is_right)
        if found is None:
            pending.unknown()
            return False
        as_it_has_to = found == "right" or (found == "failed" and upload.right is None)
        pending.ok(upload.name if as_it_has_to else found)
        upload.found = "right" if as_it_has_to else "wrong" if found == "unknown" else found
        return True

    def _get(self, path: str) -> Answer | None:
        return self._cluster.ask("GET", path, _STEP_S)[0]

    def listed(self) -> list[str]:
        """The ids in the list of jobs, page after page; none where somebody doesn't answer."""
        found, path = list[str](), "/jobs"
        while (answer := self._get(path)) is not None and answer.status == 200:
            page = [job["id"] for job in answer.json]
            again = not {*found}.isdisjoint(page)  # that would never end
            found += page
            if len(page) < LISTED or again:
                return found
            path = f"/jobs?before={page[-1]}"
        return []


class Publisher:
    """Changes chunk_size now and then, until it is told to stop."""

    def __init__(self, stage: SimulatedStage) -> None:
        self._recorder = stage.recorder
        self._choose = stage.chance("publisher")
        self._client = stage.connect(stage.line(), 60.0)
        self._left = list(CHUNK_SIZES)
        self._choose.shuffle(self._left)
        self.publish(self._left.pop())

    def act(self) -> None:
        while self._left:
            eventlet.sleep(self._choose.uniform(0.5, 8.0))
            self.publish(self._left.pop())

    def publish(self, chunk_size: int) -> None:
        def published() -> tuple[int, str]:
            return publish(self._client, {"chunk_size": chunk_size}, timeout_s=_STEP_S).mzxid, ""

        try:
            recorded_write(self._recorder, "publisher", "chunk_size", chunk_size, published)
        except NOT_A_RESULT:
            eventlet.sleep(0.1)
