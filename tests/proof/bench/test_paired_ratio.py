"""These tests check that the benchmark judges a ratio only as far as its noise allows."""

import pytest

from proof.bench.paired_ratio import paired_ratio


def judged(ratios):
    return paired_ratio(ratios, [1] * len(ratios), 1.15)


def test_a_machine_that_changes_its_speed_between_rounds_does_not_matter():
    baselines = [1, 3, 2, 7, 1, 5]
    ratio = paired_ratio([1.1 * baseline for baseline in baselines], baselines, 1.15)
    assert (ratio.interval, ratio.verdict) == (pytest.approx((1.1, 1.1)), "within")


@pytest.mark.parametrize(
    ("ratios", "verdict"),
    [
        ([1.1] * 12 + [2.0] * 3, "within"),
        ([1.1] * 11 + [2.0] * 4, "inconclusive"),
        ([1.2] * 11 + [0.9] * 4, "inconclusive"),
        ([1.2] * 12 + [0.9] * 3, "over"),
    ],
)
def test_a_verdict_needs_twelve_of_fifteen_rounds(ratios, verdict):
    assert judged(ratios).verdict == verdict


def test_five_rounds_are_too_few_for_a_verdict():
    ratio = judged([2.0] * 5)
    assert (ratio.median, ratio.interval, ratio.verdict) == (2.0, None, "inconclusive")
