"""These fixtures build the site once for all tests and serve it on loopback.

Set REUSE_SITE=1 to test the existing folder ``site`` without building it again.
"""

import os
import shutil
import subprocess

import pytest

from proof.bench.site_loading import SITE, served
from tests.browser.pages import Opener, open_context, open_page
from tests.chromium import missing
from tests.commands import ROOT
from tests.inconclusive import InconclusiveRunError


@pytest.fixture(scope="session")
def built_site(tmp_path_factory):
    """The site's folder. Parallel test processes share one build."""
    if os.environ.get("REUSE_SITE") == "1":
        return SITE
    if not shutil.which("npm"):
        missing("make site needs npm")
    fcntl = pytest.importorskip("fcntl")
    run_folder = tmp_path_factory.getbasetemp()
    if "PYTEST_XDIST_WORKER" in os.environ:
        run_folder = run_folder.parent
    with (run_folder / "site.lock").open("w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (run_folder / "site.built").exists():
            build = subprocess.run(["make", "site"], cwd=ROOT, capture_output=True, text=True, check=False)
            assert build.returncode == 0, build.stderr[-2000:]
            (run_folder / "site.built").touch()
    return SITE


@pytest.fixture(scope="package")
def site(built_site):
    """The site's address, below a folder as on GitHub Pages."""
    with served(ROOT) as (address, _):
        yield f"{address}/{built_site.name}"


@pytest.fixture(scope="package")
def opener(browser, site):
    """With this, ``open_page`` opens the tests' pages in one process."""
    with open_context(browser) as context:
        yield Opener(context, site)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    """Let a test run again if Chromium has crashed during it. A page that always crashes still fails."""
    try:
        return (yield)
    except Exception as error:
        if "opener" in item.funcargs and item.funcargs["opener"].has_crashed:
            raise InconclusiveRunError("Chromium has crashed") from error
        raise


@pytest.fixture
def page(opener):
    """A page with empty storage and no offline copy. It costs much less than a page of ``context``."""
    with open_page(opener) as page:
        yield page


@pytest.fixture
def context(browser):
    """A browser profile with empty storage. It has no service worker, so a test's routes see all requests."""
    with open_context(browser, service_workers="block") as context:
        yield context
