"""These tests break a script by one edit, and check that no way of running the script ignores the edit."""

import os
import shutil

import pytest

from lab.course_modules import DEMOS
from tests.commands import ROOT, python, surroundings

# The line before which a script is broken, the inserted line, and a call that then prints "broken".
EDITS = {
    "easy": (
        "        self.zk.ensure_path(CONFIG_PATH)",
        "        raise TooManyConflicts('broken')",
        "try: master_push_update()\nexcept TooManyConflicts as error: print(error)",
    ),
    "medium": (
        "        self.record_outcome(job_id, status)",
        "        status = 'broken'",
        "print(master_synchronous_write('x'))",
    ),
    "hard": (
        "        return newest.value",
        "        return b'broken'",
        "quorum_write('x', 'x'); print(quorum_read('x'))",
    ),
}
FUNCTIONS = [
    ("easy", "watch_global_config"),
    ("easy", "master_push_update"),
    ("medium", "master_synchronous_write"),
    ("medium", "backup_replication_listener"),
    ("hard", "quorum_write"),
    ("hard", "quorum_read"),
]


@pytest.mark.slow
@pytest.mark.parametrize("name", EDITS)
def test_every_way_in_runs_an_edited_method(name, place, tmp_path):
    line, inserted, call = EDITS[name]
    script, test = DEMOS[name], DEMOS[name].replace("demo_", "test_")
    source = (ROOT / script).read_text(encoding="utf-8")
    assert source.count(line) == 1
    edited = source.replace(line, f"{inserted}\n{line}")
    (tmp_path / script).write_text(edited, encoding="utf-8")
    shutil.copy(ROOT / "tests" / "scripts" / test, tmp_path)
    for package in ("app", "lab"):
        shutil.copytree(ROOT / package, tmp_path / package)
    own = {"ZK_HOSTS": place.hosts + place.chroot, "PYTHONPATH": os.fspath(tmp_path), "TMPDIR": str(tmp_path)}

    def run(*arguments, **options):
        return python(*arguments, cwd=tmp_path, env=surroundings("PYTEST_ADDOPTS") | own, **options)

    stories = {
        "plain": run(script),
        "make demo": run("-m", "lab", "demo", name),
        "make demo --simulated": run("-m", "lab", "demo", name, "--simulated", "--seed", "1"),
        "piped": run("-", input=edited, encoding="utf-8"),
    }
    imported = run("-c", f"from {script.removesuffix('.py')} import *\n{call}")
    plugin = ("-p", "no:k8s_zk_template", "-p", "lab.pytest_plugin.plugin")
    tested = run("-m", "pytest", *plugin, "--zookeeper", "simulated", "-x", test)

    for way, process in stories.items():
        assert (process.returncode in (1, 4), "broken" in process.stdout) == (True, True), f"{way}: {process}"
    assert "broken" in imported.stdout, str(imported)
    assert tested.returncode == 1, str(tested)


@pytest.mark.zookeeper(seeds=1, limit_s=600, simulated=True)
@pytest.mark.parametrize(("name", "function"), FUNCTIONS)
def test_the_story_runs_an_edited_function(name, function, zookeeper, monkeypatch):
    script = __import__(DEMOS[name].removesuffix(".py"))
    result = {"master_synchronous_write": {"status": "success", "job_id": "1"}, "quorum_read": b"garbage"}
    monkeypatch.setattr(script, function, lambda *_, **__: result.get(function))

    assert script.run_script("edited") != 0


def test_the_command_runs_and_names_the_script_of_the_current_folder(tmp_path):
    (tmp_path / DEMOS["hard"]).write_text("print('my copy')", encoding="utf-8")
    variables = surroundings() | {"PYTHONPATH": os.fspath(ROOT)}

    process = python("-m", "lab", "demo", "hard", "--simulated", cwd=tmp_path, env=variables)

    assert process.stdout == "my copy\n", process.stderr
    assert "demo_hard_quorum.py of the current folder" in process.stderr
