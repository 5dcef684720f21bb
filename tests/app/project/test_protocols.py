"""This test checks the record of each protocol's parts against the project's files."""

import pytest

from app.project.folders import TOP
from app.project.protocols import PROTOCOLS


@pytest.mark.parametrize("protocol", PROTOCOLS.values(), ids=PROTOCOLS)
def test_every_part_of_a_protocol_exists(protocol):
    files = [
        protocol.source,
        protocol.script,
        protocol.tour,
        f"proof/simulation/workloads/{protocol.name}_workload.py",
        f"lab/scenarios/protocols/{protocol.moves}.py",
        *(f"homework/{name}.py" for name in protocol.assignments),
    ]
    assert [file for file in files if file and not (TOP / file).is_file()] == []
