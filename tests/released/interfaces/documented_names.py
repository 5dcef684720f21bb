"""This module finds the Python names that the manual, the scripts and the example programs offer to users."""

import ast
import re
from dataclasses import dataclass, field
from pathlib import Path

from tests.commands import ROOT
from tests.released.interfaces import manual
from tests.released.interfaces.members import instance_attributes, is_project_class, load, member

_STORY = "\n# --- The story"  # a script offers what it defines above this line


@dataclass
class Mentions:
    """The modules, the pairs of a module and a name, and the words that may name a member of a class."""

    modules: set[str] = field(default_factory=set)
    names: set[tuple[str, str]] = field(default_factory=set)
    words: set[str] = field(default_factory=set)


def _is_module(name):
    path = ROOT / name.replace(".", "/")
    return path.with_suffix(".py").is_file() or (path / "__init__.py").is_file()


def _defined_in(module):
    """Yield the public names that a module's source defines or assigns."""
    source = Path(load(module).__file__).read_text(encoding="utf-8").partition(_STORY)[0]
    for statement in ast.parse(source).body:
        targets = filter(None, getattr(statement, "targets", [getattr(statement, "target", None)]))
        assigned = [node.id for target in targets for node in ast.walk(target) if isinstance(node, ast.Name)]
        yield from (name for name in (getattr(statement, "name", "_"), *assigned) if not name.startswith("_"))


def _quoted_in(text):
    """Return the words in backticks. A dotted name counts as several words."""
    return {word for span in re.findall(r"`+([\w.]+)(?:\([^`]*\))?`", text) for word in span.split(".")}


def _prose_of(text):
    return re.sub(r"```.*?```", "", text, flags=re.S)


def in_api_page():
    """Yield a module with "Name" or "Name.member", for everything that the API reference lists."""
    for section in re.split(r"^### ", manual.page("python-api.md"), flags=re.M)[1:]:
        module, name = re.search(r"^`from ([\w.]+) import (\w+)`", section, re.M).groups()
        yield module, name
        fields = re.findall(r"`(\w+)`", " ".join(re.findall(r"^Fields: .*", section, re.M)))
        listed = re.findall(r"^- `(\w+)[`(]", section, re.M)
        yield from ((module, f"{name}.{each}") for each in (*fields, *listed))


def in_scripts():
    """Yield the same for the scripts. An instance's attribute counts only if the scripts' tests use it."""
    used = set(re.findall(r"\.(\w+)", "".join(manual.texts("tests/scripts/test_*.py").values())))
    for module in (manual.module_of(file) for file, text in manual.programs().items() if _STORY in text):
        for name in _defined_in(module):
            yield module, name
            if is_project_class(cls := member(load(module), name)):
                members = {*vars(cls), *(used & instance_attributes(cls).keys())}
                yield from ((module, f"{name}.{each}") for each in members if not each.startswith("_"))


def mentions():
    """Return all that the pages and the example programs mention."""
    found = Mentions()
    pages = manual.pages()
    programs = manual.programs()
    jobs = [text for text in manual.texts("app/jobs/*.py").values() if re.search(r"^JOB\b", text, re.M)]
    snippets = [code for text in pages.values() for code in re.findall(r"```python\n(.*?)```", text, re.S)]
    for code in (*programs.values(), *jobs, *snippets):
        _add_code(found, code)
    for text in (pages | programs).values():
        _add_prose(found, text)
    for file, text in programs.items():
        _add_definitions(found, file, text)
    return found


def _add_code(found, code):
    """Add what a program imports, the attributes that it uses, and the methods that it overrides."""
    try:
        nodes = list(ast.walk(ast.parse(code)))
    except SyntaxError:
        return  # the snippet is only a part of a program
    modules = _add_imports(found, nodes)
    for node in nodes:
        if isinstance(node, ast.Attribute):
            found.words.add(node.attr)
            if (owner := ast.unparse(node.value)) in modules:
                found.names.add((modules[owner], node.attr))
        elif isinstance(node, ast.ClassDef) and node.bases:
            found.words |= {method.name for method in node.body if isinstance(method, ast.FunctionDef)}


def _add_imports(found, nodes):
    """Add the imports from the project. Return the imported modules by their local names."""
    modules = {}
    for node in nodes:
        if isinstance(node, ast.Import):
            modules |= {
                alias.asname or alias.name: alias.name for alias in node.names if _is_module(alias.name)
            }
        elif isinstance(node, ast.ImportFrom) and _is_module(node.module or "_") and "._" not in node.module:
            found.modules.add(node.module)
            for alias in node.names:
                if _is_module(submodule := f"{node.module}.{alias.name}"):
                    modules[alias.asname or alias.name] = submodule
                elif alias.name != "*":
                    found.names.add((node.module, alias.name))
    found.modules |= set(modules.values())
    return modules


def _add_prose(found, text):
    """Add the modules that a text names, and their names that it quotes."""
    quoted = _quoted_in(_prose_of(text))
    found.words |= quoted
    # A plain word, such as `lock`, means a name only on the line that names its module.
    unmistakable = {word for word in quoted if re.search("[A-Z_]", word)}
    for line in text.splitlines():
        by_path = map(manual.module_of, re.findall(r"\b(?:app|lab|proof|homework)/[\w/]+\.py", line))
        by_name = re.findall(rf"`({manual.PACKAGE}(?:\.\w+)+)`", line)
        modules = {module for module in (*by_path, *by_name) if _is_module(module) and "._" not in module}
        meant = _quoted_in(line) | unmistakable
        found.modules |= modules
        found.names |= {(module, name) for module in modules for name in _defined_in(module) if name in meant}


def _add_definitions(found, file, text):
    """Add what an assignment or the exercises' helper defines, and what a script forwards from its tour."""
    module = manual.module_of(file)
    if file.startswith("homework/") or file.endswith("/scene.py"):
        offered = set(_defined_in(module))
        classes = [node for node in ast.parse(text).body if isinstance(node, ast.ClassDef)]
        found.words |= {getattr(node, "name", "_") for cls in classes for node in cls.body}
    elif _STORY in text:
        methods = re.findall(r"^    def ([a-z]\w+)", text.partition(_STORY)[0], re.M)
        offered = {name for name in (*methods, "DEMO", "main") if hasattr(load(module), name)}
    else:
        return
    found.modules.add(module)
    found.names |= {(module, name) for name in offered}
