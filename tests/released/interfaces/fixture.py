"""This module lists the members of the fixture ``zookeeper`` and of its history, and the marker's keywords.

A test in an empty folder asks for them on simulated servers. It loads the plugin as an installed package
does, so the private modules may move.
"""

import ast
import json
import re
import tempfile
import tomllib
from pathlib import Path

from tests.commands import ROOT, python, surroundings
from tests.released.interfaces import Difference, manual
from tests.released.interfaces.probing import without_error
from tests.released.interfaces.signatures import accepts_all_calls

_TESTS = """
import json
from pathlib import Path

import pytest

from tests.released.interfaces.signatures import describe

def test_members(zookeeper):
    owners = dict(zookeeper=zookeeper, history=getattr(zookeeper, "history", object)())
    members = dict(
        (label + "." + name, describe(owner, name))
        for label, owner in owners.items()
        for name in dir(owner)
        if not name.startswith("_")
    )
    Path("members.json").write_text(json.dumps(members))

MARKED = [pytest.param(key, marks=pytest.mark.zookeeper(**{key: KEYWORDS[key]})) for key in KEYWORDS]

@pytest.mark.parametrize("name", MARKED)
def test_keyword(zookeeper, name):
    Path(name + ".accepted").touch()
"""


def _current(keywords):
    """Return the descriptions of the members, and those of these keywords that the marker accepts."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    plugins = [f"-p{module}" for module in project.get("entry-points", {}).get("pytest11", {}).values()]
    options = ("-q", "--strict-markers", "--zookeeper", "simulated", "--zookeeper-seed", "1")
    variables = surroundings("PYTEST_ADDOPTS") | {
        "PYTHONPATH": str(ROOT),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        (folder / "pytest.ini").touch()
        (folder / "test_probe.py").write_text(f"KEYWORDS = {keywords!r}\n{_TESTS}", encoding="utf-8")
        process = python("-m", "pytest", *plugins, *options, cwd=folder, env=variables)
        if not (folder / "members.json").is_file():
            errors = re.findall(r"^E .*|\w*[Ee]rror: .*", process.stdout + process.stderr, re.M)
            return {"error": f"a test with it does not run: {errors[0] if errors else process.returncode}"}
        accepted = {name: value for name, value in keywords.items() if (folder / f"{name}.accepted").exists()}
        return {"members": json.loads((folder / "members.json").read_bytes()), "keywords": accepted}


def record():
    """Return the members and the keywords that the manual names."""
    text = manual.page("term-project.md", "fixture.md")
    examples = [ast.parse(call, mode="eval").body for call in re.findall(r"mark\.zookeeper\(.*?\)", text)]
    keywords = {
        keyword.arg: ast.literal_eval(keyword.value) for call in examples for keyword in call.keywords
    }
    current = without_error(_current(keywords))
    named = set(re.findall(r"(?:`|`with |zookeeper\.|history\.)(\w+)", text))
    members = {path: member for path, member in current["members"].items() if path.partition(".")[2] in named}
    return current | {"members": members}


def compare(recorded):
    current = _current(recorded["keywords"])
    if "error" in current:
        yield Difference("missing", "fixture zookeeper", current["error"])
        return
    for path, old in recorded["members"].items():
        new = current["members"].get(path)
        if new is None:
            yield Difference("missing", f"fixture {path}", "is not a member")
        elif old["is"] != new["is"]:
            yield Difference("incompatible", f"fixture {path}", f"was a {old['is']}, is a {new['is']}")
        elif "takes" in old and not accepts_all_calls(old["takes"], new["takes"]):
            yield Difference(
                "incompatible", f"fixture {path}", f"took ({old['takes']}), takes ({new['takes']})"
            )
    for name in sorted(recorded["keywords"].keys() - current["keywords"].keys()):
        yield Difference("missing", f"marker zookeeper({name}=...)", "is not accepted")
