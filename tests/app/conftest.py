"""This fixture serves the tests of the primary-backup protocol and of the code that is built on it."""

import pytest

from tests.app.consistency.pair_participants import PairParticipants


@pytest.fixture
def participants(place, tmp_path):
    """Return a factory for the participants of a primary-backup test."""
    return PairParticipants(place, tmp_path)
