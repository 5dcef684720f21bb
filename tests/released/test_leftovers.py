"""These tests check that the clean-up of the shared volume finds the files that each release has written."""

import pytest

from app.mapreduce.master.recovery import _files
from app.mapreduce.master.result_retention import _scan_results
from app.mapreduce.volume import Volume
from tests.released import RELEASES, recorded


@pytest.fixture(params=RELEASES)
def shared(request, tmp_path):
    """Return a volume that has a file for each name in a release's store."""
    for name in recorded(request.param)["files"]:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    return Volume(tmp_path / "shared")


def test_a_new_master_finds_all_uploads_and_intermediate_files(shared):
    found = set(_files(shared))
    assert found == {*shared.uploads.iterdir(), *shared.jobs.iterdir()}
    assert {path.parent for path in found} == {shared.uploads, shared.jobs}


def test_the_retention_finds_all_results(shared):
    found, _ = _scan_results(shared, None)
    assert found
    assert {shared.result(file.name) for file in found} == set(shared.results.iterdir())
