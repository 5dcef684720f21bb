"""These tests cover which acts a demo runs: --acts, other quorum sizes, and the notices of skipped acts."""

import inspect
import io
import re
from unittest.mock import MagicMock

import pytest

from app.consistency import primary_backup
from app.consistency.quorum import Quorum
from app.demo.console_output import Story
from app.demo.tours import primary_backup_tour, quorum_tour
from app.project.protocols import PROTOCOLS
from app.trace.reader import load_trace
from app.viewer.replay.act_splitting import split_acts
from lab import course_modules
from tests.app.demo.editing import edited_tour, tour_source
from tests.app.demo.playing import DEMOS, LAST_ACT, acts_in
from tests.docs.pages import commands
from tests.expected_output import EXPECTED

SMALL_LOAD = ("--operations", "12", "--faults", "none")


def headings(played):
    return [act[0] for act in played.acts]


def all_headings(demo):
    """Return the headings of a complete run, from the stored output that another test keeps current."""
    return [act[0] for act in acts_in((EXPECTED / "demos" / f"{demo}.txt").read_text(encoding="utf-8"))]


@pytest.mark.slow
@pytest.mark.parametrize(("demo", "number"), [(demo, n) for demo in DEMOS for n in range(3, LAST_ACT[demo])])
def test_an_act_of_the_full_version_holds_alone_and_keeps_its_heading(demo, number, simulate):
    played, complete = simulate(demo, "--acts", str(number)), all_headings(demo)
    assert played.held()
    assert headings(played) == [complete[0], complete[number - 1]]
    assert not re.search(r"UNEXPECTED|None", played.stdout), str(played)
    assert played.notes == []


def test_the_naive_act_alone_gets_the_verdict(simulate):
    played = simulate("hard", "--acts", "2")
    assert (played.status, len(played.acts)) == (1, 2), str(played)


@pytest.mark.slow
@pytest.mark.parametrize(
    "line", [line for line in commands("docs/teaching/lesson-plan.md") if "--acts" in line]
)
def test_every_act_of_the_lesson_plan_asks_a_question(line, simulate):
    demo, *options = line.split('"')[1].split()
    played = simulate(str(course_modules.scripts().get(demo, demo)), *options)
    assert played.held()
    assert played.notes[0].startswith("NAIVE violated")
    assert played.stdout.count("Predict: ") == len(played.acts) - 1 == len(options[-1].split(","))


def test_a_replay_numbers_the_selected_acts_as_the_console_does(simulate, tmp_path):
    file = tmp_path / "trace.jsonl"
    played = simulate("hard", "--acts", "2,5-6,9", "--trace", str(file), *SMALL_LOAD)
    acts = split_acts(load_trace(file))
    assert [f"Act {act.number}: {act.title}" for act in acts[1:] if act.events] == headings(played)


@pytest.mark.parametrize(
    "options", ["10", "0", "1", "3-2", "two", "2,", "9 --protocol full", "3 --w 4", "2 --watch 5"]
)
def test_acts_that_do_not_exist_are_refused(options, capsys):
    with pytest.raises(SystemExit) as raised:
        quorum_tour.DEMO.options(["--acts", *options.split()])
    assert raised.value.code == 2
    assert "--acts" in capsys.readouterr().err


@pytest.mark.parametrize("demo", DEMOS)
def test_the_docstring_lists_as_many_acts_as_the_demo_has(demo):
    listed = re.findall(r"^(\d)\. ", tour_source(demo), flags=re.M)
    assert [f"Act {number}" for number in listed] == [
        heading.partition(":")[0] for heading in all_headings(demo)
    ]


def test_the_steps_of_primary_backup_name_existing_methods():
    methods = re.findall(r"\b(Primary|Backup)\.(\w+)$", primary_backup_tour.__doc__, flags=re.M)
    assert len(methods) == 7
    assert all(inspect.isfunction(getattr(getattr(primary_backup, owner), name)) for owner, name in methods)


# --- a student edits the quorum tour ------------------------------------------------------------------------


def test_other_sizes_skip_the_scripted_acts(simulate):
    played = simulate("hard", "--n", "7", "--w", "5", "--r", "3", *SMALL_LOAD)
    assert played.held()
    assert "W=5 of the N=7" in played.stdout
    assert "are skipped" in played.stdout


def test_a_read_without_the_write_back_is_a_violation_in_act_3(tmp_path, simulate):
    edit = "quorum.needs_write_back = lambda *_: False\nDEMO = "
    played = simulate(edited_tour(tmp_path, "hard", "DEMO = ", edit), "--acts", "3")
    assert played.status == 1, str(played)


@pytest.mark.parametrize("protocol", [each for each in PROTOCOLS.values() if each.script], ids=DEMOS)
def test_the_first_line_of_a_tour_names_the_file_that_it_runs(protocol, simulate):
    assert protocol.source in simulate(protocol.demo, "--acts", "3").lines[0]


def test_with_pods_the_act_that_needs_exact_timing_is_announced_as_skipped():
    screen = io.StringIO()
    replicas = MagicMock(remote=True, quorum=Quorum())
    replicas.stage.story = Story(screen, silent=False, color=False, step=False)
    replicas.stage.story.continue_at(7)
    quorum_tour.scripted_acts(replicas, "full")[7 - 3](replicas)
    assert "Act 7 is skipped, because " in screen.getvalue()
