"""These tests compare the levels that the site has exported with the real protocol code.

Set LEVEL_GAMES=100 to play that many random games on each graph.
"""

import json
import os
import random
from functools import cache
from itertools import pairwise, product

import pytest

from app.project.toml_files import TomlError
from browser.build import course_files, levels
from browser.build.output_folder import BuildError
from lab.scenarios import LevelGame

GAMES = int(os.environ.get("LEVEL_GAMES", "2"))
ENTRIES = {entry.id: entry for entry in levels.listed_levels()}
GRAPHS = [(entry.id, variant) for entry in ENTRIES.values() for variant in entry.variants()]
SMALL_LEVEL = """
[[level]]
id = "small"
chapter = "quorum"
title = "Small"
protocol = "One replica."
goal = "Make A read green."
hint = "Read."
why = "It is there."
first_line = "quorum n=1 initial=green"
scripts = { A = ["reads"] }
reads = { A = ["green"] }
"""


def exported(site, level, variant):
    """Unpack a graph: a list of positions, each with its edges by tap."""
    index = {one["id"]: one for one in json.loads((site / "tab" / "levels.json").read_bytes())}
    graph = json.loads((site / "tab" / index[level]["graphs"][variant]).read_bytes())
    parts = graph["parts"]
    return [
        {
            "status": parts[status],
            "distance": distance,
            "frame": {key: value for key, value in parts[rest].items() if key != "text"}
            | {"cards": [parts[one] for one in cards], "waiting": [parts[one] for one in waiting]},
            "edges": {parts[tap]: (target, parts[events]) for tap, target, events in edges},
        }
        for status, distance, cards, waiting, rest, edges in graph["positions"]
    ]


@pytest.mark.slow
@pytest.mark.timeout(1800)
@pytest.mark.parametrize(("level", "variant"), GRAPHS)
def test_random_games_give_the_same_frames_as_the_real_code(level, variant, built_site):
    """A frame has the reads and the verdict. Most taps keep a win possible, so that the games are long."""
    positions = exported(built_site, level, variant)
    for seed in range(GAMES):
        chance, taps, here = random.Random(f"{level} {variant} {seed}"), [], positions[0]
        with LevelGame(ENTRIES[level].variants()[variant]) as live:
            while edges := here["edges"]:
                hopeful = [tap for tap, (target, _) in edges.items() if positions[target]["distance"] >= 0]
                taps.append(chance.choice(hopeful if hopeful and chance.random() < 0.8 else list(edges)))
                target, events = edges[taps[-1]]
                here, real = positions[target], live.position(taps)
                assert real["frame"] | {"played": real["played"]} == here["frame"] | events, taps
                assert real["status"] == here["status"], taps


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_hints_and_no_win_left_agree_with_a_search_of_all_games(built_site):
    """A hint is a tap that lowers the distance, and the page says "no win is left" if there is none."""
    for level, variant in GRAPHS:
        positions = exported(built_site, level, variant)

        @cache
        def shortest_win(number, positions=tuple(positions)):
            if positions[number]["status"] == "won":
                return 0
            lengths = [shortest_win(target) for target, _ in positions[number]["edges"].values()]
            return min((length + 1 for length in lengths if length >= 0), default=-1)

        assert [one["distance"] for one in positions] == list(map(shortest_win, range(len(positions))))


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_the_correct_protocols_have_no_win_and_no_violation(built_site):
    correct = [(level, name) for level, name in GRAPHS if name == "correct" or ENTRIES[level].impossible]
    for level, variant in correct:
        for position in exported(built_site, level, variant):
            assert position["status"] != "won"
            assert position["frame"]["verdict"]["outcome"] != "violated"


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_the_checker_rejects_every_win_on_a_naive_protocol(built_site):
    outcomes = {
        position["frame"]["verdict"]["outcome"]
        for level, variant in GRAPHS
        if ENTRIES[level].correct
        for position in exported(built_site, level, variant)
        if position["status"] == "won"
    }
    assert outcomes == {"violated"}


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_quorums_can_be_broken_exactly_if_they_need_not_overlap(built_site):
    for r in (1, 2, 3):
        for w in (1, 2, 3):
            assert (exported(built_site, "overlap", f"{r},{w}")[0]["distance"] >= 0) == (r + w <= 3)


