"""These tests check that the traces, scenario files and grading caches of earlier releases open whole."""

import gzip
import json
import re
from pathlib import Path

import pytest

from app.trace.reader import read_trace
from app.viewer import replay_data
from homework.instructor.batch_grading import Cache
from lab.scenarios import Scenario, transcript
from tests.released import HERE, RELEASES, distinct

TRACES = sorted(HERE.glob("*/*.trace.gz"))
SCENARIOS = sorted(HERE.glob("*/scenarios/*.txt"))
CACHED_RESULTS = sorted(HERE.glob("*/grading_cache/*.json"))


def name_of(file):
    return str(file.relative_to(HERE))[:40]


def releases_of(files):
    return {file.relative_to(HERE).parts[0] for file in files}


def test_each_kind_of_file_is_recorded_since_the_release_that_introduced_it():
    since_14 = set(RELEASES[RELEASES.index("14.0") :])
    assert releases_of(TRACES) >= {"13.0", *since_14}
    assert releases_of(CACHED_RESULTS) >= {"13.0", *since_14}
    assert releases_of(SCENARIOS) >= since_14


@pytest.mark.parametrize("name", ["course/chapters.toml", "course/levels.toml", "site_storage.json"])
def test_the_files_of_the_site_are_recorded_since_14_0(name):
    assert releases_of(HERE.glob(f"*/{name}")) >= set(RELEASES[RELEASES.index("14.0") :])


@pytest.mark.parametrize("file", distinct(SCENARIOS, Path.read_bytes), ids=name_of)
def test_an_earlier_releases_scenario_plays_to_the_same_verdict(file):
    verdict = re.compile(r"VERDICT (held|violated|in doubt)")
    (recorded,) = verdict.findall(file.read_text(encoding="utf-8"))
    assert verdict.findall(transcript(Scenario.read(file))) == [recorded]


@pytest.mark.parametrize("file", distinct(TRACES, Path.read_bytes), ids=name_of)
def test_an_earlier_releases_trace_is_read_whole_and_replays(file):
    lines = gzip.decompress(file.read_bytes()).decode().splitlines()
    trace = read_trace(lines)
    assert len(trace.events) == len(lines) - 2  # without the header and the last line
    assert replay_data(trace)["scenes"]


@pytest.mark.parametrize("file", CACHED_RESULTS, ids=name_of)
def test_an_earlier_releases_cached_result_keeps_its_score(file):
    result = Cache(file.parent, {}, "", "local").load(file.stem)
    assert result.score == json.loads(file.read_text(encoding="utf-8"))["score"]
