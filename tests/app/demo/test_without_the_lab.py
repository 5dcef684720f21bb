"""These tests check the advice of a copy that has only the image's files, and runs outside Kubernetes."""

import re
import shutil

import pytest

from tests.commands import ROOT, python, surroundings

pytestmark = pytest.mark.slow

MISSING_COMMAND = re.compile(r"k8s-zk-template|`make |-m lab")


@pytest.fixture(scope="module")
def output_of(tmp_path_factory):
    """Return a function that runs Python in the copy, and returns all that it prints."""
    folder = tmp_path_factory.mktemp("image")
    shutil.copytree(ROOT / "app", folder / "app")

    def run(hosts, *arguments):
        variables = surroundings("KUBERNETES_SERVICE_HOST") | {"ZK_HOSTS": hosts}
        process = python(*arguments, cwd=folder, env=variables)
        return process.stdout + process.stderr

    return run


@pytest.mark.parametrize("hosts", ["", "127.0.0.1:1"])
@pytest.mark.parametrize("remedy", ["zookeeper_remedy", "workers_remedy"])
def test_a_remedy_names_no_missing_command(output_of, remedy, hosts):
    output = output_of(hosts, "-c", f"from app.command_hints import {remedy}; print({remedy}())")
    assert "ZK_HOSTS" in output
    assert MISSING_COMMAND.findall(output) == []


def test_the_workers_remedy_asks_for_names_because_workers_with_one_name_count_as_one(output_of):
    program = "from app.command_hints import workers_remedy; print(workers_remedy())"
    assert "a different POD_NAME" in output_of("", "-c", program)


def test_a_znode_is_shown_with_the_module_in_app(output_of):
    program = "from app.demo.console_output import look_command; print(look_command('/epoch', {}))"
    assert output_of("", "-c", program).endswith(" -m app.show_znode /epoch\n")


def test_a_tour_names_no_missing_command(output_of, ensemble):
    options = ("--participants", "local", "--protocol", "full", "--operations", "4", "--faults", "none")
    output = output_of(ensemble.hosts, "-m", "app.demo", "easy", *options)
    assert "VERDICT" in output
    assert MISSING_COMMAND.findall(output) == []
