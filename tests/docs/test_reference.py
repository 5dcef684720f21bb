"""These tests check that the reference pages match the code's variables and routes."""

import re
from http import HTTPStatus

import pytest

from app.consistency.eventual import INITIAL, parse
from app.errors import BadSettingError, Malformed
from app.mapreduce.master.job_list import JobProgress
from app.mapreduce.records import Manifest
from app.web.job_json import job_view
from app.worker_settings import WorkerSettings
from tests.conftest import ROOT

SETTINGS, API = (
    (ROOT / "docs/reference" / name).read_text(encoding="utf-8") for name in ("settings.md", "http-api.md")
)
VARIABLE = r"`[A-Z][A-Z0-9_]+`"
# These are WSGI keys and options of Python and eventlet, not settings of this project.
NOT_OURS = re.compile(r"CONTENT_|HTTP_|PATH_INFO|SCRIPT_NAME|PYTHON|EVENTLET_")
READ = re.compile(
    r'environ(?:\.get)?[\[(]\s*"([A-Z0-9_]+)"(?!\] = )|(?:environ,|\balias=)\s*"([A-Z0-9_]+)"[,)\n]'
    r'|"([A-Z0-9_]+)"(?: not)? in (?:os\.)?environ|_VARIABLE = "([A-Z0-9_]+)"'
)


def code(*folders):
    """Return the source of the demos and of all Python files below these folders."""
    files = [*ROOT.glob("demo_*.py"), *(file for folder in folders for file in (ROOT / folder).rglob("*.py"))]
    return "\n".join(file.read_text(encoding="utf-8") for file in files)


def tables(page):
    """Return the rows of each table below its header, as lists of cells."""
    found = re.findall(r"^\|.*\n\|[-:| ]+\n((?:\|.*\n)+)", page, flags=re.M)
    return [
        [[cell.strip() for cell in row[1:-1].split(" | ")] for row in table.splitlines()] for table in found
    ]


def rows(page, first_cell):
    """Return the rows of all tables in which some first cell matches this regular expression."""
    matching = [table for table in tables(page) if any(re.match(first_cell, row[0]) for row in table)]
    assert matching, f"no table has a row that begins with {first_cell}"
    return [row for table in matching for row in table]


def quoted(cells, pattern="([^`]+)"):
    """Return the names that appear in backticks in these cells."""
    return {name for cell in cells for name in re.findall(f"`{pattern}`", cell)}


def test_the_documented_variables_are_those_that_the_code_reads():
    read = {name for found in READ.findall(code("app", "lab", "proof", "homework")) for name in found if name}
    listed = quoted([row[0] for row in rows(SETTINGS, VARIABLE)])
    assert {name for name in read if not NOT_OURS.match(name)} - listed <= {"MINIKUBE_ACTIVE_DOCKERD"}
    assert "MINIKUBE_ACTIVE_DOCKERD" in SETTINGS
    assert listed <= read


NUMBERS = [
    field.alias
    for field in WorkerSettings.model_fields.values()
    if field.annotation in (int, float, bool, int | None)
]


@pytest.mark.parametrize("name", NUMBERS)
def test_documented_defaults_and_ranges_match_the_error_message(name, tmp_path):
    [(default, limits)] = (row[2:4] for row in rows(SETTINGS, VARIABLE) if row[0] == f"`{name}`" and row[3:])
    given = {
        "SHARED_DIR": tmp_path,
        "BACKUP_DIR": tmp_path,
        "KUBERNETES_SERVICE_HOST": "x",
        "POD_NAMESPACE": "y",
    }
    with pytest.raises(BadSettingError) as refused:
        WorkerSettings.from_environment({**given, name: "none"})
    assert f"from {limits};" in str(refused.value)
    assert not default[0].isdecimal() or str(refused.value).endswith(f"{name}={default.replace(',', '')}")


def test_the_shared_configuration_has_the_documented_defaults():
    """A worker applies no fixed default to a missing key, so only the initial values are numbers."""
    numbers = {row[0].strip("`"): int(row[1]) for row in rows(SETTINGS, "`chunk_size`") if row[1].isdecimal()}
    assert numbers == INITIAL


@pytest.mark.parametrize("row", rows(SETTINGS, "`chunk_size`"))
def test_the_shared_configuration_has_the_documented_ranges(row):
    [key], (least, most) = quoted(row[:1]), (int(limit.replace(",", "")) for limit in row[2].split(" to "))
    for value in (least, most):
        parse(f'{{"chunk_size": 1, "{key}": {value}}}'.encode())
    for value in (least - 1, most + 1):
        with pytest.raises(Malformed):
            parse(f'{{"chunk_size": 1, "{key}": {value}}}'.encode())


def test_the_documented_routes_are_those_that_are_served():
    served = re.findall(r'\("(/[^"]*)", "(GET|POST)", ', code("app/web", "app/classroom"))
    assert quoted([row[0] for row in rows(API, "`(GET|POST) /")]) == {
        f"{method} {rule}" for rule, method in served
    }


def test_the_documented_error_statuses_match_the_code():
    known = {str(int(status)) for status in HTTPStatus if status >= 400}
    given = set(re.findall(r"\b[45]\d\d\b", code("app/web", "app/classroom"))) & known
    assert given == set(re.findall(r"\b[45]\d\d\b", " ".join(row[0] for row in rows(API, r"`?[45]\d\d"))))


def test_a_job_has_the_documented_fields():
    view = job_view(JobProgress("id", Manifest(job="equalize", name="a.png", size=1, sha256="0" * 64)))
    assert quoted([row[0] for row in rows(API, ".*`(job_id|state)`")]) == set(view)
