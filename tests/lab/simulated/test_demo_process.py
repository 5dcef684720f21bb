"""These tests check that a simulated demo's clocks and ``time.sleep`` behave as in a real process."""

import json

import pytest

from tests.commands import python

PROGRAM = """
import json, os
from lab.simulated.__main__ import begin
begin(1)
import time, eventlet
from datetime import datetime, timedelta
from app.zookeeper import client as zk

client = zk.connect(os.environ["ZK_HOSTS"], session_timeout_s=4)
found, events = {}, []
began = datetime.now()
leases = [bool(client.NonBlockingLease("/lease", timedelta(seconds=30), "ada"))]
eventlet.sleep(32)
found["leases"] = [*leases, bool(client.NonBlockingLease("/lease", timedelta(seconds=30), "bob"))]
found["seconds"] = (datetime.now() - began).seconds
client.get("/lease", watch=events.append)
client.set_async("/lease", b"one")
time.sleep(0.5)
found["events"] = [len(events)]
eventlet.sleep(0.5)
found["events"].append(len(events))
client.create("/alive", ephemeral=True)
time.sleep(20)
found["alive"] = bool(zk.connect(os.environ["ZK_HOSTS"], session_timeout_s=4).exists("/alive"))
from kazoo.retry import KazooRetry
before = time.monotonic()
KazooRetry().sleep_func(3)
found["retry_s"] = round(time.monotonic() - before)
import _imp, datetime as dates
load, found["metaclasses"] = _imp.exec_dynamic, []
_imp.exec_dynamic = lambda module: found["metaclasses"].append(type(dates.datetime).__name__) or load(module)
import numpy.random
found["clock_error_s"] = round(dates.datetime.now().timestamp() - time.time())
print(json.dumps(found), flush=True)
os._exit(0)
"""


@pytest.fixture(scope="module")
def process_report():
    process = python("-c", PROGRAM, timeout=120)
    assert process.returncode == 0, process.stderr
    return json.loads(process.stdout)


def test_the_pause_of_a_kazoo_retry_follows_the_virtual_clock(process_report):
    assert process_report["retry_s"] == 3


def test_datetime_follows_the_virtual_clock(process_report):
    assert process_report["seconds"] == 32


def test_a_lease_runs_out_in_virtual_time(process_report):
    assert process_report["leases"] == [True, True]


def test_no_watch_fires_until_time_sleep_has_ended(process_report):
    assert process_report["events"] == [0, 1]


def test_a_session_expires_during_a_long_time_sleep(process_report):
    assert not process_report["alive"]


def test_a_c_extension_loads_with_the_built_in_datetime(process_report):
    """An extension of pandas derives from that class, and crashes if it is a class written in Python."""
    assert set(process_report["metaclasses"]) == {"type"}


def test_datetime_follows_the_virtual_clock_after_an_extension_has_loaded(process_report):
    assert process_report["clock_error_s"] == 0
