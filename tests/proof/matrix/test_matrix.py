"""These tests run the matrix on real servers with real faults.

Each row must be measured, and the full protocol must violate no model.
"""

import json
from itertools import chain

import pytest

from app.exit_statuses import IN_DOUBT
from tests.commands import python
from tests.inconclusive import InconclusiveRunError

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

# Each row runs under constant load, so two cores cannot take more rows beside other tests.
ROWS = ("notes-quorum", "quorum")


@pytest.fixture(scope="module")
def pages(tmp_path_factory):
    return tmp_path_factory.mktemp("matrix")


@pytest.fixture(scope="module")
def matrix_report(pages):
    """The JSON report of one run that ended with a verdict. The run starts its own ensemble."""
    options = ["--rows", ",".join(ROWS), "--seed", "1", "--json", "--html", str(pages)]
    result = python("-m", "proof", "matrix", *options, timeout=580)
    if result.returncode == IN_DOUBT:
        raise InconclusiveRunError(result.stdout + result.stderr)
    assert result.returncode in (0, 1), result.stdout + result.stderr
    assert result.stdout, result.stderr
    report = json.loads(result.stdout)
    assert report["verdict"] == ("violated" if result.returncode else "held"), report["sentence"]
    return report


def violated_cells(matrix_report, mechanism):
    cells = [row["cells"].values() for row in matrix_report["rows"] if row["mechanism"] == mechanism]
    return [cell for cell in chain(*cells) if cell["verdict"] == "violated"]


def test_each_row_is_measured_without_faults_and_under_them(matrix_report):
    assert [(row["mechanism"], row["faults"]) for row in matrix_report["rows"]] == [
        (name, faults) for name in ROWS for faults in ("none", "standard")
    ]
    assert all(row["operations"] > 0 for row in matrix_report["rows"])


def test_the_full_quorum_protocol_violates_no_model(matrix_report):
    assert violated_cells(matrix_report, "quorum") == []
    assert matrix_report["verdict"] == "held", matrix_report["sentence"]


def test_exactly_the_violated_cells_have_a_witness(matrix_report):
    """Random faults may cause no violation. test_systems.py forces one."""
    cells = [cell for row in matrix_report["rows"] for cell in row["cells"].values()]
    decided = [cell for cell in cells if cell["verdict"] in ("held", "violated")]
    assert decided
    assert [bool(cell["indexes"]) for cell in decided] == [cell["verdict"] == "violated" for cell in decided]
    assert all(cell["witness"] for cell in violated_cells(matrix_report, "notes-quorum"))


def test_timelines_exist_for_violations_and_are_linked(matrix_report, pages):
    index = (pages / "index.html").read_text(encoding="utf-8")
    timelines = {page.name for page in pages.glob("*.html")} - {"index.html"}
    assert bool(timelines) == any(violated_cells(matrix_report, mechanism) for mechanism in ROWS)
    assert all(f'href="{page}"' in index for page in timelines)
