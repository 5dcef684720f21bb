"""These tests check ``--trace`` on demos whose participants run in live workers."""

import pytest

from app.trace.reader import read_trace
from tests.app.demo.playing import run_demo
from tests.app.demo.test_traces import SMALL, assert_both_disks_save_for_the_users_write, find

pytestmark = [pytest.mark.slow, pytest.mark.linux("/proc")]


def test_pods_deliver_their_events_to_a_trace_on_standard_output(pods):
    options = ("--participants", "pods", "--protocol", "full", "--faults", "none", "--trace", "-", *SMALL)
    trace = read_trace(run_demo("medium", *options, zookeeper=pods.zookeeper).lines)
    assert not find(trace, "gap")
    assert find(trace, "watch", participant="worker-2", path="/jobs")
    assert_both_disks_save_for_the_users_write(trace, ("worker-1", "worker-2"))


def test_a_demo_in_a_pod_collects_the_events_of_all_pods_without_further_options(pods):
    in_a_pod = {**pods.zookeeper, "POD_NAME": "worker-1"}
    options = ("--protocol", "full", "--faults", "none", "--trace", "-", *SMALL)
    trace = read_trace(run_demo("hard", *options, zookeeper=in_a_pod).lines)
    assert not find(trace, "gap")
    hosts = {request["participant"] for request in find(trace, "request", op="create", ephemeral=True)}
    assert hosts >= {f"worker-{number}" for number in range(1, 6)}
