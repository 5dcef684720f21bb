"""This test measures, in simulated time, how long a dead worker holds up a job."""

from tests.app.mapreduce import recovery_scenarios
from tests.proof.simulation.playing import scenes

LATENCY_S = 1.5  # the server's tick, and the requests of a new offer and a new claim


def test_the_task_of_a_dead_worker_is_claimed_as_soon_as_its_session_expires():
    ((waited_s, session_s),) = scenes(recovery_scenarios, "crash_during_a_task").values()
    assert waited_s < session_s + LATENCY_S
