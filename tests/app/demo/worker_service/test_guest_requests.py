"""These tests check that a guest executes a demo's request at most once, its replies and its limits."""

import errno
from unittest.mock import Mock

import eventlet
import pytest
from eventlet.event import Event
from kazoo.exceptions import ConnectionLoss

from app.cluster.role_changes import Member
from app.consistency.engine.fencing import Epoch
from app.demo.worker_service import participation, remote_role
from app.demo.worker_service.invitations import TourService
from app.demo.worker_service.messages import LogEntry, Reply, Report, Request, RoleAssignment
from app.demo.worker_service.participation import Participation
from app.demo.worker_service.remote_role import LOG_BATCH_SIZE, RemoteRole
from app.errors import InDoubt, Refused, Unreachable
from app.zookeeper import client as zk, paths
from tests.conftest import eventually
from tests.protocol_fixtures import NEVER_S

pytestmark = pytest.mark.servers("simulated")

ROOT = paths.run("a-run")
MAILBOX = ROOT + paths.guest_requests("worker")
START = Request(incarnation="", do="start", part=RoleAssignment(kind="host"))


class Mailbox:
    """A guest whose role is a mock, and the demo's side of its mailbox.

    Attributes:
        answer: The mock that executes the requests.
        guest_client: The guest's client.
    """

    def __init__(self, place, folder, monkeypatch):
        self.client = place.client()
        self.guest_client = place.client()
        self.answer = Mock(return_value=Reply())
        monkeypatch.setattr(participation, "OWNERLESS_S", NEVER_S)  # its recheck would hide a missed wake-up
        role = Mock(answer=self.answer, log=[], state=dict)
        monkeypatch.setattr(participation, "RemoteRole", Mock(return_value=role))
        report = ROOT + paths.guest_report("worker")
        for path in (MAILBOX, ROOT + paths.OWNER, report.rpartition("/")[0]):
            self.client.ensure_path(path)
        self.guest = place.started(
            Participation(self.guest_client, "worker", "a-run", place.hosts, folder, Mock())
        )
        eventually(lambda: self.client.exists(report))
        self.report = Report.from_bytes(self.client.get(report)[0])

    def request(self, do="submit", incarnation=None):
        return Request(incarnation=incarnation or self.report.incarnation, do=do).to_bytes()

    def send(self, **fields):
        """Put a request into the mailbox, and return its path."""
        return self.client.create(f"{MAILBOX}/request-", self.request(**fields), sequence=True)

    def ask(self, **fields):
        """Send a request, and return the reply."""
        path = self.send(**fields)
        eventually(lambda: self.client.exists(path).version, timeout_s=10, what="the guest has replied")
        return Reply.from_bytes(self.client.get(path)[0])

    def send_slow(self):
        """Send a request, and wait until it runs. Return its path, and an event that takes its reply."""
        finish = Event()
        self.answer.side_effect = lambda _: finish.wait()
        path = self.send()
        eventually(lambda: self.answer.called)
        self.answer.side_effect = None
        return path, finish

    def lose_first(self, method):
        """Make the guest's next call of this method in the mailbox fail, as if its connection had broken."""
        real = getattr(self.guest_client, method)
        errors = [ConnectionLoss()]

        def fail_once(path, *arguments, **options):
            if errors and path.startswith(f"{MAILBOX}/"):
                raise errors.pop()
            return real(path, *arguments, **options)

        setattr(self.guest_client, method, fail_once)


@pytest.fixture
def mailbox(place, tmp_path, monkeypatch):
    return Mailbox(place, tmp_path, monkeypatch)


def test_a_request_from_before_a_restart_is_in_doubt_and_is_not_executed(mailbox):
    assert mailbox.ask(incarnation="earlier").error == "InDoubt"
    assert not mailbox.answer.called


def test_a_slow_request_is_not_executed_again_when_another_arrives(mailbox):
    mailbox.send_slow()
    mailbox.ask(do="cut")
    assert [call.args[0].do for call in mailbox.answer.call_args_list] == ["submit", "cut"]


def test_a_withdrawn_request_is_not_executed(mailbox):
    withdrawn = mailbox.client.transaction()
    withdrawn.create(f"{MAILBOX}/withdrawn", mailbox.request())
    withdrawn.set_data(f"{MAILBOX}/withdrawn", mailbox.request())
    zk.commit(withdrawn, zk.Deadline(20))
    eventlet.sleep(1)
    assert not mailbox.answer.called


def test_a_late_reply_does_not_overwrite_a_withdrawal(mailbox):
    path, finish = mailbox.send_slow()
    mailbox.client.set(path, b"withdrawn")
    finish.send(Reply())
    eventlet.sleep(1)
    assert mailbox.client.get(path)[0] == b"withdrawn"


@pytest.mark.parametrize("method", ["get_async", "set_async"], ids=["reading", "replying"])
def test_a_request_is_executed_once_and_answered_although_the_connection_breaks(mailbox, method):
    mailbox.lose_first(method)
    assert mailbox.ask().error is None
    assert mailbox.answer.call_count == 1


