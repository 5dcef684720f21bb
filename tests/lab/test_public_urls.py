"""These tests check the directions and the accepted host names on machines that forward ports."""

import pytest

from app.settings import Settings
from app.web.allowed_hosts import build_allowed_hosts
from app.worker_settings import WorkerSettings
from lab import public_urls
from tests.commands import ROOT

CODESPACE = {"CODESPACE_NAME": "octo-cat-7", "GITHUB_CODESPACES_PORT_FORWARDING_DOMAIN": "app.github.dev"}
HUB = {"JUPYTERHUB_SERVICE_PREFIX": "/user/jane/"}
NAMED_HUB = {**HUB, "JUPYTERHUB_PUBLIC_URL": "https://Hub.example.org:8443/user/jane/"}


@pytest.fixture
def allowed_hosts_for(monkeypatch, tmp_path):
    """Return a function that gives the host names of a lab worker started with an environment."""
    monkeypatch.setattr("app.worker_settings._require_writable", lambda name, folder: None)
    monkeypatch.setattr(public_urls, "_CHROMEBOOK", tmp_path / "milestone")

    def names(environ):
        local = WorkerSettings.from_environment(
            environ | public_urls.allowed_host_settings([8080, 8081], environ)
        )
        return build_allowed_hosts(Settings.from_environment({}), local)

    return names


@pytest.mark.parametrize(
    ("environ", "url"),
    [
        (CODESPACE, "https://octo-cat-7-8080.app.github.dev/"),
        (NAMED_HUB, "https://Hub.example.org:8443/user/jane/proxy/8080/"),
    ],
)
def test_a_forwarded_url_from_the_environment_is_shown_and_trusted(allowed_hosts_for, environ, url):
    assert any(url in line for line in public_urls.access_instructions(8080, environ))
    scheme, _, host = url.lower().split("/")[:3]
    assert allowed_hosts_for(environ).is_known_host(host)
    assert allowed_hosts_for(environ).is_trusted_origin(f"{scheme}//{host}", None, "localhost:8080"), (
        "the proxy may put another Host in"
    )
    for stranger in (f"x.{host}", f"{host}.evil.example", "octo-cat-7-9999.app.github.dev", "app.github.dev"):
        assert not allowed_hosts_for(environ).is_known_host(stranger)


def test_a_hub_without_a_public_url_is_not_guessed(allowed_hosts_for):
    directions = public_urls.access_instructions(8080, HUB)

    assert "/user/jane/proxy/8080/" in directions[0]
    assert "ALLOWED_HOSTS" in directions[1]
    assert allowed_hosts_for(HUB).known == allowed_hosts_for({}).known
    assert allowed_hosts_for({**HUB, "ALLOWED_HOSTS": "hub.example.org"}).is_known_host("hub.example.org")


def test_the_chromebook_host_name_is_known_only_on_a_chromebook(allowed_hosts_for, tmp_path):
    assert not allowed_hosts_for({}).is_known_host("penguin.linux.test:8080")
    (tmp_path / "milestone").touch()
    assert allowed_hosts_for(CODESPACE).is_known_host("penguin.linux.test:8080")


WSL2 = "5.15.153.1-microsoft-standard-WSL2"


def test_wsl2_gets_portproxy_directions_unless_the_network_is_mirrored(monkeypatch):
    monkeypatch.setattr(public_urls, "own_addresses", lambda: ["172.20.3.4"])
    directions = "\n".join(public_urls.wsl_instructions(8081, WSL2, lambda: "nat"))

    assert "portproxy" in directions
    assert "listenport=8081" in directions
    assert "connectaddress=172.20.3.4 connectport=8081" in directions
    assert public_urls.wsl_instructions(8081, WSL2, lambda: "mirrored") == []
    wsl1 = "4.4.0-19041-Microsoft"  # on Windows' own network
    for elsewhere in ("6.1.0-13-amd64", wsl1):
        assert public_urls.wsl_instructions(8081, elsewhere, lambda: pytest.fail("asked")) == []


def test_the_wsl_network_mode_comes_from_wslinfo(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    assert public_urls.wsl_network() == "nat"
    (tmp_path / "wslinfo").write_text('#!/bin/sh\n[ "$1" = --networking-mode ] && echo mirrored\n')
    (tmp_path / "wslinfo").chmod(0o755)
    assert public_urls.wsl_network() == "mirrored"


def test_the_wsl2_directions_name_the_page_on_mirrored_networking(monkeypatch):
    monkeypatch.setattr(public_urls, "own_addresses", lambda: ["172.20.3.4"])
    page = public_urls.wsl_instructions(8081, WSL2, lambda: "nat")[-1].split()[-1].rstrip(").")
    assert "networkingMode=mirrored" in (ROOT / page).read_text(encoding="utf-8")
