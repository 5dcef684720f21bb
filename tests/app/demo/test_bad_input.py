"""These tests check that bad input gives the right exit status and one line with cause and remedy."""

import socket
from functools import partial

import pytest

from app.demo.__main__ import main, tour
from app.zookeeper import client as zk
from tests.app.demo.playing import DEMOS, assert_one_line, run_demo
from tests.conftest import nobody_listens

USAGE, UNREACHABLE = 2, 3


@pytest.fixture
def run_main(monkeypatch, capsys):
    """Return a function that calls a demo's main, expects no stdout, and returns the status and stderr."""
    monkeypatch.setattr("logging.basicConfig", lambda **_: None)

    def run(demo, *options, hosts="127.0.0.1:1"):  # unreachable; bad input is found before connecting
        monkeypatch.setenv("ZK_HOSTS", hosts)
        status = main([demo, *options])
        captured = capsys.readouterr()
        assert captured.out == ""
        return status, captured.err

    return run


@pytest.mark.parametrize("option", ["--history", "--timeline"])
@pytest.mark.parametrize("where", ["no-such-folder/file", "."])
def test_an_unwritable_file_is_refused_before_anything_runs(option, where, run_main, tmp_path):
    status, stderr = run_main("easy", option, str(tmp_path / where))
    assert status == USAGE
    assert_one_line(stderr, option, str(tmp_path / where), "choose another file")


@pytest.mark.parametrize("hosts", ["nonsense", "host:99999", "127.0.0.1:1,"])
def test_malformed_zk_hosts_are_refused(hosts, run_main):
    status, stderr = run_main("medium", hosts=hosts)
    assert status == USAGE
    assert_one_line(stderr, "ZK_HOSTS", "host:port", "for example")


@pytest.mark.parametrize("arguments", [[], ["--step", "hard"], ["harder"]])
def test_the_tours_command_needs_a_tours_name_first(arguments, capsys):
    with pytest.raises(SystemExit, match="2"):
        main(arguments)
    assert_one_line(capsys.readouterr().err, "TOUR")


@pytest.mark.parametrize(
    "arguments",
    [
        "hard --ack-timeout-s=5",
        "easy --ack-timeout-s 5",
        "causal --ack-timeout-s 5",
        "hard --step --json",
        "hard --operations 5 --watch",
        "easy --protocol naive --live a=1",
        "hard --faults none --acts 2,3",
        "causal --clients 2 --acts 11",
        "medium --clients 2 --protocol naive",
    ],
)
def test_an_option_without_an_effect_is_refused(arguments, capsys):
    with pytest.raises(SystemExit, match="2"):
        main(arguments.split())
    assert_one_line(capsys.readouterr().err, f"{arguments.split()[1].partition('=')[0]} has no effect")


@pytest.mark.parametrize(
    "arguments", ["hard --acts 9", "hard --acts 2,9", "easy --acts 7", "causal --acts 12"]
)
def test_the_options_of_a_workload_that_runs_are_accepted(arguments):
    name, *options = arguments.split()
    assert tour(name).options([*options, "--clients", "2"]).clients == 2


def test_missing_zk_hosts_outside_a_cluster_names_the_remedy(run_main):
    try:
        socket.getaddrinfo("zookeeper", None)
    except OSError:
        pass
    else:
        pytest.skip("here the name 'zookeeper' is known, as in a cluster")
    status, stderr = run_main("easy", hosts="")
    assert status == UNREACHABLE
    assert_one_line(stderr, "'zookeeper'", "ZK_HOSTS=host:port", "make demo")


@pytest.mark.slow
def test_connecting_to_a_closed_port_gives_up_within_ten_seconds():
    """The test checks the wait that the demo reports, because a busy machine adds to the real time."""
    with nobody_listens() as port:
        played = run_demo("hard", zookeeper={"ZK_HOSTS": f"127.0.0.1:{port}"})
    assert (played.status, played.stdout, played.left) == (UNREACHABLE, "", [])
    expected = (f"127.0.0.1:{port}", "did not answer within 7 s", "`unset ZK_HOSTS`", "`make demo`")
    assert_one_line(played.stderr, *expected)


@pytest.mark.parametrize("demo", DEMOS)
def test_a_failed_start_writes_no_timeline_and_keeps_an_earlier_one(demo, run_main, tmp_path, monkeypatch):
    monkeypatch.setattr(zk, "connect", partial(zk.connect, deadline_s=0.2))
    new, old = tmp_path / "new.html", tmp_path / "old.html"
    old.write_text("of an earlier run")
    for file in (new, old):
        status, stderr = run_main(demo, "--json", "--timeline", str(file))
        assert status == UNREACHABLE
        assert_one_line(stderr, f"tour {demo}", "did not answer")
    assert not new.exists()
    assert old.read_text() == "of an earlier run"
