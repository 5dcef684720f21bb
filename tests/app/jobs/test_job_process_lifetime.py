"""These tests check in which order calls get the job process, and when that process is stopped.

The job process and its fork server are fakes, so that the tests run in virtual time.
"""

import gc
import weakref
from pathlib import Path
from unittest.mock import Mock

import eventlet
import pytest

from app.errors import Busy
from app.jobs.execution import message_framing
from app.jobs.execution.calls import Check, Cut
from app.mapreduce import job_process
from app.mapreduce.job_process import JobProcess
from tests.app.consistency.pair_participants import BackgroundCall
from tests.conftest import eventually

pytestmark = [pytest.mark.servers("simulated"), pytest.mark.usefixtures("ensemble")]

IDLE_S = job_process._IDLE_S
PATIENT_S = 60.0


@pytest.fixture
def child(monkeypatch):
    """Return the fake child process. It takes ``call_s`` seconds for a call, and notes it in ``served``."""
    child = Mock(call_s=1.0, served=[])
    child.server = Mock(start_s=0.0)
    child.server.fork.return_value = child
    child.server.wait_until_ready = lambda: eventlet.sleep(child.server.start_s)

    def request(call, _):
        child.served.append(call.source.name)
        eventlet.sleep(child.call_s)
        return message_framing.STILL_SERVING + b"the result"

    child.request = request
    monkeypatch.setattr(job_process, "ForkServer", lambda _: child.server)
    monkeypatch.setattr(job_process, "decode_outcome", lambda _, response: response)
    return child


@pytest.fixture
def process(child):
    return JobProcess(128 << 20, timeout_s=10 * IDLE_S)


def cut_call(name="a call", job="wordcount"):
    return Cut(job=job, source=Path(name), array=Path("array"), chunk_size=1)


def run_all(process, calls):
    """Make calls concurrently, in this order, and wait for them. Each is a call and its ``wait_s``."""
    for running_call in [BackgroundCall(process.call, call, None, wait_s) for call, wait_s in calls]:
        assert running_call.get() == b"the result"


# --- stopping the process -------------------------------------------------------------------------------


def test_an_idle_process_is_stopped(process, child):
    process.call(cut_call())
    assert not child.end.called
    eventlet.sleep(2 * IDLE_S)
    assert child.end.called
    assert child.server.kill.called


def test_a_process_that_was_started_in_advance_is_stopped_if_no_call_comes(process, child):
    process.warm()
    eventlet.sleep(2 * IDLE_S)
    assert child.server.kill.called


def test_a_process_is_not_stopped_as_idle_during_a_later_call(process, child):
    process.call(cut_call())
    child.call_s = 2 * IDLE_S
    process.call(cut_call())
    assert not child.end.called


def test_a_call_that_begins_as_the_idle_time_ends_keeps_its_process(process):
    process.call(cut_call())
    eventlet.sleep(IDLE_S)
    process.call(cut_call())
    assert process.pid is not None


def test_a_cancelled_idle_timer_does_not_keep_the_callers_job(process):
    def run_job():
        job = Mock()
        process.call(cut_call())
        process.call(cut_call())
        return weakref.ref(job)

    finished_job = run_job()
    gc.collect()
    assert finished_job() is None


def test_the_process_is_killed_with_its_caller(process, child):
    """Otherwise the next call would wait for a result that is not needed, and receive it as its own."""
    caller = eventlet.spawn(process.call, cut_call())
    eventually(lambda: child.served)
    caller.kill()
    assert child.end.called


# --- the queues -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("many_wait_s", "other_wait_s"), [(None, PATIENT_S), (PATIENT_S, None)], ids=["stored jobs", "uploads"]
)
def test_many_calls_of_one_kind_do_not_starve_the_other_kind(process, child, many_wait_s, other_wait_s):
    run_all(process, [*[(cut_call("many"), many_wait_s)] * 3, (cut_call("other"), other_wait_s)])
    assert child.served == ["many", "other", "many", "many"]


def test_a_check_passes_the_queued_uploads(process, child):
    check = Check(job="wordcount", source=Path("check"))
    run_all(process, [*[(cut_call("upload"), PATIENT_S)] * 3, (check, PATIENT_S)])
    assert child.served == ["upload", "check", "upload", "upload"]


def test_a_call_that_cannot_start_in_time_is_refused(process, child):
    BackgroundCall(process.call, cut_call())
    eventually(lambda: child.served)
    with pytest.raises(Busy):
        process.call(cut_call(), wait_s=child.call_s / 10)


def test_the_limit_on_waiting_does_not_end_a_call_that_has_started(process, child):
    assert process.call(cut_call(), wait_s=child.call_s / 10) == b"the result"


@pytest.mark.parametrize("job", ["wordcount", "mine"])
def test_the_start_of_the_fork_server_does_not_use_up_the_wait_of_uploads(process, child, job):
    child.server.start_s, child.call_s = 5.0, 0.01
    run_all(process, [(cut_call(job=job), 0.5)] * 6)


def test_uploads_that_wait_together_share_a_new_process(process, child):
    BackgroundCall(process.call, cut_call())
    eventually(lambda: child.served)
    run_all(process, [(cut_call(job="mine"), PATIENT_S)] * 6)
    assert child.server.fork.call_count == 2
