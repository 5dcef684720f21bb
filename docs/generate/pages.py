"""``make pages``: the docs as HTML in the folder ``pages``, diagrams drawn: to project, or to print.

Nothing of it asks the network. A click on a table makes it as large as the screen, and another click small.
"""

import html
import os
import re
import shutil
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from markdown_it import MarkdownIt

from proof import browser

TOP = Path(__file__).resolve().parents[2]
INTO = TOP / "pages"
MERMAID = TOP / ".venv" / "mermaid.min.js"  # the Makefile fetches it
Draw = Callable[[str], str]

_TEMPLATE = (Path(__file__).parent / "document.html").read_text(encoding="utf-8")
_ADDITION = "<!-- addition -->"
_HEADING = re.compile(r"<(h\d)>(.*)</h\d>")
_LINK = re.compile(r'(href|src)="(?!\w+:|#)([^"#]+)(#[^"]*)?"')


def sources() -> list[Path]:
    """The pages, from the top of the tree."""
    found = [*TOP.glob("*.md"), *TOP.glob("proof/*.md"), *sorted((TOP / "docs").rglob("*.md"))]
    return [path.relative_to(TOP) for path in found]


@contextmanager
def drawing(program: str | None) -> Iterator[Draw]:
    """Yields what turns a mermaid diagram into SVG, in a browser that asks nobody else, if there is one."""
    if program is None:
        yield lambda diagram: f"<pre>{html.escape(diagram)}</pre>"
        return
    from playwright.sync_api import sync_playwright  # a second, which who only lists the pages needn't wait

    with sync_playwright() as playwright:
        window = browser.launch(playwright, program)
        tab = window.new_page()
        tab.add_script_tag(path=MERMAID)
        tab.evaluate("mermaid.initialize({startOnLoad: false, theme: 'neutral', fontFamily: 'sans-serif'})")
        numbers = iter(range(10_000))

        def draw(diagram: str) -> str:
            render = "async ([id, text]) => (await mermaid.render(id, text)).svg"
            return f"<figure>{tab.evaluate(render, [f'diagram-{next(numbers)}', diagram])}</figure>"

        yield draw
        window.close()


def page(
    source: Path,
    draw: Draw,
    code: str = "../{}",
    behind: Callable[[str, str], str] = lambda *_: "",
    ahead: str = "",
) -> str:
    """One page as HTML. Links to other pages lead to their HTML, and those to code into the tree.

    Args:
        code: where a file of the tree is, from the folder of all pages.
        behind: what stands behind a block of commands, on a page so far below the first.
        ahead: the first links of each page.
    """
    markdown = MarkdownIt("commonmark").enable("table")
    additions: list[str] = []  # their links are final, so they are inserted after the others are rewritten

    def fence(tokens, place, options, environment) -> str:  # type: ignore[no-untyped-def] # markdown-it's own
        if tokens[place].info == "mermaid":
            return draw(tokens[place].content)
        after = (
            behind(tokens[place].content, "../" * (len(source.parts) - 1))
            if tokens[place].info == "sh"
            else ""
        )
        additions.append(after)
        return f"<pre>{html.escape(tokens[place].content)}</pre>\n{_ADDITION}"

    markdown.add_render_rule("fence", lambda _, *arguments: fence(*arguments))
    text = (TOP / source).read_text(encoding="utf-8")
    body = _LINK.sub(lambda link: _led(source, link, code), _HEADING.sub(_named, markdown.render(text)))
    for addition in additions:
        body = body.replace(_ADDITION, addition, 1)
    title = text.partition("\n")[0].lstrip("# ")
    return framed(source, title, body, ahead)


def framed(source: Path, title: str, body: str, ahead: str = "") -> str:
    home = "../" * (len(source.parts) - 1)
    around = (
        _TEMPLATE.replace("{ahead}", ahead).replace("{title}", html.escape(title)).replace("{home}", home)
    )
    return around.replace("{body}", body)


def _named(heading: re.Match[str]) -> str:
    """With the name that a link to it has, as GitHub makes it."""
    words = html.unescape(re.sub("<[^>]*>", "", heading[2])).lower()
    name = re.sub(r"[^\w -]", "", words).replace(" ", "-")
    return f'<{heading[1]} id="{name}">{heading[2]}</{heading[1]}>'


def _led(source: Path, link: re.Match[str], code: str) -> str:
    kind, target, anchor = link[1], link[2], link[3] or ""
    if target.endswith(".md"):
        return f'{kind}="{target.removesuffix(".md")}.html{anchor}"'
    if target.endswith((".png", ".svg")):
        return link[0]  # it is copied
    place = os.path.normpath(source.parent / target)
    return f'{kind}="{"../" * (len(source.parts) - 1)}{code.format(Path(place).as_posix())}"'


def write(into: Path, program: str | None, **options: Any) -> None:
    """All of them, with their pictures; ``options`` are those of :func:`page`."""
    with drawing(program) as draw:
        for source in sources():
            target = (into / source).with_suffix(".html")
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_text(page(source, draw, **options), encoding="utf-8")
    for picture in (*TOP.glob("docs/**/*.png"), *TOP.glob("docs/**/*.svg")):
        target = into / picture.relative_to(TOP)
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(picture, target)


def main() -> int:
    if (program := browser.found()) is None:
        print(browser.REMEDY, file=sys.stderr)
        return 1
    write(INTO, program)
    print(f"{len(sources())} pages: open {INTO / 'README.html'}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
