"""This module starts the machine's own Chromium in headless mode, driven by Playwright.

Playwright is not in requirements.txt: only ``make pagebench``, ``make screenshots`` and tests need it.
"""

import os
import shutil
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Playwright

# The headless shell comes first: it draws no windows or menus, and needs half of Chromium's CPU time.
_NAMES = (
    "chromium-headless-shell",
    "chromium",
    "chromium-browser",
    "google-chrome",
    "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",  # macOS does not put it on the PATH
)
# Turn off the browser's own background traffic, which should be neither tested nor measured.
_ARGUMENTS = [
    "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
    "--disable-component-update", "--disable-sync",
]  # fmt: skip
REMEDY = "Chromium is not installed: install Chrome, or run `apt-get install chromium`"


def find_chromium() -> str | None:
    """Return the path of an installed Chromium, or None. On None, the caller should show ``REMEDY``."""
    return next(filter(None, map(shutil.which, _NAMES)), None)


def launch(playwright: Playwright, program: str, preload: Path | None = None) -> Browser:
    """Start a headless browser, which the caller must close.

    Args:
        playwright: The running Playwright.
        program: The path that :func:`find_chromium` returned.
        preload: A shared library to load into the browser's processes, on Linux.
    """
    added = {"LD_PRELOAD": f"{preload} {os.environ.get('LD_PRELOAD', '')}".strip()} if preload else {}
    return playwright.chromium.launch(executable_path=program, args=_ARGUMENTS, env={**os.environ, **added})
