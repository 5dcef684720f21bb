"""This package grades one submission with test cases, a simulation and a demo.

grader             runs the three steps in order
pencil             runs the test cases, in a process of their own, because a submission may never end
answer_trial       runs the simulation and the demo on a copy of the project that contains the submission
reference          detects calls to the reference solution
failing_call       finds the call in which a submission raised an exception
rubric, result     turn the outcomes into points, and define the result and its JSON form
console            prints the result for the student

For each assignment, beside its file in ``homework``; a week of another course has them beside its demo:
eventual_cases     the cases, what is said of each, and where the answer counts
eventual_in_place  what leads from our code to the answer's functions, where these aren't called alike
"""

from dataclasses import dataclass
from typing import Literal, Self

from lab import weeks

weeks.join(__path__, "_cases")

POINTS = (50, 30, 20)  # what each step is worth: the test cases, the simulation, the demo


@dataclass(frozen=True, slots=True)
class Assignment:
    """Where an answer counts: in ``ours``, from the top or beside the cases, it replaces these functions."""

    ours: str
    functions: str
    world: str  # of the simulation
    demo: str
    seeds: int  # enough for each of proof/mutants that an answer could be, and the same on any machine
    first: int = 1  # one that convicts a usual mistake, where the first ones don't


Severity = Literal["failed", "nearly correct", "wasteful"]


class Mistake(str):
    """A message from a test case, with details for the feedback and the rubric.

    A test case may also yield a plain string, which counts as "failed" and has no details.

    Args:
        message: An explanation for the student.
        severity: "failed" for an ordinary case, "nearly correct" for an edge case, and "wasteful" if the
            function keeps the guarantee but does unnecessary work.
        call: The call or the scenario that was tested.
        expected: What the call should have done.
        got: What the call did.
    """

    __slots__ = ("call", "expected", "got", "severity")
    severity: Severity
    call: str
    expected: str
    got: str

    def __new__(
        cls, message: str, severity: Severity = "failed", *, call: str = "", expected: str = "", got: str = ""
    ) -> Self:
        mistake = super().__new__(cls, message)
        mistake.severity, mistake.call, mistake.expected, mistake.got = severity, call, expected, got
        return mistake
