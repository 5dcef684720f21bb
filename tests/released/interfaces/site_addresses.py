"""This module lists the addresses that ``make site`` publishes. It builds nothing."""

import re
from functools import cache

from tests.released.interfaces import Difference, manual
from tests.released.interfaces.probing import in_fork, without_error


def _probe(answer):
    from browser.build import chapters, levels, locations, pages, workbench
    from docs.generate.pages import sources

    course = chapters.chapters()
    demos = re.findall(r'<option value="([^"]*)"', pages._demo_options(course))
    addresses = {
        *(file.name for file in locations.SOURCE.glob("*.html")),
        *(part.address for chapter in course for part in chapter.parts),
        *(f"break.html?exercise={exercise['name']}" for exercise in workbench.exercises()["exercises"]),
        *(f"homework.html?assignment={name}" for name in workbench.assignments()),
        *(f"game.html?level={level.id}" for level in levels.entries()),
        *(f"{page}?demo={name}" for page in ("index.html", "demos.html") for name in demos),
        *(f"tab/{file.name}" for file in locations.SOURCE.iterdir() if file.suffix in (".js", ".css")),
        *(source.with_suffix(".html").as_posix() for source in sources()),
    }
    # An address with a query works only if its page exists.
    answer({"addresses": sorted(address for address in addresses if address.partition("?")[0] in addresses)})


@cache
def _current():
    return in_fork(_probe)


def record():
    """Return the addresses. A script or a style sheet counts only if the manual offers it to other pages."""
    named = re.findall(r"browser/static/([\w.]+)", manual.page("chapters-and-levels.md"))
    offered = {f"tab/{name}" for name in named} - {"tab/worker.js"}
    addresses = without_error(_current())["addresses"]
    return [address for address in addresses if address in offered or not address.startswith("tab/")]


def compare(recorded):
    if "error" in _current():
        yield Difference("missing", "site addresses", f"cannot be listed: {_current()['error']}")
        return
    for address in recorded:
        if address not in _current()["addresses"]:
            yield Difference("missing", f"site address {address}", "is not published")
