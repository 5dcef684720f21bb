"""These tests check the headings of the changelog."""

import re
import tomllib

from tests.commands import ROOT
from tests.docs.pages import prose
from tests.released import LAST_RELEASE

*HEADINGS, EARLIER = re.findall(r"^## (.*)", prose("CHANGELOG.md"), re.M)
RELEASED = [text for text in HEADINGS if not text.endswith(" (unreleased)")]


def test_every_release_has_a_version_and_a_date():
    assert [text for text in RELEASED if not re.fullmatch(r"[\d.]+ \(\d{4}-\d\d-\d\d\)", text)] == []


def test_the_newest_release_is_this_version():
    version = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["version"]
    assert RELEASED[0].split()[0] == version


def test_the_recorded_release_is_the_one_before_the_first_section():
    assert [*HEADINGS, EARLIER][1].split()[0] == LAST_RELEASE
