"""This module adds the docs to the site, together with the source files that the docs link to."""

import html
from pathlib import Path

from browser.build.command_links import address
from browser.build.output_folder import BuildError
from browser.build.pages import site_header
from browser.build.python_packs import is_copy_of_assignment
from browser.build.quoted_code import shown_files
from docs.generate import pages

HEAD = (
    '<link rel="icon" href="{home}tab/icon.svg">'
    '<link rel="stylesheet" href="{home}tab/tokens.css">'
    '<link rel="stylesheet" href="{home}tab/header.css">'
    '<link rel="stylesheet" href="{home}tab/docs.css">'
    '<script type="module" src="{home}tab/offline.js"></script>'
)


def write_docs(into: Path) -> None:
    """Write the docs and the code that the site links to. Commands that can run in the browser get a link.

    Args:
        into: The site folder.

    Raises:
        BuildError: The docs cannot be built.
    """
    header = site_header("{home}", "Docs")
    try:
        pages.build(
            into,
            header=header,
            head=HEAD,
            after_commands=buttons,
            is_private=is_copy_of_assignment,
            further_sources=shown_files(),
        )
    except pages.DocsError as error:
        raise BuildError(str(error)) from error


def buttons(commands: str, home: str) -> str:
    """Return HTML links for the commands of a shell block that can run in the browser.

    Args:
        commands: The block's text, with one command on each line.
        home: The relative path from the page to the site folder.
    """
    lines = commands.replace("\\\n", "").splitlines()
    found = {line: url for line in lines if (url := address(line))}
    links = (f'<a href="{home}{html.escape(url)}">{html.escape(line)}</a>' for line, url in found.items())
    return f'<p class="run-in-browser">Run in your browser: {" · ".join(links)}</p>' if found else ""
