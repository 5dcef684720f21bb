"""This module checks what a job's methods return, for the workers, for a local run and for Dask."""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from pydantic import JsonValue, TypeAdapter

from app import fast_crc
from app.jobs.job import MAX_PIECES, Buffer, Split

# The limits of a plan in ZooKeeper. A test compares them with the master's, which jobs cannot import.
MAX_NUMBER = (1 << 62) - 1
MAX_PLAN_BYTES = 1_048_575 - 32_768
RESERVED_PHASES = ("backup_ack", "outcome", "plan", "result")

_BLOCK_BYTES = 1 << 20
_ABOUT = TypeAdapter(dict[str, JsonValue])

# The rule for each field of a SplitResult.
RULES = {
    "extension": 'check() must return the extension of the output file, such as ".txt": a dot and up to five '
    "lowercase letters or digits",
    "phases": 'phases must be a valid tuple of 1 to 20 names, such as ("counts",) with its comma: use only '
    'ASCII letters, digits, "_" and "-" in a name',
    "pieces": f"split() must return from 1 to {MAX_PIECES:,} pieces, each as "
    "Piece(offset, length, zlib.crc32(its_bytes))",
    "about": "split() must return `about` as a dict of JSON values: use only str keys, and convert each "
    "value to str, int, float, bool, list or dict",
    "in_source": "split() must set in_source to True or False",
}


class ContractError(ValueError):
    """A job has broken a rule of :class:`Job`. The message names the method and the remedy."""


class Results:
    """The argument ``results`` of a job. Every loop over it calls ``load``, which yields them one by one."""

    def __init__(self, load: Callable[[], Iterator[Buffer]]) -> None:
        self._load = load

    def __iter__(self) -> Iterator[Buffer]:
        return self._load()


def ranges_of(split: Split, array: Path) -> list[tuple[int, int, int]]:
    """Return the offset, length and CRC-32 of each piece. Raises ContractError if ``split`` is incomplete."""
    if not hasattr(split, "pieces"):
        raise ContractError(f"split() must return Split(pieces, about), not {type(split).__name__}")
    if not (split.in_source or array.is_file()):
        raise ContractError("split() wrote no array file: if the tasks read the upload, pass in_source=True")
    pieces = list(split.pieces)
    if not all(hasattr(piece, "crc32") for piece in pieces):
        raise ContractError(RULES["pieces"])
    return [(piece.offset, piece.length, piece.crc32) for piece in pieces]


def about_of(split: Split) -> dict[str, JsonValue]:
    """Return a copy of ``split.about``. Raises ContractError if JSON would not preserve it."""
    try:
        about = _ABOUT.validate_python(dict(split.about))
    except (TypeError, ValueError) as error:
        raise ContractError(RULES["about"]) from error
    if any(isinstance(number, float) and not math.isfinite(number) for number in _numbers(about)):
        raise ContractError("split() returned infinity or NaN in `about`: use None, or convert it to str")
    return about


def check_ranges(file: Path, ranges: Iterable[tuple[int, int, int]]) -> None:
    """Raise ContractError unless each offset, length and CRC-32 matches the file."""
    size = file.stat().st_size
    with file.open("rb") as handle:
        for offset, length, crc32 in ranges:
            present = max(0, min(length, size - offset))
            handle.seek(min(offset, size))
            found = 0
            for start in range(0, present, _BLOCK_BYTES):
                found = fast_crc.crc32(handle.read(min(_BLOCK_BYTES, present - start)), found)
            if (present, found) != (length, crc32):
                raise ContractError(
                    "split() returned a piece with a wrong offset, length or CRC-32: count bytes, not "
                    "characters, and pass exactly the piece's bytes to zlib.crc32"
                )


def check_plan(phases: Sequence[str], about: JsonValue, size: int) -> None:
    """Raise ContractError if the master could not store a split whose JSON has ``size`` bytes."""
    if len({*phases, *RESERVED_PHASES}) < len(phases) + len(RESERVED_PHASES):
        raise ContractError(
            f"the names in phases must differ from each other and from {', '.join(RESERVED_PHASES)}: "
            "rename the phase. reduce() runs only once, so an iterative algorithm needs a job for each round"
        )
    if size > MAX_PLAN_BYTES:
        raise ContractError(
            "split() returned more in `about` than a znode can store: write large data to the file `array`"
        )
    if any(abs(number) > MAX_NUMBER for number in _numbers(about)):
        raise ContractError("split() returned a number of more than 62 bits in `about`: convert it to str")


def _numbers(value: JsonValue) -> Iterator[int | float]:
    if isinstance(value, dict | list):
        for inner in value.values() if isinstance(value, dict) else value:
            yield from _numbers(inner)
    elif isinstance(value, int | float):
        yield value


def result_bytes(method: str, result: Buffer) -> memoryview:
    """Return the bytes that ``map`` or ``reduce`` has returned. Raises ContractError for any other value."""
    try:
        view = memoryview(result)
    except TypeError:
        raise ContractError(
            f"{method}() must return bytes, not {type(result).__name__}: encode the result, for example "
            "with json.dumps(result).encode()"
        ) from None
    return view.cast("B") if view.c_contiguous and view.nbytes else memoryview(view.tobytes())


@contextmanager
def explaining_buffers(method: str) -> Iterator[None]:
    """Add the remedy as a note to an exception that comes from mistaking the type of an argument."""
    try:
        yield
    except (TypeError, AttributeError) as error:
        lacking = error.name if isinstance(error, AttributeError) and isinstance(error.obj, bytes) else None
        if "'Results' object" in str(error):
            error.add_note("`results` is an iterable: use a for loop, or iter(results) for next()")
        elif "memoryview" in str(error) or (lacking and hasattr(memoryview, lacking)):
            error.add_note(f"{method}() may receive bytes or a memoryview: convert its data with bytes(...)")
        raise
