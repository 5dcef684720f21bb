"""These tests cover a server that requires SASL or enforces a quota, and a caller's connection settings."""

from types import SimpleNamespace

import pytest
from kazoo.exceptions import QuotaExceededError, SessionClosedRequireSaslError

from app.errors import ServerPolicyError
from app.zookeeper import client as zk
from tests.commands import python, surroundings
from tests.conftest import ROOT

# A demo whose background thread gets a quota error and ignores it, while the act waits.
QUOTA_DEMO = """
import app  # it must be imported before eventlet
import eventlet
from kazoo.exceptions import QuotaExceededError
from app.checker.demo_checks import judge_registers
from app.demo.demo_run import Demo, exit_process, run_demo
from app.zookeeper import client as zk

def write():
    try:
        zk.check_transaction_results([QuotaExceededError()])
    except zk.TransactionFailed:
        pass

def play(stage, protocol):
    eventlet.spawn(write)
    eventlet.sleep(5)

exit_process(run_demo(Demo("full", "full.py", "", "", lambda stage: stage, play, judge_registers), None))
"""


@pytest.mark.parametrize(
    ("answer", "cause"), [(SessionClosedRequireSaslError, "SASL"), (QuotaExceededError, "quota")]
)
def test_a_rejection_names_its_cause(answer, cause):
    def get(timeout):
        raise answer

    with pytest.raises(ServerPolicyError, match=cause):
        zk.wait(SimpleNamespace(get=get), zk.Deadline(1))


@pytest.mark.slow
def test_a_full_quota_in_a_background_thread_ends_a_demo_with_one_line_and_status_3(tmp_path):
    script = tmp_path / "full.py"
    script.write_text(QUOTA_DEMO, encoding="utf-8")
    process = python(script, "--simulated", env=surroundings() | {"PYTHONPATH": str(ROOT)})
    assert (process.returncode, ["quota" in line for line in process.stderr.splitlines()]) == (3, [True])
