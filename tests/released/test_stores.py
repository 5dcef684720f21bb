"""These tests check that the current code opens the znodes, files and histories of each format version."""

import io
from functools import cache

import pytest
from PIL import Image

from app.checker.__main__ import main as check
from tests.proof.simulation.playing import scenes
from tests.released import RELEASES, bytes_of, opened, recorded

HAVE_CAUSAL_STORE = RELEASES[RELEASES.index("14.0") :]


@cache
def opened_store(release):
    """Return the results of running the current workers on a release's data."""
    (results,) = scenes(opened, f"store {release}").values()
    return results


def pixels(picture):
    return Image.open(io.BytesIO(picture)).tobytes()


@pytest.mark.parametrize("release", RELEASES)
def test_an_earlier_releases_jobs_and_data_survive_an_upgrade(release):
    """Results are unchanged, unfinished jobs finish, each retry finds its job, and all jobs are listed."""
    was, now = recorded(release), opened_store(release)
    listed = [job["id"] for job in now["listed"]]
    ended = [job["answer"]["id"] for job in was["jobs"] if job["state"] == "done"]
    assert [job_id for job_id in listed if job_id in ended] == ended[::-1]
    assert sorted(listed) == sorted(job["answer"]["id"] for job in was["jobs"])
    for job, (answer, result) in zip(was["jobs"], now["jobs"], strict=True):
        found, expected = bytes_of(result), bytes_of(job["result"])
        changed = {name for name, value in job["answer"].items() if answer[name] != value}
        changed -= {"turn"}  # a position in the current master's queue
        if job["state"] == "done":
            assert changed <= ({"phases"} if release == "10.0" else set())  # 10.0 stored no phase names
            assert found == expected, job["name"]
        else:  # another release may pack the same picture in another way
            assert changed <= {"seconds"}
            assert pixels(found) == pixels(expected), job["name"]
    assert now["cluster"].keys() >= was["cluster"].keys()
    assert (now["configuration"], now["object"]) == ({"chunk_size": 2}, ["stored by hand", "written today"])


@pytest.mark.parametrize("release", RELEASES)
def test_the_example_job_gives_the_stored_result_again(release):
    (result,) = [job["result"] for job in recorded(release)["jobs"] if job["name"] == "d.txt"]
    assert opened_store(release)["again"] == result


@pytest.mark.parametrize("release", HAVE_CAUSAL_STORE)
def test_an_earlier_releases_causal_store_goes_on_where_it_stopped(release):
    values = {"topic": "Größe", "question": "blue?", "reply": "orange"}
    expected = {"held back": ["reply"], "values": [values] * 3, "next number": 3}
    assert opened_store(release)["causal"] == expected


@pytest.mark.parametrize(("verdict", "status"), [("held", 0), ("violated", 1)])
@pytest.mark.parametrize("release", RELEASES)
def test_an_earlier_releases_histories_keep_their_verdicts(release, verdict, status, tmp_path, capsys):
    history = tmp_path / "history.jsonl"
    history.write_text(recorded(release)["histories"][verdict], encoding="utf-8")
    assert check([str(history)]) == status
    assert f"VERDICT {verdict}" in capsys.readouterr().out
