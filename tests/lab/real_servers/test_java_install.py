"""These tests check where the Java backend looks for ZooKeeper, and its advice if none is usable."""

import os
import shutil
from pathlib import Path
from zipfile import ZipFile

import pytest

from lab.real_servers import java_install
from lab.real_servers.ensemble import UnavailableError


@pytest.fixture
def bare_machine(monkeypatch, tmp_path):
    """Simulate a machine with Java, without ZooKeeper, and with a user who is not root."""
    java = tmp_path / "jdk/bin/java"
    java.parent.mkdir(parents=True)
    java.write_text("#!/bin/sh\n")
    java.chmod(0o755)
    monkeypatch.setenv("JAVA_HOME", str(tmp_path / "jdk"))
    monkeypatch.setenv("ZOOKEEPER_HOME", "")
    monkeypatch.setattr(java_install, "DEBIAN_JARS", tmp_path / "debian")
    monkeypatch.setattr(java_install, "BREW_HOMES", (str(tmp_path / "brew"),))
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    return tmp_path


def put_jars(directory, *names, new=True):
    directory.mkdir(parents=True)
    for name in names:
        with ZipFile(directory / f"{name}.jar", "w") as jar:
            jar.writestr(
                java_install.MIN_VERSION_MARKER if new else "org/apache/zookeeper/ZooKeeper.class", ""
            )


def test_zookeeper_home_comes_first_then_debians_package_then_homebrews(bare_machine, monkeypatch):
    def found():
        install = java_install.require_installation()
        assert install.java == str(bare_machine / "jdk/bin/java")
        return [Path(path).relative_to(bare_machine) for path in install.class_path.split(":")]

    put_jars(bare_machine / "brew/zookeeper/libexec/lib", "zookeeper-3.9.3")
    assert found() == [Path("brew/zookeeper/libexec/lib/zookeeper-3.9.3.jar")]
    put_jars(bare_machine / "debian", "zookeeper")
    assert found()[0] == Path("debian/zookeeper.jar")
    put_jars(bare_machine / "apache/lib", "zookeeper-3.9.3", "netty")
    monkeypatch.setenv("ZOOKEEPER_HOME", str(bare_machine / "apache"))
    assert found() == [Path("apache/lib/netty.jar"), Path("apache/lib/zookeeper-3.9.3.jar")]


@pytest.mark.parametrize("place", ["debian/zookeeper.jar", "apache"])
def test_too_old_zookeeper_is_skipped_or_refused_with_a_remedy(bare_machine, monkeypatch, place):
    put_jars(bare_machine / place.partition("/")[0], "zookeeper", new=False)
    if place == "apache":
        monkeypatch.setenv("ZOOKEEPER_HOME", str(bare_machine / place))
    monkeypatch.setattr(os, "geteuid", lambda: 0)  # even root must not reinstall the same old version
    with pytest.raises(UnavailableError, match=rf"{place} .* 3\.5 .*ZOOKEEPER_HOME"):
        java_install.find_or_install(pytest.fail)
    put_jars(bare_machine / "brew/zookeeper/libexec/lib", "zookeeper-3.9.3")
    assert "brew" in java_install.find_or_install(pytest.fail).class_path


@pytest.mark.skipif(not shutil.which("apt-get"), reason="the advice is for Debian")
def test_without_root_the_exact_command_is_named(bare_machine):
    with pytest.raises(
        UnavailableError,
        match=r"`sudo apt-get update && sudo apt-get install -y --no-install-recommends zookeeper`$",
    ):
        java_install.find_or_install(pytest.fail)


@pytest.mark.skipif(not Path("/etc/debian_version").exists(), reason="the advice is for Debian")
@pytest.mark.parametrize("user", [0, 1000])
@pytest.mark.parametrize(
    ("version", "is_fit"), [("3.4.13-6ubuntu4.1", False), ("3.10.1", True), ("(none)", True)]
)
def test_debian_package_is_advised_only_if_it_is_new_enough(bare_machine, monkeypatch, user, version, is_fit):
    """Debian 11 and Ubuntu 22.04 have 3.4; "(none)": apt has no lists yet."""
    for name, output in (("apt-cache", f"  Candidate: {version}"), ("apt-get", "")):
        (bare_machine / name).write_text(
            f"#!/bin/sh\necho '{output}'\necho $* >> {bare_machine}/$(basename $0).log\n"
        )
        (bare_machine / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(bare_machine), prepend=os.pathsep)
    monkeypatch.setattr(os, "geteuid", lambda: user)
    monkeypatch.setenv("INSTALL_SYSTEM_PACKAGES", "yes")
    with pytest.raises(UnavailableError, match="apt-get install" if is_fit else "ZOOKEEPER_HOME"):
        java_install.find_or_install(lambda line: None)
    log = bare_machine / "apt-get.log"
    assert ("install" in log.read_text() if log.exists() else False) == (is_fit and user == 0)


@pytest.mark.skipif(not Path("/etc/debian_version").exists(), reason="only Debian's package is installed")
def test_root_without_consent_gets_the_command_and_nothing_is_installed(bare_machine, monkeypatch):
    apt_get = bare_machine / "apt-get"
    apt_get.write_text(f"#!/bin/sh\necho $* >> {bare_machine}/calls\n")
    apt_get.chmod(0o755)
    monkeypatch.setenv("PATH", str(bare_machine))
    monkeypatch.setenv("INSTALL_SYSTEM_PACKAGES", "no")
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    with pytest.raises(UnavailableError, match="apt-get install"):
        java_install.find_or_install(pytest.fail)
    assert not (bare_machine / "calls").exists()
