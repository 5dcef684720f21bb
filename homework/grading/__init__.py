"""What grades an answer: with a pencil's cases, on simulated servers, in a demo.

pencil             plays the cases, in a process of their own, since an answer may never end
answer_trial       the two other steps, on a copy of the tree with the answer in the place of ours
collect            the answers of a class, each in a container of its own
submissions        what the names that learning platforms give say of them

For each assignment, beside its file in ``homework``; a week of another course has them beside its demo:
eventual_cases     the cases, what is said of each, and where the answer counts
eventual_in_place  what leads from our code to the answer's functions, where these aren't called alike
"""

from dataclasses import dataclass

from lab import weeks

weeks.join(__path__, "_cases")

POINTS = (50, 30, 20)  # what each step is worth: with a pencil, under faults, in the demo


@dataclass(frozen=True, slots=True)
class Assignment:
    """Where an answer counts: in ``ours``, from the top or beside the cases, it replaces these functions."""

    ours: str
    functions: str
    world: str  # of the simulation
    demo: str
    seeds: int  # enough for each of proof/mutants that an answer could be, and the same on any machine
    first: int = 1  # one that convicts a usual mistake, where the first ones don't
