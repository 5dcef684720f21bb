"""These tests check that the current code opens the data and runs the programs of earlier releases."""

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
from tests.proof.simulation.playing import scenes
from tests.released import RELEASES, bytes_of, distinct, job_in, opened, recorded
from tests.slow_cases import slow_if
from tests.unit.jobs.local import run

pytestmark = pytest.mark.filterwarnings("ignore:.* old name:DeprecationWarning")

# These demos of release 10.0 cannot run, because the pair and the hosts that they use have changed.
GONE = [("10.0", "demo_hard_quorum.py"), ("10.0", "demo_medium_primary_backup.py")]

FEW = ("--operations", "4", "--faults", "none")
# Release 12.0 could run this demo only with one protocol at a time.
EXTRA_OPTIONS = {("12.0", "demo_tasks.py"): ("--protocol", "full")}


def programs(beginning, needs=lambda release, name: None):
    """Return (release, name) of each program that differs from the earlier ones in its text or its needs."""
    found = [(release, name) for release in RELEASES for name in recorded(release)["programs"]]
    chosen = [program for program in found if program[1].startswith(beginning) and program not in GONE]

    def input_of(program):
        release, name = program
        return name, recorded(release)["programs"][name], needs(release, name)

    return distinct(chosen, input_of)


def upload_for(release, name):
    """Return the job, the file's name and data, and the result of the recorded upload for a built-in job."""
    program = recorded(release)["programs"][name]
    upload = next(job for job in recorded(release)["jobs"] if job["job"] == job_in(program))
    return {part: upload[part] for part in ("job", "name", "data", "result")}


def options_for(release, name):
    return (*FEW, *EXTRA_OPTIONS.get((release, name), ()))


DEMOS = programs("demo_", options_for)


@pytest.fixture(scope="module")
def opened_stores():
    """Return, for each release, the results of running the current workers on its data."""
    results = scenes(opened, *(f"store {release}" for release in RELEASES))
    return dict(zip(RELEASES, results.values(), strict=True))


def pixels(picture):
    return Image.open(io.BytesIO(picture)).tobytes()


@pytest.mark.parametrize("release", RELEASES)
def test_an_earlier_releases_jobs_and_data_survive_an_upgrade(release, opened_stores):
    """Results are unchanged, unfinished jobs finish, each retry finds its job, and all jobs are listed."""
    was, now = recorded(release), opened_stores[release]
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
    assert (now["configuration"], now["object"]) == ({"chunk_size": 2}, "stored by hand")


@pytest.mark.parametrize("release", RELEASES)
def test_an_earlier_releases_example_job_gives_the_same_result(release, opened_stores):
    (result,) = [job["result"] for job in recorded(release)["jobs"] if job["name"] == "d.txt"]
    assert opened_stores[release]["again"] == result


@pytest.mark.parametrize("release", RELEASES[RELEASES.index("14.0") :])
def test_an_earlier_releases_causal_store_goes_on_where_it_stopped(release, opened_stores):
    values = {"topic": "Größe", "question": "blue?", "reply": "orange"}
    expected = {"held back": ["reply"], "values": [values] * 3, "next number": 3}
    assert opened_stores[release]["causal"] == expected


@pytest.mark.parametrize(("release", "name"), programs("jobs/", upload_for))
def test_a_copy_of_an_earlier_built_in_job_gives_the_same_result(release, name, tmp_path, monkeypatch):
    """Students begin a job of their own by copying a built-in one."""
    program, own = recorded(release)["programs"][name], f"copied_from_{release.replace('.', '_')}"
    was = upload_for(release, name)
    (tmp_path / f"{own}_{was['job']}.py").write_text(program, encoding="utf-8")
    (tmp_path / was["name"]).write_bytes(bytes_of(was["data"]))
    monkeypatch.setattr(jobs, "__path__", [*jobs.__path__, str(tmp_path)])
    job = jobs.find(f"{own}_{was['job']}")
    finished = run(job, tmp_path / was["name"], tmp_path / "out", 2)
    with finished.out.open("rb") as file:
        job.preview(file, 100)  # as the web UI does
    assert finished.out.read_bytes() == bytes_of(was["result"])


@pytest.mark.parametrize(("verdict", "status"), [("held", 0), ("violated", 1)])
@pytest.mark.parametrize("release", RELEASES)
def test_an_earlier_releases_histories_keep_their_verdicts(release, verdict, status, tmp_path, capsys):
    history = tmp_path / "history.jsonl"
    history.write_text(recorded(release)["histories"][verdict], encoding="utf-8")
    assert check([str(history)]) == status
    assert f"VERDICT {verdict}" in capsys.readouterr().out


@pytest.fixture(scope="module")
def played(tmp_path_factory):
    """Run the earlier demos, forked from one process, and return (status, folder) by (release, name)."""
    folders = {program: tmp_path_factory.mktemp("demo") for program in DEMOS}
    for (release, name), folder in folders.items():
        folder.joinpath("own").mkdir()
        folder.joinpath(name).write_text(recorded(release)["programs"][name], encoding="utf-8")
    runs = [
        json.dumps([str(folder), str(folder / name), *options_for(release, name)])
        for (release, name), folder in folders.items()
    ]
    command = [sys.executable, "-W", "ignore", "-m", "tests.app.demo.simulating"]
    process = subprocess.run(
        command, cwd=ROOT, input="\n".join(runs), stdout=subprocess.PIPE, text=True, timeout=200, check=True
    )
    return dict(zip(folders, zip(process.stdout.split(), folders.values(), strict=True), strict=True))


@pytest.mark.slow
@pytest.mark.parametrize(("release", "name"), DEMOS)
def test_an_earlier_releases_demo_still_runs(release, name, played):
    status, folder = played[release, name]
    assert status == "0", (folder / "err").read_text(encoding="utf-8")


@pytest.mark.parametrize(("release", "name"), GONE)
def test_an_incompatible_earlier_demo_names_the_remedy(release, name, tmp_path):
    (tmp_path / name).write_text(recorded(release)["programs"][name], encoding="utf-8")
    process = python(tmp_path / name, "--simulated", env={**os.environ, "PYTHONPATH": str(ROOT)})
    assert process.returncode == 2, "1 is a verdict"
    assert "release 10.0: copy the current" in process.stderr.splitlines()[-1]


@pytest.mark.parametrize(
    ("release", "name"), slow_if(lambda _, name: "register" in name, programs("homework/"))
)
def test_an_earlier_releases_homework_solution_still_passes(release, name, tmp_path):
    answer = tmp_path / "answer.py"
    answer.write_text(recorded(release)["programs"][name], encoding="utf-8")
    assert not any(complaints(name.removeprefix("homework/").removesuffix(".py"), answer))
