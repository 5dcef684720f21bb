"""These helpers write a small course module, and run its test cases as the grader does."""

import sys
from pathlib import Path

from homework import grading
from homework.grading.grader import InChildProcesses, run_cases
from homework.grading.isolated_run import PARTS
from homework.grading.submission.connection import handed_out_file
from lab.patched_copies import copy_source_tree

# <!-- created: small_rules.py small_reference.py small_protocol.py -->
FUNCTIONS = "def double(x): return 2 * x\ndef quadruple(x): return double(double(x))\n"
STARTER = "def double(x): raise NotImplementedError\ndef quadruple(x): raise NotImplementedError\n"
CASES = """
from homework.grading import Assignment
def _double(s):
    if s.double(2) != 4: yield "double is wrong"
def _quadruple(s):
    if s.quadruple(2) != 8: yield "quadruple is wrong"
def assigned(names, demo="small"): return Assignment("small_reference.py", names, "small", demo, seeds=1)
FUNCTIONS = (_double, _quadruple)
ASSIGNMENT = assigned("double, quadruple")
"""


class SmallModule:
    """The course module ``small`` in the current directory, for as long as ``monkeypatch`` lasts."""

    def __init__(self, top, monkeypatch):
        self._top = top
        (top / "module").mkdir()
        monkeypatch.chdir(top / "module")
        monkeypatch.setattr(grading, "__path__", [*grading.__path__, str(Path.cwd())])
        monkeypatch.syspath_prepend(Path.cwd())

    def write(self, cases="", rules="", starter="", reference="", protocol="", imported="quadruple", **files):
        """Write the module, with these additions to its files. ``rules`` is the file that both sides need."""
        shared = "from small_rules import *\n"
        texts = {
            "demo_small": "import small_protocol",
            "small_protocol": f"{shared}from small_reference import {imported}\n{protocol}",
            "small_rules": rules,
            "small_reference": f"{shared}{FUNCTIONS}{reference}",
            "small_cases": CASES + cases,
            "small": STARTER + starter,
        }
        for name, text in (texts | files).items():
            Path(f"{name}.py").write_text(text, encoding="utf-8")

    def hand_out(self, names=("double", "quadruple")):
        """Replace the reference file as a handout does."""
        reference = Path("small_reference.py").resolve()
        reference.write_bytes(handed_out_file("small", names, reference))

    def rows(self, solution=FUNCTIONS, **options):
        """Return a solution's rows by their names."""
        (file := self._top / "small.py").write_text(solution, encoding="utf-8")
        return self.rows_of(file, **options)

    def rows_of(self, file, **options):
        rows = InChildProcesses("small", file, self._top / "copy", **options).cases()
        return {row.name: row for row in rows}

    def judged(self, solution):
        """Return only the judge's rows, without the module's check."""
        (file := self._top / "small.py").write_text(solution, encoding="utf-8")
        return run_cases("small", file, copy_source_tree(self._top / "copy", PARTS))

    def statuses(self, solution=FUNCTIONS, **options):
        return {name: row.status for name, row in self.rows(solution, **options).items()}

    def forget(self):
        for name in [name for name in sys.modules if name.rpartition(".")[2].partition("_")[0] == "small"]:
            if not name.startswith("tests."):
                del sys.modules[name]
