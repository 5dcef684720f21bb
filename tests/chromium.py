"""This module provides one Chromium, driven by Playwright, for all tests of a process."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

AXE = "axe-core@4.14.2"
# If a browser is required, a missing tool fails the test instead of skipping it.
PROMISED = bool(os.environ.get("CI")) or os.environ.get("REQUIRE_BROWSER") == "1"


def missing(what):
    """Skip the current test for this reason, or fail it if a browser is required."""
    if PROMISED:
        pytest.fail(what)
    pytest.skip(what)


def fixed_network_library(folder):
    """Compile the library that keeps new containers from aborting the browser's requests.

    Return its path, or None on a machine that is not Linux or cannot compile C. CI requires the library.
    """
    if sys.platform != "linux":
        return None
    source, library = Path(__file__).with_name("chromium_fixed_network.c"), folder / "fixed_network.so"
    try:
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], timeout=100, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        if os.environ.get("CI"):
            pytest.fail(f"{source.name} cannot be compiled: install gcc and libc6-dev ({error})")
        return None
    return library


@pytest.fixture(scope="session")
def browser(tmp_path_factory):
    """Yield the browser, which is started once per process."""
    if not PROMISED:
        pytest.importorskip("playwright.sync_api")
    from playwright.sync_api import sync_playwright

    from proof.chromium import REMEDY, find_chromium, launch

    program = find_chromium()
    if program is None:
        missing(REMEDY)
    library = fixed_network_library(tmp_path_factory.mktemp("chromium"))
    with sync_playwright() as playwright:
        browser = launch(playwright, program, library)
        yield browser
        browser.close()


@pytest.fixture(scope="session")
def axe(tmp_path_factory):
    """Return the source of axe-core, an accessibility checker. It is fetched from npm and is not shipped."""
    npm = shutil.which("npm")
    if npm is None:
        missing("no npm here to fetch axe-core with")
    folder = tmp_path_factory.mktemp("axe")
    command = [str(npm), "install", "--no-save", "--no-audit", "--no-fund", "--ignore-scripts", AXE]
    process = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=100)
    if process.returncode:
        missing(f"npm could not fetch {AXE}: {process.stderr[-300:]}")
    return (folder / "node_modules" / "axe-core" / "axe.min.js").read_text(encoding="utf-8")


def serious_faults(page, axe, scheme="light"):
    """Return the serious and critical findings of axe-core, each with its first three elements."""
    page.emulate_media(reduced_motion="reduce", color_scheme=scheme)  # no colour transitions
    page.wait_for_function("() => !document.getAnimations().length")
    if page.evaluate("!window.axe?.run"):
        page.evaluate(f"{axe}; undefined")
    # All rules run, but axe describes only the elements that violate one.
    found = page.evaluate("async () => (await axe.run({ resultTypes: ['violations'] })).violations")
    serious = [fault for fault in found if fault["impact"] in ("serious", "critical")]
    return [(fault["id"], [node["html"] for node in fault["nodes"]][:3]) for fault in serious]
