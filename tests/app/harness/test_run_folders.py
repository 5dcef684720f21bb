"""These tests check that a run removes the temporary folders of killed runs, and no others."""

import os
import subprocess
import sys
import tempfile

import pytest

from app.harness.run_folders import remove_orphaned_folders


@pytest.fixture
def temp_folder(tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    return tmp_path


def test_the_folder_of_a_dead_run_is_removed(temp_folder):
    with subprocess.Popen([sys.executable, "-c", ""]) as run:
        run.wait()
    left = temp_folder / f"k8s-zk-demo-{run.pid}-abc"
    (left / "node-1").mkdir(parents=True)

    remove_orphaned_folders()

    assert not left.exists()


@pytest.mark.parametrize(
    "name",
    [f"k8s-zk-demo-{os.getpid()}-abc", "k8s-zk-demo-mine-abc", "other"],
    ids=["a live one's", "nobody's", "another program's"],
)
def test_other_folders_are_kept(temp_folder, name):
    (temp_folder / name).mkdir()

    remove_orphaned_folders()

    assert (temp_folder / name).exists()
