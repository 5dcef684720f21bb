"""These tests check that a worker's error reaches its log and the web UI with the remedy at its end."""

import json

import pytest

from app.consistency.primary_backup import _CANNOT_STORE
from app.errors import PayloadUnavailable
from app.mapreduce.uploads import UploadDisk
from app.mapreduce.volume import Volume
from app.web.pod_status import PodStatusView
from app.zookeeper import paths
from app.zookeeper.reconcile import ActiveErrors
from tests.app.mapreduce.job_participants import JOB_ID, MANIFEST

pytestmark = pytest.mark.servers("simulated")


@pytest.fixture
def error(tmp_path):
    """Return the error of a backup whose shared folder is not the master's."""
    with pytest.raises(PayloadUnavailable) as raised:
        UploadDisk(tmp_path / "own", Volume(tmp_path / "shared")).fetch(JOB_ID, MANIFEST.to_bytes())
    return raised.value


def test_the_log_has_the_whole_error(error, caplog):
    ActiveErrors().record(_CANNOT_STORE, error)
    assert str(error) in caplog.text


def test_the_web_ui_gets_the_whole_error(error, place, client):
    lines = [f"{_CANNOT_STORE}: {error}"]
    client.create(
        paths.node("backup"), json.dumps({"trouble": lines}).encode(), ephemeral=True, makepath=True
    )
    status = place.started(PodStatusView(client, lambda: None))
    status.wait_for_first_refresh()
    assert status.view["pods"][0]["trouble"] == lines
