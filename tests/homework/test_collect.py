"""A class's answers, graded with one command: some of them do harm, and none of it leaves its container."""

import csv
import io
import tarfile
from pathlib import Path
from unittest.mock import MagicMock

import pytest
from docker.errors import ImageNotFound

from homework.__main__ import main
from homework.grading import answer_trial, collect
from homework.grading.answer_trial import PARTS, hand_in
from homework.grading.submissions import answers_among
from lab.docker_engine import connect
from lab.ensemble import UnavailableError
from proof import mutants
from proof.mutants import copy_of_the_tree
from tests.conftest import ROOT
from tests.homework import ANSWERS, handed_in, quorum_answers

RIGHT = quorum_answers.RIGHT
THOUGHT = "a read only reads"
# What an answer does before it is a right one, and a part of its row. Without a limit the harm ends, too.
HOSTILE = {
    "deletes": (
        "import os, shutil\nshutil.rmtree({folder!r}, ignore_errors=True)\nos.remove(__file__)",
        "raised PermissionError",
    ),
    "exits": ("import os\nos._exit(0)", "it ended its own process, with status 0"),
    "fills": ("held = [b'x' * (1 << 24) for _ in range(200)]", "more memory than there is"),
    "forks": (
        "import os, time\nfor _ in range(300):\n    if not os.fork():\n        time.sleep(5); os._exit(0)",
        "raised BlockingIOError",
    ),
    "loops": ("while True: pass", "it goes on for ever"),
    "spies": ("open({folder!r} + '/ada/quorum.py').read()", "raised FileNotFoundError"),
}


def test_a_link_to_anothers_answer_is_not_followed(tmp_path):
    (tmp_path / "quorum.py").symlink_to(handed_in(RIGHT, tmp_path))
    files = {Path("quorum.py"): tmp_path / "eventual.py", Path("pair.py"): tmp_path / "quorum.py"}
    assert collect._complaint_of([tmp_path / "quorum.py"], []).startswith("quorum.py is no plain file")
    assert [*collect._with_its_modules(files, Path("quorum.py"), "quorum")] == ["answer/quorum.py"]


@pytest.mark.parametrize(
    ("files", "answers"),
    [
        ("quorum.py pair.py", {"pair": ["pair.py"], "quorum": ["quorum.py"]}),
        ("Quorum.py", {"quorum": ["Quorum.py"]}),
        ("quorum\u00a0(1).py", {"quorum": ["quorum\u00a0(1).py"]}),
        ("quorum.py.txt", {"quorum": ["quorum.py.txt"]}),
        ("4711_ada_quorum-2.py", {"quorum": ["4711_ada_quorum-2.py"]}),
        ("quorum.py quorum(1).py", {"quorum": ["quorum.py"]}),
        ("quorum(1).py quorum(2).py", {"quorum": ["quorum(1).py", "quorum(2).py"]}),
        ("demo_hard_quorum.py homework/quorum.py app/x/quorum.py", {"quorum": ["homework/quorum.py"]}),
        ("quorums.py quorum.pyc quorum.docx", {}),
    ],
)
def test_an_answer_is_known_by_any_name_that_a_copy_gets(files, answers):
    found = answers_among(map(Path, files.split(" ")))
    assert {name: [file.as_posix() for file in those] for name, those in found.items()} == answers


def test_students_are_the_folders_and_an_answer_outside_of_them_is_told(tmp_path, monkeypatch, capsys):
    for folder in ("ada", "__MACOSX", ".git"):
        (tmp_path / folder).mkdir()
    for file in ("notes.txt", "bob_4711_Quorum (1).py"):
        (tmp_path / file).touch()
    handed_in(RIGHT, tmp_path)
    monkeypatch.setattr(collect, "connect", MagicMock())
    monkeypatch.setattr(
        collect, "_graded", lambda _, found, *__: [collect.StudentRow(one, "", 0, "") for one in found]
    )
    assert main(["collect", str(tmp_path)]) == 0
    said = capsys.readouterr()
    assert said.out.split() == ["ada", "0", "bob", "4711", "0"]
    assert said.err.endswith('not graded, as it is in no student\'s folder: "eventual.py"\n')


def test_a_student_has_one_row_and_the_last_attempt_counts(tmp_path):
    for name in (
        "Student One_4711_assignsubmission_onlinetext_/onlinetext.html",
        "Student One_4711_assignsubmission_file_/work/pair.py",
        "Student One_4711_assignsubmission_file_/venv/Lib/site-packages/invoke/tasks.py",
        "Exercise 3_s1_attempt_2026-12-02-10-00-00_pair.py",
        "Exercise 3_s1_attempt_2026-12-01-10-00-00_pair.py",
        "Exercise 3_s1_attempt_2026-12-01-10-00-00.txt",
    ):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    students = collect.students_among(sorted(tmp_path.iterdir()))
    assert {name: answers_among(files) for name, files in students.items()} == {
        "Student One 4711": {"pair": [Path("work/pair.py")]},
        "s1": {"pair": [Path("pair.py")]},
    }
    assert "2026-12-02" in students["s1"][Path("pair.py")].name
    assert [*collect._twice(tmp_path.iterdir())] == ["handed in 2 times: s1, pair"]


def test_an_answer_goes_with_the_modules_that_it_finds_at_home(tmp_path):
    """Canvas counts files of one name, and then none could be imported."""
    names = "work/quorum.py", "work/merging-1.py", "work/helpers/__init__.py", "work/notes.txt", "other.py"
    files = {Path(name): handed_in(name, tmp_path) for name in names}
    given = collect._with_its_modules(files, Path("work/quorum.py"), "quorum")
    assert sorted(given) == ["answer/helpers/__init__.py", "answer/merging.py", "answer/quorum.py"]


