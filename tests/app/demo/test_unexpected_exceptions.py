"""A demo never holds if its code has raised an exception in the background."""

import json

import pytest

from app.exit_statuses import IN_DOUBT, VIOLATED
from tests.app.demo.playing import ONLY_THE_LOAD
from tests.app.demo.test_own_demo import DEMO
from tests.commands import python, surroundings
from tests.proof.simulation.playing import copy_of_the_code

BUG = "import eventlet; eventlet.spawn_n(lambda: true); eventlet.sleep(0)"


@pytest.mark.parametrize(("seen", "status"), [(2, IN_DOUBT), (1, VIOLATED)])
def test_only_a_violation_outweighs_the_exception(seen, status, simulate, tmp_path):
    body = f"write(key, 1); write(key, 2); {BUG}; read(key, {seen})"
    (script := tmp_path / "demo").write_text(DEMO.format(body=body), encoding="utf-8")
    played = simulate(str(script), "--protocol", "full")
    assert played.status == status, str(played)
    assert ("NameError" in played.stdout) == (status == IN_DOUBT)


# Every read and write calls `newest`. A short workload may have no write at all.
IN_CLIENT_PROCESSES = f"""

def newest(answers, original=newest):
    import sys

    if sys.argv[0].endswith("client_processes.py"):
        {BUG}
    return original(answers)
"""


@pytest.mark.slow
def test_the_exception_of_a_client_process_is_named(single_server, tmp_path):
    tree = copy_of_the_code(tmp_path)
    with (tree / "app/consistency/quorum.py").open("a", encoding="utf-8") as source:
        source.write(IN_CLIENT_PROCESSES)
    options = *ONLY_THE_LOAD["hard"], "--operations", "12", "--faults", "none", "--json"
    environment = surroundings() | single_server.zookeeper | {"PYTHONPATH": str(tree)}
    played = python("-m", "app.demo.tours.quorum_tour", *options, cwd=tree, env=environment)
    assert "NameError: name 'true' is not defined (quorum.py" in json.loads(played.stdout)["witness"]
