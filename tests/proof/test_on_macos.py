"""These tests check the tools on a system that has no /proc, and whose Chrome is not on the PATH."""

from argparse import Namespace
from contextlib import nullcontext
from types import SimpleNamespace

from proof.bench import run, worker_speed
from proof.bench.sampling import Effort
from proof.chromium import find_chromium

CHROME = "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome"


def test_chrome_is_found_in_its_application_bundle(monkeypatch):
    monkeypatch.setattr("shutil.which", {CHROME: CHROME}.get)

    assert find_chromium() == CHROME


def test_the_benchmark_says_in_one_line_what_it_omits(monkeypatch, capsys):
    monkeypatch.setattr(run, "has_proc", lambda: False)
    monkeypatch.setattr(run, "zk", SimpleNamespace(connect=lambda *_, **__: None, disconnect=nullcontext))

    assert run.measure("", Namespace(samples=1, only=(), json=True, into=None, svg=None)) == "held"
    [line] = capsys.readouterr().err.splitlines()
    assert "no /proc" in line


def test_the_workers_are_measured_without_their_memory_and_cpu_time(monkeypatch):
    monkeypatch.setattr(worker_speed, "has_proc", lambda: False)
    monkeypatch.setattr(worker_speed, "query_srvr", lambda server: SimpleNamespace(received=0))
    monkeypatch.setattr(worker_speed, "picture", lambda megapixels: b"")
    monkeypatch.setattr("time.sleep", lambda seconds: None)
    cluster = SimpleNamespace(
        hosts="a:1",
        workers=SimpleNamespace(all=[SimpleNamespace(pid="without a folder in /proc")]),
        upload_with_retries=lambda body: 1.0,
        footprint=lambda: (0, 0, 0),
        takeover=lambda signum: 1.0,
    )

    units = [measurement.unit for measurement in worker_speed.others(cluster, Effort(1))]

    assert units == ["", "", "", "s", "s"]
