"""What people stored and wrote with an earlier release, opened and run by today's code."""

import importlib
import io
import json
import os
import subprocess
import sys

import pytest
from PIL import Image

from app import jobs
from app.checker.__main__ import main as check
from tests.commands import python
from tests.conftest import ROOT
from tests.homework import complaints
from tests.released import RELEASES, bytes_of, job_in, opened, recorded
from tests.unit.jobs.local import run
from tests.unit.simulation.playing import scenes

# Of release 10.0: the pair and the hosts of these demos are others today.
GONE = [("10.0", "demo_hard_quorum.py"), ("10.0", "demo_medium_primary_backup.py")]

FEW = ("--operations", "4", "--faults", "none")
# Release 12.0 could run this demo only with one protocol at a time.
EXTRA_OPTIONS = {("12.0", "demo_tasks.py"): ("--protocol", "full")}


def programs(beginning):
    found = [(release, name) for release in RELEASES for name in recorded(release)["programs"]]
    return [one for one in found if one[1].startswith(beginning) and one not in GONE]


@pytest.fixture(scope="module")
def opened_stores():
    """What today's workers make of each, by release."""
    told = scenes(opened, *(f"store {release}" for release in RELEASES))
    return dict(zip(RELEASES, told.values(), strict=True))


def pixels(picture):
    return Image.open(io.BytesIO(picture)).tobytes()


@pytest.mark.parametrize("release", RELEASES)
def test_its_store(release, opened_stores):
    """Results as they were, unfinished jobs done, every retry finds its job, all of them in the list."""
    was, now = recorded(release), opened_stores[release]
    listed = [job["id"] for job in now["listed"]]
    ended = [job["answer"]["id"] for job in was["jobs"] if job["state"] == "done"]
    assert [job_id for job_id in listed if job_id in ended] == ended[::-1]
    assert sorted(listed) == sorted(job["answer"]["id"] for job in was["jobs"])
    for job, (answer, result) in zip(was["jobs"], now["jobs"], strict=True):
        found, expected = bytes_of(result), bytes_of(job["result"])
        changed = {name for name, value in job["answer"].items() if answer[name] != value}
        changed -= {"turn"}  # a place in the present master's line
        if job["state"] == "done":
            assert changed <= ({"phases"} if release == "10.0" else set())  # its results don't name them
            assert found == expected, job["name"]
        else:  # another release may pack the same picture in another way
            assert changed <= {"seconds"}
            assert pixels(found) == pixels(expected), job["name"]
    assert now["cluster"].keys() >= was["cluster"].keys()
    assert (now["configuration"], now["object"]) == ({"chunk_size": 2}, "stored by hand")


@pytest.mark.parametrize("release", RELEASES)
def test_its_docs_job(release, opened_stores):
    (result,) = [job["result"] for job in recorded(release)["jobs"] if job["name"] == "d.txt"]
    assert opened_stores[release]["again"] == result


@pytest.mark.parametrize(("release", "name"), programs("jobs/"))
def test_a_copy_of_its_own_jobs(release, name, tmp_path, monkeypatch):
    """As a student begins a job: it makes of a file what it made then."""
    program, own = recorded(release)["programs"][name], f"copied_from_{release.replace('.', '_')}"
    was = next(job for job in recorded(release)["jobs"] if job["job"] == job_in(program))
    (tmp_path / f"{own}_{was['job']}.py").write_text(program, encoding="utf-8")
    (tmp_path / was["name"]).write_bytes(bytes_of(was["data"]))
    monkeypatch.setattr(jobs, "__path__", [*jobs.__path__, str(tmp_path)])
    job = jobs.find(f"{own}_{was['job']}")
    done = run(job, tmp_path / was["name"], tmp_path / "out", 2)
    with done.out.open("rb") as file:
        job.preview(file, 100)  # as the page does
    assert done.out.read_bytes() == bytes_of(was["result"])


@pytest.mark.parametrize(("verdict", "status"), [("held", 0), ("violated", 1)])
@pytest.mark.parametrize("release", RELEASES)
def test_its_histories(release, verdict, status, tmp_path, capsys):
    history = tmp_path / "history.jsonl"
    history.write_text(recorded(release)["histories"][verdict], encoding="utf-8")
    assert check([str(history)]) == status
    assert f"VERDICT {verdict}" in capsys.readouterr().out


@pytest.fixture(scope="module")
def played(tmp_path_factory):
    """The status and the folder of each demo's run, by (release, name); all from one process that is warm."""
    folders = {program: tmp_path_factory.mktemp("demo") for program in programs("demo_")}
    for (release, name), folder in folders.items():
        folder.joinpath("own").mkdir()
        folder.joinpath(name).write_text(recorded(release)["programs"][name], encoding="utf-8")
    runs = [
        json.dumps([str(folder), str(folder / name), *FEW, *EXTRA_OPTIONS.get((release, name), ())])
        for (release, name), folder in folders.items()
    ]
    command = [sys.executable, "-W", "ignore", "-m", "tests.demos.simulating"]
    done = subprocess.run(
        command, cwd=ROOT, input="\n".join(runs), stdout=subprocess.PIPE, text=True, timeout=200, check=True
    )
    return dict(zip(folders, zip(done.stdout.split(), folders.values(), strict=True), strict=True))


@pytest.mark.parametrize(("release", "name"), programs("demo_"))
def test_a_copy_of_its_demo(release, name, played):
    status, folder = played[release, name]
    assert status == "0", (folder / "err").read_text(encoding="utf-8")


@pytest.mark.parametrize(("release", "name"), GONE)
def test_a_copy_that_other_acts_play_on_today_says_what_to_do(release, name, tmp_path):
    (tmp_path / name).write_text(recorded(release)["programs"][name], encoding="utf-8")
    done = python(tmp_path / name, "--simulated", env={**os.environ, "PYTHONPATH": str(ROOT)})
    assert done.returncode == 2, "1 is a verdict"
    assert "of release 10.0: copy today's" in done.stderr.splitlines()[-1]


@pytest.mark.parametrize(("release", "name"), programs("homework/"))
def test_an_answer_to_its_homework(release, name, tmp_path):
    answer = tmp_path / "answer.py"
    answer.write_text(recorded(release)["programs"][name], encoding="utf-8")
    assert not any(complaints(name.removeprefix("homework/").removesuffix(".py"), answer))


@pytest.mark.parametrize(
    ("name", "today"),
    [
        ("app.zk", "app.zookeeper.client"),
        ("app.paths", "app.zookeeper.paths"),
        ("app.cluster.guest_words", "app.cluster.messages"),
        ("app.demo.quorum_variants", "app.demo.replica_set"),
        ("app.demo.remote", "app.demo.pods"),
        ("app.demo.users", "app.demo.pair"),
        ("proof.bench.pictures", "proof.bench.picture_floor"),
        ("proof.bench.worker", "proof.bench.worker_speed"),
        *(
            (f"app.consistency.{one}", f"app.consistency.engine.{one}")
            for one in ("disk", "replicas", "transactions")
        ),
    ],
)
def test_a_module_that_has_moved_is_found_and_todays_name_is_told(name, today, capsys):
    sys.modules.pop(name, None)
    assert importlib.import_module(name) is importlib.import_module(today)
    assert capsys.readouterr().err == f"{name} is called {today} now\n"
