"""This pytest plugin provides the fixtures of the protocol tests, and chooses their servers.

A protocol test has the marker ``servers``:

- ``servers("any")`` runs on real servers if the user chooses them with ``--zookeeper`` or ``ZK_HOSTS``.
  Otherwise it runs on simulated servers in virtual time, which is much faster.
  tests/lab/simulated/test_differential.py checks that both behave alike.
- ``servers("real")`` needs something that the simulation lacks, such as sockets or host names.
- ``servers("simulated")`` needs virtual time, or tests the simulation itself.

Periodic rechecks are turned off in these tests, so a change that a test sees was delivered by a watch or by a
reconnect.
"""

import inspect
import logging
import sys
from contextlib import contextmanager

import pytest
from kazoo.handlers.eventlet import SequentialEventletHandler

from app.zookeeper import client as zk
from app.zookeeper.environment import current_environment
from app.zookeeper.reconcile import Reconciler, backoff_s
from lab.pytest_plugin.servers import chosen_kind
from tests import simulated_run

NEVER_S = 3600.0
_ATTEMPTS = 10
_LONGEST_BACKOFF_S = 0.25
_LONGEST_RECONNECT_DELAY_S = 0.05


def expire(client, hosts):
    """Expire a client's session on the servers without telling the client.

    Any client that presents a session's id and password may close that session. The owner notices that the
    session has moved and may take it back before it is closed, so this repeats until the servers don't
    know the session.

    Args:
        client: The owner of the session.
        hosts: The addresses of the servers, bypassing the client's own link.
    """
    session = client._session_id, client._session_passwd  # available even while its link is down
    for _ in range(_ATTEMPTS):
        thief = current_environment().client(hosts, handler=SequentialEventletHandler(), timeout=2.0)
        thief._session_id, thief._session_passwd = session
        thief.start_async().wait(30)
        assert thief.connected, "the session could not be taken over"
        granted = thief.client_id
        zk.disconnect(thief)
        if granted[0] != session[0]:
            return
    pytest.fail("the session could not be ended: its owner took it back each time")


@contextmanager
def cut(link, *, down=False):
    """Block all traffic on a link during the ``with`` block. With ``down``, also break its connections."""
    (link.down if down else link.cut)()
    try:
        yield
    finally:
        link.heal()


@pytest.fixture(autouse=True)
def _no_safety_net(request):
    """Turn off periodic rechecks and sweeps in a protocol test, where they would hide a missed watch."""
    if not request.node.get_closest_marker("servers"):
        yield
        return
    defaults = inspect.unwrap(Reconciler.__init__).__kwdefaults__
    # The monkeypatch fixture won't do: it is undone before the place fixture is torn down.
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(defaults, "recheck_s", NEVER_S)
        patch.setattr("app.zookeeper.client.STEP_S", 15.0)  # a busy machine may take more than three seconds
        if uploads := sys.modules.get("app.mapreduce.uploads"):  # only the tests of the master import it
            patch.setattr(uploads, "_SWEEP_S", NEVER_S)
        yield


@pytest.fixture(autouse=True)
def _short_backoff(request):
    """Repeat a failed pass or connection soon on real servers. In virtual time, a pause costs nothing."""
    with pytest.MonkeyPatch.context() as patch:
        if request.node.get_closest_marker("servers") and not current_environment().is_simulated:
            patch.setattr(
                "app.zookeeper.reconcile.backoff_s", lambda *given: min(backoff_s(*given), _LONGEST_BACKOFF_S)
            )
            patch.setattr(zk, "_RECONNECT_DELAY_S", _LONGEST_RECONNECT_DELAY_S)
        yield


@pytest.fixture
def client(place):
    """Return a client in the test's own chroot."""
    return place.client()


@pytest.fixture
def watching(place):
    """Return a client that only observes what other clients do."""
    return place.client()


@pytest.fixture
def link(place):
    """Return a link to the servers that the test can cut or slow down."""
    return place.link()


@pytest.fixture
def no_trouble(capfd, caplog):
    """Fail the test if a green thread dies with a traceback, or if kazoo or the app logs an error."""
    yield
    assert "Traceback" not in capfd.readouterr().err
    assert [record for record in caplog.get_records("call") if record.levelno >= logging.ERROR] == []


def pytest_generate_tests(metafunc):
    """Replace the fixture ``ensemble`` in the tests that run on simulated servers."""
    marker = metafunc.definition.get_closest_marker("servers")
    if marker is None or "ensemble" not in metafunc.fixturenames:
        return
    chose_real = chosen_kind(metafunc.config) not in (None, "simulated")
    is_simulated = {"any": not chose_real, "real": False, "simulated": True}
    if is_simulated[marker.args[0]]:
        metafunc.parametrize("ensemble", [simulated_run.ENSEMBLE], ids=["simulated"])


def pytest_runtest_protocol(item, nextitem):
    """Run a test on simulated servers in a forked process. Leave other tests to pytest."""
    if not hasattr(item, "callspec") or item.callspec.params.get("ensemble") is not simulated_run.ENSEMBLE:
        return None
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    for report in simulated_run.run(item):
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    item.session._setupstate.teardown_exact(nextitem)  # fixtures of the tests that ran in this process
    return True
