"""This module implements ``make pages``, which builds the docs as HTML in the folder ``pages``.

``make site`` uses the same :func:`build`. The pages are made by Sphinx, with the Markdown parser MyST and the
theme Furo. They load nothing from other hosts, and work without a web server.
"""

import shutil
import sys
from collections.abc import Callable, Iterable
from contextlib import nullcontext
from importlib import metadata
from itertools import filterfalse
from pathlib import Path

from app.project.folders import TOP
from docs.generate.html_docs import DocsError as DocsError
from docs.generate.outputs import markdown_pages
from lab.project_files import project_files
from proof import chromium

INTO = TOP / "pages"
MERMAID = Path(sys.prefix) / "mermaid.min.js"  # the Makefile puts it into the virtual environment
FIRST_PAGE = "docs/index.html"
_STATIC = TOP / "docs" / "generate" / "html_docs" / "static"
# The packages of which the pages include scripts or styles.
_SHIPPED = ("sphinx", "snowballstemmer", "furo", "sphinx-copybutton", "accessible-pygments")


def sources() -> list[Path]:
    """Return the Markdown path of every page that is published, relative to the repository root."""
    published = set(project_files().values())
    return [page.relative_to(TOP) for page in markdown_pages() if page in published]


def licences() -> str:
    """Return the licences of the scripts and styles that the pages include."""
    texts = [(Path(__file__).parent / "html_docs" / "notices.txt").read_text(encoding="utf-8")]
    for package in _SHIPPED:
        for file in metadata.files(package) or []:
            if file.parts[0].endswith(".dist-info") and file.name.startswith(("LICEN", "COPYING")):
                texts.append(f"{package}\n\n{file.read_text(encoding='utf-8')}")
    return "\n\n".join(texts)


def build(
    into: Path,
    *,
    header: str = "",
    head: str = "",
    after_commands: Callable[[str, str], str] = lambda commands, home: "",
    is_private: Callable[[Path], bool] = lambda file: False,
    further_sources: Iterable[Path] = (),
) -> None:
    """Write the docs, their images and search index, and the source files that they link to.

    Only files that belong to the project are published.

    Without Chromium or Mermaid, the diagrams are shown as text, and a warning says so.

    Args:
        into: The output folder. Its other files stay, and no index.html is written at its top.
        header: HTML for the top of each page. "{home}" stands for the relative path to the output folder.
        head: HTML for each page's ``<head>``, which may use "{home}" too.
        after_commands: Returns the HTML to insert after a shell block. It receives the block's commands and
            the relative path to the output folder.
        is_private: Tells from a source file's absolute path whether to leave it out nevertheless.
        further_sources: Source files that get a page even if no doc links to them, relative to the root.

    Raises:
        DocsError: The documentation tools are not installed, or a diagram has a syntax error.
        OSError: The folder cannot be written.
    """
    try:  # imported late, because only some commands install these tools
        for package in _SHIPPED:
            metadata.version(package)
        from docs.generate.html_docs import builder, diagrams
    except ImportError as error:
        raise DocsError(f"{error.name} is not installed. Run `make pages`, which installs it") from error

    published = set(project_files().values())

    def is_left_out(path: Path) -> bool:
        return (path.is_file() and path not in published) or is_private(path)

    into.mkdir(parents=True, exist_ok=True)
    browser = chromium.find_chromium()
    if browser is None or not MERMAID.is_file():
        cause = chromium.REMEDY if browser is None else "Mermaid is missing; `make pages` fetches it"
        print(f"The diagrams are shown as text: {cause}", file=sys.stderr)
    drawing = diagrams.drawing(into, browser, MERMAID) if browser and MERMAID.is_file() else None
    with drawing or nullcontext(diagrams.as_text) as draw:
        pages = [page.as_posix() for page in sources()]
        sphinx = builder.Builder(TOP, into, pages, draw, header, head, after_commands, is_left_out)
        sphinx.run(further_sources)
    _copy_other_files(into, is_left_out)


def _copy_other_files(into: Path, is_left_out: Callable[[Path], bool]) -> None:
    for file in filter(is_left_out, _STATIC.rglob("*")):  # Sphinx has copied the whole folder
        (into / "_static" / file.relative_to(_STATIC)).unlink(missing_ok=True)
    for image in filterfalse(is_left_out, (*TOP.glob("docs/**/[!.]*.png"), *TOP.glob("docs/**/[!.]*.svg"))):
        target = into / image.relative_to(TOP)
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(image, target)
    (into / "_static" / "licences.txt").write_text(licences(), encoding="utf-8")
    (into / ".buildinfo").unlink()
    # Without this file, GitHub Pages leaves out the folders of a branch that begin with an underscore.
    (into / ".nojekyll").touch()


def main() -> int:
    """Write the pages. Return 0, or 1 after printing why they cannot be built."""
    try:
        build(INTO)
    except (DocsError, OSError) as error:
        print(f"make pages: {error}", file=sys.stderr)
        return 1
    print(f"{len(sources())} pages: open {INTO / FIRST_PAGE}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
