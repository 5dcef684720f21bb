"""These tests give the lab the responses that only macOS or Windows would give."""

import io
import os
import signal
import socket
from types import SimpleNamespace

import pytest

from lab.console import print_to_stderr
from lab.master_proxy import Forwarder
from lab.pytest_plugin.real.in_child import channel
from tests.systems import IS_LINUX


def test_the_class_gets_another_port_than_the_instructor(monkeypatch):
    """macOS lets 0.0.0.0 and 127.0.0.1 listen at one port. On Linux, 127.0.0.2 stands in for 0.0.0.0."""
    create_server = socket.create_server

    def as_on_macos(address, **options):
        host, port = address
        return create_server(("127.0.0.2" if IS_LINUX and not host else host, port), **options)

    with Forwarder(0) as forwarder:
        monkeypatch.setattr(socket, "create_server", as_on_macos)

        assert forwarder.share() != forwarder.port


def refusing_socket(refusals):
    """Return a fake module whose socket refuses this many connections, and then answers one message."""
    errors = [ConnectionRefusedError()] * refusals
    chunks = [channel.encode("answer"), b""]

    def connect(path):
        if errors:
            raise errors.pop()

    line = SimpleNamespace(
        connect=connect, sendmsg=lambda data, _: len(data[0]), recv=lambda _: chunks.pop(0)
    )
    line.settimeout = line.shutdown = line.close = lambda *_: None
    return SimpleNamespace(**vars(socket) | {"socket": lambda family: line})


@pytest.mark.parametrize(
    ("test_lives", "outcome"), [(True, ("answer", [])), (False, (None, [signal.SIGKILL]))]
)
def test_a_real_process_waits_at_a_full_backlog_while_its_test_lives(test_lives, outcome, monkeypatch):
    signals = []

    def kill(pid, number):
        if number:
            signals.append(number)
        elif not test_lives:
            raise ProcessLookupError

    monkeypatch.setattr(channel, "_socket", refusing_socket(3))
    monkeypatch.setattr(channel, "os", SimpleNamespace(kill=kill, getpid=os.getpid))
    monkeypatch.setattr(channel, "settings", lambda: {"test_pid": 1})

    assert (channel.ask("question"), signals) == outcome


@pytest.mark.parametrize(("encoding", "dash"), [("cp1252", "-"), ("utf-8", "─")])
def test_a_rule_has_a_character_of_the_streams_encoding(encoding, dash, monkeypatch):
    stream = io.TextIOWrapper(io.BytesIO(), encoding, "backslashreplace")
    monkeypatch.setattr("sys.stderr", stream)

    print_to_stderr("next", after_a_rule=True)

    assert set(stream.buffer.getvalue().decode(encoding).split()[0]) == {dash}
