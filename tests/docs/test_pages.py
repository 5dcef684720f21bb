"""These tests check the pages' links and blocks, and that every cited path exists.

Paths are checked in pages, docstrings and comments.
"""

import re
from itertools import pairwise

import pytest

from docs.generate import glossary_terms as words
from docs.generate.diffs import PAGE, regenerated
from tests.conftest import ROOT
from tests.docs.pages import PAGES, anchors, blocks, commands, exists, links, links_with_anchors, named, prose
from tests.user_files import without_user_files

# In a code walkthrough, a link's text is an identifier: `publish`, `Register.read`.
_NAME = re.compile(r"`(\w+(?:\.\w+)?)`")


@pytest.mark.parametrize("page", PAGES)
def test_every_link_target_exists(page):
    assert [target for _, target in links(page) if not exists(target)] == []


@pytest.mark.parametrize("page", PAGES)
def test_every_linked_name_is_defined_in_the_linked_file(page):
    missing = [
        f"{name[1]} in {target}"
        for text, target in links(page)
        if target.endswith(".py")
        and (name := _NAME.fullmatch(text))
        and not set(name[1].split(".")) <= named(target)
    ]
    assert missing == []


@pytest.mark.parametrize("page", PAGES)
def test_every_linked_anchor_exists(page):
    wanted = {(file, anchor) for _, file, anchor in links_with_anchors(page) if anchor and file in PAGES}
    assert {(file, anchor) for file, anchor in wanted if anchor not in anchors(file)} == set()


@pytest.mark.parametrize("page", PAGES)
def test_a_page_has_one_title_and_skips_no_heading_level(page):
    levels = [len(marks) for marks in re.findall(r"^(#+) ", prose(page), flags=re.M)]
    assert (levels[0], levels.count(1)) == (1, 1)
    assert all(level <= previous + 1 for previous, level in pairwise(levels))


def test_the_index_lists_every_page():
    listed = {target for _, target in links("docs/index.md")}
    assert {page for page in PAGES if page.startswith("docs/")} - listed <= {"docs/index.md"}


def test_the_glossary_is_in_alphabetical_order():
    first_table = re.search(r"(?:^\|.*\n)+", prose("docs/reference/glossary.md"), flags=re.M)[0]
    terms = re.findall(r"^\| (.+?) \|", first_table, flags=re.M)[1:]
    assert "quorum" in terms
    assert terms == sorted(terms, key=lambda term: term.lower().strip("`*"))


def test_the_web_uis_definitions_match_the_glossary():
    glossary = (ROOT / "docs/reference/glossary.md").read_text(encoding="utf-8")
    assert words.WORDS.read_text(encoding="utf-8") == words.regenerated(glossary), (
        "python -m docs.generate.glossary_terms"
    )


@pytest.mark.parametrize("page", PAGES)
def test_every_code_block_names_its_language(page):
    """The language decides whether a block is highlighted, and whether its commands are checked."""
    assert [block.text for block in blocks(page) if block.kind in ("", "bash", "shell", "console")] == []


@pytest.mark.parametrize("page", PAGES)
def test_shell_blocks_have_no_comments_or_placeholders(page):
    """zsh takes no comments at its prompt, and a <placeholder> is a redirection."""
    assert [line for line in commands(page) if re.search(r"(^|\s)#|<\w+[ >]", line)] == []


def unprotected_liquid_tags(text):
    """Return the lines in which Liquid would find a tag or a variable, which it does in code blocks too."""
    outside = re.sub(r"\{% raw %\}.*?\{% endraw %\}", "", text, flags=re.S)
    return re.findall(r".*\{[%{].*", outside)


@pytest.mark.parametrize("page", PAGES)
def test_a_page_does_not_break_a_github_pages_site_that_contains_it(page):
    """GitHub Pages reads every Markdown file with Liquid, and an unknown tag stops the whole site's build."""
    assert unprotected_liquid_tags((ROOT / page).read_text(encoding="utf-8")) == []


