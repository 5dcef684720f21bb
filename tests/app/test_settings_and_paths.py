"""These tests check the validation of settings from the environment and of znode path components."""

from contextlib import suppress

import pytest
from hypothesis import given, strategies as st

from app import settings
from app.errors import BadSettingError
from app.settings import DEFAULT_ZK_HOSTS, Settings
from app.worker_settings import WorkerSettings
from app.zookeeper import paths
from tests.commands import python

BAD_HOSTS = (
    "localhost", "localhost:", ":2181", "localhost:0", "localhost:65536", "localhost:zk",
    "localhost:２１８１", "localhost:" + "9" * 5000, "localhost:2181/chroot", "http://localhost:2181",
    "local host:2181", '"localhost:2181"', "localhost:-1", "one:1,",
    "one:1,,two:2", "one:1 two:2", "::1:2181", "[::1]", "[::1:2181", "[zk]:2181", "localhost:2181\ntwo:2",
)  # fmt: skip
BAD_NAMES = ("", ".", "..", "../x", "a/b", "a\n", "a b", "-x", ".hidden", "ä", "\0", "a" * 101, "$(reboot)")


def test_zk_hosts_defaults_to_the_clusters_zookeeper():
    assert Settings.from_environment({}) == Settings(DEFAULT_ZK_HOSTS, "local")
    assert Settings.from_environment({"ZK_HOSTS": "  "}).zk_hosts == DEFAULT_ZK_HOSTS
    given = {"ZK_HOSTS": " one:1, two.example:65535 ", "POD_NAME": "worker-7f9-x2"}
    assert Settings.from_environment(given) == Settings("one:1,two.example:65535", "worker-7f9-x2")


def test_an_ipv6_address_is_written_in_brackets(tmp_path):
    assert Settings.from_environment({"ZK_HOSTS": "[::1]:2181,zk:1"}).zk_hosts == "[::1]:2181,zk:1"
    assert settings.split_address("[fd00::2]:2181") == ("fd00::2", 2181)
    folders = {"SHARED_DIR": str(tmp_path), "BACKUP_DIR": str(tmp_path)}
    local = WorkerSettings.from_environment({**folders, "POD_IP": "fd00::7"})
    assert local.url == "http://[fd00::7]:5000"


@pytest.mark.parametrize("given", [{}, {"BIND": ""}, {"POD_IP": "192.0.2.1"}])
def test_a_worker_listens_only_on_loopback_unless_bind_names_an_address(given, tmp_path):
    folders = {"SHARED_DIR": str(tmp_path), "BACKUP_DIR": str(tmp_path)}
    assert WorkerSettings.from_environment(folders | given).bind == "127.0.0.1"


@pytest.mark.parametrize(("hosts", "is_chroot"), [("one:1,two:2/mine", True), ("http://mine", False)])
def test_a_refused_chroot_is_named(hosts, is_chroot):
    with pytest.raises(BadSettingError) as refused:
        Settings.from_environment({"ZK_HOSTS": hosts})
    assert ("Remove the chroot '/mine'" in str(refused.value)) == is_chroot


@pytest.mark.parametrize("auth", ["secret", ":secret", "lab:", "lab:two words"])
def test_an_invalid_login_is_refused_without_being_echoed(auth):
    with pytest.raises(BadSettingError, match=r"^ZK_AUTH: .* user:password") as refused:
        Settings.from_environment({"ZK_AUTH": auth})
    assert auth not in str(refused.value)


@pytest.mark.parametrize(
    ("name", "text", "remedy"),
    [("ZK_HOSTS", hosts, "is not host:port; for example ZK_HOSTS=127.0.0.1:2181") for hosts in BAD_HOSTS]
    + [
        ("POD_NAME", name, "for example POD_NAME=worker-1")
        for name in ("", "../x", "a/b", "a\nb", "Worker", "-x", "x-", "a" * 64)
    ],
    ids=lambda text: text[:24],
)
def test_a_bad_server_or_name_is_refused_in_one_line_with_a_remedy(name, text, remedy):
    with pytest.raises(BadSettingError) as refused:
        Settings.from_environment({name: text})
    assert "\n" not in str(refused.value)
    assert str(refused.value).startswith(f"{name}: ")
    assert remedy in str(refused.value)


