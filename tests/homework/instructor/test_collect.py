"""These tests run the ``collect`` command: most with a fake grader, and the slow ones with the real one."""

import csv
import re
import shlex
import zipfile
from contextlib import closing, nullcontext
from pathlib import Path
from unittest.mock import MagicMock

import pytest
from docker.errors import ImageNotFound

from homework.__main__ import main
from homework.grading import isolated_run
from homework.grading.isolated_run import PARTS, copy_with_submission
from homework.instructor import collect, containers, grade_export
from homework.instructor.batch_grading import Outcome, progress_line
from homework.instructor.submissions import Task
from lab import course_modules
from lab.patched_copies import copy_source_tree
from lab.real_servers.docker_backend import connect
from lab.real_servers.ensemble import UnavailableError
from tests.conftest import ROOT
from tests.homework import handed_in, quorum_answers
from tests.homework.habits import with_habits
from tests.homework.instructor.classes import MOODLE, ONE, TWO, FakeRunner, solution, zipped

RIGHT = quorum_answers.RIGHT
# No function is correct, so that this file is graded without a simulation.
WRONG = "def adopts(held, offered): return offered.counter > held.counter\n"
# What a solution does before it defines correct functions, and a pattern for its row.
HOSTILE = {
    "deletes": (
        "import os, shutil\nshutil.rmtree({folder!r}, ignore_errors=True)\nos.remove('/solution/quorum.py')",
        "raised PermissionError",
    ),
    "exits": ("import os\nos._exit(0)", "status 0"),
    "fills": ("held = [b'x' * (1 << 24) for _ in range(200)]", "memory"),
    "forks": (
        "import os, time\nfor _ in range(300):\n    if not os.fork():\n        time.sleep(5); os._exit(0)",
        "raised BlockingIOError",
    ),
    "loops": ("while True: pass", "CPU time|infinite loop"),
    "peeks": ("open('/app/demo_hard_quorum.py').read()", "raised FileNotFoundError"),
    "spies": ("open({folder!r} + '/right/quorum.py').read()", "raised FileNotFoundError"),
}


@pytest.fixture(autouse=True)
def in_a_temporary_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def runner(monkeypatch):
    fake = FakeRunner()
    Path("grader.py").write_text("version 1", encoding="utf-8")
    monkeypatch.setattr(collect, "project_files", lambda _: {"grader.py": Path("grader.py")})
    monkeypatch.setattr(collect, "open_containers", lambda _: nullcontext(fake))
    return fake


def run(files, *options):
    Path("class.zip").write_bytes(zipped(files))
    Path("sheet.csv").write_bytes(MOODLE.encode())
    return main(["collect", "class.zip", "--only", "quorum", "--csv", "table.csv", *options])


def table(column="score"):
    with Path("table.csv").open(encoding="utf-8-sig", newline="") as file:
        return {row["student"]: row[column] for row in csv.DictReader(file)}


def test_identical_solutions_are_graded_once(runner):
    assert run({"a/quorum.py": "40", "b/Quorum.py": "40"}) == 0
    assert (table(), runner.graded) == ({"a": "40", "b": "40"}, ["40"])


def test_an_interrupted_run_continues_where_it_stopped(runner):
    assert run({"a/quorum.py": "40", "b/quorum.py": "interrupt"}, "--jobs", "1") == 130
    assert run({"a/quorum.py": "40", "b/quorum.py": "50"}) == 0
    assert (table(), runner.graded) == ({"a": "40", "b": "50"}, ["40", "interrupt", "50"])


@pytest.mark.parametrize("change", ["secret", "grader", "module", "cache"])
def test_a_cached_result_is_not_used_after_a_change(runner, change):
    run({"a/quorum.py": "40", "a/helper.py": ""})
    if change in ("grader", "cache"):
        next(Path().glob("grader.py" if change == "grader" else "*/cache/*")).write_text(
            "{", encoding="utf-8"
        )
    helper, secret = ("new" if change == name else "" for name in ("module", "secret"))
    run({"a/quorum.py": "40", "a/helper.py": helper}, "--secret", secret)
    assert runner.graded == ["40", "40"]


@pytest.mark.usefixtures("runner")
def test_a_submission_without_a_result_gets_no_grade():
    run({ONE + "quorum.py": "stuck", TWO + "work.zip": "damaged"}, "--sheet", "sheet.csv")
    assert Path("sheet-graded.csv").read_bytes() == MOODLE.encode()


@pytest.mark.parametrize("options", [["--sheet", "sheet.csv", "--column", "Nothing"], ["--results", "."]])
def test_bad_input_is_refused_before_any_grading(runner, options):
    with pytest.raises(SystemExit, match="2"):
        run({ONE + "quorum.py": "40"}, *options)
    assert runner.graded == []


