"""These tests check under which model the report explains a violation, on generated histories."""

import random
import re

import pytest

from app.checker.history import History
from app.checker.report import report_rows
from tests.app.checker.implications import ARROWS, findings, random_history


def implied_by(model):
    direct = {weaker for stronger, weaker in ARROWS if stronger == model}
    return direct.union(*map(implied_by, direct))


@pytest.fixture(scope="module")
def violations():
    """Each violated model of many reports, with its sentence and all violated models of its report."""
    chance = random.Random(1)
    found = []
    for _ in range(300):
        history = History.of(random_history(chance))
        rows = report_rows(findings(history), history)
        sentences = {model: row.sentence for model, row in rows if row.verdict == "violated"}
        found += [(model, sentence, set(sentences)) for model, sentence in sentences.items()]
    assert len(found) > 300
    return found


def test_a_model_refers_to_a_weakest_violated_model_whenever_it_implies_one(violations):
    for model, sentence, violated in violations:
        weakest = {other for other in implied_by(model) & violated if not implied_by(other) & violated}
        named = set(re.findall(r'the weaker model "(.+)"', sentence))
        assert named <= weakest
        assert bool(named) == bool(weakest)


def test_no_violation_is_explained_by_a_stronger_model(violations):
    for model, sentence, _ in violations:
        for other in re.findall(r"same (?:reason as|operations as for) ([a-z -]+)", sentence):
            assert model not in implied_by(other)
