"""These tests check that results are removed by age and total size, oldest first.

A recent result is removed only if the volume is full.
"""

import errno
import os
import shutil
import tempfile
import time
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from hypothesis import given, strategies as st

from app.consistency.engine.transactions import job_id_for
from app.mapreduce.master.result_retention import (
    _FULL_SCAN_INTERVAL_S,
    MIN_RETENTION_S,
    ResultFile,
    ResultRetention,
    RetentionLimits,
    results_to_remove,
)
from app.mapreduce.volume import Volume
from app.zookeeper import client as zk

NOW_S = 1_000_000.0
LIMITS = RetentionLimits(max_age_s=3_600.0, max_bytes=100)
OUTPUTS = st.lists(
    st.builds(
        lambda age_s, size: ResultFile(NOW_S - age_s, "", size),
        st.one_of(st.floats(-60, 4_000), st.sampled_from((0.0, MIN_RETENTION_S, LIMITS.max_age_s))),
        st.integers(0, 60),
    ),
    max_size=12,
).map(sorted)


@given(OUTPUTS, st.integers(0, 100))
def test_only_the_oldest_are_removed_and_no_more_than_necessary(outputs, missing):
    gone = results_to_remove(outputs, sum(output.size for output in outputs), NOW_S, LIMITS, missing)

    stays = outputs[len(gone) :]
    assert [*gone, *stays] == outputs
    for index, output in enumerate(gone):
        before = outputs[index:]
        assert (
            NOW_S - output.written_s > LIMITS.max_age_s
            or (
                sum(other.size for other in before) > LIMITS.max_bytes
                and NOW_S - output.written_s >= MIN_RETENTION_S
            )
            or sum(other.size for other in gone[:index]) < missing
        ), "it had no reason to go"
    assert all(NOW_S - output.written_s <= LIMITS.max_age_s for output in stays), "old"
    assert not stays or sum(output.size for output in gone) >= missing, "the volume is full"
    if sum(output.size for output in stays) > LIMITS.max_bytes:
        assert NOW_S - stays[0].written_s < MIN_RETENTION_S, "too much, and not young"


def test_the_scan_stops_at_the_first_result_that_stays():
    ages = iter([5_000, 4_000, 3_000, 2_000, 1_000])
    results_to_remove((ResultFile(NOW_S - age_s, "", 1) for age_s in ages), 5, NOW_S, LIMITS)
    assert list(ages) == [2_000, 1_000]


@pytest.fixture
def shared(tmp_path):
    (tmp_path / "kept").mkdir()  # releases before 19.0 linked each result in it
    return Volume(tmp_path)


def output_of(request):
    """Return a name as a worker writes it. The retention ignores a file with any other name."""
    return f"{job_id_for(str(request))}.12.3f.mp4"


def results(shared, running=""):
    def remove(files):
        for path in files:
            path.unlink(missing_ok=True)

    return ResultRetention(shared, LIMITS, running.__eq__, remove)


def written(shared, name, age_s, size=60):
    """Write a result of this age and size, link it under its second name, and return its name."""
    path = shared.result(name)
    path.write_bytes(bytes(size))
    at = time.time() - age_s
    os.utime(path, (at, at))
    (shared.folder / "kept" / name).hardlink_to(path)
    return name


def left(shared):
    """Return the names of the remaining results, and check that their second names match."""
    names = {path.name for path in shared.results.iterdir()}
    assert names == {path.name for path in (shared.folder / "kept").iterdir()}, (
        "a second name keeps the space"
    )
    return names


def test_a_new_result_evicts_old_results_but_not_recent_ones(shared):
    ours = results(shared)
    written(shared, output_of("one"), 2_000)
    ours.enforce_limits()
    assert left(shared) == {output_of("one")}

    ours.enforce_limits([written(shared, output_of("two"), 700)])
    assert left(shared) == {output_of("two")}
    ours.enforce_limits([written(shared, output_of("three"), 0), written(shared, output_of("four"), 0)])
    assert left(shared) == {output_of("three"), output_of("four")}
    ours.enforce_limits([written(shared, output_of("five"), 0)])
    assert len(left(shared)) == 3, "young ones stay"


def test_the_output_of_a_running_job_stays(shared):
    written(shared, output_of("one"), 4_000)
    results(shared, running=job_id_for("one")).enforce_limits()
    assert left(shared) == {output_of("one")}
    results(shared).enforce_limits()
    assert not left(shared)


def test_a_full_volume_evicts_the_oldest_results_even_if_recent(shared, monkeypatch):
    for number in range(3):
        written(shared, output_of(number), 30 - number, size=10)
    monkeypatch.setattr(shutil, "disk_usage", lambda folder: SimpleNamespace(total=2_000, free=85))
    results(shared).enforce_limits()
    assert left(shared) == {output_of("2")}


@pytest.mark.parametrize("number", [errno.EDQUOT, errno.ENOSPC, errno.EMFILE])
def test_expired_results_are_removed_although_no_file_can_be_created(shared, monkeypatch, number):
    for name in "abcde":
        written(shared, output_of(name), 30 * 86_400)
    written(shared, output_of("young"), 10)
    monkeypatch.setattr(tempfile, "TemporaryFile", Mock(side_effect=OSError(number, "injected")))
    results(shared).enforce_limits()
    assert left(shared) == {output_of("young")}


def test_the_age_of_a_result_is_measured_by_the_clock_of_the_volume(shared, monkeypatch):
    written(shared, output_of("one"), 0)
    tomorrow = time.time() + 86_400
    monkeypatch.setattr(time, "time", lambda: tomorrow)
    results(shared).enforce_limits()
    assert left(shared) == {output_of("one")}


def make_full_scan_due(monkeypatch):
    later = SimpleNamespace(monotonic=lambda: time.monotonic() + _FULL_SCAN_INTERVAL_S)
    monkeypatch.setattr(zk, "time", later)


def test_a_result_of_a_deposed_master_is_found_only_by_the_next_full_scan(shared, monkeypatch):
    ours = results(shared)
    ours.enforce_limits()
    written(shared, output_of("one"), 4_000)
    ours.enforce_limits()
    assert left(shared) == {output_of("one")}

    make_full_scan_due(monkeypatch)
    ours.enforce_limits()

    assert not left(shared)


def test_a_recent_result_that_was_removed_by_hand_does_not_protect_older_ones(shared, monkeypatch):
    ours = results(shared)
    written(shared, output_of("one"), 2_000)
    removed = written(shared, output_of("two"), 0, size=40)
    ours.enforce_limits()
    for path in shared.result_paths(removed):
        path.unlink()
    written(shared, output_of("three"), 0)

    make_full_scan_due(monkeypatch)
    ours.enforce_limits()

    assert left(shared) == {output_of("three")}


def test_a_result_that_a_full_scan_has_found_counts_once_when_it_is_announced(shared):
    ours = results(shared)
    name = written(shared, output_of("one"), 2_000)
    ours.enforce_limits()
    ours.enforce_limits([name])
    assert left(shared) == {name}