def test_an_option_for_the_gradebook_needs_the_gradebook(runner):
    with pytest.raises(SystemExit, match="2"):
        run({ONE + "quorum.py": "40"}, "--points", "20")
    assert runner.graded == []


def test_the_plan_alone_grades_and_writes_nothing(runner, capsys):
    assert run({ONE + "quorum.py": "40"}, "--sheet", "sheet.csv", "--plan") == 0
    assert "handed in nothing: Participant 12 Student Two\n" in capsys.readouterr().err
    assert runner.graded == []
    assert sorted(path.name for path in Path().iterdir()) == ["class.zip", "grader.py", "sheet.csv"]


@pytest.mark.usefixtures("runner")
def test_the_feedback_file_has_the_failed_call_and_the_counterexample():
    run({"a/quorum.py": "40"})
    words = " ".join(Path("class-results/feedback/a.txt").read_text(encoding="utf-8").split())
    assert "input: adopts(2, 1) expected: False got: True Counterexample a stale read" in words


@pytest.mark.usefixtures("runner")
def test_a_repeated_run_leaves_no_outdated_feedback():
    run({ONE + "quorum.py": "40"})
    run({"b/quorum.py": "40"})
    assert [file.name for file in Path("class-results").glob("feedback*/*")] == ["b.txt"]
    assert not Path("class-results/feedback.zip").exists()


@pytest.mark.usefixtures("runner")
def test_the_feedback_archive_names_the_submissions_that_it_lacks(capsys):
    run(
        {
            "one_11_90_quorum.py": "40",
            "two_12_text.html": "",
            "six_16_91_work.rar": "",
            "mail/quorum.py": "40",
        }
    )
    lacking = [
        line for line in capsys.readouterr().err.splitlines() if line.startswith("not in feedback.zip")
    ]
    assert [line.rpartition(": ")[2] for line in lacking] == ["mail", "six 16", "two 12"]
    with zipfile.ZipFile("class-results/feedback.zip") as archive:
        assert archive.namelist() == ["one_11_90_feedback.txt"]


@pytest.mark.usefixtures("runner")
def test_a_file_that_cannot_be_loaded_is_listed_and_explained_once(capsys):
    run({"a/quorum.py": "unloadable", "b/quorum.py": "40"})
    listed = [line for line in capsys.readouterr().err.splitlines() if "cannot be loaded" in line]
    assert [line.partition(": ")[2] for line in listed] == ["a: line 3: no colon"]
    assert Path("class-results/feedback/a.txt").read_text(encoding="utf-8").count("no colon") == 1


@pytest.mark.usefixtures("runner")
@pytest.mark.parametrize("path", ["hw-eve/quorum.py", "eve.pdf"])
def test_a_skipped_submission_is_named_again_after_the_grading(capsys, path):
    Path("own.csv").write_text("Login,Grade\nalice,\nbob,\n", encoding="utf-8")
    files = {"hw-alice/quorum.py": "40", "hw-bob/quorum.py": "50", path: "50"}
    options = "--sheet", "own.csv", "--points", "10"
    with pytest.raises(SystemExit, match="2"):
        run(files, *options)
    run(files, *options, "--skip-unmatched")
    assert "eve" in capsys.readouterr().err.partition("has the grades")[2]


@pytest.mark.usefixtures("runner")
def test_canvas_gets_the_feedback_for_the_upload_with_the_solution():
    run({"one_11_90_quorum.py": "40", "one_11_91_helper.py": "", "one_11_92_report.pdf": ""})
    with zipfile.ZipFile("class-results/feedback.zip") as archive:
        assert archive.namelist() == ["one_11_90_feedback.txt"]


def test_a_submission_without_a_solution_is_listed(runner, capsys):
    run({ONE + "quorum.py": "100", TWO + "onlinetext.html": ""})
    assert "no grade was given: Student Two 12: no solution" in capsys.readouterr().err


def test_the_weights_reach_the_grader_and_the_cache_key():
    assert collect.project_files(PARTS)["homework/weights.toml"] == ROOT / "homework" / "weights.toml"


def test_similar_names_get_separate_feedback_files():
    outcomes = [Outcome(Task(name, "-", problem="nothing")) for name in ("a b", "a_b", "A/B")]
    assert len({name.lower() for name in grade_export.feedback_files(outcomes)}) == 3


@pytest.mark.usefixtures("runner")
def test_the_results_folder_is_not_taken_for_a_student():
    Path("a").mkdir()
    Path("a/quorum.py").write_text(solution("40"), encoding="utf-8")
    for _ in range(2):
        main(["collect", ".", "--csv", "table.csv"])
    assert table() == {"a": "40"}


def test_the_remaining_time_is_extrapolated():
    assert "30 min" in progress_line(done=10, total=40, elapsed_s=600)


