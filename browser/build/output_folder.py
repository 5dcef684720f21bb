"""This module checks the tools that ``make site`` needs, and replaces the old site only by a complete one."""

import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from app.errors import BadSettingError
from app.project.simulation_errors import PreparationError
from app.project.toml_files import TomlError
from homework.grading.module_error import ModuleError
from lab.patched_copies import PatchError

MINIMUM_NODE = 18  # "engines" in the package.json of both Pyodide and esbuild


class BuildError(Exception):
    """The site cannot be built. The message names the cause and the remedy."""


def try_build(build: Callable[[], None]) -> str | None:
    """Run a build. Return the cause of its failure in one line, or None if it has succeeded."""
    try:
        build()
    except subprocess.CalledProcessError as error:
        program = "pip" if "pip" in error.cmd else Path(error.cmd[0]).name
        return f"{program} failed with exit status {error.returncode}; see its message above"
    except ModuleError as error:
        return f"{error}. {error.remedy}".removesuffix(".")
    except (BuildError, BadSettingError, PreparationError, TomlError, OSError) as error:
        return str(error)
    except PatchError as error:
        return str(error).partition("\n")[0].removesuffix(".")  # the other lines quote the patch
    return None


def check_node() -> None:
    """Check that npm and a recent Node.js are installed.

    Raises:
        BuildError: One of them is missing, or Node.js is too old.
    """
    remedy = f"Install Node.js {MINIMUM_NODE} or newer, with npm"
    for program in ("node", "npm"):
        if shutil.which(program) is None:
            raise BuildError(f"{program} is not installed. {remedy}")
    version = subprocess.run(["node", "--version"], stdout=subprocess.PIPE, text=True, check=True).stdout
    major = re.match(r"v(\d+)\.", version)
    if major is None or int(major[1]) < MINIMUM_NODE:
        raise BuildError(f"the installed Node.js is {version.strip() or 'of an unknown version'}. {remedy}")


@contextmanager
def replacing(folder: Path) -> Iterator[Path]:
    """Provide an empty folder that replaces ``folder`` if the block ends without an exception.

    Args:
        folder: The folder to replace. It need not exist. If it is a symbolic link, its target is replaced.

    Yields:
        The empty folder. It lies next to ``folder``, because a rename works only within one file system.
    """
    folder = folder.resolve()
    staging = folder.with_name(f".{folder.name}-build")
    new, previous = staging / "new", staging / "previous"

    def clean_up() -> None:
        if previous.exists() and not folder.exists():  # a build ended between the two renames
            previous.rename(folder)
        shutil.rmtree(staging, ignore_errors=True)

    clean_up()
    try:
        new.mkdir(parents=True)
        (staging / ".gitignore").write_text("*\n", encoding="utf-8")
        yield new
        if folder.exists():
            folder.rename(previous)
        new.rename(folder)
    finally:
        clean_up()
