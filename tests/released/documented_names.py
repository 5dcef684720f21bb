"""This module lists the names that a copy of the project documents in its reference pages.

Other tests keep those pages true to the code, so a name that is still on its page still works.
"""

import re


def documented_names(top):
    """Return the routes, variables, options and Python names in the manual below the folder ``top``."""

    def page(name):
        return (top / "docs" / "reference" / f"{name}.md").read_text(encoding="utf-8")

    first_cells = "".join(re.findall(r"^\|[^|]*", page("settings"), re.M))
    return {
        *re.findall(r"`((?:GET|POST) /[^`?]*)", page("http-api")),
        *re.findall(r"`(\w+)`", first_cells),
        *_options(page("commands")),
        *_python_names(page("python-api")),
    }


def _sections(page):
    """Return the heading and the text of each section of a page."""
    return re.findall(r"^#+ (.*)\n((?:[^#].*\n|\n)*)", page.replace("\n\n", "\n \n"), re.M)


def _options(page):
    for heading, text in _sections(page):
        first_cells = "".join(re.findall(r"^\|[^|]*", text, re.M))
        yield from (f"{heading.strip('`')} {option}" for option in re.findall(r"`(--[\w-]+)", first_cells))


def _python_names(page):
    for heading, text in _sections(page):
        name = heading.strip("`")
        yield from re.findall(r"^`(from \S+ import \w+)`", text, re.M)
        for fields in re.findall(r"^Fields: (.*)", text, re.M):
            yield from (f"{name}.{field}" for field in re.findall(r"\w+", fields))
        for is_member, called, parameters in re.findall(r"^(- )?`(\w+)(?:\((.*?)\))?`:", text, re.M):
            whole = f"{name}.{called}" if is_member else called
            yield whole
            yield from (f"{whole}({parameter})" for parameter in re.findall(r"\w+", parameters))
