"""``python -m homework collect FOLDER``: the answers of a class, graded.

Each sub-folder is a student's, and so is a file that a platform has named after one: ada_4711_eventual.py.

An answer is foreign code. Each is copied, and its copy is graded in a container of its own: without a
network, as a user without rights, with limits of memory, processes, disk and time. It sees no other answer,
and no file of this machine but a copy of this project. What that doesn't protect from: an answer that is
written to forge its own score, since it runs beside what grades it; and a hole in the kernel or in Docker.
"""

import argparse
import csv
import io
import os
import re
import sys
import tarfile
import tempfile
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, as_completed, wait
from contextlib import closing, suppress
from dataclasses import astuple, dataclass, fields
from pathlib import Path

import requests
from docker import DockerClient
from docker.errors import ImageNotFound
from docker.types import LogConfig, Mount

from homework.grading.alike import alike
from homework.grading.answer_trial import ASSIGNMENTS, PARTS, SECRET, file_of
from homework.grading.archives import unpacked
from homework.grading.gradebook import NoSheetError, filled
from homework.grading.submissions import Submission, answers_among, submission_of
from lab.console import Parser
from lab.docker_engine import RUN_LABEL, connect, engine_errors, labels_of, remove, sweep
from lab.ensemble import EnsembleError, UnavailableError
from lab.weeks import TOP, files as tree_of

IMAGE = "zk-app:latest"  # what a worker runs in has all that the simulation needs
# A right answer takes 10 to 40 s of a core; the shortest witness, where there is one, up to 45 more.
# The rest is for a busy machine: an answer that waits or goes on for ever is ended earlier.
LIMIT_S = 1200.0
_MOST_ANSWER_BYTES = 1 << 24  # with the modules beside it
_MOST_WITNESS = 300
_MOST_LISTED = 3
_NUMBER = re.compile(r" (\d+)(?: LATE)?$")  # the student's, on the platform, where the names tell it
_GIVEN = "/given"
# By each step, also where a later one came to no end; a complaint is indented, and may quote the answer.
_EARNED = re.compile(r"^\w.* \.\.\. (?:held|BROKEN), (\d+) of", re.MULTILINE)
# A spreadsheet would compute it, or make it a date or another number ("0815"); "4711" it leaves alone. In
# many countries a semicolon begins a cell.
_CONVERTED = re.compile(
    r"(?:^|(?<=;))(?=[=+@\-＝＋＠－].)|^(?=(?![1-9]\d{0,14}$)\d[\d.,:/ e+-]*$)", re.IGNORECASE
)
# What Canvas and browsers add to a name that was there before: no module is called so.
_COPY = re.compile(r"(?:-\d+| ?\(\d+\))(?=\.py$)")
_COMPLAINT = re.compile(r"\.\.\. BROKEN, .*\n((?s:.*?))(?:\n  its picture|\nSCORE|\Z)")


@dataclass(frozen=True, slots=True, order=True)
class StudentRow:
    """What is said of one answer; ``score`` is of 100."""

    student: str
    assignment: str
    score: int
    witness: str


def main(argv: Sequence[str], program: str = "python -m homework") -> int:
    """Print the table, row by row; returns the exit status."""
    parser = Parser(prog=f"{program} collect", description="Grade a class.", allow_abbrev=False)
    told = "a sub-folder for each student, or files that are named after them; or an archive of that"
    parser.add_argument("folder", type=Path, help=told)
    parser.add_argument("--csv", type=Path, metavar="FILE", help="write the table there as well")
    parser.add_argument("--only", choices=ASSIGNMENTS, help="answers to this assignment alone")
    parser.add_argument(
        "--sheet", type=Path, help="what Moodle or Canvas exports: filled in as SHEET-graded.csv"
    )
    parser.add_argument("--column", metavar="NAME", help="of the sheet: the one that takes the scores")
    parser.add_argument("--secret", default="", metavar="TEXT", help=SECRET)
    given = parser.parse_args(argv)
    if given.sheet and not given.only:
        parser.error("--sheet has one column for one assignment: say which, --only NAME")
    with tempfile.TemporaryDirectory(prefix="homework-") as den:
        try:
            folder = unpacked(given.folder, Path(den))
            sheet = given.sheet.read_bytes() if given.sheet else b""
        except OSError as error:
            parser.error(f"{error.filename}: {error.strerror}")
        return _collect(parser, given, folder, sheet)


