"""These tests check that ``LiveNodes.catch_up`` finds every worker that joined before the call."""

from unittest.mock import Mock

import pytest
from eventlet.event import Event

from app.cluster import live_workers
from app.cluster.live_workers import LiveNodes
from app.zookeeper import paths
from tests.conftest import eventually

pytestmark = pytest.mark.servers("simulated")


def join(client, name):
    client.create(paths.node(name), b"{}", ephemeral=True)


@pytest.fixture
def nodes(place, client):
    """Return a view that has read the worker "old", and has set its watch."""
    join(client, "old")
    nodes = place.started(LiveNodes(client, Mock()))
    eventually(lambda: nodes.live == {"old"})
    return nodes


def test_a_worker_is_found_that_a_lagging_server_shows_only_after_a_sync(client):
    sync = client.sync_async

    def apply_and_sync(path):
        join(client, "new")
        return sync(path)

    client.sync_async = apply_and_sync
    nodes = LiveNodes(client, Mock())
    nodes.catch_up()
    assert nodes.live == {"new"}


def test_a_worker_is_found_whose_watch_event_has_not_been_handled_yet(nodes, client):
    nodes.stop()  # the event still arrives, but no pass follows
    join(client, "new")
    client.sync(paths.NODES)
    nodes.catch_up(is_synced=True)
    assert nodes.live == {"old", "new"}


def test_a_worker_is_found_while_the_pass_that_reads_it_is_in_progress(nodes, client, monkeypatch):
    began = Event()
    children = live_workers.children

    def hang_once(*_):
        monkeypatch.setattr(live_workers, "children", children)
        began.send()
        Event().wait()

    monkeypatch.setattr(live_workers, "children", hang_once)
    join(client, "new")
    eventually(began.ready)

    nodes.catch_up(is_synced=True)

    assert nodes.live == {"old", "new"}


def test_a_current_view_sends_no_request_after_the_callers_sync(nodes, client):
    client.sync_async = Mock(wraps=client.sync_async)
    client.get_children_async = Mock(wraps=client.get_children_async)
    nodes.catch_up(is_synced=True)
    assert not client.sync_async.called
    assert not client.get_children_async.called
