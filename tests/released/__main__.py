"""Records a release's folder: ``python -m tests.released 12.0 COMMIT``.

The release's own workers, on a ZooKeeper of the laboratory, make a small store: jobs that are done, and
others that are caught in the middle. These go on to their end, so what should come of them is recorded, too.
"""

import argparse
import gzip
import io
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import numpy as np
from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError
from PIL import Image

from app.zookeeper import paths
from lab.cleanup_guard import GuardedDirectory
from lab.console import print_to_stderr
from lab.workers import Workers
from tests.app.worker.conftest import Cluster
from tests.released import HERE, causal_store, files_of, job_in, text_of, unpacked
from tests.released.commits import extract_commit

# These are calls of the course notes' functions on a client, as a student makes them.
BY_HAND = """
from app.consistency.eventual import publish
from demo_easy_eventual import master_push_update
from demo_hard_quorum import quorum_read, quorum_write

quorum_write(b"stored by hand", "by_hand", client=client)
assert quorum_read("by_hand", client=client) == b"stored by hand"
master_push_update(client=client)
publish(client, {"chunk_size": 2})
"""
AT_A_PROMPT = """
import sys, app
from kazoo.client import KazooClient
from kazoo.handlers.eventlet import SequentialEventletHandler
client = KazooClient(sys.argv[1], handler=SequentialEventletHandler())
client.start()
exec(sys.argv[2])
client.stop()
"""
ANSWERS = """
import json
from tests.homework import ANSWERS
print(json.dumps({f"homework/{name}.py": one.RIGHT for name, one in ANSWERS.items()}))
"""
TRANSCRIPT = """
import sys
from pathlib import Path
from lab.scenarios import Scenario, transcript
print(transcript(Scenario.read(Path(sys.argv[1]))), end="")
"""
SCENARIOS = (
    "docs/exercises/naive_eventual.txt",
    "docs/exercises/ack_first.txt",
    "docs/exercises/no_write_back.txt",
    "docs/exercises/naive_causal.txt",
    "browser/course/scenes/pair_two_disks.txt",
    "browser/course/scenes/causal_hold_back.txt",
)
# For each stage of an unfinished job: a znode that exists already, and one that does not exist yet.
CAUGHT = {
    "stored": (paths.outcome, paths.plan),
    "planned": (paths.plan, lambda job_id: paths.done(job_id, "histograms", 0)),
    "in its first phase": (
        lambda job_id: paths.done(job_id, "histograms", 0),
        lambda job_id: paths.object_root(paths.matrix(job_id)),
    ),
    "in its second phase": (lambda job_id: paths.done(job_id, "equalize", 0), paths.result),
}
TRIES = 200


def picture(seed, *shape):
    levels = np.random.default_rng(seed).normal(100, 20, shape).clip(0, 255).astype(np.uint8)
    Image.fromarray(levels).save(out := io.BytesIO(), "PNG")
    return out.getvalue()


def main():
    """Record a release. The program first restarts itself under a new ZooKeeper server."""
    parser = argparse.ArgumentParser(prog="python -m tests.released", description=__doc__)
    parser.add_argument("version", help="the folder's name, such as 12.0")
    parser.add_argument("commit")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not options.inside:
        again = [sys.executable, "-m", "tests.released", "--inside", *sys.argv[1:]]
        os.environ.pop("ZK_HOSTS", None)  # never use existing servers
        return subprocess.call([sys.executable, "-m", "lab", "run", "--servers", "1", "--", *again])
    with GuardedDirectory() as directory, tempfile.TemporaryDirectory() as code:
        extract_commit(options.commit, code)
        store = recorded(Path(code), os.environ["ZK_HOSTS"], directory)
        save(options.version, dict(recordings(Path(code), store)))
    return 0


def save(release, files):
    """Write the files, given as bytes by name, except those that the release inherits from an earlier one."""
    inherited = {unpacked(file.read_bytes()) for file in files_of(release).values()}
    for name, content in files.items():
        if unpacked(content) not in inherited:
            (HERE / release / name).parent.mkdir(parents=True, exist_ok=True)
            (HERE / release / name).write_bytes(content)


