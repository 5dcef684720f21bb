"""These tests check that costly texts are counted or refused within a pod's memory and time limits."""

import json

import pytest

from app.jobs.execution.calls import Cut, Finish, Map, Reduce
from app.jobs.execution.checksummed_files import EMPTY, ByteSlice
from app.jobs.job import Unusable
from app.mapreduce.job_process import JobProcess

pytestmark = pytest.mark.slow

MEMORY_BYTES = 540 << 20  # what k8s/app.yaml leaves for it: 700 MiB less 160


@pytest.fixture
def process():
    job_process = JobProcess(MEMORY_BYTES, timeout_s=200)
    yield job_process
    job_process.stop()


def counted(process, text, folder):
    """Count the words of a text with the calls that the engine makes."""
    source, out = folder / "source", folder / "out"
    source.write_bytes(text)
    cut = process.call(Cut(job="wordcount", source=source, array=folder / "array", chunk_size=1024))
    results = []
    for number, (offset, size, crc32) in enumerate(cut.pieces):
        piece = ByteSlice(size=size, crc32=crc32, file=source, offset=offset)
        path = folder / f"result-{number}"
        result = process.call(
            Map(job="wordcount", phase="counts", piece=piece, given=EMPTY, about={}, out=path, most_inline=0)
        )
        results.append(kept(result, path))
    result = process.call(
        Reduce(job="wordcount", results=results, about={}, out=folder / "given", most_inline=0)
    )
    process.call(Finish(job="wordcount", given=kept(result, folder / "given"), results=[], about={}, out=out))
    return json.loads(out.read_text(encoding="utf-8"))["words"]


def kept(made, path):
    """Return the `ByteSlice` for a result that a call has written to `path`."""
    return ByteSlice(size=made.size, crc32=made.crc32, file=path)


@pytest.mark.parametrize(
    ("text", "different"),
    [
        ("我们在大学学习分布式系统。", 7),
        ("a" + "\u0301\u0316" * 160_000 + " ", 1),
        ("a" + "\u0301\u0316" * 99 + " ", 1),
    ],
    ids=["without white space", "endless marks", "many marks"],
)
def test_costly_text_is_counted_within_the_limits(process, tmp_path, text, different):
    times = (8 << 20) // len(text.encode())
    found = counted(process, (text * times).encode(), tmp_path)
    assert len(found) == different
    assert set(found.values()) == {times}


def test_text_with_over_a_million_distinct_words_is_refused(process, tmp_path):
    with pytest.raises(Unusable, match="more than 1,000,000 different words"):
        counted(process, b" ".join(b"word%08x" % number for number in range(1_000_001)), tmp_path)
