"""These jobs count the lines of a text, correctly or with a beginner's mistake."""

from dataclasses import dataclass
from importlib.util import module_from_spec, spec_from_file_location

import pytest

from app.jobs import run_locally

CHUNK_SIZE = 1024  # as in the workers' initial configuration
TEXT = b"a line\n" * 4001
ANSWER = b"4001"

_PROGRAM = """
import itertools, json, threading, zlib
from collections import Counter
import numpy as np
from app.jobs.job import Job, Piece, Split, Unusable
from app.jobs.wordcount import cut_text

PADDING = b" " * (1 << 20)
total, seen = 0, []

def lines(piece): return bytes(piece).count(b"\\n")
def cut(source, size, **about): return Split(list(cut_text(source, size)), about, in_source=True)

class Lines(Job):
    phases, accepts = ("count",), "text"
    def check(self, source): return ".txt"
    def split(self, source, array, size): return cut(source, size)
    def map(self, phase, piece, given, about): return b"%d" % lines(piece)
    def reduce(self, results, about): return b"%d" % sum(int(bytes(result).strip()) for result in results)
    def finish(self, given, results, about, out): out.write_bytes(bytes(given).strip())

class Mine(Lines):
{}

JOB = Mine()
"""
# The inner function refers to itself and to the file, so the file stays open after the return.
LEAVING_OPEN = """
    def finish(self, given, results, about, out):
        file = {}
        def write(rest):
            if rest:
                file.write(rest[:1])
                write(rest[1:])
        write(bytes(given))
"""


@dataclass(frozen=True)
class Row:
    """A job's name, the body of its class, and a part of the error that a local run must give."""

    name: str
    body: str
    fragment: str

    def load(self, folder):
        """Save the job and the text in the folder, and return a new instance of the job."""
        (folder / "text.txt").write_bytes(TEXT)
        file = folder / f"{self.name}.py"
        file.write_text(_PROGRAM.format(self.body), encoding="utf-8")
        spec = spec_from_file_location(self.name, file)
        module = module_from_spec(spec)
        spec.loader.exec_module(module)
        return module.JOB

    def local_error(self, folder):
        """Return the exception of a local run, which must fail."""
        job = self.load(folder)
        with pytest.raises(Exception, match=self.fragment) as caught:
            local_output(job, folder)
        return caught.value


def local_output(job, folder):
    """Run a job on the text in the folder, and return its output."""
    return run_locally(job, folder / "text.txt", folder / "run", CHUNK_SIZE).out.read_bytes()


def _rows(listing):
    rows = {}
    for entry in listing.split("\n# ")[1:]:
        heading, _, body = entry.partition("\n")
        title, _, fragment = heading.partition(" -> ")
        rows[title] = Row(f"table_{title.replace(' ', '_')}", body, fragment)
    return rows


RIGHT = _rows("""
# plain
    pass
# no extension
    def check(self, source): return ""
# large results
    def map(self, *given): return super().map(*given) + PADDING
    def reduce(self, *given): return super().reduce(*given) + PADDING
# small results as bytes
    def reduce(self, results, about): return b"%d" % sum(map(json.loads, results))
# two phases
    phases = ["count", "again"]
    def finish(self, given, results, about, out): out.write_bytes(self.reduce(results, about))
# two loops over the results
    def reduce(self, results, about):
        super().reduce(results, about)
        return super().reduce(results, about)
# results of the only phase
    def finish(self, given, results, about, out):
        self.reduce(results, about)
        out.write_bytes(self.reduce(results, about))
# reduce has its own about
    def split(self, source, array, size): return cut(source, size, extra=[0])
    def reduce(self, results, about):
        about["extra"].append(1)
        return super().reduce(results, about)
    def finish(self, given, results, about, out): out.write_bytes(b"%d" % (int(given) + sum(about["extra"])))
# arrays
    def map(self, phase, piece, given, about): return np.full((2, 2), lines(piece))[:, 0]
    def reduce(self, results, about): return b"%d" % sum(np.frombuffer(one, int)[0] for one in results)
# new files and an empty piece
    def split(self, source, array, size):
        with array.open("xb") as file: file.write(source.read_bytes())
        return Split([Piece(0, 0, 0), *cut_text(array, size)], {})
    def finish(self, given, results, about, out):
        with out.open("xb") as file: file.write(given)
# a cache and a lock
    def __init__(self): self.lock, self.known = threading.Lock(), {}
    def map(self, phase, piece, given, about):
        with self.lock: return self.known.setdefault(bytes(piece), b"%d" % lines(piece))
# from check to split
    def check(self, source):
        self.source = source
        return ".txt"
    def split(self, source, array, size): return cut(self.source, size)
# each call has its own about
    def split(self, source, array, size): return cut(source, size, inner={"counts": []})
    def map(self, phase, piece, given, about):
        about["inner"]["counts"].append(lines(piece))
        return b"%d" % sum(about["inner"]["counts"])
""")

