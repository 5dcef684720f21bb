"""These tests check that a simulated demo's clocks and ``time.sleep`` behave as in a real process."""

import json

import pytest

from tests.commands import python

PROGRAM = """
import json, os
from datetime import date, datetime
BUILT_IN = type(date.today()), type(datetime.now())
from lab.simulated.__main__ import begin
begin(1)
import time, eventlet
from datetime import date, datetime, timedelta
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
found["days"] = [str(day)[:10] for day in (date.today(), datetime.today(), datetime.now())]
found["simulated_day"] = time.strftime("%Y-%m-%d", time.localtime(time.time()))
found["classes"] = [type(date.today()), type(datetime.now()), date, datetime] == [*BUILT_IN, *BUILT_IN]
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


def test_today_is_the_day_of_the_virtual_clock(process_report):
    assert process_report["days"] == [process_report["simulated_day"]] * 3


def test_dates_and_times_have_the_built_in_classes(process_report):
    """An extension of pandas derives from datetime, and crashes if that is a class written in Python."""
    assert process_report["classes"]
