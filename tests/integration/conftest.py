"""What is seen here was brought by a watch or by the connection's return: the safety nets never come."""

import logging
from contextlib import contextmanager

import pytest
from kazoo.handlers.eventlet import SequentialEventletHandler

from app.mapreduce import uploads  # here, and not by each of the forks again
from app.zookeeper import client as zk
from app.zookeeper.reconcile import Reconciler
from app.zookeeper.surroundings import around
from tests.integration import simulated
from tests.integration.pair_cast import Cast

NEVER_S = 3600.0
_ATTEMPTS = 10


def expire(client, hosts):
    """End a client's session for the servers, behind its back: who presents its id and password may close it.

    Its owner notices that the session has moved, and may move it back before it is closed. So it is asked for
    until the servers don't know it any more. ``hosts``: past the client's own link.
    """
    session = client._session_id, client._session_passwd  # known also while its link is down
    for _ in range(_ATTEMPTS):
        thief = around().client(hosts, handler=SequentialEventletHandler(), timeout=2.0)
        thief._session_id, thief._session_passwd = session
        thief.start_async().wait(30)
        assert thief.connected, "the session could not be taken over"
        got = thief.client_id
        zk.disconnect(thief)
        if got[0] != session[0]:
            return
    pytest.fail("the session could not be ended: its owner took it back each time")


@contextmanager
def cut(link, *, down=False):
    """Nothing passes for a while; with ``down``, its connections break, too."""
    (link.down if down else link.cut)()
    try:
        yield
    finally:
        link.heal()


@pytest.fixture(autouse=True)
def _no_safety_net():
    defaults = Reconciler.__init__.__kwdefaults__
    with pytest.MonkeyPatch.context() as patch:  # a test's own is undone before its place is left
        patch.setitem(defaults, "recheck_s", NEVER_S)
        patch.setattr("app.zookeeper.client.STEP_S", 15.0)  # a busy machine may take more than three seconds
        patch.setattr(uploads, "_SWEEP_S", NEVER_S)
        yield


@pytest.fixture
def client(place):
    return place.client()


@pytest.fixture
def watching(place):
    """A client that only looks at what the others do."""
    return place.client()


@pytest.fixture
def link(place):
    return place.link()


@pytest.fixture
def cast(place, tmp_path):
    return Cast(place, tmp_path)


@pytest.fixture
def no_trouble(capfd, caplog):
    """No green thread dies with a traceback, and kazoo meets nothing that it can't handle."""
    yield
    assert "Traceback" not in capfd.readouterr().err
    assert [record for record in caplog.get_records("call") if record.levelno >= logging.ERROR] == []


def pytest_generate_tests(metafunc):
    """On simulated servers, in virtual time: test_differential.py holds them true to real ones."""
    if "ensemble" in metafunc.fixturenames:
        chosen = getattr(metafunc.module, "ensembles", getattr(metafunc.function, "ensembles", ["simulated"]))
        metafunc.parametrize("ensemble", chosen, indirect=True)


@pytest.fixture
def ensemble(request):
    return simulated.Ensemble() if request.param == "simulated" else request.getfixturevalue("real_ensemble")


def pytest_runtest_protocol(item, nextitem):
    if getattr(item, "callspec", None) is None or item.callspec.params.get("ensemble") != "simulated":
        return None
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    for report in simulated.run(item):
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    item.session._setupstate.teardown_exact(nextitem)  # of the tests in this process
    return True
