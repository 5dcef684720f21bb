"""These fixtures serve the tests that take one small job through its steps."""

import pytest

from tests.app.consistency.sync_log import SyncLog
from tests.app.mapreduce.job_participants import JobParticipants


@pytest.fixture
def job(participants, tmp_path, monkeypatch):
    """Return the participants of one job. Its upload has not been sent yet."""
    return JobParticipants(participants, tmp_path, monkeypatch)


@pytest.fixture
def syncs(monkeypatch):
    """Return a log of the files that are synced from now on."""
    return SyncLog(monkeypatch)