# The workers refuse these jobs, or report that they have failed.
REFUSED = _rows("""
# reduce returns a number -> reduce.. must return bytes, not int
    def reduce(self, results, about): return 4001
# map returns a number -> map.. must return bytes, not int
    def map(self, phase, piece, given, about): return lines(piece)
# map yields -> not generator
    def map(self, phase, piece, given, about): yield "lines", lines(piece)
# large results as bytes -> reduce.. may receive
    def map(self, *given): return super().map(*given) + PADDING
    def reduce(self, results, about): return b"%d" % sum(map(json.loads, results))
# large given as bytes -> finish.. may receive
    def reduce(self, *given): return super().reduce(*given) + PADDING
    def finish(self, given, results, about, out): out.write_text(given.decode())
# small piece as a view -> map.. may receive
    def map(self, phase, piece, given, about): return b"%d" % lines(piece.tobytes())
# results as a list -> has no len
    def reduce(self, results, about): return b"%d" % len(results)
# results as an iterator -> iter.results.
    def reduce(self, results, about): return next(results)
# no comma -> comma
    phases = ("count")
# reserved phase -> rename
    phases = ("count", "result")
# repeated phase -> rename.*a job for each round
    phases = ("count", "count")
# no dot -> check.. must return
    def check(self, source): return "txt"
# extension of the source -> check.. must return
    def check(self, source): return source.suffix
# looks at the name -> not a text
    def check(self, source):
        if source.suffix != ".txt": raise Unusable("this is not a text")
        return ".txt"
# tuple in about -> JSON values
    def split(self, source, array, size): return cut(source, size, shape=(2, 3))
# no about -> JSON values
    def split(self, source, array, size): return Split(list(cut_text(source, size)), None, True)
# huge number in about -> 62 bits
    def split(self, source, array, size): return cut(source, size, seeds=[1 << 62])
# infinity in about -> infinity or NaN
    def split(self, source, array, size): return cut(source, size, most=float("inf"))
# NaN in about -> infinity or NaN
    def split(self, source, array, size): return cut(source, size, means={"a": [float("nan")]})
# large about -> znode
    def split(self, source, array, size): return cut(source, size, text=PADDING.decode())
# only the pieces -> must return Split
    def split(self, source, array, size): return list(cut_text(source, size))
# lines as pieces -> each as Piece
    def split(self, source, array, size): return Split(source.read_bytes().splitlines(), {}, True)
# too many pieces -> 4,000 pieces
    def split(self, source, array, size): return Split([Piece(0, 0, 0)] * 4001, {}, True)
# first checksum -> CRC-32
    def split(self, source, array, size): return Split([Piece(0, 7, 0), *cut_text(source, size)], {}, True)
# beyond the end -> CRC-32
    def split(self, source, array, size):
        return Split([Piece(0, 1 << 20, zlib.crc32(source.read_bytes()))], {}, True)
# no array -> in_source=True
    def split(self, source, array, size): return Split(list(cut_text(source, size)), {})
# no output -> no output file
    def finish(self, given, results, about, out): return given
# output kept open -> left `out` open
    def finish(self, given, results, about, out):
        import os
        self.descriptor = os.open(out, os.O_WRONLY | os.O_CREAT)  # a file object would warn in a later test
        os.write(self.descriptor, given)
""")

# On the workers, the outcome of these jobs depends on which process gets which call.
STATEFUL = _rows("""
# sum on self -> reduce.* self.total
    total = 0
    def map(self, phase, piece, given, about):
        self.total += lines(piece)
        return b""
    def reduce(self, results, about): return b"%d" % self.total
# global sum that is reset -> reduce.* in total
    def map(self, phase, piece, given, about):
        global total
        total += lines(piece)
        return b""
    def reduce(self, results, about):
        global total
        result, total = total, 0
        return b"%d" % result
# header on self -> self.header
    def split(self, source, array, size):
        self.header = b"a line"
        return cut(source, size)
    def map(self, phase, piece, given, about): return b"%d" % bytes(piece).count(self.header)
# counter of the class -> map.* Mine.counts
    counts = Counter()
    def map(self, phase, piece, given, about):
        self.counts.update(bytes(piece).split())
        return b"%d" % self.counts[b"line"]
# right only once -> reduce.* in seen
    def reduce(self, results, about):
        seen.extend(results)
        return super().reduce(seen, about)
# histogram on self -> self.counts
    def __init__(self): self.counts = np.zeros(256, int)
    def map(self, phase, piece, given, about):
        self.counts += np.bincount(np.frombuffer(piece, "u1"), minlength=256)
        return b""
    def reduce(self, results, about): return b"%d" % self.counts[10]
# default argument -> default argument of map
    def map(self, phase, piece, given, about, counts=[]):
        counts.append(lines(piece))
        return b"%d" % sum(counts)
# numbered lines -> Mine.numbers
    numbers = itertools.count(1)
    def map(self, phase, piece, given, about):
        return b"%d" % max(itertools.islice(self.numbers, lines(piece)))
    def reduce(self, results, about): return list(results)[-1]
""")
