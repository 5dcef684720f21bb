"""python -m homework [NAME [FILE]]: grade an answer, by default the one in homework/NAME.py.

python -m homework handout FOLDER: what students get.
python -m homework collect FOLDER: grade those of a class.
python -m homework autograder PLATFORM NAME: have Gradescope or GitHub do it.
"""

import io
import shutil
import signal
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import NoReturn

from app.system import IN_WSL, IS_POSIX
from homework.grading import POINTS, answer_trial as trial
from homework.grading.handout import write as write_handout
from homework.grading.pencil import HELD, LOOP_S, functions_of
from lab.console import Parser
from proof.mutants import TOP

PROGRAM = globals().get("PROGRAM", "python -m homework")  # or as the laboratory was told to run it
PENCIL_S = 120.0  # for an answer that waits
TICK_S = 10.0
_PICTURE = Path("homework-results.html")
# By the status of a process: SIGKILL and SIGPROF, which Windows has no names for.
_ENDED = {
    -9: "it was killed: it takes more memory than there is",
    -27: f"it goes on for ever: no answer after {LOOP_S:g} s of processor time",
}


def main(argv: Sequence[str]) -> int:
    if argv[:1] == ["collect"]:
        from homework.grading import collect  # it alone needs Docker's library

        return collect.main(argv[1:], PROGRAM)
    if argv[:1] == ["handout"]:
        return handout(argv[1:])
    if argv[:1] == ["autograder"]:
        return autograder(argv[1:])
    parser = Parser(
        prog=PROGRAM,
        description="Grade an answer.",
        epilog="For instructors: handout, collect and autograder; each has its --help.",
        allow_abbrev=False,
    )
    first, told = trial.ASSIGNMENTS[0], "that of homework/NAME.py"
    parser.add_argument("name", choices=trial.ASSIGNMENTS, nargs="?", default=first, help=told)
    parser.add_argument("file", nargs="?", type=Path, help="an answer that stands elsewhere")
    parser.add_argument("--simulated", action="store_true", help="as always: no step needs servers")
    parser.add_argument("--secret", default="", metavar="TEXT", help=trial.SECRET)
    given = parser.parse_args(argv)
    file = (given.file or own_copy(trial.file_of(given.name))).resolve()
    if not file.is_file():
        parser.error(f"there is no file {file}")
    possible = len(POINTS) if IS_POSIX or trial.row_of(given.name).world != "worker" else 1
    if possible < len(POINTS):
        print(f"{parser.prog}: {possible} of {len(POINTS)} steps: {IN_WSL}", file=sys.stderr)
    with tempfile.TemporaryDirectory(prefix="homework-") as den:
        return graded(steps(given.name, file, Path(den), given.secret), POINTS[:possible], _progress)


def handout(argv: Sequence[str]) -> int:
    parser = Parser(prog=f"{PROGRAM} handout", description="Write what students get: all but what solves it.")
    parser.add_argument("folder", type=Path, help="a new one")
    ours = [name for name in trial.ASSIGNMENTS if trial.file_of(name).parent == TOP / "homework"]
    told = "these assignments alone, as in quorum,tasks: name all that you will hand out"
    parser.add_argument("--only", metavar="NAMES", default=",".join(ours), help=told)
    given = parser.parse_args(argv)
    names = given.only.split(",")
    if unknown := set(names) - set(ours):
        parser.error(f"--only {given.only}: there is no {min(unknown)!r}, but {', '.join(ours)}")
    if not (TOP / "Makefile").is_file():
        parser.error("it is made of a clone of the project: there is none here")
    for name in names:
        if not all("is not written yet" in said for said in with_a_pencil(name, trial.file_of(name))):
            parser.error(f"homework/{name}.py has an answer in it: take it out first")
    try:
        if given.folder.exists() and any(given.folder.iterdir()):
            parser.error(f"{given.folder} has something in it: name a new folder")
        write_handout(given.folder, names)
    except OSError as error:
        parser.error(f"{given.folder}: {error.strerror}")
    print(f"{given.folder}: hand it out as an archive or as a repository")
    return 0


