"""This module runs a whole job in the current process, making only the engine's calls, in their order."""

import zlib
from dataclasses import dataclass
from pathlib import Path

from app.jobs.job import Split


@dataclass(frozen=True, slots=True)
class Run:
    """The intermediate and final results of a job, for a test to inspect."""

    split: Split
    results: dict[str, list[bytes]]  # phase -> one for each piece
    given: bytes
    out: Path


def run(job, source, folder, chunk_size=16):
    """Run the job's steps: check, split, map, reduce, map again and finish. The job's exceptions propagate.

    Args:
        folder: The folder for the array and the output. It is created if it is missing.

    Raises:
        AssertionError: The pieces do not match the file.
    """
    folder.mkdir(parents=True, exist_ok=True)
    extension = job.check(source)
    array = folder / "array"
    split = job.split(source, array, chunk_size)
    file = source if split.in_source else array
    results = {}
    given = b""
    for phase in job.phases:
        mapped = [job.map(phase, piece, given, split.about) for piece in pieces(file, split)]
        results[phase] = [bytes(result) for result in mapped]
        if phase == job.phases[0]:
            given = bytes(job.reduce(iter(results[phase]), split.about))
    last = results[job.phases[-1]] if len(job.phases) > 1 else []
    out = folder / f"out{extension}"
    job.finish(given, iter(last), split.about, out)
    return Run(split, results, given, out)


def pieces(file, split):
    """Yield the bytes of each piece, verified as in the engine, and read-only like mapped memory."""
    content = memoryview(file.read_bytes())
    assert split.pieces
    for piece in split.pieces:
        part = content[piece.offset : piece.offset + piece.length]
        assert len(part) == piece.length > 0
        assert zlib.crc32(part) == piece.crc32
        yield part