@pytest.mark.parametrize("error", [ConnectionLoss(), OSError(errno.EIO, "injected")], ids=["zk", "disk"])
def test_a_request_that_fails_midway_is_in_doubt(mailbox, error):
    mailbox.answer.side_effect = error
    assert mailbox.ask().error == "InDoubt"


def test_a_reply_that_exceeds_a_znode_is_replaced_by_a_refusal(mailbox):
    """Sending it would break the worker's main connection."""
    mailbox.answer.return_value = Reply(payload=bytes(zk.MAX_ZNODE_BYTES))
    assert mailbox.ask(do="read").error == "Refused"


@pytest.mark.parametrize("do", ["submit", "crash"])
def test_the_reply_to_a_change_carries_a_newer_report(mailbox, do):
    assert mailbox.ask(do=do).report.number > mailbox.report.number


def test_stopping_a_guest_ends_its_running_requests(mailbox):
    path, finish = mailbox.send_slow()
    mailbox.guest.stop()
    finish.send(Reply())
    eventlet.sleep(1)
    assert mailbox.client.exists(path).version == 0


@pytest.fixture
def actor(monkeypatch):
    """Return the mock that a guest's role gets as its actor."""
    actor = Mock()
    monkeypatch.setattr(remote_role, "Actor", Mock(return_value=actor))
    return actor


@pytest.fixture
def role(ensemble, tmp_path):
    return RemoteRole("worker", ensemble.hosts, ROOT, tmp_path, Mock())


def test_a_start_command_that_is_repeated_meanwhile_opens_no_second_session(role, actor):
    actor.start.side_effect = lambda: eventlet.sleep(1)
    for thread in [eventlet.spawn(role.answer, START) for _ in range(2)]:
        thread.wait()
    assert actor.start.call_count == 1


def test_a_failed_start_closes_the_actors_link(role, actor):
    actor.start.side_effect = Unreachable("no server responded")
    with pytest.raises(Unreachable):
        role.answer(START)
    assert actor.close.called


# --- limits ---------------------------------------------------------------------------------------------


def send_hanging(mailbox, count):
    """Send requests that never end, and give the guest time to start them."""
    mailbox.answer.side_effect = lambda request: Event().wait() if request.do == "submit" else Reply()
    for _ in range(count):
        mailbox.send()
    eventlet.sleep(1)


def log_entries(count):
    return [LogEntry(at_ns=number) for number in range(count)]


def test_a_guest_runs_a_limited_number_of_requests_at_once(mailbox):
    send_hanging(mailbox, participation._MAX_CONCURRENT_REQUESTS + 1)
    assert mailbox.answer.call_count == participation._MAX_CONCURRENT_REQUESTS


def test_a_command_does_not_wait_behind_the_requests_of_64_clients(mailbox):
    send_hanging(mailbox, 64)
    assert mailbox.ask(do="heal").error is None


def test_a_report_carries_only_the_end_of_a_long_log(mailbox):
    mailbox.guest._role.log = log = log_entries(5 + participation._TAIL)
    report = mailbox.ask().report
    assert (report.first, list(report.log)) == (5, log[5:])


def test_a_report_that_exceeds_a_znode_is_refused_before_it_is_sent(mailbox):
    """Sending it would break the worker's main connection."""
    mailbox.guest._role.state = lambda: {"rejected": "x" * zk.MAX_ZNODE_BYTES}
    with pytest.raises(Refused):
        mailbox.guest._report_bytes()


def test_a_shutdown_does_not_wait_for_a_guest_that_hangs(client, place, tmp_path):
    guests = TourService(client, "worker", place.hosts, tmp_path)
    guests._runs["a-run"] = Mock(stop=Event().wait)
    stopping = eventlet.spawn(guests.stop)
    eventually(lambda: stopping.dead)


def test_a_long_log_is_returned_in_batches(role):
    role.log = log_entries(2 * LOG_BATCH_SIZE)
    reply = role.answer(Request(incarnation="", do="log", since=1))
    assert list(reply.log) == role.log[1 : 1 + LOG_BATCH_SIZE]


def test_each_part_of_a_long_trace_fits_into_a_znode(role, monkeypatch):
    monkeypatch.setattr(remote_role, "export_events", lambda _: bytes(2 * zk.MAX_ZNODE_BYTES))
    role.answer(Request(incarnation="", do="record"))
    reply = role.answer(Request(incarnation="", do="trace"))
    assert reply.payload
    assert len(reply.to_bytes()) <= zk.MAX_ZNODE_BYTES


def test_a_guest_records_a_limited_number_of_trace_events(role):
    role.answer(Request(incarnation="", do="record"))
    assert role._tracer.max_events == remote_role._MAX_TRACE_EVENTS


def test_only_the_recent_primaries_of_a_member_accept_requests(role, actor):
    actor.roles = [member := Mock(spec=Member, backup=None)]
    role.answer(START)
    reads = []
    for number in range(remote_role._MAX_PRIMARIES + 1):
        member.primary = Mock(epoch=Epoch(number), read=Mock(return_value=b"a payload"))
        reads.append(Request(incarnation="", do="read", primary=role.state()["leads"].id))

    assert role.answer(reads[1]).payload == b"a payload"
    with pytest.raises(InDoubt):
        role.answer(reads[0])