@pytest.mark.parametrize("missing", ["engine", "image"])
def test_missing_docker_names_the_alternative(missing, monkeypatch, capsys):
    engine = MagicMock(**{"images.get.side_effect": ImageNotFound("none")})
    error = UnavailableError("no engine") if missing == "engine" else None
    monkeypatch.setattr(containers, "connect", MagicMock(return_value=engine, side_effect=error))
    with pytest.raises(SystemExit, match="3"):
        run({"a/quorum.py": ""})
    assert "--no-container" in capsys.readouterr().err


def test_the_build_hint_switches_away_from_minikubes_docker(monkeypatch):
    monkeypatch.setenv("MINIKUBE_ACTIVE_DOCKERD", "minikube")
    engine = MagicMock(**{"images.get.side_effect": ImageNotFound("none")})
    folder = re.escape(shlex.quote(str(ROOT)))
    with pytest.raises(UnavailableError, match=rf"eval ..minikube docker-env -u.; docker build .* {folder}`"):
        containers._require_image(engine)


def test_a_container_hides_the_folder_into_which_the_image_copies_scripts():
    (folder,) = re.findall(r"^WORKDIR (.+)", (ROOT / "Dockerfile").read_text("utf-8"), re.MULTILINE)
    engine = MagicMock()
    containers.ContainerRunner(engine, "run", "holder")._create(Task("one", "quorum"))
    mounts = {mount["Target"]: mount for mount in engine.containers.create.call_args.kwargs["mounts"]}
    assert mounts[folder]["VolumeOptions"] == {"NoCopy": True}


def test_a_folder_without_students_is_refused_in_a_line(tmp_path, capsys):
    with pytest.raises(SystemExit, match="2"):
        main(["collect", str(tmp_path)])
    assert capsys.readouterr().err.count("\n") == 1


def test_a_spreadsheet_does_not_compute_or_convert_the_table():
    names = {"Øne": "Øne", "4711": "4711", "a;=1": "a;'=1"}
    names |= {name: f"'{name}" for name in ("=1+1", "0815", "3-4", "1e5")}
    content = grade_export.csv_table(Outcome(Task(name, "-", problem="+1")) for name in names)
    header, *rows = content.decode().splitlines()
    assert header == "\ufeffstudent,assignment,score,witness"
    assert rows == [f"{names[name]},-,0,'+1" for name in sorted(names)]


def test_a_read_only_installation_gives_copies_that_can_be_written(tmp_path, monkeypatch):
    shared, answer = copy_source_tree(tmp_path / "shared", PARTS), handed_in(RIGHT, tmp_path)
    for entry in (answer, *shared.rglob("*")):
        entry.chmod(0o555)
    monkeypatch.setattr(course_modules, "TOP", shared)
    copy_with_submission("eventual", answer, tmp_path / "copy")
    assert all(entry.stat().st_mode & 0o200 for entry in (tmp_path / "copy").rglob("*"))


def test_a_timeline_is_saved_elsewhere_if_its_folder_is_unwritable(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    picture = isolated_run._copied(handed_in("drawn", tmp_path), tmp_path / "none" / "picture.html")
    assert (picture.name, picture.read_text(encoding="utf-8")) == ("picture.html", "drawn")


@pytest.mark.slow
@pytest.mark.linux("enforcing the memory limit")
def test_local_processes_grade_within_the_memory_limit():
    files = {"wrong/quorum.py": WRONG, "fills/quorum.py": f"block = bytes(1 << 31)\n{WRONG}"}
    assert run(files, "--no-container") == 0
    assert table() == {"fills": "0", "wrong": "13"}


@pytest.mark.slow
@pytest.mark.docker
@pytest.mark.timeout(900)  # the image may have to be built
def test_hostile_solutions_get_a_row_each_and_affect_nobody(tmp_path, monkeypatch):
    monkeypatch.setattr(containers, "IMAGE", "zk-app:homework")
    with closing(connect()) as engine:
        engine.api.timeout = 600
        engine.images.build(path=str(ROOT), tag=containers.IMAGE, rm=True)

    folder = tmp_path / "class"
    sources = {name: f"{code.format(folder=str(folder))}\n{RIGHT}" for name, (code, _) in HOSTILE.items()}
    sources |= {"right": "from homework.mine import *\n", "wrong": WRONG}
    for name, source in sources.items():
        (folder / name).mkdir(parents=True)
        (folder / name / "quorum.py").write_text(source, encoding="utf-8")
    (folder / "nobody").mkdir()
    (folder / "right" / "mine.py").write_text(with_habits(RIGHT, "newest"), encoding="utf-8")

    assert main(["collect", str(folder), "--csv", "table.csv"]) == 0
    assert table() == dict.fromkeys(HOSTILE, "0") | {"nobody": "", "right": "100", "wrong": "13"}
    for name, (_, reason) in HOSTILE.items():
        assert re.search(reason, table("witness")[name])
    for name, source in sources.items():
        assert (folder / name / "quorum.py").read_text(encoding="utf-8") == source
