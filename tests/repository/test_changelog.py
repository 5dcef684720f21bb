"""These tests check that every commit's changelog presents its version as a release."""

import re
import tomllib

from tests.commands import ROOT
from tests.docs.pages import prose
from tests.released.commits import COMMITS

HEADINGS = re.findall(r"^## (.*)", prose("CHANGELOG.md"), re.M)


def test_every_heading_has_a_version_and_a_date():
    assert [text for text in HEADINGS if not re.fullmatch(r"[\d.]+ \(\d{4}-\d\d-\d\d\)", text)] == []


def test_the_headings_are_this_version_and_the_recorded_releases():
    version = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["version"]
    assert [text.split()[0] for text in HEADINGS] == list(dict.fromkeys([version, *reversed(COMMITS)]))
