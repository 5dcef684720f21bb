"""These tests check that ``run_locally`` passes correct jobs, and explains the mistakes of the others."""

from unittest import mock

import pytest

from app.jobs import run_locally
from app.jobs.execution import contract, job_state
from app.jobs.job import Unusable
from app.mapreduce.records import RECORD_CHILDREN
from app.zookeeper.client import MAX_ZNODE_BYTES
from app.zookeeper.znode_parsing import MAX_INTEGER
from tests.app.jobs.job_table import ANSWER, REFUSED, RIGHT, STATEFUL, Row, local_output

MISTAKEN = REFUSED | STATEFUL
LARGE_TABLE = "    table = dict.fromkeys(range(100_000))"


@pytest.mark.parametrize("title", RIGHT)
def test_a_correct_job_passes_twice_in_one_folder(title, tmp_path):
    job = RIGHT[title].load(tmp_path)
    assert [local_output(job, tmp_path) for _ in range(2)] == [ANSWER] * 2


@pytest.mark.parametrize("title", MISTAKEN)
def test_a_mistaken_job_fails_each_time(title, tmp_path):
    job = MISTAKEN[title].load(tmp_path)
    for _ in range(2):
        with pytest.raises(Exception, match=MISTAKEN[title].fragment):
            local_output(job, tmp_path)


def test_a_small_input_shows_that_a_large_piece_cannot_be_decoded(tmp_path):
    row = Row("decodes", "    def map(self, phase, piece, *_): return piece.decode().encode()", "may receive")
    assert type(row.local_error(tmp_path)) is AttributeError


def test_every_piece_of_a_large_input_is_verified(tmp_path):
    job = REFUSED["first checksum"].load(tmp_path)
    (tmp_path / "text.txt").write_bytes(b"word " * (1 << 20))
    with pytest.raises(ValueError, match="CRC-32"):
        local_output(job, tmp_path)


def test_a_job_that_records_its_calls_has_those_of_one_run(tmp_path):
    body = "    calls = []\n    def map(self, phase, *_): return self.calls.append(phase) or b'0'"
    job = Row("records", body, "").load(tmp_path)
    local_output(job, tmp_path)
    assert job.calls == ["count"] * 4


def test_a_job_that_refuses_its_input_keeps_the_record_of_its_calls(tmp_path):
    body = "    calls = []\n    def check(self, source): self.calls.append('check'); raise Unusable('no')"
    job = Row("refuses", body, "").load(tmp_path)
    with pytest.raises(Unusable):
        local_output(job, tmp_path)
    assert job.calls == ["check"]


def test_a_mock_sees_the_calls_of_one_run(tmp_path):
    job = RIGHT["plain"].load(tmp_path)
    with mock.patch.object(job, "reduce", wraps=job.reduce) as reduce:
        local_output(job, tmp_path)
    reduce.assert_called_once()


def test_a_large_table_is_not_compared_after_every_task(tmp_path):
    job = Row("looks_up", LARGE_TABLE, "").load(tmp_path)
    changes = job_state.Snapshot.changes
    with mock.patch.object(job_state.Snapshot, "changes", autospec=True, side_effect=changes) as comparison:
        done = run_locally(job, tmp_path / "text.txt", tmp_path / "run", chunk_size=10)
    assert comparison.call_count < len(done.split.pieces) / 10


def test_state_beside_a_large_table_is_found(tmp_path):
    body = f"""{LARGE_TABLE}
    total = 0
    def map(self, phase, piece, *_): self.total += lines(piece); return b''
    def reduce(self, *_): total, self.total = self.total, 0; return b'%d' % total"""
    job = Row("adds_up", body, "").load(tmp_path)
    with pytest.raises(ValueError, match=r"keeps state in self\.total"):
        run_locally(job, tmp_path / "text.txt", tmp_path / "run", chunk_size=10)


@pytest.mark.parametrize("title", STATEFUL)
def test_the_fewest_comparisons_give_the_same_error_as_all(title, tmp_path, monkeypatch):
    expected = STATEFUL[title].local_error(tmp_path)
    monkeypatch.setattr("app.jobs.execution.local_run._MAX_COMPARISONS", 1)  # as for a huge table
    assert repr(STATEFUL[title].local_error(tmp_path)) == repr(expected)


def test_the_chunk_size_may_be_a_float(tmp_path):
    body = "    def split(self, source, array, size): return cut(source, int(size))"
    job = Row("rounds", body, "").load(tmp_path)
    assert len(run_locally(job, tmp_path / "text.txt", tmp_path / "run", 4001 / 2).split.pieces) == 3


def test_only_the_array_and_the_output_remain(tmp_path):
    local_output(RIGHT["new files and an empty piece"].load(tmp_path), tmp_path)
    assert sorted(file.name for file in (tmp_path / "run").iterdir()) == ["array", "out.txt"]


@pytest.mark.parametrize("use", ["self.cache = 1", "print('done', file=self.stderr)"])
def test_harmless_state_is_not_blamed_for_an_output_that_varies(use, tmp_path):
    body = f"""
    from os import urandom
    from sys import stderr
    def finish(self, given, results, about, out):
        {use}
        out.write_text(self.urandom(8).hex())"""
    assert len(local_output(Row("varies", body, "").load(tmp_path), tmp_path)) == 16


def test_state_in_a_queue_is_found(tmp_path):
    body = """
    import queue
    waiting = queue.Queue()
    def map(self, *_): return self.waiting.put(1) or b''
    def reduce(self, *_): return b'%d' % sum(self.waiting.get() for _ in range(self.waiting.qsize()))"""
    assert ".waiting" in str(Row("queues", body, "keeps state").local_error(tmp_path))


def test_a_file_beside_the_output_is_kept(tmp_path):
    body = "    def finish(self, given, results, about, out): out.touch(); out.with_suffix('.log').touch()"
    local_output(Row("logs", body, "").load(tmp_path), tmp_path)
    assert (tmp_path / "run" / "out.log").is_file()


def test_a_missing_input_is_named(tmp_path):
    with pytest.raises(FileNotFoundError, match=r"absent\.txt"):
        run_locally(RIGHT["plain"].load(tmp_path), tmp_path / "absent.txt", tmp_path)


def test_the_limits_of_a_split_are_those_of_the_masters_plan():
    limits = contract.MAX_NUMBER, contract.MAX_PLAN_BYTES, contract.RESERVED_PHASES
    assert limits == (MAX_INTEGER, MAX_ZNODE_BYTES, RECORD_CHILDREN)
