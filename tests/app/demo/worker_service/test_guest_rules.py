"""These tests check the messages between a demo and its guests, and how a demo treats a lost pod."""

import random
import time

import eventlet
import pytest

from app import errors
from app.checker.demo_checks import _replicas_down, judge_copies
from app.checker.history import FaultEvent, History, Operation, Recorder
from app.checker.operation_descriptions import natural_sort_key
from app.demo.nemesis import InjectionPoints, NemesisSchedule, nemesis
from app.demo.participants import Participant
from app.demo.worker_service.messages import LogEntry, PrimaryStatus, Reply, Report, Request, RoleAssignment
from app.errors import AppError, InDoubt, Malformed, Unreachable
from app.harness.faults import PARTICIPANT_FAULTS, AllowedFaults

ENDINGS = [kind for kind in vars(errors).values() if isinstance(kind, type) and issubclass(kind, AppError)]


@pytest.mark.parametrize("kind", ENDINGS)
def test_every_error_keeps_its_type_and_message_in_a_reply(kind):
    crossed = Reply.from_bytes(Reply.from_error(kind("what went wrong")).to_bytes())
    with pytest.raises(kind, match="what went wrong") as raised:
        crossed.raise_if_error("job-1")
    assert type(raised.value) is kind
    if isinstance(raised.value, InDoubt):
        assert raised.value.ask_again == "job-1"


@pytest.mark.parametrize("name", ["SystemExit", "Sequence", "__builtins__", "nothing"])
def test_an_unknown_error_name_is_in_doubt(name):
    with pytest.raises(InDoubt):
        Reply(error=name, message="?").raise_if_error("job-1")


@pytest.mark.parametrize(
    "message",
    [
        Report(incarnation="a", machine="m", number=3, leads=PrimaryStatus(id=1, number=4, name="w"),
               log=(LogEntry(at_ns=5),)),
        Request(incarnation="a", do="submit", job_id="job", payload=bytes(range(256))),
        Request(incarnation="a", do="start", part=RoleAssignment(kind="host", index=5)),
    ],
    ids=["a report", "a payload", "a part"],
)  # fmt: skip
def test_messages_round_trip(message):
    assert type(message).from_bytes(message.to_bytes()) == message


def test_a_report_keeps_the_format_of_release_10_1():
    data = b'{"incarnation":"a","machine":"m","copy_mzxid":5,"leads":{"id":1,"number":4},"backs_up":3}'
    assert Report.from_bytes(data).to_bytes() == data


@pytest.mark.parametrize(
    "data",
    [
        b"",
        b"null",
        b'{"life": "a", "do": "rm"}',
        b'{"life": "a", "do": "load", "job_id": "../etc"}',
        b'{"life": "a", "do": "load", "digest": "../../etc/passwd"}',
        b'{"life": "a", "do": "slow", "delay_s": 1e9}',
        b'{"life": "a", "do": "start", "part": {"kind": "root"}}',
    ],
)
def test_an_invalid_request_is_malformed(data):
    with pytest.raises(Malformed):
        Request.from_bytes(data)


def test_workers_sort_by_number():
    names = ["worker-10", "worker-2", "zk", "worker-1", "worker"]
    assert sorted(names, key=natural_sort_key) == ["worker", "worker-1", "worker-2", "worker-10", "zk"]


def test_only_copies_of_pods_present_at_the_end_must_converge():
    write = Operation("master", "write", "k", 2, 10, 11, "ok", (2, ""))
    reads = [Operation(name, "read", "k", value, at, at, "ok", (value, "")) for name, value, at in
             (("worker-1", 2, 20), ("worker-1", 2, 21), ("worker-2", 1, 5))]  # fmt: skip
    first = Operation("setup", "write", "k", 1, 1, 2, "ok", (1, ""))
    gone = History.of([first, write, *reads, FaultEvent("gone", "worker-2", 6)])
    assert judge_copies(gone).sentence.endswith("lost (2 updates, 1 fault)")
    back = History.of(
        [first, write, *reads, FaultEvent("gone", "worker-2", 6), FaultEvent("back", "worker-2", 7)]
    )
    assert judge_copies(back).outcome == "violated"


def test_hosts_that_are_gone_count_as_down():
    faults = [
        FaultEvent("crash", "a", 1),
        FaultEvent("gone", "b", 2),
        FaultEvent("restart", "a", 3),
        FaultEvent("back", "b", 4),
    ]
    assert max(_replicas_down(History.of(faults))) == 2


class NoOpBody:
    """A participant's body whose methods do nothing."""

    hosts, connected, session, roles = "", True, None, ()

    def __getattr__(self, name):
        return lambda *args: None


def allowed_faults(number, of):
    return AllowedFaults(PARTICIPANT_FAULTS, len(of), number, (0.001, 0.002), (0.001, 0.01))


@pytest.mark.servers("simulated")  # in virtual time, the loop always ends within the first turn
@pytest.mark.usefixtures("ensemble")
def test_the_nemesis_skips_lost_participants_and_counts_them_as_down():
    recorder = Recorder()
    participants = [Participant(name, NoOpBody(), recorder, print) for name in "abc"]
    participants[0].lost()
    most = 0
    turns = NemesisSchedule(1, time.monotonic())
    with nemesis(
        participants,
        allowed_faults(2, of=participants),
        None,
        random.Random(1),
        recorder,
        InjectionPoints(),
        turns,
    ):
        for _ in range(200):
            eventlet.sleep(0.001)
            most = max(most, sum(participant.state != "up" for participant in participants))
    assert most == 2
    assert [participant.state for participant in participants] == ["gone", "up", "up"]
    assert {fault.value for fault in recorder.history().faults if fault.op != "gone"} == {"b", "c"}


def test_a_failed_heal_does_not_hide_the_original_exception():
    """Otherwise a run that has lost ZooKeeper would wait for it again, and Ctrl-C would be ignored."""

    class UnreachableBody(NoOpBody):
        def heal(self):
            raise Unreachable("nobody answers")

    broken = Participant("a", UnreachableBody(), Recorder(), print)

    def interrupted_load():
        powers, turns = allowed_faults(0, of=[broken]), NemesisSchedule(1, time.monotonic())
        with nemesis([broken], powers, None, random.Random(1), Recorder(), InjectionPoints(), turns):
            broken.cut()
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        interrupted_load()
    assert broken.state == "cut"
