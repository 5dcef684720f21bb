"""These tests check that the replay of an exercise shows the exercise, and not its set-up."""

import pytest

from app.project.folders import EXERCISES
from app.viewer.replay.scene_building import tell_scenes
from lab.scenarios import Scenario
from lab.scenarios.transcripts import play_lines, start_game


@pytest.mark.parametrize("variant", [None, "full"], ids=["with the change", "original"])
@pytest.mark.parametrize("file", sorted(EXERCISES.glob("*.txt")), ids=lambda file: file.stem)
def test_the_only_scene_of_an_exercise_has_the_operations_of_its_moves(file, variant):
    scenario = Scenario.read(file)
    with start_game(scenario, variant=variant) as game:
        list(play_lines(game, scenario))
        trace = game.trace(file.stem)

    (scene,) = tell_scenes(trace)

    invokes = [event for event in trace.events if event["kind"] == "invoke"]
    own = {event["operation"] for event in invokes if event["participant"] != "init"}
    assert own
    assert own <= set(scene.board.bars)
