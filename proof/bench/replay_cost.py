"""This module measures the replay of a long run against the timeline of the same run without its trace.

The runs are the quorum demo's workload on simulated servers, with about 10,000 and 100,000 events. Every
result is a ratio. Times are processor times, in the browser those of the page's main thread, and the fastest
sample of each kind counts.

The measurement runs in a process of its own, because Playwright does not work with eventlet::

    python -m proof.bench.replay_cost ROUNDS OPERATIONS [SEEKS]
"""

import io
import json
import subprocess
import sys
import tempfile
import time
import tracemalloc
from contextlib import closing, redirect_stdout
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING

from app.project.folders import TOP
from app.viewer.__main__ import main as write_page
from proof.chromium import find_chromium, launch

if TYPE_CHECKING:
    from playwright.sync_api import Browser

# The workload of the long run, which then has about 100,000 events.
OPERATIONS = 4_530
_RUN_TIMEOUT_S = 900.0
# The number of jumps whose mean time is one sample.
SEEKS = 40
# Resolves once the workload's act has been drawn.
_NOTE_OPENING = """window.opened = new Promise((resolve) => addEventListener("DOMContentLoaded", () => {
    const menu = document.querySelector(".replay-menu");
    const done = () => requestAnimationFrame(() => setTimeout(resolve));
    if (!menu) return done();
    const viewer = document.querySelector(".replay");
    new MutationObserver(done).observe(viewer, { attributeFilter: ["data-step"] });
    menu.selectedIndex = menu.length - 1;
    menu.dispatchEvent(new Event("change"));
}))"""
# Drags the slider across the whole act, and draws a frame at each of several steps.
_SCRUB = """async (seeks) => {
    const [viewer, slider] = [".replay", ".replay-slider"].map((name) => document.querySelector(name));
    for (let seek = 1; seek <= seeks; seek++) {
        await new Promise((resolve) => {
            const observer = new MutationObserver(() => resolve(observer.disconnect()));
            observer.observe(viewer, { attributeFilter: ["data-step"] });
            slider.value = Math.round((slider.max * seek) / seeks);
            slider.dispatchEvent(new Event("input"));
        });
        await new Promise(requestAnimationFrame);
    }
}"""
# Steps through the operations of a timeline without a trace, and draws a frame each time.
_STEP = """async (seeks) => {
    for (let seek = 1; seek <= seeks; seek++) {
        document.querySelector("[aria-label='Next operation']").click();
        await new Promise(requestAnimationFrame);
    }
}"""

# What was measured, the ratio, and the highest acceptable ratio.
Ratio = tuple[str, float, float]


@dataclass(frozen=True, slots=True)
class _Run:
    history: Path
    trace: Path
    events: int

    def write(self, *, with_trace: bool) -> Path:
        """Write the run's page with the timeline command, and return its path."""
        page = self.trace.with_suffix(".replay.html" if with_trace else ".plain.html")
        with redirect_stdout(io.StringIO()):
            status = write_page([str(self.history), str(page), *(["--trace", str(self.trace)] * with_trace)])
        if status:
            raise ChildProcessError(f"{page.name} could not be written")
        return page


def _record(folder: Path, operations: int) -> _Run:
    history, trace = folder / f"history-{operations}.jsonl", folder / f"trace-{operations}.jsonl"
    command = [sys.executable, "-m", "app.demo", "hard", "--simulated", "--seed", "7", "--protocol", "full"]
    command += ["--operations", str(operations), "--history", str(history), "--trace", str(trace)]
    subprocess.run(command, cwd=TOP, capture_output=True, timeout=_RUN_TIMEOUT_S, check=True)
    return _Run(history, trace, trace.read_bytes().count(b"\n") - 2)


def _writing_s(run: _Run) -> float:
    began = time.process_time()
    run.write(with_trace=True)
    return time.process_time() - began


