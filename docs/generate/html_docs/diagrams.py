"""This module draws Mermaid diagrams as SVG files while the pages are built.

Readers therefore download a few kilobytes for a diagram, instead of the five megabytes of Mermaid itself.
"""

import hashlib
import html
import json
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import cache, partial
from pathlib import Path

from playwright.sync_api import Error as BrowserError, Page, sync_playwright

from docs.generate.html_docs import DocsError
from docs.generate.html_docs.page_cache import cached_text
from proof import chromium

# Takes a diagram, its description and the relative path from the page to the output folder. Returns HTML.
Draw = Callable[[str, str, str], str]

_THEMES = {"light": "neutral", "dark": "dark"}  # Mermaid's theme for each colour scheme
# An SVG file in an <img> must be well-formed XML, and needs a size of its own.
_RENDER = """async ([text, theme]) => {
  mermaid.initialize({
    startOnLoad: false, theme, fontFamily: "Arial, Helvetica, sans-serif", htmlLabels: false,
    sequence: { mirrorActors: false, diagramMarginX: 8 },
    themeVariables: theme === "dark" ? { noteTextColor: "#fff" } : {},
  });
  const holder = document.createElement("div");
  holder.innerHTML = (await mermaid.render("diagram", text)).svg;
  const svg = holder.querySelector("svg");
  const { width, height } = svg.viewBox.baseVal;
  svg.setAttribute("width", width);
  svg.setAttribute("height", height);
  return [new XMLSerializer().serializeToString(svg), Math.round(width), Math.round(height)];
}"""


def as_text(diagram: str, description: str, home: str) -> str:
    """Return the source of a diagram as HTML, for a build without a browser."""
    return f'<div class="highlight"><pre>{html.escape(diagram)}</pre></div>'


@contextmanager
def drawing(into: Path, browser_program: str, mermaid: Path) -> Iterator[Draw]:
    """Provide a function that draws a diagram in light and dark colours, and returns the HTML that shows it.

    That function raises DocsError if Mermaid cannot parse the diagram.

    Args:
        into: The output folder. The SVG files are written below it.
        browser_program: The Chromium that runs Mermaid.
        mermaid: Mermaid's script.
    """
    (into / "_diagrams").mkdir(exist_ok=True)
    tools = [browser_program, hashlib.sha256(mermaid.read_bytes()).hexdigest(), _RENDER]
    with ExitStack() as closing:

        @cache
        def mermaid_tab() -> Page:
            """Start the browser, which a build needs only for a new or changed diagram."""
            browser = chromium.launch(closing.enter_context(sync_playwright()), browser_program)
            closing.callback(browser.close)
            tab = browser.new_page(offline=True)
            tab.add_script_tag(path=mermaid)
            return tab

        def render(diagram: str, description: str, theme: str) -> str:
            tab = mermaid_tab()
            try:
                return json.dumps(tab.evaluate(_RENDER, [diagram, theme]))
            except BrowserError as error:
                cause = error.message.removeprefix("Page.evaluate: ").partition("\n")[0]
                raise DocsError(f'Mermaid cannot draw "{description}": {cause}') from error

        def draw(diagram: str, description: str, home: str) -> str:
            images = ""
            for scheme, theme in _THEMES.items():
                drawn = cached_text([*tools, theme, diagram], partial(render, diagram, description, theme))
                svg, width, height = json.loads(drawn)
                file = f"_diagrams/{hashlib.sha256(diagram.encode()).hexdigest()[:12]}-{scheme}.svg"
                (into / file).write_text(svg, encoding="utf-8")
                images += (
                    f'<img class="only-{scheme}" src="{home}{file}" alt="{html.escape(description)}"'
                    f' width="{width}" height="{height}" style="--width: {width}px">'
                )
            source = f"<summary>Diagram as text</summary>{as_text(diagram, description, home)}"
            return f'<div class="diagram">{images}</div><details class="diagram-text">{source}</details>'

        yield draw