def recordings(code, store):
    """Yield the name and the bytes of each file that is recorded of a release."""
    yield "store.json", json.dumps(store, separators=(",", ":")).encode() + b"\n"
    if (code / "app" / "trace").is_dir():  # traces and the grading cache exist since 13.0
        yield from traces(code)
        yield from grading_cache(code, store["programs"]["homework/quorum.py"])
    if (code / "lab" / "scenarios").is_dir():  # scenarios and the course site's files exist since 14.0
        for name in SCENARIOS:  # one of each protocol, with the release's output and verdict
            yield f"scenarios/{Path(name).name}", ran(code, "-c", TRANSCRIPT, name).encode()
        for name in ("course/chapters.toml", "course/levels.toml"):  # an instructor edits these
            yield name, (code / "browser" / name).read_bytes()
    if (roles := code / "docs" / "examples" / "roles.py").is_file():  # since 16.0
        yield "examples/roles.py.txt", roles.read_bytes()  # the suffix keeps formatters away


def recorded(code, hosts, den):
    """Run the release's workers, and return their data with the release's programs and histories."""
    programs = taught(code)
    job = job_in(programs["job.py"])
    code.joinpath("app", "jobs", f"{job}.py").write_text(programs["job.py"])
    command = ["sh", "-c", f"cd {shlex.quote(str(code))} && exec {shlex.quote(sys.executable)} -m app"]
    with Workers(5, hosts, den, print_to_stderr, command=command) as workers:
        cluster = Cluster(workers, hosts)
        cluster.settle()
        ran(code, "-c", AT_A_PROMPT, hosts, BY_HAND)
        if code.joinpath("app", "consistency", "causal.py").is_file():  # since 14.0
            ran(code, "-c", AT_A_PROMPT, hosts, causal_store.WRITE)
        store = Recorder(cluster, den.path).run(job)
    return store | {"programs": programs, "histories": histories(code)}


def taught(code):
    """Return the release's jobs, demos, documented examples, homework solutions and tests, by file name."""
    guides = sorted(page for page in code.glob("docs/**/*.md") if page.name != "python-api.md")
    pages = "".join(page.read_text() for page in guides)
    (job,) = [block for block in re.findall(r"```python\n(.*?)```", pages, re.S) if job_in(block)]
    jobs = {f"jobs/{file.name}": file.read_text() for file in sorted(code.glob("app/jobs/*.py"))}
    demos = sorted([*code.glob("demo_*.py"), *code.glob("docs/examples/demo_*.py")])
    answers = json.loads(ran(code, "-c", ANSWERS)) if (code / "homework").is_dir() else {}
    return {
        "by_hand.py": BY_HAND,
        "job.py": job,
        **{name: program for name, program in jobs.items() if job_in(program)},
        **{demo.name: demo.read_text() for demo in demos},
        **answers,
        **tests_with_the_fixture(code),
    }


def tests_with_the_fixture(code):
    """Return the tests of the release's scripts, and the tests on its term-project page, by file name."""
    tests = {f"tests/{file.name}": file.read_text() for file in sorted(code.glob("tests/scripts/test_*.py"))}
    page = code / "docs" / "guides" / "term-project.md"
    if page.is_file():  # since 15.0
        blocks = re.findall(r"```python\n(.*?)```", page.read_text(), re.S)
        tests["tests/test_term_project.py"] = "\n\n".join(blocks)
    return tests


def histories(code):
    """Return two short histories from the release's quorum demo, keyed by verdict."""
    few = ("--operations", "4", "--faults", "none", "--history", "-")
    return {
        verdict: ran(code, "demo_hard_quorum.py", "--protocol", protocol, *few)
        for protocol, verdict in (("full", "held"), ("notes", "violated"))
    }


def traces(code):
    """Yield the name and the bytes of a short trace of each of the release's demos."""
    few = ("--simulated", "--seed", "5", "--operations", "4", "--trace", "-")
    for demo in [*sorted(code.glob("demo_*.py")), *code.glob("app/demo/causal/demo_causal.py")]:
        program = [demo.name] if demo.parent == code else ["-m", "app.demo.causal"]
        trace = ran(code, *program, *few).encode()
        yield f"{demo.stem}.trace.gz", gzip.compress(trace, mtime=0)


