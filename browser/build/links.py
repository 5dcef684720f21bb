"""This module repairs the links of a built site, so that every link leads to a page that is published."""

import re
import shutil
from pathlib import Path
from urllib.parse import urlsplit

_LINK = re.compile(r'<a (?:class="[^"]*" )?href="([^"]*)"[^>]*>(.*?)</a>', re.DOTALL)
_HIDDEN_NAME = re.compile(r"(?<![^/])\.(?=\w)")


def publish_hidden_files(site: Path) -> None:
    """Publish ``code/.github`` as ``code/dot-github``, because GitHub Pages leaves out hidden files.

    The hidden copy stays, so that its address keeps working on the servers that do publish it.

    Args:
        site: The folder of the built site.
    """

    def visible_link(link: re.Match[str]) -> str:
        return (
            link[0]
            if urlsplit(link[1]).scheme
            else link[0].replace(link[1], _HIDDEN_NAME.sub("dot-", link[1]), 1)
        )

    for path in sorted(site.glob("code/**/.*"), reverse=True):  # a folder's contents come before the folder
        visible = path.with_name(f"dot-{path.name[1:]}")
        if path.is_dir():
            shutil.copytree(path, visible)
        else:
            shutil.copy(path, visible)
    for page in site.rglob("*.html"):
        text = page.read_text(encoding="utf-8")
        page.write_text(_LINK.sub(visible_link, text), encoding="utf-8")
