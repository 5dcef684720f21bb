"""This module pairs a naive scene with a full scene, so that the viewer can play both at the same pace.

The two versions need different numbers of steps for the same operation. They therefore meet at anchors,
which are the faults and the beginning and end of each operation. In between, the faster version waits.
"""

from collections.abc import Sequence
from difflib import SequenceMatcher

from app.viewer.replay.storyboard import Step


def align(naive: Sequence[Step], correct: Sequence[Step]) -> list[tuple[int, int]]:
    """Return pairs of a naive step and a full step, in which each advances by at most one at a time."""
    first, second = (
        [number for number, step in enumerate(steps) if step.anchor] for steps in (naive, correct)
    )
    matcher = SequenceMatcher(
        None,
        [naive[number].anchor for number in first],
        [correct[number].anchor for number in second],
        autojunk=False,
    )
    meetings = [
        (first[block.a + offset], second[block.b + offset])
        for block in matcher.get_matching_blocks()
        for offset in range(block.size)
    ]
    pairs = [(0, 0)]
    for naive_goal, correct_goal in [*meetings, (len(naive) - 1, len(correct) - 1)]:
        while pairs[-1] != (naive_goal, correct_goal):
            naive_step, correct_step = pairs[-1]
            if naive_step >= naive_goal - 1 and correct_step >= correct_goal - 1:
                pairs.append((naive_goal, correct_goal))
            else:
                pairs.append(
                    (
                        naive_step + (naive_step < naive_goal - 1),
                        correct_step + (correct_step < correct_goal - 1),
                    )
                )
    return pairs
