"""These tests check which hosts and origins a worker accepts, and the settings for them, without a server."""

import socket

import pytest
from hypothesis import given, strategies as st

from app.errors import BadSettingError
from app.settings import Settings
from app.web.allowed_hosts import ANY_HOST, AllowedHosts, build_allowed_hosts
from app.worker_settings import WorkerSettings

OURS = AllowedHosts(
    frozenset({"localhost", "zk-app-x2", "lesson.example.org"}), frozenset({"https://lesson.example.org"})
)


@pytest.mark.parametrize(
    "host",
    [
        "localhost", "localhost:8080", "LOCALHOST:80", "localhost.", "page.localhost:8080", "zk-app-x2:5000",
        "lesson.example.org", "127.0.0.1:8080", "192.168.49.2:30080", "[::1]:8080", "[::1]", "10.0.0.7",
        "", None,
    ],
)  # fmt: skip
def test_our_names_and_every_address_are_known(host):
    assert OURS.is_known_host(host)


@pytest.mark.parametrize(
    "host",
    [
        "evil.example", "evil.example:8080", "localhost.evil.example", "evil.localhost.example",
        "127.0.0.1.evil.example", "localhost,evil.example", "localhost@evil.example", "notlocalhost",
        "[evil.example]", "localhost:80:80", "127.0.0.1\x00", "*", "127.1", "[::1", "evil.example/localhost",
        "x.lesson.example.org",
    ],
)  # fmt: skip
def test_a_foreign_host_name_is_not_known(host):
    assert not OURS.is_known_host(host)


@given(st.text("0127.-xf", min_size=1).map("{}.example".format), st.integers(0, 65535))
def test_no_registered_name_is_taken_for_an_address(name, port):
    assert OURS.is_known_host(f"{name}:{port}") == (name in OURS.known)
    assert AllowedHosts(frozenset({ANY_HOST})).is_known_host(name)


@given(st.ip_addresses(), st.integers(0, 65535))
def test_any_address_is_known_with_any_port(address, port):
    assert OURS.is_known_host(f"[{address}]:{port}" if address.version == 6 else f"{address}:{port}")


OWN, LESSON = "http://localhost:8080", "https://lesson.example.org"  # the second is one of TRUSTED_ORIGINS


@pytest.mark.parametrize(
    ("origin", "site", "trusted"),
    [
        (None, None, True),  # curl
        (OWN, None, True),  # a browser that sends no Sec-Fetch-Site: plain HTTP, from afar
        ("https://localhost:8080", None, True),  # behind a proxy that speaks TLS
        ("http://evil.example", None, False),
        ("null", None, False),
        ("http://localhost:8081", None, False),
        (OWN, "same-origin", True),
        ("https://tunnel.example", "same-origin", True),  # behind a proxy that puts another Host in
        ("https://tunnel.example", "none", True),
        ("https://tunnel.example", "cross-site", False),
        (OWN, "cross-site", False),
        (OWN, "same-site", False),
        (None, "cross-site", False),
        (LESSON, None, True),
        (LESSON, "cross-site", True),
        ("http://lesson.example.org", "cross-site", False),
        (f"{LESSON}.evil.example", None, False),
    ],
)
def test_only_our_page_a_trusted_origin_or_a_program_is_trusted(origin, site, trusted):
    assert OURS.is_trusted_origin(origin, site, "localhost:8080") is trusted


def local(monkeypatch, **environ):
    """Return the worker settings for this environment, without checking that folders are writable."""
    monkeypatch.setattr("app.worker_settings._require_writable", lambda name, folder: None)
    return WorkerSettings.from_environment(environ)


def test_a_pod_knows_its_own_name_and_its_service_names(monkeypatch):
    given = local(
        monkeypatch,
        ALLOWED_HOSTS="Lesson.Example.org, two",
        KUBERNETES_SERVICE_HOST="x",
        POD_NAMESPACE="week10",
    )
    names = build_allowed_hosts(Settings.from_environment({"POD_NAME": "zk-app-x2"}), given)

    for host in ("zk-app-x2", "master-service", "master-service.week10.svc.cluster.local", "localhost:1"):
        assert names.is_known_host(host)
    for host in ("lesson.example.org", "two:80", socket.gethostname()):
        assert names.is_known_host(host)
    assert not names.is_known_host("master-service.other")


def test_by_default_there_is_no_probe_port_and_no_extra_name(monkeypatch):
    given = local(monkeypatch)
    assert (given.probe_port, given.allowed_hosts, given.trusted_origins) == (None, frozenset(), frozenset())


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("PROBE_PORT", "0"), ("PROBE_PORT", "5000"), ("PROBE_PORT", "http"), ("ALLOWED_HOSTS", "http://x"),
        ("ALLOWED_HOSTS", "x:80"), ("ALLOWED_HOSTS", "*.example.org"), ("ALLOWED_HOSTS", "a b"),
        ("TRUSTED_ORIGINS", "x.example"), ("TRUSTED_ORIGINS", "https://x.example/"), ("TRUSTED_ORIGINS", "*"),
        ("UPLOAD_TIMEOUT_S", "0"),
    ],
)  # fmt: skip
def test_an_invalid_setting_is_refused_in_one_line(monkeypatch, name, text):
    with pytest.raises(BadSettingError) as refused:
        local(monkeypatch, **{name: text})
    assert str(refused.value).startswith(f"{name}: ")
    assert f"for example {name}=" in str(refused.value)
    assert "\n" not in str(refused.value)
