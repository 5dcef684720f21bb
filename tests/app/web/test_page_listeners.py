"""These tests check what a worker reports to its pages, and the cost of that while many jobs run."""

from types import SimpleNamespace

import eventlet

from app.mapreduce.master.job_list import JobProgress
from app.mapreduce.records import Manifest
from app.mapreduce.volume import Volume
from app.web.event_publisher import EventPublisher
from app.web.previews import PreviewCache
from app.web.server_sent_events import EventStream
from app.web.task_progress import TaskGrid
from tests.conftest import eventually

MANIFEST = Manifest(job="equalize", name="a", size=1, sha256="0" * 64)


def running(number):
    """Return the progress of this many running jobs."""
    return [
        JobProgress(str(index), MANIFEST, "running", "count", total=9, finished={}) for index in range(number)
    ]


def hold(previews, progress):
    """Hold a job's input, and wait until a thread has opened it."""
    previews.hold(progress)
    eventually(lambda: progress.id in previews._inputs)


def test_each_running_job_keeps_its_tasks_however_many_there_are():
    """A job whose grid restarts at each update looks stalled, which causes its locks to be queried."""
    grid = TaskGrid(EventStream(), None)
    for progress in running(10):
        progress.finished["count"] = [(0, "worker-1")]
        grid.take(progress)
    assert len(grid.view()) == 10


def test_the_input_of_a_running_job_is_opened_once(tmp_path):
    shared, opened = Volume(tmp_path), []
    watched = SimpleNamespace(upload=lambda *job: opened.append(job) or shared.upload(*job))
    previews, jobs = PreviewCache(watched, None), running(5)
    for progress in jobs:
        shared.upload(progress.id, MANIFEST.sha256).write_bytes(b"x")
        hold(previews, progress)
    for progress in jobs:
        previews.hold(progress)
        eventlet.sleep(0.01)
    previews.release()
    assert len(opened) == len(jobs)


def test_an_evicted_input_is_shown_when_a_page_asks_for_it(tmp_path):
    shared, jobs = Volume(tmp_path), running(5)
    drawn = SimpleNamespace(call=lambda call, file, wait_s: file.read())
    previews = PreviewCache(shared, drawn)
    for progress in jobs:
        shared.upload(progress.id, MANIFEST.sha256).write_bytes(progress.id.encode())
        hold(previews, progress)
    assert previews.get(jobs[0], "before") == b"0"
    previews.release()


def test_a_listeners_error_is_logged_and_does_not_fail_the_job(caplog):
    def heard(*_):
        raise AttributeError("another shape")

    events = EventPublisher(SimpleNamespace(heard=heard))
    events.job(running(1)[0])
    events.step("published", "0")
    assert caplog.text.count("AttributeError: another shape") == 2
