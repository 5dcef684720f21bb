"""These tests fill in the sheets of generated courses. The reference is the class that was generated."""

from dataclasses import replace

import pytest

from tests.homework.instructor.generated_courses import EXPORTS, FORMATS, MOODLE, generated_course, graded

# Pairs who share a name, mirrored names, and a column of teams that resembles Moodle's identifiers.
RARE_SEEDS = (1428, 4723, 1905, 2857, 2021, 4572)


def test_every_grade_is_right_at_once_or_after_the_advice():
    outcomes = {seed: graded(generated_course(seed)) for seed in (*range(40), *RARE_SEEDS)}
    assert [seed for seed, (_, _, outcome) in outcomes.items() if outcome != "right"] == []
    assert sum(not is_renamed for _, is_renamed, _ in outcomes.values()) > 24


@pytest.mark.parametrize(("encoding", "separator"), FORMATS)
@pytest.mark.parametrize("export", EXPORTS, ids=["Moodle", "German Moodle", "Canvas", "Blackboard"])
def test_a_platforms_export_needs_at_most_the_column(export, encoding, separator):
    path, columns = export
    for seed in range(3):
        course = generated_course(seed)
        people = [person | {"is_on_sheet": True} for person in course.people]
        course = replace(
            course, people=people, path=path, columns=columns, encoding=encoding, separator=separator
        )
        options = {} if path == MOODLE else {"column": course.grade_heading}
        assert graded(course) == (options, False, "right"), seed
