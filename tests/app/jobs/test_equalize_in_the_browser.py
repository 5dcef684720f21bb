"""These tests check that the browser tab's job, which has no numpy or Pillow, equalizes like the real job."""

import io

import numpy as np
import pytest

from app.jobs.job import Unusable
from browser.shims import equalize
from tests.app.jobs.reference import assert_equalized_where_visible
from tests.app.worker.conftest import as_file, is_equalized, noise


def result_of(content, folder):
    source, out = folder / "in", folder / "out"
    source.write_bytes(content)
    job = equalize.JOB
    split = job.split(source, folder / "none", 7)
    pieces = [source.read_bytes()[piece.offset :][: piece.length] for piece in split.pieces]
    table = job.reduce([job.map("histograms", piece, b"", split.about) for piece in pieces], split.about)
    job.finish(table, [job.map("equalize", piece, table, split.about) for piece in pieces], split.about, out)
    return out.read_bytes()


@pytest.mark.parametrize(
    "picture", [noise(50, 31), np.full((20, 30), 99, np.uint8)], ids=["noise", "one level"]
)
def test_tab_job_matches_the_reference(picture, tmp_path, monkeypatch):
    monkeypatch.setattr(equalize, "_TASK_S", 0)

    assert is_equalized(result_of(as_file(picture, "PPM"), tmp_path), picture)


@pytest.mark.parametrize("most_alpha", [0, 2])
def test_tab_job_counts_only_visible_pixels(most_alpha, tmp_path, monkeypatch):
    monkeypatch.setattr(equalize, "_TASK_S", 0)
    pixels = np.dstack([noise(20, 30), np.random.default_rng(0).integers(0, most_alpha + 1, (20, 30), "u1")])
    head = b"PA\n30 20\n255\n"
    output = result_of(head + pixels.tobytes(), tmp_path).removeprefix(head)
    assert_equalized_where_visible(np.frombuffer(output, "u1").reshape(pixels.shape), pixels)


def test_preview_is_scaled_down_and_a_text_file_is_refused(tmp_path):
    small = equalize.JOB.preview(io.BytesIO(as_file(noise(50, 31), "PPM")), 10)
    assert small.startswith(b"P5\n7 10\n255\n")
    assert len(small) == 12 + 7 * 10

    (tmp_path / "text").write_text("no picture")
    with pytest.raises(Unusable, match="can't show"):
        equalize.JOB.check(tmp_path / "text")