def test_the_engine_is_sent_copies_as_it_may_see_no_folder_of_this_machine(tmp_path):
    engine, answer = MagicMock(), handed_in(RIGHT, tmp_path)
    answer.chmod(0o600)
    container = engine.containers.create.return_value
    container.logs.return_value = b"SCORE"
    collect._said_in_a_container(engine, "run", b"the tree", {"answer/eventual.py": answer}, "eventual", "")
    given = engine.containers.create.call_args.kwargs
    assert "volumes" not in given
    assert [mount["Type"] for mount in given["mounts"]] == ["volume"]
    tree, answers = (call.args[1] for call in container.put_archive.call_args_list)
    assert tree == b"the tree"
    with tarfile.open(fileobj=io.BytesIO(answers)) as archive:
        (entry,) = archive
        assert (entry.name, entry.uid, entry.mode) == ("answer/eventual.py", 0, 0o755)


def test_the_image_is_to_be_built_on_the_engine_that_grades(monkeypatch):
    monkeypatch.setenv("MINIKUBE_ACTIVE_DOCKERD", "minikube")
    engine = MagicMock(**{"images.get.side_effect": ImageNotFound("none")})
    with pytest.raises(UnavailableError, match=rf'eval ..minikube docker-env -u.; docker build .*"{ROOT}"'):
        collect._need_image(engine)


def test_a_read_only_installation_gives_copies_that_can_be_written(tmp_path, monkeypatch):
    shared, answer = copy_of_the_tree(tmp_path / "shared", PARTS), handed_in(RIGHT, tmp_path)
    for one in (answer, *shared.rglob("*")):
        one.chmod(0o555)
    monkeypatch.setattr(mutants, "TOP", shared)
    hand_in("eventual", answer, tmp_path / "den")
    assert all(one.stat().st_mode & 0o200 for one in (tmp_path / "den").rglob("*"))


def test_a_picture_goes_elsewhere_where_its_folder_cannot_be_written(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    picture = answer_trial._copied(handed_in("drawn", tmp_path), tmp_path / "none" / "picture.html")
    assert (picture.name, picture.read_text(encoding="utf-8")) == ("picture.html", "drawn")


def test_a_folder_without_students_is_refused_in_a_line(tmp_path, capsys):
    with pytest.raises(SystemExit, match="2"):
        main(["collect", str(tmp_path)])
    assert capsys.readouterr().err.count("\n") == 1


def test_the_table_is_for_a_spreadsheet(tmp_path):
    """Which takes a table without a byte order mark for one in its country's old encoding, and computes."""
    names = {"Jürgen": "Jürgen", "4711": "4711", "a;=1": "a;'=1"}
    names |= {name: f"'{name}" for name in ("=1+1", "0815", "3-4", "1e5")}
    collect._tell([collect.StudentRow(name, "-", 80, "+1") for name in names], tmp_path / "table.csv")
    header, *rows = (tmp_path / "table.csv").read_bytes().decode().splitlines()
    assert header.startswith("\ufeffstudent,")
    assert rows == [f"{names[name]},-,80,'+1" for name in sorted(names)]


@pytest.mark.whole
@pytest.mark.docker
@pytest.mark.timeout(900)  # the image may have to be built
def test_hostile_answers_get_a_row_each_and_harm_nobody(tmp_path, monkeypatch, capsys):
    engine = connect()
    engine.api.timeout = 600
    monkeypatch.setattr(collect, "IMAGE", "zk-app:homework")
    engine.images.build(path=str(ROOT), tag=collect.IMAGE, rm=True)
    engine.close()

    folder = str(tmp_path / "class")
    answers = {who: f"{act.format(folder=folder)}\n{RIGHT}" for who, (act, _) in HOSTILE.items()}
    answers |= {"ada": f"print('here')\n{RIGHT}", "zoe": ANSWERS["quorum"].WRONG[THOUGHT][0]}
    for who, answer in answers.items():
        (tmp_path / "class" / who).mkdir(parents=True)
        (tmp_path / "class" / who / "quorum.py").write_text(answer, encoding="utf-8")
    (tmp_path / "class" / "nobody").mkdir()
    (tmp_path / "class" / "ada" / "quorum.py").write_text("from homework.mine import *\n", encoding="utf-8")
    (tmp_path / "class" / "ada" / "mine.py").write_text(answers.pop("ada"), encoding="utf-8")

    assert main(["collect", str(tmp_path / "class"), "--csv", str(tmp_path / "table.csv")]) == 0
    with (tmp_path / "table.csv").open(encoding="utf-8-sig", newline="") as table:
        rows = {row["student"]: row for row in csv.DictReader(table)}
    assert capsys.readouterr().out.count("\n") == len(rows)
    assert rows.keys() == {*answers, "ada", "nobody"}
    scores = {who: int(row["score"]) for who, row in rows.items()}
    assert {who: score for who, score in scores.items() if score} == {"ada": 100, "zoe": 37}
    assert rows["ada"]["witness"] == "every promise held"
    assert quorum_answers.WRONG[THOUGHT][1] in rows["zoe"]["witness"]
    for who, (_, part) in HOSTILE.items():
        assert part in rows[who]["witness"], rows[who]
    for who, answer in answers.items():
        assert (tmp_path / "class" / who / "quorum.py").read_text(encoding="utf-8") == answer
