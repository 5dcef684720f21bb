"""This test checks each script's own verdict. A harmless edit of a script does not change it."""

import importlib

import pytest


# Simulated servers, because a busy machine can leave a run on real servers in doubt.
@pytest.mark.zookeeper(seeds=1, limit_s=600, simulated=True)
@pytest.mark.parametrize("name", ["demo_easy_eventual", "demo_medium_primary_backup", "demo_hard_quorum"])
def test_a_script_ends_with_the_verdict_held(zookeeper, name, monkeypatch):
    monkeypatch.delenv("DEMO_PAUSE", raising=False)

    status = importlib.import_module(name).run_script("test")

    assert status == 0, f"{name}.py must end with VERDICT held. Its output is below."
