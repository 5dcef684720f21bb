"""These tests check the configuration's pure rules: validation, ordering and unanswered writes."""

import json
import random
from contextlib import suppress
from dataclasses import dataclass, field
from types import SimpleNamespace

import pytest
from hypothesis import given, strategies as st
from kazoo import exceptions
from kazoo.handlers.eventlet import TimeoutError as HandlerTimeout

from app.consistency.eventual import INITIAL, Copy, encoded, has_happened, merged, newer, parse, publish
from app.errors import InDoubt, Malformed, Refused
from app.zookeeper import client as zk

# Numbers that every JSON library preserves, and text that can be encoded as UTF-8.
WORDS = st.text(st.characters(codec="utf-8"), max_size=8)
PLAIN = st.none() | st.booleans() | st.integers(-(2**53), 2**53) | WORDS
JSON = st.recursive(
    PLAIN, lambda inner: st.lists(inner, max_size=3) | st.dictionaries(WORDS, inner, max_size=3)
)
SIZES = st.integers(1, 1_000_000)
CONFIGURATIONS = st.dictionaries(WORDS, JSON, max_size=4).flatmap(
    lambda others: SIZES.map(lambda size: {**others, "chunk_size": size})
)

# Every exception with which kazoo reports a missing reply.
UNANSWERED = (
    exceptions.ConnectionLoss,
    exceptions.SessionExpiredError,
    exceptions.ConnectionClosedError,
    exceptions.OperationTimeoutError,
    exceptions.SystemErrorException,
    HandlerTimeout,
)

MALFORMED = {
    "nothing": b"",
    "cut off": b'{"chunk_size": 1',
    "more than JSON": b'{"chunk_size": 1} x',
    "not UTF-8": b'{"chunk_size": 1, "x": "\xff"}',
    "a list": b"[1]",
    "deeply nested": b'{"chunk_size": 1, "x": ' + b"[" * 50_000 + b"]" * 50_000 + b"}",
    "an endless number": b'{"chunk_size": 1, "x": ' + b"9" * 5000 + b"}",
}
OUT_OF_RANGE = ("0", "-1", "1000001", "true", "1.0", '"1024"', "null", "[]", "9" * 5000, "NaN")


@pytest.mark.parametrize("data", MALFORMED.values(), ids=MALFORMED)
def test_malformed_data_is_rejected_with_a_one_line_reason(data):
    with pytest.raises(Malformed, match=r"^invalid configuration: [^\n]+\Z"):
        parse(data)


@pytest.mark.parametrize("size", OUT_OF_RANGE, ids=lambda size: size[:8])
def test_chunk_size_must_be_an_integer_in_range(size):
    with pytest.raises(Malformed):
        parse(f'{{"chunk_size": {size}}}'.encode())


def test_the_range_is_inclusive_and_the_error_names_the_key():
    for size in (1, 1_000_000):
        assert parse(json.dumps({"chunk_size": size}).encode()) == {"chunk_size": size}
    for data in (b"{}", b'{"chunk_size": 0}'):
        with pytest.raises(Malformed, match="chunk_size"):
            parse(data)


@given(CONFIGURATIONS)
def test_unknown_keys_are_kept(value):
    assert parse(encoded(value)) == value
    assert parse(json.dumps(value).encode()) == value


@pytest.mark.parametrize("name", ["model_config", "__class__", "self", "data", "", "copy"])
def test_no_key_collides_with_the_schemas_own_attributes(name):
    assert parse(encoded({"chunk_size": 1, name: "x"}))[name] == "x"


@given(CONFIGURATIONS, st.dictionaries(WORDS, JSON, max_size=3))
def test_merging_a_change_keeps_the_other_keys(current, change):
    before = dict(current)
    assert merged(current, change) == {**before, **change}
    assert current == before


@given(st.lists(st.integers(-1, 50)))
def test_a_copy_never_goes_back_to_an_older_version(zxids):
    held = Copy()
    for zxid in zxids:
        offered = Copy(zxid, {"chunk_size": 1})
        after = newer(held, offered)
        assert after in (held, offered)
        assert after.mzxid == max(held.mzxid, zxid)
        if zxid == held.mzxid:
            assert after is held
        held = after
    assert held.mzxid == max([-1, *zxids])


@pytest.mark.parametrize(
    "value",
    [{}, {"chunk_size": 0}, {"chunk_size": "1"}, {"chunk_size": True}]
    + [{"chunk_size": 1, "x": odd} for odd in (float("nan"), float("inf"), "\ud800", 10**5000)],
    ids=["nothing", "zero", "text", "true", "nan", "inf", "half a letter", "a huge number"],
)
def test_a_value_that_cannot_be_parsed_back_is_not_encoded(value):
    with pytest.raises(Malformed, match=r"^invalid configuration: [^\n]+\Z"):
        encoded(value)


def test_a_configuration_over_a_znodes_limit_is_refused_before_it_is_sent():
    with pytest.raises(Refused, match="nothing was written"):
        encoded({"chunk_size": 1, "x": "a" * zk.MAX_ZNODE_BYTES})


def test_the_outcome_of_a_first_write_is_known():
    assert has_happened(-1, b"ours", -1, b"") is False
    assert has_happened(-1, b"ours", 0, b"ours") is True