def _collect(parser: Parser, given: argparse.Namespace, folder: Path, sheet: bytes) -> int:
    inside = sorted(one for one in folder.iterdir() if _is_handed_in(one.name))
    students = students_among(inside)
    if not students:
        parser.error(f"{given.folder} has no sub-folder: each student needs one")
    if loose := [one for one in inside if answers_among([one]) and not submission_of(one.name, one.is_dir())]:
        what = f"not graded, as it is in no student's folder: {_listed(loose)}"
        print(f"{parser.prog}: {what}", file=sys.stderr, flush=True)
    try:
        with closing(connect()) as engine:
            _need_image(engine)
            rows = _tell(_graded(engine, students, given.only, given.secret), given.csv or Path(os.devnull))
        for hint in (*_twice(inside), *_alike(students, given.only)):
            print(hint, file=sys.stderr)
        if sheet:
            _fill(parser, given, sheet, rows)
    except (EnsembleError, OSError) as error:
        parser.exit(3, f"{parser.prog}: {error}\n")
    except KeyboardInterrupt:
        return 130
    return 0


def students_among(inside: Iterable[Path]) -> dict[str, dict[Path, Path]]:
    """What each has handed in, by its paths at home. Of two attempts a file's last one counts."""
    students: dict[str, dict[Path, Path]] = {}
    found = [(part, one) for one in inside if (part := submission_of(one.name, one.is_dir()))]
    for part, one in sorted(found, key=lambda pair: pair[0].when):
        files = students.setdefault(_named(part), {})
        files |= {file.relative_to(one): file for file in _files(one)}
        if one.is_file():
            files[Path(part.file)] = one
    return students


def _named(part: Submission) -> str:
    return _shown(" ".join(filter(None, (part.student, part.number, part.late))))


def _twice(inside: Iterable[Path]) -> Iterator[str]:
    """Who has several attempts, or stands under two names."""
    times = Counter(
        (_named(part), name)
        for one in inside
        if (part := submission_of(one.name, one.is_dir()))
        for name in answers_among(_files(one) if one.is_dir() else [one])
    )
    for (student, name), count in times.items():
        if count > 1:
            yield f"handed in {count} times: {student}, {name}"


def _alike(students: Mapping[str, Mapping[Path, Path]], only: str | None) -> Iterator[str]:
    for name in [only] if only else ASSIGNMENTS:
        answers = {}
        for student, files in students.items():
            found = answers_among(files).get(name)
            if found and _is_plain(files[found[0]]):
                answers[student] = files[found[0]].read_bytes()
        for one, other, percent in alike(answers, file_of(name).read_bytes()):
            yield f"nearly the same, so read both: {one} and {other}, {name}, {percent} %"


def _fill(parser: Parser, given: argparse.Namespace, sheet: bytes, rows: Iterable[StudentRow]) -> None:
    """Raises OSError."""
    scores = {found[1]: row.score for row in rows if (found := _NUMBER.search(row.student))}
    try:
        done = filled(sheet, scores, given.column)
    except NoSheetError as error:
        parser.exit(2, f"{parser.prog}: {given.sheet}: {error}\n")
    graded = given.sheet.with_name(f"{given.sheet.stem}-graded.csv")
    graded.write_bytes(done.sheet)
    late = [row.student for row in rows if row.student.endswith(" LATE")]
    for what, who in (("handed in nothing", done.absent), ("late", late), ("not on the sheet", done.unknown)):
        if who:
            print(f"{what}: {', '.join(who)}", file=sys.stderr)
    print(f"{graded} has the scores: import it", file=sys.stderr)