def autograder(argv: Sequence[str]) -> int:
    from homework.grading import github, gradescope  # the second imports this module

    parser = Parser(prog=f"{PROGRAM} autograder", description="Write what grades on a platform.")
    parser.add_argument("platform", choices=("gradescope", "github"))
    parser.add_argument("name", choices=trial.ASSIGNMENTS, help="the assignment")
    told = "where to: by default NAME.zip, to be uploaded, or NAME.yaml among the repository's workflows"
    parser.add_argument("file", nargs="?", type=Path, help=told)
    parser.add_argument("--secret", default="", metavar="TEXT", help=f"gradescope: {trial.SECRET}")
    given = parser.parse_args(argv)
    if given.platform == "github" and given.secret:
        parser.error("--secret would be no secret: students can read the workflow")
    usual = {"gradescope": f"{given.name}.zip", "github": f".github/workflows/{given.name}.yaml"}
    into = given.file or Path(usual[given.platform])
    try:
        if given.platform == "github":
            github.write(given.name, into)
        else:
            gradescope.write(given.name, into, given.secret)
    except OSError as error:
        parser.error(f"{into}: {error.strerror}")
    print(f"{into}: {'commit it' if given.platform == 'github' else 'upload it as the autograder'}")
    return 0


def own_copy(assignment: Path) -> Path:
    """The assignment itself in a clone; where the project is installed, a copy in the user's folder."""
    if (assignment.parents[1] / "Makefile").is_file():
        return assignment
    copy, in_a_clone = Path(assignment.name), Path("homework", assignment.name)
    if not copy.exists():
        if in_a_clone.is_file():  # from which the project may have been installed
            return in_a_clone
        shutil.copyfile(assignment, copy)
        print(f"{copy} is yours to fill in; then the same command again")
    return copy


def graded(
    taken: Iterable[tuple[str, Callable[[], list[str]]]],
    worth: Sequence[int],
    progress: Callable[[str], AbstractContextManager[None]],
) -> int:
    """Take as many steps as ``worth`` has, until one breaks; returns 0 for full marks, else 1."""
    score = 0
    for points, (what, step) in zip(worth, taken, strict=False):
        with progress(what):
            parts = step()
        earned = points * parts.count("") // len(parts)
        score += earned
        if complaint := next(filter(None, parts), ""):
            print(f"BROKEN, {earned} of {points} points\n  {complaint}\nSCORE {score} of {sum(worth)}")
            return 1
        print(f"held, {earned} of {points} points")
    print(f"SCORE {score} of {sum(worth)}: every promise held")
    return 0


@contextmanager
def _progress(what: str) -> Iterator[None]:
    """Say what is done, and from time to time that it goes on."""
    print(f"{what} ... ", end="", flush=True)
    began, is_over = time.monotonic(), threading.Event()

    def tick() -> None:
        while not is_over.wait(TICK_S):
            print(f"{time.monotonic() - began:.0f} s ... ", end="", flush=True)

    ticking = threading.Thread(target=tick, daemon=True)
    ticking.start()
    try:
        yield
    finally:
        is_over.set()
        ticking.join()


def steps(
    name: str, file: Path, den: Path, secret: str = ""
) -> Iterator[tuple[str, Callable[[], list[str]]]]:
    """Each returns what is wrong with each of its parts, which are worth the same; "" where nothing is."""
    trial.hand_in(name, file, den)
    yield "with a pencil", lambda: with_a_pencil(name, file, den)
    if name == "register":
        print(trial.in_round_trips(file, den))
    trial.put_in_place(name, den)
    into = _PICTURE.resolve()
    yield "on simulated servers, under faults", lambda: [trial.on_simulated_servers(name, den, into, secret)]
    yield "in the demo", lambda: [trial.in_the_demo(name, den)]


def with_a_pencil(name: str, file: Path, den: Path = TOP) -> list[str]:
    """What is wrong with each function of the answer by itself; "" where nothing is."""
    status, said = trial.apart(
        "homework.grading.pencil", name, str(file), str(LOOP_S), den=den, within_s=PENCIL_S
    )
    if status is None:
        ending = f"no answer after {PENCIL_S:g} s: does it wait, or go on for ever?"
    else:
        ending = _ENDED.get(status, f"it ended its own process, with status {status}")
    heard = ["" if line == HELD else line for line in said.splitlines()]
    return heard + [ending] * (len(functions_of(name)) - len(heard))


def end(*_: object) -> NoReturn:
    """A signal is an exception here: what was started ends with us. A second one doesn't cut that short."""
    for one in (signal.SIGINT, signal.SIGTERM):
        signal.signal(one, signal.SIG_IGN)
    raise KeyboardInterrupt


if __name__ == "__main__":
    if isinstance(sys.stdout, io.TextIOWrapper):  # which may lack a letter of somebody's
        sys.stdout.reconfigure(errors="replace")
    signal.signal(signal.SIGINT, end)
    signal.signal(signal.SIGTERM, end)
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        print()  # the prompt gets a line of its own
        sys.exit(130)