def grading_cache(code, answer):
    """Grade a right and an untouched submission with the release, and yield the files of its cache."""
    with tempfile.TemporaryDirectory() as work:
        submissions = {"right": answer, "untouched": (code / "homework" / "quorum.py").read_text()}
        for student, program in submissions.items():
            Path(work, "class", student).mkdir(parents=True)
            Path(work, "class", student, "quorum.py").write_text(program)
        options = ("--only", "quorum", "--no-container", "--results", f"{work}/results")
        ran(code, "-m", "homework", "collect", f"{work}/class", *options)
        for file in Path(work, "results", "cache").iterdir():
            yield f"grading_cache/{file.name}", file.read_bytes()


def ran(code, *arguments):
    """Run a Python program of the release, and return its standard output."""
    command = [sys.executable, *arguments]
    process = subprocess.run(command, cwd=code, capture_output=True, text=True, timeout=300, check=False)
    assert process.returncode in (0, 1), process.stderr
    return process.stdout


class Recorder:
    """A recorder submits jobs to a release's workers and takes snapshots of their znodes and files."""

    def __init__(self, cluster, folder):
        self.cluster, self.folder = cluster, folder
        self.client = KazooClient(cluster.hosts)
        self.client.start()
        self.jobs = []

    def run(self, job):
        text = "der Hund, the dog,\nle chien\n" * 5
        self.done("a.png", picture(1, 12, 20))
        self.done("b.txt", text.encode(), job="wordcount")
        self.done("c.png", picture(2, 10, 16, 3))
        self.done("d.txt", text.encode(), job=job)
        time.sleep(3)  # let the workers finish their cleanup
        store = self.snapshot()
        for moment, between in CAUGHT.items():
            for part, found in self.caught(moment, *between).items():
                store[part] |= found
        return store | {"jobs": self.jobs, "cluster": self.cluster.of_master("/cluster").json()}

    def done(self, name, data, job="equalize"):
        key = f"request {name}"
        self.tell(name, data, job, key, self.cluster.insist(data, key, name, job=job), "done")

    def tell(self, name, data, job, key, job_id, state):
        result = self.cluster.result(job_id)
        record = {"name": name, "job": job, "key": key, "state": state, "answer": self.cluster.job(job_id)}
        self.jobs.append(record | {"data": text_of(data), "result": text_of(result)})

    def caught(self, moment, there, not_yet):
        """Return a snapshot of a job taken when the znode ``there`` exists and ``not_yet`` does not."""
        for number in range(TRIES):
            data, key = picture((number, len(moment)), 16, 24), str(uuid.uuid4())
            name = f"{moment}.png"
            with ThreadPoolExecutor(1) as sending:
                sent = sending.submit(self.cluster.insist, data, key, name)
                with self.stopped_when(there(key)):
                    found = self.snapshot(key) if self.client.exists(not_yet(key)) is None else None
                sent.result()
            if found:
                print_to_stderr(f"{moment}: caught at try {number + 1}")
                self.tell(name, data, "equalize", key, key, moment)
                return found
        raise AssertionError(f"no job was seen {moment}")

    @contextmanager
    def stopped_when(self, path):
        """Wait until this znode exists, then pause all workers for the duration of the block."""
        deadline = time.monotonic() + 60
        while self.client.exists(path) is None:
            assert time.monotonic() < deadline, path
        for worker in self.cluster.workers.all:
            worker.send(signal.SIGSTOP)
        try:
            yield
        finally:
            for worker in self.cluster.workers.all:
                worker.send(signal.SIGCONT)

    def snapshot(self, of=""):
        """Return the persistent znodes and the files: all of them, or those whose path contains ``of``."""
        files = [path for part in ("shared", "backups") for path in (self.folder / part).rglob("*")]
        return {
            "znodes": {path: node for path, node in self.znodes("/") if of in path},
            "files": {
                str(path.relative_to(self.folder)): text_of(path.read_bytes())
                for path in files
                if path.is_file() and of in str(path)
            },
        }

    def znodes(self, path):
        try:
            data, stat = self.client.get(path)
            below = sorted(self.client.get_children(path))
        except NoNodeError:
            return
        if not stat.ephemeralOwner and path != "/zookeeper":
            yield path, [text_of(data), stat.version, stat.ctime]
            for name in below:
                yield from self.znodes(f"{path.rstrip('/')}/{name}")


if __name__ == "__main__":
    sys.exit(main())