def _tell(rows: Iterable[StudentRow], into: Path) -> list[StudentRow]:
    """Each row as soon as it is there; the table has them in order, and an interruption loses none."""
    known: list[StudentRow] = []
    _write(known, into)  # what can't be written is said before the first row
    for row in rows:
        print(f"{row.student:24} {row.assignment:8} {row.score:3}  {row.witness}", flush=True)
        known.append(row)
        _write(sorted(known), into)
    return known


def _write(rows: Sequence[StudentRow], into: Path) -> None:
    with into.open("w", encoding="utf-8-sig", newline="") as file:  # without the mark Excel garbles names
        table = csv.writer(file)
        table.writerow(field.name for field in fields(StudentRow))
        table.writerows(map(_for_a_spreadsheet, astuple(row)) for row in rows)


def _for_a_spreadsheet(cell: object) -> object:
    """An apostrophe is how one types there what is to stay a text."""
    return _CONVERTED.sub("'", cell) if isinstance(cell, str) else cell


def _graded(
    engine: DockerClient, students: Mapping[str, Mapping[Path, Path]], only: str | None, secret: str
) -> Iterator[StudentRow]:
    """As they are ready; as many at once as there are cores."""
    run, tree = f"homework-{os.getpid()}", _packed(tree_of(PARTS))
    sweep(engine)

    def row(student: str, name: str, answers: Sequence[Path]) -> StudentRow:
        files = students[student]
        given = _with_its_modules(files, answers[0], name)
        if complaint := _complaint_of([files[one] for one in answers], given.values()):
            return StudentRow(student, name, 0, complaint)
        said = _said_in_a_container(engine, run, tree, given, name, secret)
        return StudentRow(student, name, sum(map(int, _EARNED.findall(said))), _witness(said))

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        waiting: list[Future[StudentRow]] = []
        try:
            for student, files in students.items():
                answers = [one for one in answers_among(files).items() if only in (None, one[0])]
                waiting += [pool.submit(row, student, name, found) for name, found in answers]
                if not answers:
                    expected = ", ".join(f"{name}.py" for name in ([only] if only else ASSIGNMENTS))
                    there = _listed(list(files.values())) or "nothing"
                    missing = f"no answer: none of {expected} is there, but {there}"
                    waiting += [pool.submit(StudentRow, student, "-", 0, missing)]
            what = f"{len(waiting)} rows, {os.cpu_count()} at once, each about half a minute"
            print(what, file=sys.stderr, flush=True)
            for future in as_completed(waiting):
                yield future.result()
        finally:  # also after Ctrl-C
            pool.shutdown(wait=False, cancel_futures=True)
            while wait(waiting, 0.5).not_done:  # a container may just have been made,
                with suppress(EnsembleError):  # or its thread removes it, too
                    remove(engine, f"{RUN_LABEL}={run}")


def _need_image(engine: DockerClient) -> None:
    with engine_errors("Docker"):
        try:
            engine.images.get(IMAGE)
        except ImageNotFound as error:
            # Such a terminal's builds go to minikube's engine, and no answer is graded there.
            back = "eval $(minikube docker-env -u); " if os.environ.get("MINIKUBE_ACTIVE_DOCKERD") else ""
            raise UnavailableError(f'no image {IMAGE}: {back}docker build -t {IMAGE} "{TOP}"') from error


def _is_handed_in(name: str) -> bool:
    """And not put there by a Mac's archiver (__MACOSX, ._eventual.py), by git, by Python or by pip."""
    return not name.startswith((".", "__MACOSX", "__pycache__", "site-packages"))


def _files(student: Path) -> Iterator[Path]:
    for folder, inner, files in os.walk(student):
        inner[:] = sorted(filter(_is_handed_in, inner))
        yield from (Path(folder, file) for file in sorted(files) if _is_handed_in(file))


