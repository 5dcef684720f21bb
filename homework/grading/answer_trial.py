"""An answer in a copy of the tree: by itself at first, then in the place of our functions."""

import os
import re
import shutil
import signal
import subprocess
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from hashlib import sha256
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from pkgutil import iter_modules
from tempfile import TemporaryFile, mkdtemp

from app.errors import BadSettingError
from app.system import IS_POSIX, REPEATABLE
from homework import grading
from homework.grading import Assignment
from homework.grading.rubric import Run
from lab.demos import VERDICTS
from lab.interrupts import ended
from lab.weeks import inside, parts
from proof.mutants import TOP, Mutant, copy_of_the_tree
from proof.power.trial import RESULTS, judged

SECRET = "play more seeds, which only who knows it can know: the same for a whole class"
PARTS = ("app", "lab", "proof", "homework", "docs/examples")
_SIMULATED_S = 15.0  # of two cores, about
_SIMULATION_LIMIT_S = 600.0  # elapsed time, on a busy machine
_DEMO_S = 180.0  # ten on a quiet machine
_END_S = 30.0
# All that have cases, ours first; also those within an archive, in a handout.
_CASES = [module.name for module in iter_modules(grading.__path__) if module.name.endswith("_cases")]
ASSIGNMENTS = tuple(name.removesuffix("_cases") for name in _CASES)


@dataclass(frozen=True, slots=True)
class Sandbox:
    """Limits for the processes that run a submission.

    Attributes:
        account: The user id and group id to run as, or None for the current user. Only root can set it.
        deadline: The value of ``time.monotonic()`` at which every process is stopped.
    """

    account: tuple[int, int] | None = None
    deadline: float = float("inf")


UNRESTRICTED = Sandbox()


def row_of(name: str) -> Assignment:
    """What the assignment's cases say of it."""
    row: Assignment = import_module(f"homework.grading.{name}_cases").ASSIGNMENT
    return row


def file_of(name: str) -> Path:
    """The assignment, as it is given out."""
    return parts("").get(name, TOP / "homework" / f"{name}.py")


def hand_in(name: str, file: Path, den: Path) -> None:
    """Make ``den`` a copy of the tree with the answer, which finds there what stands beside it at home."""
    copy_of_the_tree(den, PARTS)
    package, beside = den / "homework", str(file.parent)
    for assignment in ASSIGNMENTS:
        (package / f"{assignment}.py").unlink(missing_ok=True)  # of the other ones the author's own count
    shutil.copyfile(file, package / f"{name}.py")
    with (package / "__init__.py").open("a", encoding="utf-8") as ours:
        ours.write(f"\nimport sys\n\n__path__.append({beside!r})\nsys.path.append({beside!r})\n")


def apart(*words: str, den: Path, within_s: float, sandbox: Sandbox = UNRESTRICTED) -> tuple[int | None, str]:
    """Run a module of ``den``; returns its status, None if it was late, and what it said.

    Nothing stays behind that the answer has started.
    """
    environment = {**os.environ, **REPEATABLE, "PYTHONPATH": str(den), "PYTHONUNBUFFERED": "1"}
    user, group = sandbox.account or (None, None)
    within_s = max(0.0, min(within_s, sandbox.deadline - time.monotonic()))
    with TemporaryFile() as said:
        with subprocess.Popen(
            [sys.executable, "-m", *words], cwd=den, env=environment,
            user=user, group=group, extra_groups=[] if sandbox.account else None,
            stdin=subprocess.DEVNULL, stdout=said, stderr=subprocess.STDOUT, start_new_session=True,
        ) as process:  # fmt: skip
            try:
                status = process.returncode if ended(process, within_s) else None
            finally:  # killed at once, a demo would leave its servers' clients behind
                process.terminate()
                ended(process, _END_S)
                with suppress(ProcessLookupError, PermissionError):  # all of them have gone
                    os.killpg(process.pid, signal.SIGKILL) if IS_POSIX else process.kill()
        said.seek(0)
        return status, said.read().decode(errors="replace")


