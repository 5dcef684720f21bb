"""This test checks that the simulated ensemble gives ZooKeeper's guarantees and shows its anomalies."""

from tests.proof.simulation import scenarios as on_the_ensemble
from tests.proof.simulation.playing import scenes

EXPECTED = {
    "a_follower_that_is_cut_off_answers_with_what_it_has": [["new"], "old", "new"],
    "a_session_that_is_silent_ends_after_its_timeout_with_its_ephemerals": [True, True, True],
    "a_request_whose_connection_is_lost_may_happen_later": True,
    "a_transaction_is_one_or_nothing": [
        ["RolledBackError", "BadVersionError", "RuntimeInconsistency"], True, "1",
    ],
    "a_watch_is_told_before_the_reply_that_shows_the_change": ["CHANGED"],
    "a_store_that_lost_its_history_sends_away_who_has_seen_more": [False, True],
    "no_majority_no_answer": [True, "/y"],
    "nothing_overtakes_on_a_connection": [],
    "a_thread_outlives_its_caller_and_ends_with_its_process": ["caller"],
    # Every request that waited for the leader gets a response when the leader is back.
    "a_leader_is_away_for_less_than_an_election pause resume": 9,
    "a_leader_is_away_for_less_than_an_election cut_off heal": 9,
    "a_leader_is_away_for_less_than_an_election kill restart": 9,
}  # fmt: skip


def test_each_scenario_ends_as_on_real_servers():
    assert scenes(on_the_ensemble, *EXPECTED) == EXPECTED
