"""These tests check that an unreachable pod keeps its card and its copy until another replaces it."""

from unittest.mock import MagicMock

import pytest

from app.web.pod_status import _KEPT_MS, PodStatusView, now_ms

LONG_AGO = now_ms() - _KEPT_MS


@pytest.fixture
def absent_pods():
    """Return a function that takes the present pods and returns the absent ones, with when each left.

    ``first`` marks a page's first view. ``epoch_at`` is the time at which the master took over.
    """
    kept = {}

    def seen(*names, first=False, epoch_at=7):
        pods = PodStatusView(MagicMock(), lambda: None, kept)
        pods.view = None if first else {"pods": []}
        return {card["pod"]: card["left"] for card in pods._away([{"pod": name} for name in names], epoch_at)}

    return seen


def test_a_pod_is_away_until_it_returns_or_is_replaced(absent_pods):
    assert absent_pods("a", "b", "c") == {}
    assert list(absent_pods("a")) == ["b", "c"]
    assert list(absent_pods("a", "d")) == ["c"]
    assert absent_pods("a", "c", "d") == {}


def test_a_pod_lost_in_a_failover_is_dated_to_it_and_later_forgotten(absent_pods):
    absent_pods("a", "b")
    since = now_ms() - 5_000

    assert absent_pods("b", first=True, epoch_at=since) == absent_pods("b") == {"a": since}
    absent_pods("a", "b")
    assert absent_pods("b", first=True, epoch_at=LONG_AGO) == absent_pods("b") == {}


def test_the_pods_that_a_rollout_has_replaced_are_not_shown(absent_pods):
    absent_pods(*"abcde")
    absent_pods(*"abcdefg")
    assert absent_pods(*"cdefg") == {}


def test_after_a_rollout_only_the_pods_that_left_last_are_shown(absent_pods):
    absent_pods(*"abcdefg")
    absent_pods(*"cdefg")
    assert list(absent_pods(*"cde")) == ["f", "g"]


def test_a_spare_pod_is_shown_while_it_has_an_injected_fault():
    view = PodStatusView(MagicMock(), lambda: None)
    view.view = {"pods": []}
    pods = [{"pod": name} for name in "abcdef"]
    view._away(pods, 7)
    assert view._away(pods[:5], 7) == []
    view.note_faults(["f"])
    assert [card["pod"] for card in view._away(pods[:5], 7)] == ["f"]
