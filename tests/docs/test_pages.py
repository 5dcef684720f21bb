"""Every link of a page leads somewhere, as does every path that a page, a docstring or a comment names."""

import re

import pytest

from docs.generate import words
from docs.generate.diffs import PAGE, regenerated
from tests.conftest import ROOT
from tests.docs.pages import PAGES, blocks, commands, exists, links, named

# In a walk through the code a link's text is a name: `publish`, `Register.read`.
_NAME = re.compile(r"`(\w+(?:\.\w+)?)`")


@pytest.mark.parametrize("page", PAGES)
def test_every_link_leads_somewhere(page):
    assert [target for _, target in links(page) if not exists(target)] == []


@pytest.mark.parametrize("page", PAGES)
def test_every_name_is_defined_in_the_file_that_its_link_leads_to(page):
    missing = [
        f"{name[1]} in {target}"
        for text, target in links(page)
        if target.endswith(".py")
        and (name := _NAME.fullmatch(text))
        and not set(name[1].split(".")) <= named(target)
    ]
    assert missing == []


@pytest.mark.parametrize("page", [page for page in PAGES if "protocols" in page])
def test_a_protocol_page_walks_through_the_code_of_both_protocols(page):
    targets = [target for text, target in links(page) if _NAME.fullmatch(text)]
    assert len(targets) >= 8
    assert "app/consistency/as_in_the_notes.py" in targets


def test_the_readme_leads_to_every_page():
    reached = {target for _, target in links("README.md")}
    assert {page for page in PAGES if page.startswith("docs/")} <= reached


def test_the_glossary_is_in_alphabetical_order():
    parts = (ROOT / "docs/glossary.md").read_text(encoding="utf-8").split("## One process, four names")
    words = re.findall(r"^\| (.+?) \|", parts[0], flags=re.M)[1:]
    assert "quorum" in words
    assert words == sorted(words, key=str.lower)


def test_the_page_explains_its_words_as_the_glossary_does():
    glossary = (ROOT / "docs/glossary.md").read_text(encoding="utf-8")
    assert words.WORDS.read_text(encoding="utf-8") == words.regenerated(glossary), (
        "python -m docs.generate.words"
    )


def test_no_block_is_of_a_kind_that_no_test_knows():
    kinds = {block.kind for page in PAGES for block in blocks(page)}
    assert kinds <= {"sh", "powershell", "text", "diff", "mermaid", "history", "python", "toml"}


@pytest.mark.parametrize("page", PAGES)
def test_what_stands_in_a_block_can_be_pasted(page):
    """zsh takes no comments at its prompt, and a <placeholder> is a redirection."""
    assert [line for line in commands(page) if re.search(r"(^|\s)#|<\w+[ >]", line)] == []


def test_the_diffs_on_the_page_of_exercises_are_their_patches():
    page = PAGE.read_text(encoding="utf-8")
    assert page.count("```diff\n") == len(list((ROOT / "docs" / "exercises").glob("*.patch")))
    assert regenerated(page) == page, "stale: python -m docs.generate.diffs"
    assert "eol=lf" in (ROOT / ".gitattributes").read_text()  # `patch` takes no others, on Windows either
    assert regenerated(page.replace("N, W, R = 5, 2, 2", "N, W, R = 5, 1, 1")) == page


# --- paths, wherever they are named ---

ROOMS = ("app", "docs", "k8s", "lab", "proof", "tests")
KINDS = {".css", ".html", ".js", ".md", ".patch", ".py", ".toml", ".txt", ".yaml"}
_PATH = re.compile(rf"(?<![\w./{{}}-])(?:{'|'.join(ROOMS)})/[\w./-]++(?!\\)")
_FILE = re.compile(r"(?<![\w./{}*-])[\w-]+\.(?:md|patch|py)\b")
_SAID = re.compile(r'""".*?"""|#[^\n]*', re.S)
# What a reader makes.
MADE = {
    "app/answers.zip",  # homework handout
    "one_4711_quorum.py",
    "onestudent_LATE_4711_90001_quorum.py",
    "3_s1_attempt_2026-12-01-10-00-00_quorum.py",
    "full.py",  # a demo that a test writes
    "Quorum.py",
    "app/jobs/letters.py",
    "demo_NAME.py",
    "demo_guests.py",  # docs/another-week.md
    "guest_list.py",
    "guests.py",
    "guests_cases.py",
    "guests_no_version.patch",
    "NAME.py",
    "NAME_cases.py",
    "NAME_in_place.py",
    "NAME_MISTAKE.patch",
    "mutant.patch",
    "docs/break-it-yourself.html",  # make site
    "docs/demos.html",
    "docs/histories.html",
    "docs/homework.html",
    *(f"docs/protocols/{name}.html" for name in ("eventual", "primary-backup", "quorum")),
}


def files():
    found = [*ROOT.iterdir(), *(path for room in ROOMS for path in (ROOT / room).rglob("*"))]
    return [one for one in found if one.suffix in KINDS or one.name in ("Makefile", "Dockerfile")]


def read(path):
    """Of a test only its comments and docstrings: the files that it works with are its own."""
    text = path.read_text(encoding="utf-8")
    return "\n".join(_SAID.findall(text)) if path.is_relative_to(ROOT / "tests") else text


def test_every_file_that_is_cited_exists():
    names = {path.name for path in files()}
    missing = [
        f"{path.relative_to(ROOT)}: {cited}"
        for path in files()
        for text in [read(path)]
        for cited in {*_PATH.findall(text), *_FILE.findall(text)} - MADE
        if cited not in names and not (ROOT / cited.rstrip(".")).exists()
    ]
    assert missing == [], "\n".join(missing)
