"""These tests check that what the lecture's functions and the guided lesson have stored opens whole."""

import json
import tempfile

import pytest

import demo_hard_quorum as hard
import demo_medium_primary_backup as medium
from app.classroom.lesson_position import Lesson
from app.classroom.voting import Voting
from tests.app.classroom.test_voting_rounds import event_log_with
from tests.released import RELEASES, bytes_of, recorded

pytestmark = pytest.mark.parametrize("release", RELEASES[RELEASES.index("19.0") :])
simulated = pytest.mark.zookeeper(seeds=1, simulated=True)


@pytest.fixture
def stored(release, zookeeper, monkeypatch, tmp_path):
    """Restore a release's znodes below /lecture and its two disks, and return the recording."""
    found, zk = recorded(release, "lecture.json"), zookeeper.client()
    for path, (data, *_) in found["znodes"].items():
        zk.create(path, bytes_of(data))
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    for name, data in found["disks"].items():
        file = medium.lecture_disk(name)
        file.parent.mkdir(exist_ok=True)
        file.write_bytes(bytes_of(data))
    return found


@simulated
def test_an_object_has_its_last_value(stored):
    assert hard.quorum_read("colour") == "grün".encode()


@simulated
def test_an_object_takes_a_new_value(stored):
    hard.quorum_write("blue", "colour")
    hard.set_alive([3, 4, 5])

    assert hard.quorum_read("colour") == b"blue"


@simulated
def test_the_listener_leaves_the_disks_as_they_are(stored, zookeeper):
    medium.backup_replication_listener(zookeeper.client().get_children("/lecture/jobs"))

    files = medium.lecture_disk("").glob("*/*")
    assert {f"{file.parent.name}/{file.name}": file.read_text("utf-8") for file in files} == stored["disks"]


def test_a_lesson_goes_on_at_its_step_with_its_votes(release):
    event_log = event_log_with(**json.loads(recorded(release)["files"]["shared/page.json"]))
    lesson = Lesson(event_log, lambda: None)
    lesson.close()
    voting = Voting(event_log, lambda: lesson.view, lambda: None)

    voting.advance("show")

    assert (lesson.view["step"], voting.view["counts"][:3]) == (1, [1, 0, 1])
