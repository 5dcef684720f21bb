"""This module turns texts that were written for a terminal or for the docs into HTML for the site's pages."""

import ast
import posixpath
import re
from dataclasses import dataclass
from urllib.parse import urlsplit

from markdown_it import MarkdownIt

from app.project.folders import TOP
from app.project.text_files import read_text

_COMMAND = re.compile(r"(?:^ {4}|`|: )(?:make [a-z]|python3? |\.venv/)")
_SENTENCE_END = re.compile(r"(?<=[.!?])\s+(?=[A-Z`])")
_DOCS_PAGE = re.compile(r"(?<![\w/(\[])`{0,2}(docs/[\w/-]+)\.md(#[\w-]+)?`{0,2}")
_SOURCE_FILE = re.compile(r"(?<![\w/`(\[])\w+/[\w/]+\.py\b")


@dataclass(frozen=True, slots=True)
class Task:
    """The description of an assignment.

    Attributes:
        subject: What the assignment is about, such as "Quorums", or "" if the description does not say.
        html: The description.
    """

    subject: str
    html: str


def task_of(source: str) -> Task:
    """Return the docstring of a starter file as prose, with links and without terminal commands."""
    docstring = (ast.get_docstring(ast.parse(source), clean=False) or "").strip()
    subject = ""
    if opening := re.match(r"(?:This is the assignment (?:on|about)|An assignment:) ([^.]+)\.\s*", docstring):
        subject, docstring = " ".join(opening[1].split()), docstring[opening.end() :]
    paragraphs = _without_commands(re.split(r"\n\s*\n", docstring))
    markdown = "\n\n".join(_as_markdown(paragraph) for paragraph in paragraphs)
    return Task(subject[:1].upper() + subject[1:], _renderer().render(markdown))


def from_docs(markdown: str) -> str:
    """Return the HTML of a passage from a page in docs/guides, for a page at the top of the site."""

    def relink(link: re.Match[str]) -> str:
        address = urlsplit(link[1])
        if address.scheme:
            return link[0]
        path = posixpath.normpath(f"docs/guides/{address.path}")
        page = f"{path.removesuffix('.md')}.html" if path.endswith(".md") else f"code/{path}.html"
        return f"]({page}{'#' if address.fragment else ''}{address.fragment})"

    return str(_renderer().render(re.sub(r"\]\(([^)\s]+)\)", relink, markdown)))


def _renderer() -> MarkdownIt:
    return MarkdownIt("commonmark", {"html": False})


def _without_commands(paragraphs: list[str]) -> list[str]:
    """Remove each command, together with the sentence that contains or announces it."""
    kept: list[str] = []
    for paragraph in paragraphs:
        if paragraph.startswith("    ") and _COMMAND.match(paragraph):
            if kept and kept[-1].endswith(":"):
                kept[-1] = " ".join(_SENTENCE_END.split(kept[-1])[:-1])
        elif _COMMAND.search(" ".join(paragraph.split())):
            sentences = _SENTENCE_END.split(" ".join(paragraph.split()))
            kept.append(" ".join(sentence for sentence in sentences if not _COMMAND.search(sentence)))
        else:
            kept.append(paragraph)
    return [paragraph for paragraph in kept if paragraph]


def _as_markdown(paragraph: str) -> str:
    """Turn an indented paragraph into a quotation, and the paths of files into links or code."""
    if paragraph.startswith("    "):
        paragraph = re.sub(r"^ {0,4}", "> ", paragraph, flags=re.M)
    return _DOCS_PAGE.sub(_link, _SOURCE_FILE.sub(r"`\g<0>`", paragraph))


def _link(path: re.Match[str]) -> str:
    file = TOP / f"{path[1]}.md"
    if not file.is_file():
        return path[0]
    heading = re.search(r"^# (.+)", read_text(file), flags=re.M)
    return f"[{heading[1] if heading else file.name}]({path[1]}.html{path[2] or ''})"
