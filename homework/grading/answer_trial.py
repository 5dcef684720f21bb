"""An answer in a copy of the tree: by itself at first, then in the place of our functions."""

import os
import re
import shutil
import signal
import subprocess
import sys
from contextlib import suppress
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
from lab.demos import VERDICTS
from lab.interrupts import ended
from lab.weeks import inside, parts
from proof.mutants import TOP, Mutant, copy_of_the_tree
from proof.power.trial import simulated

SECRET = "play more seeds, which only who knows it can know: the same for a whole class"
PARTS = ("app", "lab", "proof", "homework", "docs/examples")
_SIMULATED_S = 15.0  # of two cores, about
_DEMO_S = 180.0  # ten on a quiet machine
_END_S = 30.0
# All that have cases, ours first; also those within an archive, in a handout.
_CASES = [module.name for module in iter_modules(grading.__path__) if module.name.endswith("_cases")]
ASSIGNMENTS = tuple(name.removesuffix("_cases") for name in _CASES)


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


def apart(*words: str, den: Path, within_s: float) -> tuple[int | None, str]:
    """Run a module of ``den``; returns its status, None if it was late, and what it said.

    Nothing stays behind that the answer has started.
    """
    environment = {**os.environ, **REPEATABLE, "PYTHONPATH": str(den), "PYTHONUNBUFFERED": "1"}
    with TemporaryFile() as said:
        with subprocess.Popen(
            [sys.executable, "-m", *words], cwd=den, env=environment,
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


def on_simulated_servers(name: str, den: Path, into: Path, secret: str = "") -> str:
    """What broke, and a picture of it as ``into``; empty if nothing did.

    With an instructor's ``secret`` there are as many seeds again, for which nobody could write an answer.
    """
    given = row_of(name)
    answer = Mutant("your answer", given.world, "", Path(os.devnull))
    firsts = [given.first]
    if secret:
        firsts.append(int.from_bytes(sha256(secret.encode()).digest()[:4]))
    for first in firsts:
        trial = simulated(answer, den, _SIMULATED_S, first, seeds=given.seeds, shrink=True)
        if trial.ending != "survived":
            break
    else:
        return ""
    for timeline in den.glob("simulate-results/*.html"):
        return f"{trial.sentence}\n  its picture: {_copied(timeline, into)}"
    return trial.sentence or "no end in ten minutes: is the machine busy, or does an operation never end?"


def _copied(picture: Path, into: Path) -> Path:
    """Where it is now: elsewhere, if whoever has it graded may not write there."""
    try:
        shutil.copyfile(picture, into)
    except OSError:
        into = Path(mkdtemp(prefix="homework-")) / into.name
        shutil.copyfile(picture, into)
    return into


def in_the_demo(name: str, den: Path) -> str:
    """What its verdict says; empty if it held. One seed: the same answer has the same points everywhere."""
    words = "lab", "demo", row_of(name).demo, "--protocol", "full", "--simulated", "--seed", "1"
    status, said = apart(*words, den=den, within_s=_DEMO_S)
    return f"it had not ended after {_DEMO_S:g} s" if status is None else broken_in_the_demo(status, said)


def broken_in_the_demo(status: int, said: str) -> str:
    """Empty if it held."""
    lines = said.strip().splitlines() or ["without a word"]
    last = next((line for line in reversed(lines) if line.startswith("VERDICT")), lines[-1])
    if VERDICTS.get(status) == "in doubt":  # where it broke off
        last = ": ".join([*[line for line in lines if line.startswith("Act ")][-1:], last])
    return "" if status == 0 else last


def in_round_trips(file: Path, den: Path) -> str:
    """What the answer to ``register`` costs, beside ours."""
    _, said = apart("homework.grading.register_cases", str(file), den=den, within_s=_DEMO_S)
    return said.strip() or "its round trips could not be counted"
