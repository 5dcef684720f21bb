"""These tests check the cache of the HTML docs' diagrams and highlighted code."""

import pytest

from docs.generate.html_docs import page_cache
from docs.generate.html_docs.page_cache import cached_text


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.setattr(page_cache, "FOLDER", tmp_path / "cache")
    return tmp_path / "cache"


def test_a_text_is_reused_only_for_the_same_inputs():
    assert cached_text(["ab", "c"], lambda: "first\r\n✓") == "first\r\n✓"
    assert cached_text(["a", "bc"], lambda: "second") == "second"
    assert cached_text(["ab", "c"], lambda: "third") == "first\r\n✓"


def test_a_truncated_entry_is_made_again(folder):
    cached_text(["a"], lambda: "first")
    (entry,) = folder.iterdir()
    entry.write_bytes(entry.read_bytes()[:-2])
    assert cached_text(["a"], lambda: "second") == "second"


def test_a_cache_that_cannot_be_written_is_no_error(folder):
    folder.touch()
    assert cached_text(["a"], lambda: "first") == "first"
