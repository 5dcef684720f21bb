"""These tests run the start script of a ZooKeeper pod, which must not start on data that it could lose."""

import os

import pytest

from tests.commands import ended
from tests.k8s.manifests import K8S, built, containers, environment, find

THREE, ONE = ".", "overlays/small"
# Shell functions take the place of the network and of the server. The first pause ends the script.
FAKES = """
timeout() { [[ $* == *"/$LISTENS.zookeeper-headless/3888" ]]; }
sleep() { exit 75; }
exec() { exit 0; }
"""
OUTCOMES = {0: "starts", 1: "stops", 75: "waits"}


def start(size, volume, pod="zookeeper-0", listens="nobody"):
    (server,) = containers(find(built(K8S / size), "StatefulSet"))
    environ = environment(server) | {"ZOO_DATA_LOG_DIR": str(volume), "HOSTNAME": pod, "LISTENS": listens}
    process = ended(*server["command"], FAKES + server["args"][0], env=environ | {"PATH": os.environ["PATH"]})
    assert process.stderr == ""
    assert process.returncode == 0 or "docs/guides/kubernetes.md" in process.stdout
    return OUTCOMES[process.returncode]


def with_files(volume, *names):
    (volume / "version-2").mkdir()
    for name in names:
        (volume / "version-2" / name).touch()
    return volume


@pytest.mark.parametrize("first", [THREE, ONE])
@pytest.mark.parametrize("second", [THREE, ONE])
def test_a_volume_is_used_only_by_the_size_that_has_written_it(first, second, tmp_path):
    assert start(first, tmp_path) == "starts"
    assert start(second, tmp_path) == ("starts" if first == second else "stops")
    assert start(first, tmp_path) == "starts"


@pytest.mark.parametrize(("size", "outcome"), [(ONE, "starts"), (THREE, "stops")])
def test_the_volume_of_a_single_server_of_18_6_is_recognized(size, outcome, tmp_path):
    assert start(size, with_files(tmp_path, "snapshot.0", "log.1")) == outcome


@pytest.mark.parametrize("size", [THREE, ONE])
def test_a_volume_of_18_6_with_an_epoch_opens_in_both_sizes(size, tmp_path):
    """That release let an ensemble shrink to one server, which then left the epoch's file alone."""
    assert start(size, with_files(tmp_path, "snapshot.0", "log.100000001", "currentEpoch")) == "starts"


@pytest.mark.parametrize(
    ("listens", "outcome"), [("nobody", "waits"), ("zookeeper-0", "starts"), ("zookeeper-1", "starts")]
)
def test_a_new_server_waits_for_a_member_of_the_ensemble(listens, outcome, tmp_path):
    assert start(THREE, tmp_path, "zookeeper-2", listens) == outcome


def test_a_member_restarts_while_all_others_are_down(tmp_path):
    start(THREE, tmp_path, "zookeeper-2", listens="zookeeper-0")
    assert start(THREE, tmp_path, "zookeeper-2") == "starts"
