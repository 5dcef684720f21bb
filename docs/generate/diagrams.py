"""This module generates the diagrams in docs/diagrams from the traces of real runs.

    python -m docs.generate.diagrams

It runs each demo on simulated servers, opens the replay in Chromium, and presses "Save as SVG".
"""

import subprocess
import sys
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

from playwright.sync_api import sync_playwright

from app.exit_statuses import USAGE
from app.project.folders import TOP
from proof.chromium import REMEDY, find_chromium, launch

FOLDER = TOP / "docs" / "diagrams"
# For each diagram: its demo, and whether it shows only the steps around the violation.
DIAGRAMS = {"quorum": ("hard", False), "primary-backup": ("medium", True), "eventual": ("easy", False)}
_SEED = "5"
_TIMEOUT_S = 300


def main() -> int:
    """Write the diagrams, and return the exit status."""
    if (program := find_chromium()) is None:
        print(f"diagrams: {REMEDY}", file=sys.stderr)
        return USAGE
    with (
        TemporaryDirectory() as folder,
        sync_playwright() as playwright,
        closing(launch(playwright, program)) as browser,
    ):
        for name, (demo, is_cropped) in DIAGRAMS.items():
            replay = Path(folder, f"{name}.html")
            command = [
                sys.executable,
                "-m",
                "app.demo",
                demo,
                "--simulated",
                "--seed",
                _SEED,
                "--operations",
                "4",
            ]
            subprocess.run(
                [*command, "--timeline", replay], cwd=TOP, capture_output=True, timeout=_TIMEOUT_S, check=True
            )
            tab = browser.new_page(viewport={"width": 1366, "height": 768})
            tab.goto(replay.as_uri())
            tab.get_by_role("button", name="Highlight the violation").click()
            for _ in range(0 if is_cropped else 5):
                tab.get_by_role("button", name="Zoom out").click()
            with tab.expect_download() as download:
                tab.get_by_role("button", name="Save as SVG").click()
            download.value.save_as(FOLDER / f"{name}.svg")
            print(f"diagrams: wrote docs/diagrams/{name}.svg")
    return 0


if __name__ == "__main__":
    sys.exit(main())
