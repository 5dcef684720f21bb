"""These tests check the lesson plan against the scripts, the course site and its own minutes."""

import re
import tomllib

from lab.course_modules import DEMOS
from tests.commands import ROOT
from tests.docs.pages import blocks

PLAN = (ROOT / "docs" / "teaching" / "lesson-plan.md").read_text(encoding="utf-8")
ROWS = [
    [cell.strip() for cell in line.strip("|").split("|")] for line in PLAN.splitlines() if line[:2] == "| "
]
SLOTS = {int(row[0]): " ".join(row[1:]) for row in ROWS if row[0].isdigit()}


def course(name, table):
    return tomllib.loads((ROOT / "browser" / "course" / f"{name}.toml").read_text(encoding="utf-8"))[table]


def test_the_objectives_for_home_are_those_of_chapters():
    section = PLAN.partition("### Objectives")[2].partition("###")[0]
    objectives = {text for one in course("chapters", "chapter") for text in one["objectives"]}
    assert set() < set(re.findall(r"^- (.*)", section, flags=re.M)) <= objectives


def test_each_chapter_has_its_script_with_pauses_or_else_its_tour():
    scripts = re.findall(r"^DEMO_PAUSE=1 make demo (\w+)$", PLAN, flags=re.M)
    tours = re.findall(r'^make tour OPTIONS="(\w+) ', PLAN, flags=re.M)
    assert scripts == list(DEMOS)
    assert scripts + tours == [one["demo"] for one in course("chapters", "chapter") if "demo" in one]


def test_the_edit_deletes_a_line_of_the_quorum_scripts_read():
    (edit,) = (block.text for block in blocks("docs/teaching/lesson-plan.md") if block.kind == "diff")
    read = (ROOT / DEMOS["hard"]).read_text(encoding="utf-8").split("def quorum_read")[1].split("def ")[0]
    assert edit.removeprefix("-") in read.splitlines()


def test_a_tour_has_one_minute_and_three_for_each_of_its_acts():
    acts = dict(re.findall(r'OPTIONS="(\w+) --step --acts ([\d,]+)"', PLAN))
    assert acts
    for (start, text), end in zip(SLOTS.items(), [*list(SLOTS)[1:], 50], strict=True):
        demo = re.search(r"The `(\w+)` \[tour", text)
        numbers = acts.pop(demo[1]).split(",") if demo else []
        assert re.findall(r"\(act (\d+)\)", text) == numbers
        assert end - start >= 1 + 3 * len(numbers)
    assert not acts


def test_the_addresses_name_levels_that_can_be_won_and_an_example():
    winnable = {level["id"] for level in course("levels", "level") if not level.get("impossible")}
    examples = {example["id"] for group in course("models", "group") for example in group["example"]}
    assert set() < set(re.findall(r"game\.html\?level=([\w-]+)", PLAN)) <= winnable
    assert set() < set(re.findall(r"models\.html#([\w-]+)", PLAN)) <= examples