@given(st.integers(0, 6), st.randoms(use_true_random=False))
def test_the_inferred_outcome_of_an_unanswered_write_is_never_wrong(steps, choose):
    """Unlike a real client, the model knows whether the write in flight was applied."""
    store = _ConfigZnode()
    ours, sent = encoded({"chunk_size": 2}), store.version
    happened = False
    for _ in range(steps):
        if choose.random() < 0.5:
            store.rival()
        elif not happened:
            happened = store.set(ours, sent)
        inferred = has_happened(sent, ours, store.version, store.data)
        assert inferred in (None, happened)
        if inferred is None:
            assert store.version > sent + 1  # unknown only if the version can't decide it


@dataclass
class _ConfigZnode:
    """An in-memory configuration znode, to which rival clients can publish."""

    data: bytes = b'{"chunk_size": 1}'
    version: int = 0
    mzxid: int = 100
    writes: list[bytes] = field(default_factory=list)

    def set(self, data, version):
        if version != self.version:
            return False
        self.data, self.version, self.mzxid = data, self.version + 1, self.mzxid + 1
        self.writes.append(data)
        return True

    def rival(self):
        self.set(encoded({**parse(self.data), "theirs": self.version}), self.version)


class _UnreliableClient:
    """A fake client for publish() that loses or delays writes and loses replies."""

    connected = True

    def __init__(self, store, choose):
        self._store = store
        self._choose = choose
        self._late = []
        self.ours = []  # the zxid of each of our writes that was carried out

    def get_async(self, path, watch=None):
        del path, watch
        self._meanwhile()
        if self._choose.random() < 0.1:
            return _AsyncResult(exceptions.ConnectionLoss())
        return _AsyncResult((self._store.data, self._stat()))

    def set_async(self, path, data, version):
        del path
        self._meanwhile()
        fate = self._choose.choice(("answered", "answered", "answer lost", "late", "lost"))
        if fate == "late":
            self._late.append((data, version))
        if fate in ("late", "lost"):
            return _AsyncResult(exceptions.ConnectionLoss())
        applied = self._arrive(data, version)
        if fate == "answer lost":
            return _AsyncResult(exceptions.ConnectionLoss())
        return _AsyncResult(self._stat() if applied else exceptions.BadVersionError())

    def _meanwhile(self):
        while self._late and self._choose.random() < 0.5:
            self._arrive(*self._late.pop(0))
        while self._choose.random() < 0.3:
            self._store.rival()

    def all_arrives(self):
        for late in self._late:
            self._arrive(*late)

    def _arrive(self, data, version):
        applied = self._store.set(data, version)
        if applied:
            self.ours.append(self._store.mzxid)
        return applied

    def _stat(self):
        return SimpleNamespace(version=self._store.version, mzxid=self._store.mzxid)


@dataclass
class _AsyncResult:
    """An already completed result of an asynchronous kazoo call."""

    value: object

    def get(self, timeout):
        del timeout
        if isinstance(self.value, Exception):
            raise self.value
        return self.value


@given(st.integers(0, 2**32))
def test_a_change_is_applied_at_most_once_despite_loss_and_delay(seed):
    store = _ConfigZnode()
    client = _UnreliableClient(store, random.Random(seed))
    published = None
    with suppress(InDoubt):
        published = publish(client, {"ours": "x"})
    client.all_arrives()
    if published is None:
        assert len(client.ours) <= 1
        return
    assert client.ours == [published.mzxid]
    end = parse(store.data)
    assert end["ours"] == "x"
    # Nobody's last change is lost either.
    rivals = [write for write in store.writes if parse(write).get("theirs") is not None]
    assert not rivals or end["theirs"] == max(int(str(parse(write)["theirs"])) for write in rivals)


# A replacement for random.Random: every write arrives and is answered, and no rival publishes.
ALL_IS_WELL = SimpleNamespace(random=lambda: 1.0, choice=lambda fates: "answered")


def test_a_lost_and_overtaken_write_does_not_put_the_retry_in_doubt():
    store = _ConfigZnode()
    client = _UnreliableClient(store, ALL_IS_WELL)
    endings, answered = iter(("lost", "beaten", "done")), client.set_async

    def set_async(path, data, version):
        ending = next(endings)
        if ending != "done":
            store.rival()
        return (
            _AsyncResult(exceptions.ConnectionLoss()) if ending == "lost" else answered(path, data, version)
        )

    client.set_async = set_async
    assert client.ours == [publish(client, {"ours": "x"}).mzxid]


@pytest.mark.parametrize("lost", UNANSWERED)
def test_an_unsent_change_is_refused_and_an_unanswered_one_is_in_doubt(lost):
    client = _UnreliableClient(_ConfigZnode(), random.Random(0))
    answers = {"get": _AsyncResult(lost()), "set": _AsyncResult(lost())}
    client.get_async = lambda path, watch=None: answers["get"]
    client.set_async = lambda path, data, version: answers["set"]
    with pytest.raises(Refused, match="not published"):
        publish(client, {"ours": "x"}, timeout_s=0.05)
    answers["get"] = _AsyncResult((b'{"chunk_size": 1}', SimpleNamespace(version=0, mzxid=1)))
    with pytest.raises(InDoubt, match="unknown whether") as doubt:
        publish(client, {"ours": "x"}, timeout_s=0.05)
    assert doubt.value.ask_again == {"ours": "x"}


def test_a_malformed_configuration_is_replaced_by_the_next_publisher():
    store = _ConfigZnode(data=b"__import__('os').abort()")
    publish(_UnreliableClient(store, ALL_IS_WELL), {"x": 1})
    assert parse(store.data) == {**INITIAL, "x": 1}