def _peak_bytes(run: _Run) -> int:
    tracemalloc.start()
    try:
        run.write(with_trace=True)
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


def _open(browser: Browser, page: Path, seeking: str, seeks: int) -> tuple[float, float, float]:
    """Return the milliseconds to open a page, the milliseconds of one seek, and the heap's bytes."""
    with closing(browser.new_context(viewport={"width": 1366, "height": 768})) as context:
        tab = context.new_page()
        tab.add_init_script(_NOTE_OPENING)
        tools = context.new_cdp_session(tab)
        tools.send("Performance.enable", {"timeDomain": "threadTicks"})

        def busy_ms() -> float:
            metrics = tools.send("Performance.getMetrics")["metrics"]
            return 1000 * float(
                next(metric["value"] for metric in metrics if metric["name"] == "TaskDuration")
            )

        tab.goto(page.as_uri())
        tab.evaluate("window.opened")
        opening_ms = busy_ms()
        tab.evaluate(seeking, seeks)
        seek_ms = (busy_ms() - opening_ms) / seeks
        tools.send("HeapProfiler.collectGarbage")
        return opening_ms, seek_ms, float(tools.send("Runtime.getHeapUsage")["usedSize"])


def _browser_ratios(program: str, short: _Run, long: _Run, rounds: int, seeks: int) -> list[Ratio]:
    from playwright.sync_api import sync_playwright

    pages = [
        (long.write(with_trace=False), _STEP),
        *((run.write(with_trace=True), _SCRUB) for run in (short, long)),
    ]
    with sync_playwright() as playwright, closing(launch(playwright, program)) as browser:
        samples = [[_open(browser, page, seeking, seeks) for page, seeking in pages] for _ in range(rounds)]
    plain, few, many = (
        [min(values) for values in zip(*kind, strict=True)] for kind in zip(*samples, strict=True)
    )
    growth = long.events / short.events
    return [
        (
            f"open {long.events:,} events / the timeline without them ({plain[0]:.0f} ms)",
            many[0] / plain[0],
            1.5,
        ),
        (f"jump to a distant step / one step of that timeline ({plain[1]:.0f} ms)", many[1] / plain[1], 1.5),
        (f"{growth:.1f} x the events: time to open", many[0] / few[0], growth),
        (f"{growth:.1f} x the events: time to seek", many[1] / few[1], growth),
        (f"{growth:.1f} x the events: the browser's heap", many[2] / few[2], growth),
    ]


def browser_program() -> str | None:
    """Return the path of Chromium, or None if Chromium or Playwright is missing."""
    return find_chromium() if find_spec("playwright") else None


def measure(rounds: int, operations: int, seeks: int = SEEKS) -> list[Ratio]:
    """Return the ratios. Those of the browser are left out if Chromium or Playwright is missing."""
    with tempfile.TemporaryDirectory() as folder:
        # The scripted acts add events of their own, so the short run gets under a tenth of the operations.
        short, long = (_record(Path(folder), max(count, 1)) for count in (operations * 8 // 100, operations))
        times = [[_writing_s(run) for run in (short, long)] for _ in range(min(rounds, 2))]
        short_s, long_s = (min(kind) for kind in zip(*times, strict=True))
        growth = long.events / short.events
        began = time.process_time()
        long.write(with_trace=False)
        plain_s = time.process_time() - began
        ratios = [
            (
                f"{growth:.1f} x the events: time to write ({long_s:.1f} s; plain: {plain_s:.1f} s)",
                long_s / short_s,
                1.3 * growth,
            ),
            (
                f"{growth:.1f} x the events: memory to write it",
                _peak_bytes(long) / _peak_bytes(short),
                1.3 * growth,
            ),
        ]
        program = browser_program()
        return (_browser_ratios(program, short, long, rounds, seeks) if program else []) + ratios


if __name__ == "__main__":
    print(json.dumps(measure(*map(int, sys.argv[1:]))))