def ended(frame, text, state="ok"):
    return [one for one in frame["history"] if (one["text"], one["state"]) == (text, state)]


def in_order(frame, *texts):
    """Return whether the history shows these operations, each complete before the next one begins."""
    choices = product(*(ended(frame, text) for text in texts))
    return any(all(one["end"] <= later["start"] for one, later in pairwise(chosen)) for chosen in choices)


def holders(frame, value):
    return [one["name"] for one in frame["cards"] if value in one["holds"]]


# What each goal's words mean on the board. These use neither the level's rules nor the checker.
GOALS = {
    "A writes blue. After that, make B read the old green.": lambda frame: in_order(
        frame, "W(colour)blue", "R(colour)green"
    ),
    "Make B read the new blue, and after that the old green.": lambda frame: any(
        in_order(frame, f"R({key})blue", f"R({key})green") for key in ("x", "colour")
    ),
    "Let both writes complete, and make one of the two changes disappear.": lambda frame: (
        ended(frame, "W(colour)blue")
        and ended(frame, "W(shape)round")
        and not (holders(frame, "shape=round") and holders(frame, "colour=blue"))
    ),
    "Make P refuse blue, while B still holds blue after all messages have arrived.": lambda frame: (
        ended(frame, "W(blue)", "refused") and "B" in holders(frame, "blue") and not frame["waiting"]
    ),
    "Make P report that blue is stored, while only one disk holds it.": lambda frame: (
        ended(frame, "W(blue)") and len(holders(frame, "blue")) == 1
    ),
    "After B has reported that blue is stored, make P look for blue and find nothing.": lambda frame: (
        in_order(frame, "W(blue)", "R(blue)NIL")
    ),
    "Complete A's write of blue, and then make B read the old green.": lambda frame: in_order(
        frame, "W(x)blue", "R(x)green"
    ),
    "Make A read the old green after its own write of blue.": lambda frame: in_order(
        frame, "W(x)blue", "R(x)green"
    ),
    "Let B read x=blue and answer y=orange. Make C read that answer, and then find no x.": lambda frame: (
        in_order(frame, "R(x)blue", "W(y)orange", "R(y)orange", "R(x)NIL")
    ),
}


@pytest.mark.slow
@pytest.mark.timeout(1800)
@pytest.mark.parametrize(("level", "variant"), GRAPHS)
def test_a_position_is_a_win_exactly_if_it_meets_the_goal_as_worded(level, variant, built_site):
    goal = ENTRIES[level].goal
    if goal not in GOALS:
        pytest.skip("add the meaning of this goal to GOALS")
    for position in exported(built_site, level, variant):
        is_met = bool(GOALS[goal](position["frame"]))
        assert is_met == (position["status"] == "won"), position["frame"]
        assert not (is_met and variant == "correct")


def test_no_checked_goal_has_been_reworded():
    assert set(GOALS) <= {entry.goal for entry in ENTRIES.values()}


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("why =", 'correct = "quorum"\nwhy =', "`correct` and `stops` belong together"),
        ("n=1", "n=x", "the level small cannot be exported: n=x is not a number"),
        ('["green"]', '["blue"]', "the level small cannot be won"),
        ("why =", "impossible = true\nwhy =", "the level small can be won on the correct protocol"),
    ],
)
def test_a_faulty_level_stops_the_build_with_its_cause(old, new, message, tmp_path, monkeypatch):
    file = tmp_path / "levels.toml"
    file.write_text(SMALL_LEVEL.replace(old, new), encoding="utf-8")
    monkeypatch.setattr(course_files, "LEVELS_FILE", file)
    monkeypatch.setattr(levels, "CACHE", tmp_path)
    with pytest.raises((BuildError, TomlError), match=message):
        levels.write_levels(tmp_path)
