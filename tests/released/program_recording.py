"""This module records the programs, commands and names in a release's manual, and what the programs do."""

import json
import re
import shlex
import tempfile
from pathlib import Path

from tests.commands import python, surroundings
from tests.released.documented_names import documented_names
from tests.released.programs import SUFFIX, outcome

_SIMULATED = "--simulated --seed 1"
_PLUGINS = "-p lab.pytest_plugin.plugin -p no:k8s_zk_template -p no:cacheprovider"
_PYTEST = f"-m pytest {_PLUGINS} --zookeeper simulated"
# Python's arguments for each run, by the folder of its programs.
_RUNS = {
    "examples": [f"demo_cache.py {_SIMULATED}", f"demo_tasks.py {_SIMULATED}"],
    "commit": [
        f"demo_commit.py {_SIMULATED}",
        "-m lab simulate --workload commit --seeds 2",
        "-m lab homework commit",
    ],
    "guests": [
        f"-m lab demo guests {_SIMULATED}",
        "-m lab simulate --workload guests --seeds 2",
        "-m lab homework guests guests_reference.py",
    ],
    "scenarios": ["-m lab play stale_read.txt", "from_python.py"],
    "jobs": ["run_jobs.py"],
    "lecture": ["-m lab run --simulated -- functions.py"],
    "term_project": [f"{_PYTEST} test_term_project.py"],
    "copied_script": ["-m lab run --simulated -- demo_hard_quorum.py", f"{_PYTEST} test_hard_quorum.py"],
}
_RUN_JOBS = """\
import pathlib
from app import jobs

jobs.__path__.insert(0, ".")  # as if the files were in app/jobs
pathlib.Path("text.txt").write_text("der Hund, the dog,\\nle chien\\n" * 5)
for name in ("letters", "wordcount"):
    print("RESULT", jobs.run_locally(jobs.find(name), "text.txt", name, chunk_size=2).out.read_bytes())
"""
_STALE_READ = "gossip\nA writes blue at 1\nA reads at 2\n"
# These two programs run in the release, and use its tests.
_SOLUTIONS = """
import json
from tests.homework import ANSWERS
print(json.dumps({f"{name}.py": answers.RIGHT for name, answers in ANSWERS.items()}))
"""
_COMMANDS = """
import json
from tests.docs.pages import PAGES, commands, prose
from tests.docs.test_commands import INLINE, OURS
manual = [page for page in PAGES if page.startswith(("README.md", "docs/")) and "/internals/" not in page]
in_blocks = {line for page in manual for line in commands(page)}
inline = {line for page in manual for line in INLINE.findall(prose(page))}
print(json.dumps({line: line in in_blocks for line in OURS if line in in_blocks | inline}))
"""


def programs_of(code):
    """Return the programs of the release in the folder ``code``, as texts by folder and file name."""

    def copies(*patterns):
        files = [file for pattern in patterns for file in code.glob(pattern) if file.is_file()]
        return {file.name: file.read_text(encoding="utf-8") for file in files}

    def listings(page):
        return re.findall(r"```python\n(.*?)```", (code / page).read_text(encoding="utf-8"), re.S)

    module_page = (code / "docs/teaching/course-modules.md").read_text(encoding="utf-8")
    term_project = "\n\n".join(listings("docs/guides/term-project.md")).replace("docs/examples/", "")
    gossip, from_python = listings("docs/guides/scenarios.md")
    return {
        "examples": copies("docs/examples/demo_*.py"),
        "commit": copies("docs/examples/commit/*"),
        "guests": dict(re.findall(r"^## [^\n]*: (\S+\.\w+)\n.*?```\w+\n(.*?)```", module_page, re.M | re.S)),
        "scenarios": {
            "demo_gossip.py": "",
            "gossip_moves.py": gossip,
            "stale_read.txt": _STALE_READ,
            "from_python.py": f'{from_python}print("RESULT", step.verdict.outcome)\n',
        },
        "jobs": copies("app/jobs/wordcount.py")
        | {"letters.py": listings("docs/guides/mapreduce-jobs.md")[0], "run_jobs.py": _RUN_JOBS},
        "lecture": {"functions.py": listings("docs/guides/scripts-and-tours.md")[0]},
        "term_project": copies("docs/examples/roles.py") | {"test_term_project.py": term_project},
        "copied_script": copies("demo_hard_quorum.py", "tests/scripts/test_hard_quorum.py"),
        "homework": _printed_by(code, _SOLUTIONS),
    }


def program_recordings(code):
    """Yield the name and the bytes of each program of a release, and of the file that says what they do."""
    programs, runs = programs_of(code), []
    for folder, files in programs.items():
        yield from ((f"programs/{folder}/{name}{SUFFIX}", text.encode()) for name, text in files.items())
        for command in _RUNS.get(folder, []):
            with tempfile.TemporaryDirectory() as own:
                found, _ = outcome(shlex.split(command), files, Path(own), code)
            runs.append({"folder": folder, "command": command, "outcome": found})
    manual = {"runs": runs, "commands": _printed_by(code, _COMMANDS), "names": sorted(documented_names(code))}
    yield "manual.json", json.dumps(manual, indent=1, ensure_ascii=False).encode() + b"\n"


def _printed_by(code, program):
    return json.loads(python("-c", program, cwd=code, env=surroundings(), check=True).stdout)
