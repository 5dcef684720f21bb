"""This module rebuilds parts of the folder ``site`` in place, which is much faster than ``make site``.

Run ``python -m browser.build.preview`` after changing a page, script or style sheet. Name further parts to
rebuild them too, as in ``python -m browser.build.preview data python``. A part that the folder lacks is
built in any case, except for the docs. Publish only what ``make site`` has built.
"""

import sys

from app.command_hints import Parser
from app.exit_statuses import USAGE
from browser.build.documentation import write_docs
from browser.build.levels import write_levels
from browser.build.offline import write_manifest
from browser.build.output_folder import try_build
from browser.build.pages import DATA, write_assets, write_data, write_html
from browser.build.site import INTO, install_node_packages, write_python_archives
from browser.build.steps import STEPS_FILE, write_recordings

_PARTS = ("python", "data", "recordings", "docs")


def _rebuild(parts: list[str]) -> None:
    folder = INTO / "tab"
    folder.mkdir(parents=True, exist_ok=True)
    write_levels(INTO)  # first, because it reports most mistakes in the course's files
    install_node_packages()
    if "python" in parts or not (folder / "packs.json").is_file():
        write_python_archives(INTO)
    if "data" in parts or not all((folder / f"{name}.json").is_file() for name in DATA):
        write_data(INTO)
    if "recordings" in parts or not (INTO / STEPS_FILE).is_file():
        write_recordings(INTO)
    write_assets(INTO)
    write_html(INTO)
    if "docs" in parts:
        write_docs(INTO)
    write_manifest(INTO)


def main(arguments: list[str]) -> int:
    """Rebuild the pages and the named parts. Returns the exit status."""
    parser = Parser(prog="python -m browser.build.preview", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"also rebuild: {', '.join(_PARTS)}")
    parts = parser.parse_args(arguments).parts
    if unknown := [part for part in parts if part not in _PARTS]:
        parser.error(f"there is no part {unknown[0]!r}; the parts are {', '.join(_PARTS)}")
    if (problem := try_build(lambda: _rebuild(parts))) is None:
        return 0
    print(f"{parser.prog}: {problem}", file=sys.stderr)
    return USAGE


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
