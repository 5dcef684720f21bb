"""These tests combine the ways in which a job can hold a table with the ways in which it can fill it."""

import signal

import pytest

from app.jobs.execution.forked_call import try_in_a_copy
from tests.app.jobs.job_table import ANSWER, STATEFUL, Row, local_output

# How to create a table, how to add an entry, and how to count the entries.
TABLES = {
    "list": ("[]", "table.append(1)", "len(table)"),
    "list that must not be empty": ("[]", "table.append(1)", "table[0] * len(table)"),
    "array": ("array.array('i')", "table.append(1)", "len(table)"),
    "chain": ("collections.ChainMap()", "table[len(table)] = 1", "len(table)"),
    "function": ("lambda: None", "table.size = getattr(table, 'size', 0) + 1", "getattr(table, 'size', 0)"),
    "stream": ("io.StringIO()", "table.write('1')", "len(table.getvalue())"),
    "closure": ("(lambda entries: lambda: entries)([])", "table().append(1)", "len(table())"),
    "database": (
        "sqlite3.connect(':memory:')",
        "table.executescript('create table if not exists t(x); insert into t values(1)')",
        "table.execute('select count(*) from t').fetchone()[0]",
    ),
}
ONCE = {
    "flag": "def load(self): self.ready = getattr(self, 'ready', False) or self.add() or True",
    "cached method": "load = functools.cache(lambda self: self.add())",
    "cached property": "load = functools.cached_property(lambda self: self.add() or (lambda: None))",
}
BODY = """
    import array, collections, functools, io, sqlite3
    global table
    table = {0}
    def add(self): {1}
    {load}
    def map(self, phase, piece, *_):
        self.load()
        return b"%d" % (lines(piece) * {2})
"""


@pytest.fixture
def job_with(tmp_path):
    """Return a function that makes a job, whose output is right only while its table has one entry."""
    tables = []

    def make(table, load):
        job = Row("looks_up", BODY.format(*TABLES[table], load=load), "").load(tmp_path)
        tables.append(job.add.__globals__["table"])
        return job

    yield make
    for table in tables:
        if hasattr(table, "close"):
            table.close()


@pytest.mark.parametrize("once", ONCE)
@pytest.mark.parametrize("table", TABLES)
def test_a_job_that_fills_its_table_once_is_right_each_time(table, once, job_with, tmp_path):
    job = job_with(table, ONCE[once])
    assert [local_output(job, tmp_path) for _ in range(2)] == [ANSWER] * 2


@pytest.mark.parametrize("table", [table for table in TABLES if table not in ("closure", "database")])
def test_a_job_that_fills_its_table_in_each_call_is_refused(table, job_with, tmp_path):
    with pytest.raises(ValueError, match="keeps state"):
        local_output(job_with(table, "load = add"), tmp_path)


@pytest.mark.parametrize(
    ("state", "result"),
    [
        ("property(lambda self: seen)", "self.state.append(1) or len(self.state)"),
        ("type('Helper', (), {'__call__': lambda _: seen.append(1) or len(seen)})()", "self.state()"),
        ("__import__('collections').UserList().__iadd__", "len(self.state([1]))"),
        ("[__import__('functools').partial(lambda: seen.append(1) or len(seen))]", "self.state[0]()"),
        ("np.random.default_rng(1)", "self.state.integers(1000)"),
    ],
    ids=["property", "special method", "bound method", "partial", "random numbers"],
)
def test_state_that_is_not_a_plain_variable_is_found(state, result, tmp_path):
    body = f"    state = {state}\n    def map(self, *_): return b'%d' % ({result})"
    with pytest.raises(ValueError, match="keeps state"):
        local_output(Row("hides", body, "").load(tmp_path), tmp_path)


@pytest.mark.parametrize("title", STATEFUL)
def test_a_system_without_fork_gives_the_same_error(title, tmp_path, monkeypatch):
    expected = STATEFUL[title].local_error(tmp_path)
    monkeypatch.delattr("os.fork")
    monkeypatch.setattr("app.jobs.execution.forked_call.IS_POSIX", False)
    assert repr(STATEFUL[title].local_error(tmp_path)) == repr(expected)


def test_a_copy_that_hangs_is_ended():
    assert try_in_a_copy(lambda: [signal.pause()], limit_s=0.01) is None