@pytest.mark.parametrize(
    ("name", "text", "field", "value", "bad"),
    [
        ("RESULTS_KEPT_H", "1.5", "results_kept_s", 5400, ("0.1", "nan")),
        ("RESULTS_KEPT_MIB", "3", "results_kept_bytes", 3 << 20, ("none",)),
        ("JOB_MEMORY_MIB", "300", "job_memory_bytes", 300 << 20, ("10", "all")),
        ("TASK_TIMEOUT_S", "2.5", "task_timeout_s", 2.5, ("0",)),
        ("CLASSROOM", "1", "classroom", True, ("yes", "0.5")),
        ("MIN_NODES", "3", "min_nodes", 3, ("2.9",)),
        ("MAX_UPLOAD_MIB", "1.5", "max_upload_bytes", 3 << 19, ("0",)),
        ("CLASSROOM", "0", "classroom", False, ()),
        ("CLASSROOM", "", "classroom", False, ()),
    ],
)
def test_a_workers_limits_are_given_in_hours_mib_and_seconds(tmp_path, name, text, field, value, bad):
    folders = {"SHARED_DIR": str(tmp_path), "BACKUP_DIR": str(tmp_path)}
    assert getattr(WorkerSettings.from_environment({**folders, name: text}), field) == value
    for bad_text in bad:
        with pytest.raises(BadSettingError, match=f"^{name}: "):
            WorkerSettings.from_environment({**folders, name: bad_text})


def test_the_common_settings_need_no_package():
    """`make check` reads them before anything is installed, and pydantic would slow every command's start."""
    assert "pydantic" not in python("-c", "import sys, app.settings; print(*sys.modules)").stdout.split()


def test_an_invalid_number_creates_no_folder(tmp_path):
    folders = {"SHARED_DIR": str(tmp_path / "shared"), "BACKUP_DIR": str(tmp_path / "backup")}
    with pytest.raises(BadSettingError, match=r"^MIN_NODES: .* MIN_NODES=5$"):
        WorkerSettings.from_environment(folders | {"MIN_NODES": "0"})
    assert not any(tmp_path.iterdir())


def test_a_worker_imports_no_classroom_code_by_default():
    loaded = python("-c", "import sys, app.__main__; print(*sys.modules)").stdout.split()

    assert "app.web.routes" in loaded
    assert not [name for name in loaded if name.startswith(("app.classroom", "app.checker", "app.demo"))]


@given(st.text())
def test_any_zk_hosts_value_is_either_valid_or_refused(hosts):
    with suppress(BadSettingError):
        taken = Settings.from_environment({"ZK_HOSTS": hosts}).zk_hosts
        assert all(0 < int(server.rpartition(":")[2]) < 65536 for server in taken.split(","))


@pytest.mark.parametrize("name", BAD_NAMES, ids=repr)
def test_an_unsafe_name_is_refused_by_every_path_function(name):
    of_jobs = (paths.job, paths.backup_ack, paths.outcome)
    others = (
        paths.checked_name,
        paths.node,
        paths.run,
        paths.object_root,
        lambda given: paths.replica(given, 1),
    )
    for make in (*of_jobs, *others):
        with pytest.raises(ValueError, match="not a valid name"):
            make(name)


@given(st.from_regex(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}", fullmatch=True))
def test_a_plain_name_is_one_component_below_its_root(name):
    assert paths.checked_name(name) == name
    assert paths.job(name) == f"/jobs/{name}"
    assert paths.job(name).count("/") == 2


def test_an_unknown_log_level_is_refused(monkeypatch):
    monkeypatch.setenv("LOGLEVEL", "loud")
    with pytest.raises(BadSettingError, match="LOGLEVEL: 'LOUD'"):
        settings.configure_logging()