@pytest.mark.parametrize("line", ["`{% block main %}`", "-o go-template={{.name}}", "{% raw %}"])
def test_a_liquid_tag_is_protected_only_between_raw_and_endraw(line):
    protected = f"{{% raw %}}\n{line}\n{{% endraw %}}\n"
    assert unprotected_liquid_tags(f"{protected}{protected}{line}") == [line]


def test_the_documented_exercise_diffs_match_their_patches():
    page = PAGE.read_text(encoding="utf-8")
    assert all(f"docs/exercises/{patch.stem}.txt" in page for patch in ROOT.glob("docs/exercises/*.patch"))
    assert regenerated(page) == page, "out of date: run `python -m docs.generate.diffs`"
    assert "eol=lf" in (ROOT / ".gitattributes").read_text()  # `patch` needs LF, even on Windows
    assert regenerated(page.replace("N, W, R = 5, 2, 2", "N, W, R = 5, 1, 1")) == page


# --- paths, wherever they are named ---

FOLDERS = ("app", "browser", "docs", "k8s", "lab", "proof", "tests")
KINDS = {".css", ".html", ".js", ".md", ".patch", ".py", ".toml", ".txt", ".yaml"}
_PATH = re.compile(rf"(?<![\w./{{}}-])(?:{'|'.join(FOLDERS)})/[\w./-]++(?!\\)")
_FILE = re.compile(r"(?<![\w./{}*-])[\w-]+\.(?:md|patch|py)\b")
_SAID = re.compile(r'""".*?"""|#[^\n]*', re.S)
# These files are cited but do not exist, because a reader or a command creates them.
MADE = {
    "app/answers.zip",  # homework handout
    "one_4711_quorum.py",
    "onestudent_LATE_4711_90001_quorum.py",
    "3_s1_attempt_2026-12-01-10-00-00_quorum.py",
    "full.py",  # a demo that a test writes
    "Quorum.py",
    "quorum_register.py",
    "app/jobs/letters.py",
    "app/jobs/lines.py",
    "demo_NAME.py",
    "demo_guests.py",  # docs/teaching/course-modules.md
    "guest_list.py",
    "guests.py",
    "guests_cases.py",
    "guests_reference.py",
    "guests_no_version.patch",
    "NAME.py",
    "SCRIPT.py",
    "demo_copy.py",  # a script that a test writes
    "NAME_cases.py",
    "NAME_in_place.py",
    "NAME_MISTAKE.patch",
    "MODULE_NAME.patch",
    "mutant.patch",
    "demo_hard.py",
    "lab/tab",  # for a user's own pages
    "breakers.py",  # the build of the site copies a shim to this name
    "mock.patch",  # not a file
}
# A page declares such files in a comment: <!-- created: demo_mine.py app/jobs/mine.py -->
_CREATED = re.compile(r"<!-- created: (.+?) -->")


def files():
    found = [*ROOT.iterdir(), *(path for folder in FOLDERS for path in (ROOT / folder).rglob("*"))]
    return [file for file in found if file.suffix in KINDS or file.name in ("Makefile", "Dockerfile")]


def read(path):
    """Return a file's text. For a test, return only comments and docstrings: its code names its own files."""
    text = path.read_text(encoding="utf-8")
    return "\n".join(_SAID.findall(text)) if path.is_relative_to(ROOT / "tests") else text


def is_existing_path(cited):
    """Tell whether a path exists. A module or page may be cited without its suffix, and a page as HTML."""
    return any(map(exists, (cited, f"{cited}.py", f"{cited.removesuffix('.html')}.md")))


def test_every_file_that_is_cited_exists():
    names = {path.name for path in files()}
    missing = [
        f"{path.relative_to(ROOT)}: {cited}"
        for path in without_user_files(files())
        if not path.is_relative_to(ROOT / "tests" / "released")  # recordings cite their own release's files
        for text in [read(path)]
        for cited in {*_PATH.findall(text), *_FILE.findall(text)} - MADE
        if cited.rstrip(".") not in " ".join(_CREATED.findall(text)).split()
        if cited not in names and not is_existing_path(cited.rstrip("."))
    ]
    assert missing == [], "\n".join(missing)
