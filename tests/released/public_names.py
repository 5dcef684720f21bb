"""This command prints the public top-level names of earlier source trees that the project has lost.

    python -m tests.released.public_names FOLDER...

It runs in a process of its own, because it imports modules that change the whole interpreter.
"""

import ast
import importlib
import os
import sys
import warnings
from functools import cache
from pathlib import Path

from tests.commands import ROOT

PACKAGES = ("app", "browser", "docs", "homework", "lab", "proof")


def defined_names(node):
    """Yield the names that a module's statements define, also inside ``if``, ``try`` and ``with``."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield child.name
        elif isinstance(child, ast.Assign | ast.AnnAssign) and child.value is not None:
            for target in getattr(child, "targets", None) or [child.target]:
                names = (part for part in ast.walk(target) if isinstance(part, ast.Name))
                yield from (name.id for name in names if isinstance(name.ctx, ast.Store))
            if ast.unparse(target) == "__all__":
                yield from (part.value for part in ast.walk(child.value) if isinstance(part, ast.Constant))
        elif isinstance(child, ast.ImportFrom):  # `import name as name` exports a name
            yield from (alias.name for alias in child.names if alias.asname == alias.name)
        elif isinstance(child, ast.If | ast.Try | ast.With) and not _is_skipped_by_an_import(child):
            yield from defined_names(child)


def _is_skipped_by_an_import(node):
    return isinstance(node, ast.If) and ast.unparse(node.test) in ("__name__ == '__main__'", "TYPE_CHECKING")


@cache
def public_names(source):
    """Return the public top-level names in a module's source."""
    return {name for name in defined_names(ast.parse(source)) if not name.startswith("_")}


def public_modules(tree):
    """Yield the name and the file of each public module in a source tree."""
    for file in sorted(
        [*tree.glob("*.py"), *(file for name in PACKAGES for file in tree.glob(f"{name}/**/*.py"))]
    ):
        parts = file.relative_to(tree).with_suffix("").parts
        if not any(part.startswith("_") and not part.endswith("__") for part in parts):
            yield ".".join(parts).removesuffix(".__init__"), file


def lost_names(module, names):
    """Return those of the names that the current module lacks.

    The source is asked first, because some modules can be imported only in a browser, or run when imported.
    """
    path = ROOT.joinpath(*module.split("."))
    for file in filter(Path.is_file, (path.with_suffix(".py"), path / "__init__.py")):
        names = names - public_names(file.read_bytes())
    if not names:
        return names
    try:
        imported = importlib.import_module(module)  # the module or the name may have moved
    except (ImportError, SystemExit):  # a removed module may exit with advice
        return names
    return {name for name in names if not hasattr(imported, name)}


def main(trees):
    # Another checkout on the path would supply the modules that this one has lost.
    sys.path[:] = [str(ROOT), *(path for path in sys.path if not Path(path, "demo_hard_quorum.py").exists())]
    warnings.simplefilter("ignore")
    for tree in map(Path, trees):
        for module, file in public_modules(tree):
            for name in sorted(lost_names(module, public_names(file.read_bytes()))):
                sys.stdout.write(f"{tree.name}: {module}.{name}\n")


if __name__ == "__main__":
    main(sys.argv[1:])
    sys.stdout.flush()
    os._exit(0)  # threads of the imported modules would delay an ordinary exit
