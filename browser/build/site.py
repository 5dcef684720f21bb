"""This module implements ``make site``, which builds the course site in the folder ``site``.

The result is a set of static files for any web server. Everything that npm and pip download is pinned by
hash, in browser/build/package-lock.json and requirements.lock.
docs/teaching/course-site.md describes the site's parts.
"""

import json
import re
import shutil
import subprocess
import sys
import sysconfig
from concurrent.futures import ThreadPoolExecutor
from importlib import metadata
from pathlib import Path

from app.exit_statuses import USAGE
from app.project.folders import TOP
from browser.build import links, published
from browser.build.cache_reuse import cached
from browser.build.documentation import write_docs
from browser.build.levels import write_levels
from browser.build.locations import BUILD, CACHE, SHIMS
from browser.build.offline import write_manifest
from browser.build.output_folder import BuildError, check_node, replacing, try_build
from browser.build.pages import write_assets, write_data, write_html
from browser.build.python_packs import write_python
from browser.build.steps import write_recordings
from docs.generate.pages import licences as docs_licences
from homework.grading.grader import check_module
from homework.grading.isolated_run import starter_file
from homework.instructor.handout import contains_answer

INTO = TOP / "site"
_D3_LICENCE = TOP / "app" / "viewer" / "static" / "replay" / "vendor" / "LICENSE.d3"
_NODE_INPUTS = (BUILD / "package.json", BUILD / "package-lock.json")
_LIBRARY_INPUTS = (
    TOP / "requirements.lock", BUILD / "python_packs.py", BUILD / "compile.py", BUILD / "compile.mjs",
)  # fmt: skip


def licences(into: Path) -> None:
    """Write licences.txt with the licences of everything that the site ships.

    Python's licence is included as that of typing_extensions, which uses the same one.
    """
    shipped = [
        *(CACHE / "work" / "packages").glob("*.dist-info"),
        *(CACHE / "node_modules").glob("**/package.json"),
    ]
    texts = [
        f"{name}\n\n{(BUILD / f'LICENSE.{name.lower()}').read_text(encoding='utf-8')}"
        for name in ("Pyodide", "Inter")
    ]
    texts.append(f"D3\n\n{_D3_LICENCE.read_text(encoding='utf-8')}")
    for package in shipped:
        folder = package if package.is_dir() else package.parent
        files = [
            file
            for file in folder.rglob("*")
            if re.match("(LICEN[CS]E|COPYING|NOTICE)", file.name, re.I) and file.is_file()
        ]
        licence = None if package.is_dir() else json.loads(package.read_bytes()).get("license")
        title = f"{folder.name} ({licence})" if isinstance(licence, str) else folder.name
        texts += [f"{title}\n\n{file.read_text(encoding='utf-8', errors='replace')}" for file in files]
    (into / "licences.txt").write_text(
        "\n\n".join([(TOP / "LICENSE").read_text(encoding="utf-8"), *texts, docs_licences()]),
        encoding="utf-8",
    )


def check_assignments() -> None:
    """Raise BuildError if an assignment has an answer in it, which every student would start with."""
    for name in published.assignments():
        check_module(name)
        if contains_answer(name):
            raise BuildError(
                f"{starter_file(name)} has an answer in it, and the site would publish it. "
                "Move the answer out of the project and restore the original file"
            )


def install_node_packages() -> None:
    """Install Pyodide, the editor, Workbox and the bundler into the build's cache, unless they are there."""
    CACHE.mkdir(parents=True, exist_ok=True)
    for name in ("package.json", "package-lock.json", "compile.mjs"):
        shutil.copy(BUILD / name, CACHE)
    # esbuild is a native program, so the packages are valid for one platform only.
    with cached(CACHE / "node_modules", _NODE_INPUTS, sysconfig.get_platform()) as is_current:
        if not is_current:
            subprocess.run(
                ["npm", "ci", "--loglevel=error", "--no-audit", "--no-fund"],
                cwd=CACHE,
                stdout=subprocess.DEVNULL,
                check=True,
            )


def write_python_archives(into: Path) -> None:
    """Write Python's archives. The libraries are compiled only if one of their inputs has changed."""
    inputs = [*_NODE_INPUTS, *_LIBRARY_INPUTS, *sorted(SHIMS.glob("[!.]*.py"))]
    with cached(CACHE / "work", inputs, metadata.version("markupsafe")) as is_current:
        write_python(into, reuse_libraries=is_current)


def build(into: Path) -> None:
    """Write the whole site into an empty folder."""
    (into / "tab").mkdir()
    install_node_packages()
    with ThreadPoolExecutor() as pool:  # a thread suffices, because pip and Node.js do most of this work
        python = pool.submit(write_python_archives, into)
        write_pages(into)
        python.result()
    licences(into)
    write_manifest(into)


def write_pages(into: Path) -> None:
    """Write the interactive pages and the docs."""
    write_data(into)
    write_recordings(into)
    write_levels(into)
    write_assets(into)
    write_html(into)
    write_docs(into)  # they link to the pages that exist
    links.publish_hidden_files(into)


def _replace_site() -> None:
    check_node()
    check_assignments()
    with replacing(INTO) as new_site:
        build(new_site)


def main() -> int:
    """Build the site. Returns 0, or 2 after a one-line error, in which case an earlier site is unchanged."""
    if (problem := try_build(_replace_site)) is None:
        serve = f"python3 -m http.server -d {INTO.name} -b 127.0.0.1"
        print(f"The site is built. Run `{serve}`, and open http://localhost:8000/")
        return 0
    print(f"make site: {problem}. The folder {INTO.name} was not changed.", file=sys.stderr)
    return USAGE


if __name__ == "__main__":
    sys.exit(main())
