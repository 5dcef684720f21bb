"""These tests check that simulated workers keep each acknowledged job and finish it after a fault."""

import pytest

from tests.app.mapreduce import recovery_scenarios
from tests.proof.simulation.playing import scenario_runner

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def run():
    """Yield a function that runs a scenario of ``recovery_scenarios`` and returns its result."""
    with scenario_runner(recovery_scenarios) as play:
        yield play


@pytest.mark.parametrize("outage", ["none", "restart"])
def test_jobs_that_wait_longer_than_the_retention_time_finish(run, outage):
    assert run(f"backlog {outage}") == ["done"] * 20


@pytest.mark.parametrize("damage", ["missing", "altered", "unreadable"])
def test_a_new_backup_gets_an_upload_whose_shared_copy_is_damaged(run, damage):
    assert run(f"damaged_shared_upload {damage}") == [True, 200, "done"]


def test_a_job_survives_losing_its_shared_copy_backup_and_primary(run):
    assert run("pods_replaced_in_turn") == "done"


@pytest.mark.parametrize("role", ["backup", "primary"])
def test_a_new_member_fetches_an_upload_once_it_becomes_available(run, role):
    assert run(f"role_taken_without_the_upload {role}") == [True, "done"]


def test_a_repeated_upload_replaces_lost_copies(run):
    assert run("lost_upload_sent_again") == [200, "done"]


@pytest.mark.parametrize("where", ["candidate", "machine"])
def test_candidates_with_full_disks_let_another_become_the_backup(run, where):
    assert run(f"full_disk {where}") == [200, "done"]


def test_too_few_workers_accept_a_retry_but_refuse_a_new_upload(run):
    assert run("retry_with_too_few_workers") == [True, 503, "done"]


def test_a_hand_over_starts_no_waiting_jobs(run):
    running, states = run("hand_over")
    assert running <= 10
    assert states == ["done"] * 24


def test_a_deposed_master_cannot_overwrite_the_reduced_value(run):
    assert run("write_by_a_deposed_master") == "new"


def test_a_worker_reads_the_reduced_value_without_writing_it_back(run):
    assert run("read_by_a_worker") == [["value"], 3]
