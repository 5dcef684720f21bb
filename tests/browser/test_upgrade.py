"""This test replaces a site of release 13.0 with the current one, in a browser that has stored it."""

import json
import shutil
import subprocess
import sys

import pytest

from browser.build.locations import CACHE
from browser.build.offline import write_manifest
from tests.browser.pages import open_context, wait_until
from tests.browser.web_host import copy_without_python_and_docs, web_host
from tests.commands import ROOT
from tests.released.commits import extract_release

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

STORAGE = ROOT / "tests" / "released" / "13.0" / "site_storage.json"
BUILD_13_0 = """
from browser.build import offline, pages
from browser.build.locations import TOP
for write in (pages.write_data, pages.write_assets, pages.write_html, offline.write_manifest):
    write(TOP / "site")
"""


@pytest.fixture
def site_13_0(built_site, tmp_path):
    """The folder above a site that 13.0 has built. It has no Python and no docs, and today's recordings."""
    tree = tmp_path / "13.0"
    (tree / ".venv" / "tab").mkdir(parents=True)
    extract_release("13.0", tree)
    (tree / ".venv" / "tab" / "node_modules").symlink_to(CACHE / "node_modules")
    shutil.copytree(built_site / "tab" / "recordings", tree / "site" / "tab" / "recordings")
    subprocess.run([sys.executable, "-c", BUILD_13_0], cwd=tree, check=True, timeout=600)
    return tree


def work_shown(page, site, assignments):
    """Return the progress on the first screen, and each draft as "Save the file" gives it."""
    drafts = {}
    for name in assignments:
        page.goto(f"{site}/homework.html?assignment={name}")
        page.locator(".cm-content").wait_for()
        with page.expect_download() as download:
            page.locator("#save").click()
        drafts[name] = download.value.path().read_text(encoding="utf-8")
    page.goto(f"{site}/")
    return {
        "parts_done": page.locator("#progress-text:visible").text_content().partition(" of ")[0],
        "quorum_predict": page.locator("#parts-quorum a", has_text="Predict").text_content(),
        "drafts": drafts,
    }


def test_a_browser_moves_to_the_new_worker_and_keeps_drafts_and_progress(
    browser, site_13_0, built_site, tmp_path
):
    recorded = json.loads(STORAGE.read_text(encoding="utf-8"))
    drafts = recorded["shown"]["drafts"]
    copy_without_python_and_docs(built_site, tmp_path / "site")
    write_manifest(tmp_path / "site")
    with web_host(site_13_0) as host, open_context(browser) as profile:
        site, page, left_open = f"{host.address}/site", profile.new_page(), profile.new_page()
        page.goto(f"{site}/")
        page.evaluate("items => Object.assign(localStorage, items)", recorded["local_storage"])
        page.locator("#offline-status:not(:empty)").wait_for()
        assert page.evaluate("caches.keys()") == ["site:/site/"]
        before = work_shown(page, site, drafts)
        assert before["drafts"] == drafts
        assert recorded["shown"]["progress"].startswith(f"{before['parts_done']} of ")
        left_open.goto(f"{site}/models.html")

        host.folder = tmp_path
        page.reload()
        version = json.loads((tmp_path / "site" / "files.json").read_bytes())["version"]
        assert page.evaluate("async () => (await import('./tab/version.js')).SITE_VERSION") == version
        page.locator("#offline-status:not(:empty)").wait_for()
        wait_until(page, lambda: page.evaluate("caches.keys()") == ["course-site:/site/"])
        assert "Reload the page" in left_open.evaluate(
            """async () => (await import("./tab/diagnosis.js"))
              .download(new URL("tab/models.json", location.href), (response) => response.text())
              .catch((error) => error.message)"""
        )

        host.is_down = True
        assert work_shown(page, site, drafts) == before
        assert page.evaluate("({...localStorage})") == recorded["local_storage"]
