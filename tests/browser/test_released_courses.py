"""These tests build the site from the chapters.toml and levels.toml of earlier releases."""

import json
import re
import tomllib

import pytest

from browser.build import chapters, course_files, levels, model_examples, pages, steps
from tests.released import HERE, files_of

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

RELEASES_WITH_CHANGES = sorted({file.parents[1].name for file in HERE.glob("*/course/*.toml")})


@pytest.mark.parametrize("release", RELEASES_WITH_CHANGES)
def test_the_files_of_a_release_build_with_all_their_levels_and_steps(
    release, built_site, tmp_path, monkeypatch, capsys
):
    """The levels that have not changed come from the cache that ``built_site`` has filled."""
    monkeypatch.setattr(course_files, "CHAPTERS_FILE", files_of(release)["course/chapters.toml"])
    monkeypatch.setattr(course_files, "LEVELS_FILE", files_of(release)["course/levels.toml"])
    monkeypatch.setattr(chapters, "lessons", dict)  # a course module does not depend on the two files
    levels.write_levels(tmp_path)
    steps.write_recordings(tmp_path)
    pages.write_html(tmp_path)
    assert model_examples.examples()

    def listed(name):
        return tomllib.loads(files_of(release)[f"course/{name}s.toml"].read_text(encoding="utf-8"))[name]

    def quoted(tables):
        return {table["id"]: table.get("code", {}).get("line") for table in tables}

    # A script that has lost a line is not quoted, so that a recorded course freezes no line of the source.
    unquoted = dict.fromkeys(re.findall(r"the level (\S+) quotes .* shows no code", capsys.readouterr().err))
    built = json.loads((tmp_path / "tab" / "levels.json").read_bytes())
    assert quoted(built) == quoted(listed("level")) | unquoted
    for chapter in listed("chapter"):
        for part in chapter.keys() & {"watch", "predict"}:
            page = (tmp_path / f"{chapter['id']}-{part}.html").read_text(encoding="utf-8")
            assert page.count('class="step"') == len(chapter[part])