def put_in_place(name: str, den: Path) -> None:
    """From now on the answer decides in ``den``, and what it prints there goes nowhere."""
    assignment = row_of(name)
    with (den / "homework" / f"{name}.py").open("a", encoding="utf-8") as answer:
        answer.write("\n\ndef print(*_, **__): pass\n")
    module = f"homework.grading.{name}_in_place"
    place = inside(den, file_of(name).parent, assignment.ours)
    defined = re.findall(r"^(?:def|class) (\w+)", place.read_text(encoding="utf-8"), re.M)
    if unknown := {*assignment.functions.split(", ")} - {*defined}:
        raise BadSettingError(f"{place.name} defines no {min(unknown)}: so this answer would count nowhere")
    with place.open("a", encoding="utf-8") as ours:
        ours.write(
            f"\nfrom {module if find_spec(module) else f'homework.{name}'} import {assignment.functions}\n"
        )
    if name == "register":
        # Nobody else can write half a value in its format: so the demo's client writes all of it.
        with (den / "app" / "demo" / "replica_set.py").open("a", encoding="utf-8") as demo:
            demo.write(
                "\nReplicaSet.half_a_write = lambda self, value, _: self.client('client-1').write(value)\n"
            )


def first_secret_seed(secret: str) -> int:
    """Return the first of the additional seeds that an instructor's secret selects."""
    return int.from_bytes(sha256(secret.encode()).digest()[:4])


def run_simulation(
    name: str, workdir: Path, first: int, timeline: Path | None, sandbox: Sandbox = UNRESTRICTED
) -> Run:
    """Simulate the assignment's number of seeds, with the submission in place of the reference.

    Args:
        name: The name of the assignment.
        workdir: A copy of the project that :func:`put_in_place` has prepared.
        first: The first seed.
        timeline: Where to write the timeline of a violation, if anywhere.
        sandbox: The user and the deadline of the simulation.
    """
    assignment = row_of(name)
    if sandbox.account:  # the only directory of the copy that the submission may write to
        (workdir / RESULTS).mkdir(exist_ok=True)
        os.chown(workdir / RESULTS, *sandbox.account)
    command = ["proof", "simulate", "--json", "--world", assignment.world, "--seeds", str(assignment.seeds)]
    command += ["--cpu", "--seconds", f"{_SIMULATED_S:g}", "--from", str(first)]
    status, output = apart(*command, den=workdir, within_s=_SIMULATION_LIMIT_S, sandbox=sandbox)
    if status is None:
        return Run("the simulation did not finish in time: does one of your functions loop or wait for ever?")
    reports = [line for line in output.splitlines() if line.startswith("{") and '"worlds"' in line]
    submission = Mutant("your answer", assignment.world, "", Path(os.devnull))
    trial = judged(submission, status, "\n".join(reports), output, 0.0)
    if trial.ending == "survived":
        return Run()
    drawn = next(workdir.glob(f"{RESULTS}/*.html"), None)
    copy = str(_copied(drawn, timeline)) if drawn and timeline else None
    return Run(
        trial.sentence or f"the simulation exited with status {status}", trial.ending == "convicted", copy
    )


def _copied(picture: Path, into: Path) -> Path:
    """Where it is now: elsewhere, if whoever has it graded may not write there."""
    try:
        shutil.copyfile(picture, into)
    except OSError:
        into = Path(mkdtemp(prefix="homework-")) / into.name
        shutil.copyfile(picture, into)
    return into


def run_demo(name: str, workdir: Path, sandbox: Sandbox = UNRESTRICTED) -> Run:
    """Run the demo with a fixed seed, so that a submission gets the same points on every machine."""
    command = "lab", "demo", row_of(name).demo, "--protocol", "full", "--simulated", "--seed", "1"
    status, output = apart(*command, den=workdir, within_s=_DEMO_S, sandbox=sandbox)
    return Run("the demo did not finish in time") if status is None else demo_outcome(status, output)


def demo_outcome(status: int, output: str) -> Run:
    """Interpret the exit status and the output of a demo."""
    lines = output.strip().splitlines() or ["the demo printed nothing"]
    last = next((line for line in reversed(lines) if line.startswith("VERDICT")), lines[-1])
    if VERDICTS.get(status) == "in doubt":  # where it broke off
        last = ": ".join([*[line for line in lines if line.startswith("Act ")][-1:], last])
    return Run() if status == 0 else Run(last, is_violation=last.startswith("VERDICT violated"))


def in_round_trips(file: Path, den: Path) -> str:
    """What the answer to ``register`` costs, beside ours."""
    _, said = apart("homework.grading.register_cases", str(file), den=den, within_s=_DEMO_S)
    return said.strip() or "its round trips could not be counted"