def _with_its_modules(files: Mapping[Path, Path], answer: Path, name: str) -> dict[str, Path]:
    """The answer, and what it can import at home: its author's modules beside it and below."""
    modules = {
        f"answer/{_COPY.sub('', one.relative_to(answer.parent).as_posix())}": file
        for one, file in sorted(files.items())
        if one.suffix == ".py" and one.is_relative_to(answer.parent) and _is_plain(file)
    }
    return modules | {f"answer/{name}.py": files[answer]}


def _listed(files: Sequence[Path]) -> str:
    more = ", ..." if len(files) > _MOST_LISTED else ""
    return ", ".join(f'"{_shown(file.name)}"' for file in files[:_MOST_LISTED]) + more


def _shown(text: str) -> str:
    """On one line; an archive's names may be in no encoding at all."""
    return "".join(letter if letter.isprintable() else "?" for letter in text)


def _is_plain(file: Path) -> bool:
    """A link could lead to another student's answer."""
    return file.is_file() and not file.is_symlink() and os.access(file, os.R_OK)


def _complaint_of(files: Sequence[Path], given: Iterable[Path]) -> str:
    """What keeps the answer from being graded; ``given``: it, and its modules."""
    answer, name = files[0], _shown(files[0].name)
    if len(files) > 1:
        return f"{len(files)} files could be the answer, so leave one: {_listed(files)}"
    if not _is_plain(answer):
        return f"{name} is no plain file that this user may read"
    is_large = sum(file.stat().st_size for file in given) > _MOST_ANSWER_BYTES
    return f"{name} and the modules beside it have over {_MOST_ANSWER_BYTES:,} bytes" if is_large else ""


def _packed(files: Mapping[str, Path]) -> bytes:
    """As an archive, since the engine may see no folder of this machine: Colima's sees only the home."""

    def plain(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        """To be read by the container's user, and written by nobody, whatever it is here."""
        entry.mode, entry.uid, entry.gid = 0o755, 0, 0
        return None if entry.name.endswith("__pycache__") else entry

    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w", dereference=True) as archive:
        for name, file in files.items():
            archive.add(file, name, filter=plain)
    return packed.getvalue()


def _said_in_a_container(
    engine: DockerClient, run: str, tree: bytes, given: Mapping[str, Path], name: str, secret: str
) -> str:
    """What the grading prints, as far as it comes within the time."""
    with engine_errors("Docker"):
        container = engine.containers.create(
            IMAGE,
            ["python3", "-m", "homework", name, f"{_GIVEN}/answer/{name}.py", f"--secret={secret}"],
            labels=labels_of(run),
            working_dir="/tmp",  # where it may write
            environment={"PYTHONPATH": _GIVEN, "PYTHONDONTWRITEBYTECODE": "", "PYTHON_CPU_COUNT": "1"},
            mounts=[Mount(_GIVEN, None)],  # a volume that goes with it, since all else is read-only
            network_mode="none",
            user="1000:1000",
            cap_drop=["ALL"],
            security_opt=["no-new-privileges"],
            read_only=True,
            tmpfs={"/tmp": "size=128m,exec"},
            mem_limit="1g",
            memswap_limit="1g",
            nano_cpus=10**9,  # one core, so that a neighbour's loop takes no time from the others
            pids_limit=128,
            log_config=LogConfig(type="json-file", config={"max-size": "1m", "max-file": "1"}),
        )
        try:
            for files in (tree, _packed(given)):
                container.put_archive(_GIVEN, files)
            container.start()
            with suppress(requests.RequestException):  # late; an engine that has gone says so in what follows
                container.wait(timeout=LIMIT_S)
            said: bytes = container.logs(stderr=False)
            return said.decode(errors="replace")
        finally:
            container.remove(v=True, force=True)


def _witness(said: str) -> str:
    """The sentence after what broke, on one line."""
    if (broken := _COMPLAINT.search(said)) is None:
        ended = "SCORE" in said
        late = f"no verdict within {LIMIT_S:g} s, or it ended its grader: grade it again alone"
        return "every promise held" if ended else late
    return _shown(" ".join(broken[1].split()))[:_MOST_WITNESS]
