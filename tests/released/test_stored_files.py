"""These tests check that the traces, scenario files and grading caches of earlier releases open whole."""

import gzip
import json
import re

import pytest

from app.trace.reader import read_trace
from app.viewer import replay_data
from homework.instructor.batch_grading import Cache
from lab.scenarios import Scenario, transcript
from tests.released import HERE, RELEASES

TRACES = sorted(HERE.glob("*/*.trace.gz"))
SCENARIOS = sorted(HERE.glob("*/scenarios/*.txt"))
CACHED_RESULTS = sorted(HERE.glob("*/grading_cache/*.json"))


def name_of(file):
    return str(file.relative_to(HERE))[:40]


@pytest.mark.parametrize(
    ("files", "since"), [(TRACES, "13.0"), (CACHED_RESULTS, "13.0"), (SCENARIOS, "14.0")]
)
def test_each_kind_of_file_is_recorded_since_the_release_that_introduced_it(files, since):
    assert files[0].is_relative_to(HERE / since)


def test_there_is_one_folder_for_each_format_version_and_for_the_last_release():
    assert {folder.name for folder in HERE.glob("[0-9]*")} == set(RELEASES)


@pytest.mark.parametrize("file", SCENARIOS, ids=name_of)
def test_an_earlier_releases_scenario_plays_to_the_same_verdict(file):
    verdict = re.compile(r"VERDICT (held|violated|in doubt)")
    (recorded,) = verdict.findall(file.read_text(encoding="utf-8"))
    assert verdict.findall(transcript(Scenario.read(file))) == [recorded]


@pytest.mark.parametrize("file", TRACES, ids=name_of)
def test_an_earlier_releases_trace_is_read_whole_and_replays(file):
    lines = gzip.decompress(file.read_bytes()).decode().splitlines()
    trace = read_trace(lines)
    assert len(trace.events) == len(lines) - 2  # without the header and the last line
    assert replay_data(trace)["scenes"]


@pytest.mark.parametrize("file", CACHED_RESULTS, ids=name_of)
def test_an_earlier_releases_cached_result_keeps_its_score(file):
    result = Cache(file.parent, {}, "", "local").load(file.stem)
    assert result.score == json.loads(file.read_text(encoding="utf-8"))["score"]
