"""This module runs Sphinx, and connects the other modules of this package to the events of its build."""

import html
import re
import sys
from collections.abc import Callable, Iterable, Iterator
from functools import cache, partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from docutils import nodes
from sphinx.application import Sphinx
from sphinx.errors import ExtensionError
from sphinx.search.en import SearchEnglish
from sphinx.util.docutils import docutils_namespace, patch_docutils

from docs.generate.garbage_collection import rare_collections
from docs.generate.html_docs import DocsError, links, sidebar
from docs.generate.html_docs.code_pages import code_pages
from docs.generate.html_docs.diagrams import Draw

_CONFIGURATION = Path(__file__).parent
_SITE_PAGE = re.compile(r"(\w+\.html)(?:\?\S*)?")
_BEFORE_SPHINX = 100  # the priority of a handler that must run before Sphinx collects the headings
_BEFORE_THEME = 100  # the priority of a handler that must run before the theme draws the sidebar


class _English(SearchEnglish):
    """The language of the search index. It finds a word's stem once, instead of once for each page."""

    def __init__(self, options: dict[str, str]) -> None:
        super().__init__(options)
        self._stem = cache(super().stem)

    def stem(self, word: str) -> str:
        return self._stem(word)


class Builder:
    """One build of the HTML pages. docs.generate.pages.build describes the arguments that are not listed.

    Args:
        top: The repository root.
        pages: The Markdown files, relative to the root.
        draw: Converts a Mermaid diagram to HTML.
    """

    def __init__(
        self,
        top: Path,
        into: Path,
        pages: list[str],
        draw: Draw,
        header: str,
        head: str,
        after_commands: Callable[[str, str], str],
        is_private: Callable[[Path], bool],
    ) -> None:
        self.top = top
        self.into = into
        self.pages = pages
        self.draw = draw
        self.header = header
        self.head = head
        self.after_commands = after_commands
        self.is_private = is_private
        self._linked_sources: set[Path] = set()
        self._code_sidebars: dict[str, Callable[..., str]] = {}  # by the path from the page to the top

    def run(self, further_sources: Iterable[Path] = ()) -> None:
        """Write the pages. Warnings go to standard error.

        Args:
            further_sources: See docs.generate.pages.build.

        Raises:
            DocsError: A diagram cannot be drawn.
        """
        self._linked_sources.update(further_sources)
        settings = {"include_patterns": self.pages}
        with TemporaryDirectory() as doctrees, patch_docutils(_CONFIGURATION), docutils_namespace():
            app = Sphinx(
                self.top,
                _CONFIGURATION,
                self.into,
                doctrees,
                "html",
                settings,
                status=None,
                warning=sys.stderr,
            )
            app.add_search_language(_English)
            app.connect("source-read", self._add_sidebar)
            app.connect("doctree-read", self._adapt_page, priority=_BEFORE_SPHINX)
            app.connect("doctree-resolved", self._keep_image_addresses)
            app.connect("html-collect-pages", self._collect_code_pages)
            app.connect("html-page-context", self._share_sidebar, priority=_BEFORE_THEME)
            app.connect("html-page-context", self._add_frame)
            try:
                with rare_collections():
                    app.build(force_all=True)
            except ExtensionError as error:
                if isinstance(error.orig_exc, DocsError):
                    raise DocsError(f"{app.env.docname}.md: {error.orig_exc}") from error
                raise

    def _add_sidebar(self, app: Sphinx, page: str, source: list[str]) -> None:
        if page == app.config.root_doc:
            source[0] += sidebar.toctrees(source[0])

    def _adapt_page(self, app: Sphinx, document: nodes.document) -> None:
        page = app.env.docname
        home = links.home_of(page)
        links.use_github_anchors(document)
        self._linked_sources |= links.rewrite_links(document, page, self.pages)
        for block in list(document.findall(nodes.literal_block)):
            if block.get("language") == "mermaid":
                diagram = self.draw(block.astext(), f"Diagram: {_heading_above(block)}", home)
                block.replace_self(nodes.raw("", diagram, format="html"))
            elif (
                block.get("language") == "history"
            ):  # the notation of docs/concepts/consistency-models.md, which has no colours
                block["language"] = "text"
            elif block.get("language") == "sh" and (addition := self.after_commands(block.astext(), home)):
                block.parent.insert(block.parent.index(block) + 1, nodes.raw("", addition, format="html"))
        if self.header and page == "docs/teaching/course-site":
            self._link_site_pages(document, home)

    def _link_site_pages(self, document: nodes.document, home: str) -> None:
        """Link each mention of an interactive page, such as ``judge.html``, if the site has that page."""
        for code in list(document.findall(nodes.literal)):
            mention = _SITE_PAGE.fullmatch(code.astext())
            if (
                mention
                and (self.into / mention[1]).is_file()
                and not isinstance(code.parent, nodes.reference)
            ):
                code.replace_self(nodes.reference("", "", code.deepcopy(), refuri=home + mention[0]))

    def _keep_image_addresses(self, app: Sphinx, document: nodes.document, page: str) -> None:
        """Stop Sphinx from making a second copy of each image in a folder of its own."""
        for image in document.findall(nodes.image):
            image["uri"] = image.get("original_uri", image["uri"])
            image["candidates"] = {"?": image["uri"]}

    def _collect_code_pages(self, app: Sphinx) -> Iterator[tuple[str, dict[str, str], str]]:
        for path, body in code_pages(self.top, self._linked_sources, self.is_private):
            yield (
                f"code/{path.as_posix()}",
                {"title": html.escape(path.as_posix()), "body": body},
                "page.html",
            )

    def _share_sidebar(
        self, app: Sphinx, page: str, template: str, context: dict[str, Any], _: object
    ) -> None:
        """Compute one sidebar for all code pages of the same depth, instead of hundreds of equal ones."""
        toctree: Callable[..., str] = partial(_collapsed, context["toctree"])
        if page.startswith("code/"):
            toctree = self._code_sidebars.setdefault(links.home_of(page), cache(toctree))
        context["toctree"] = toctree

    def _add_frame(self, app: Sphinx, page: str, template: str, context: dict[str, Any], _: object) -> None:
        context["site_header"] = self.header.replace("{home}", links.home_of(page))
        context["site_head"] = self.head.replace("{home}", links.home_of(page))


def _collapsed(toctree: Callable[..., str], **options: object) -> str:
    """Return the sidebar's HTML. It lists only titles, so Sphinx need not copy each page's headings."""
    return toctree(**options | {"collapse": True})


def _heading_above(node: nodes.Element) -> str:
    while not isinstance(node, nodes.section | nodes.document):
        node = node.parent
    return node[0].astext()
