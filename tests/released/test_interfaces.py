"""These tests check that the project still has the interfaces that its releases documented."""

import json

import pytest

from tests.commands import python, surroundings
from tests.prerequisites import require_program
from tests.released.interfaces import RECORDS
from tests.released.interfaces.layout import record_text
from tests.released.interfaces.signatures import accepts_all_calls

RECORDED = sorted(file.stem for file in RECORDS.glob("*.json"))
OPTION = {"required": False, "takes": None}
# This record describes a release that had more than the project has, in every section.
INVENTED = {
    "names": {
        "app.gone": {},
        "app.errors": {"Gone": {"is": "class"}, "Refused": {"is": "class", "caught as": ["KeyError"]}},
        "app.jobs.job": {"Job.gone": {"is": "function", "of": "Job"}},
        "app.zookeeper.client": {"connect": {"is": "function", "takes": "gone"}},
    },
    "runnable": ["app.gone"],
    "commands": {
        "python -m app.checker": {
            "flags": {"--gone": OPTION, "--nil-reads": OPTION | {"choices": ["gone"]}},
            "arguments": [],
        }
    },
    "make": ["gone"],
    "routes": ["GET /gone"],
    "variables": {"GONE": "constant", "LAB_IMAGE_GONE": "read"},
    "files": ["k8s/gone.yaml"],
    "trace": {"version": 1, "keys": {"gone.key": "optional"}, "values": {}},
    "site": ["gone.html"],
    "pytest": {"flags": {"--gone": OPTION}, "settings": ["gone_setting"], "markers": ["gone_marker"]},
    "fixture": {"members": {"zookeeper.gone": {"is": "function"}}, "keywords": {"gone": 1}},
}
LOSSES = [
    "missing: module app.gone",
    "missing: app.errors:Gone",
    "incompatible: app.errors:Refused",
    "missing: app.jobs.job:Job.gone",
    "incompatible: app.zookeeper.client:connect",
    "missing: python -m app.gone",
    "missing: python -m app.checker --gone",
    "incompatible: python -m app.checker --nil-reads",
    "incompatible: python -m app.checker argument 1",
    "missing: make gone",
    "missing: GET /gone",
    "missing: variable GONE",
    "missing: variable LAB_IMAGE_GONE",
    "missing: file k8s/gone.yaml",
    "missing: trace key gone.key",
    "missing: site address gone.html",
    "missing: pytest --gone",
    "missing: pytest gone_setting",
    "missing: pytest gone_marker",
    "missing: fixture zookeeper.gone",
    "missing: marker zookeeper(gone=...)",
]


def interfaces(*arguments):
    require_program("make")
    pytest.importorskip("distributed", reason="app.jobs.on_dask needs distributed, of requirements-dev.txt")
    return python("-m", "tests.released.interfaces", *arguments, env=surroundings("PYTEST_ADDOPTS"))


@pytest.fixture(scope="module")
def check(tmp_path_factory):
    """Return one run of the check on all records and on the invented one."""
    invented = tmp_path_factory.mktemp("records") / "invented.json"
    invented.write_text(json.dumps(INVENTED), encoding="utf-8")
    return interfaces("check", *(RECORDS / f"{release}.json" for release in RECORDED), invented)


@pytest.mark.parametrize("release", RECORDED)
def test_the_interfaces_of_a_release_still_exist(release, check):
    lines = [line for line in check.stdout.splitlines() if line.startswith(f"{release}: ")]
    assert f"{release}: 0 missing or incompatible" in lines, "\n".join([*lines, check.stderr])


def test_the_check_reports_a_loss_in_every_section(check):
    assert [loss for loss in LOSSES if f"invented: {loss}: " not in check.stdout] == []
    assert check.returncode == 1


def test_the_layout_of_a_record_keeps_its_content():
    assert json.loads(record_text(INVENTED)) == INVENTED


@pytest.mark.slow
def test_a_record_is_never_overwritten():
    before = (RECORDS / "15.0.json").read_bytes()
    assert interfaces("record", "15.0").returncode == 2
    assert (RECORDS / "15.0.json").read_bytes() == before


@pytest.mark.parametrize(
    ("old", "new", "is_accepted"),
    [
        ("a b=", "a b= c=", True),
        ("/a", "b", True),
        (":a", "a", True),
        ("a :b", "*rest **options", True),
        ("a", "b", False),
        ("a b", "b a", False),
        ("a", "a b", False),
        ("a=", "a", False),
        ("a", ":a", False),
        ("a", "/a", False),
        ("a **options", "a", False),
    ],
)
def test_a_signature_may_only_accept_more_calls(old, new, is_accepted):
    assert accepts_all_calls(old, new) == is_accepted
