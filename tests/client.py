"""This module provides an HTTP client of the workers that finds the master and retries requests."""

import time
import uuid
from abc import ABC, abstractmethod
from contextlib import suppress

import httpx

from tests.polling import pause_after

# A new master serves within ten seconds of its predecessor's SIGKILL. A busy machine takes longer, and a
# missed watch is noticed only after up to 56 s (RECHECK_S). A long timeout does not slow a passing test.
PATIENCE_S = 100.0
# A short timeout is enough: the master answers at once, and a stopped or dead worker never does.
GLANCE_S = 2.0
# The maximum number of uploads, when they are aborted or when a phase is missed.
TRIES = 10


class AbortedError(AssertionError):
    """An upload was aborted and will never be stored. A new attempt needs a new idempotency key."""


class Client(ABC):
    """A client that sends each request to the current master."""

    def __init__(self):
        self.http = httpx.Client(timeout=30, trust_env=False)
        self._led = ""  # the URL of the last known master

    @abstractmethod
    def master_url(self):
        """Wait until there is a master, and return its URL."""

    def of_master(self, path):
        """GET a path from the master. The last known master is tried first, because most calls poll."""
        if self._led:
            with suppress(httpx.TransportError):
                answer = self.http.get(self._led + path, timeout=GLANCE_S)
                if answer.status_code not in (403, 503):
                    return answer
        self._led = self.master_url()
        return self.http.get(self._led + path)

    def ask(self, path, method="GET", **request):
        """Send a request to the master. Retry after 403, 503, 504 or no reply, unless it was aborted."""
        deadline = time.monotonic() + PATIENCE_S
        while True:
            last_failure: object
            try:
                answer = self.http.request(method, self.master_url() + path, **request)
                if answer.status_code not in (403, 503, 504) or answer.json().get("aborted"):
                    return answer
                last_failure = (answer.status_code, answer.text)
            except httpx.TransportError as error:
                last_failure = error
            assert time.monotonic() < deadline, last_failure
            time.sleep(0.1)

    def upload(self, data, name="picture.png", key=None, **fields):
        """Upload a file until it is stored, refused or aborted, and return the response."""
        headers = {"Idempotency-Key": key} if key else {}
        return self.ask("/upload", "POST", files={"image": (name, data)}, data=fields, headers=headers)

    def retry_until_acknowledged(self, data, key, name="picture.png", **fields):
        """Retry an upload with the same idempotency key until it is stored, and return the job's id.

        Raises:
            AbortedError: The upload will never be stored.
        """
        answer = self.upload(data, name, key, **fields)
        details = (answer.status_code, answer.text)
        if answer.status_code == 503:
            raise AbortedError(details)
        assert answer.status_code == 200, details
        return str(answer.json()["job_id"])

    def stored(self, data, name="picture.png", **fields):
        """Upload a file and return the job's id. An aborted upload is repeated with a new key."""
        return self.stored_by_key(data, name, **fields)[1]

    def stored_by_key(self, data, name="picture.png", **fields):
        """Upload like ``stored``, and return the key that succeeded and the job's id."""
        for _ in range(TRIES):
            with suppress(AbortedError):
                return (key := str(uuid.uuid4())), self.retry_until_acknowledged(data, key, name, **fields)
        raise AssertionError(f"{TRIES} uploads were aborted")

    def job(self, job_id):
        """Return the master's description of a job, or None if no master provides one."""
        try:
            answer = self.of_master(f"/jobs/{job_id}")
        except httpx.TransportError, AssertionError:
            return None
        return dict(answer.json()) if answer.status_code == 200 else None

    def until(self, job_id, condition):
        """Wait until a job satisfies the condition, and return the job. A timeout shows its last state."""
        began = time.monotonic()
        last = None
        while last is None or not condition(last):
            waited_s = time.monotonic() - began
            assert waited_s < PATIENCE_S, f"job {job_id} was last {last}"
            time.sleep(pause_after(waited_s))
            last = self.job(job_id) or last
        return last

    def ended(self, job_id):
        """Wait until a job is done or has failed, and return the job."""
        return self.until(job_id, lambda job: job["state"] in ("done", "failed"))

    def result(self, job_id):
        """Wait until a job is done, and return the content of its result."""
        job = self.ended(job_id)
        assert job["state"] == "done", job
        answer = self.ask(str(job["download"]))
        assert answer.status_code == 200, (answer.status_code, answer.text)
        return answer.content

    def caught(self, data, phase, at_least=1):
        """Upload a file, wait until the job is in the middle of a phase, and return the job's id.

        On a busy machine the polling can miss a whole phase. Another job is then uploaded.
        """
        for _ in range(TRIES):
            job_id = self.stored(data)
            if self._is_seen_in(job_id, phase, at_least):
                return job_id
        raise AssertionError(f"{TRIES} jobs went by, and none was seen in {phase}")

    def _is_seen_in(self, job_id, phase, at_least):
        """Return whether the job is seen in the phase before it ends. Poll one worker while it is master."""
        url, deadline = self.master_url(), time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            time.sleep(0.02)
            answer = self.http.get(f"{url}/jobs/{job_id}")
            if answer.status_code != 200:
                url = self.master_url()
                continue
            job = answer.json()
            if job["phase"] == phase and job["tasks_done"] >= at_least:
                return True
            if job["state"] in ("done", "failed"):
                return False
        raise AssertionError(f"job {job_id} was last {answer.text}")
