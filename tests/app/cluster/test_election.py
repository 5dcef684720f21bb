"""These tests check the election of primary and backup: seats (election znodes), epochs and fencing."""

import errno
from functools import partial
from unittest.mock import Mock, create_autospec

import eventlet
import pytest
from kazoo.exceptions import NoAuthError
from kazoo.protocol.states import KazooState
from kazoo.security import OPEN_ACL_UNSAFE

from app.cluster.election import Candidate, RoleCallbacks, create_election_znodes
from app.consistency.engine.fencing import NO_EPOCH, Epoch
from app.errors import InDoubt
from app.zookeeper import client as zk, paths
from tests.app.consistency.pair_participants import before_sending
from tests.conftest import STEADY_SESSION_S, eventually, listed, synced
from tests.protocol_fixtures import expire

pytestmark = pytest.mark.servers("any")

MADE = (*paths.ROOTS, paths.EPOCH)


class RecordingCandidate:
    """A candidate that only records the roles that it is given. Joining raises ``disk_error``."""

    disk_error = None

    def __init__(self, place, name, machine=""):
        self.name = name
        self.link = place.link()
        self.client = place.client(self.link, STEADY_SESSION_S)
        self.roles = []
        self.before = []
        self.leading = None
        roles = RoleCallbacks(
            self._lead,
            lambda epoch: self._note("backup", None),
            lambda epoch: self._note("join", None),
            lambda: self._note("stand by", None),
            lambda: self._note("pause", self.leading),
        )
        self.candidate = Candidate(self.client, name, roles, machine)
        place.started(self.candidate)

    def _lead(self, epoch, before):
        self.before.append(before)
        self._note("lead", epoch)

    def _note(self, role, leading):
        self.leading = leading
        self.roles.append(role)
        if role == "join" and self.disk_error:
            raise self.disk_error

    @property
    def role(self):
        return self.roles[-1] if self.roles else ""


class CandidateFactory:
    """Creates the candidates of one test, and accesses ZooKeeper through a client of its own."""

    def __init__(self, place):
        self.place = place
        self.observer = place.client()

    def start(self, name, machine=""):
        """Start a candidate, and return it once it has a seat."""
        candidate = RecordingCandidate(self.place, name, machine)
        eventually(lambda: candidate.candidate.seat, what=f"{name} has a seat")
        return candidate

    def leader(self):
        """Start the candidate "a", and return it once it leads."""
        a = self.start("a")
        eventually(lambda: a.role == "lead")
        return a

    def pair(self):
        """Start and return the leader "a" and its backup "b"."""
        a, b = self.start("a"), self.start("b")
        eventually(lambda: a.role == "lead" and b.role == "backup" and self.epoch().backup == "b")
        return a, b

    def who_led(self):
        """Return a stopped leader whose session is still alive, and the epoch that it left."""
        a = self.leader()
        a.candidate.stop()
        return a, self.epoch()

    def seats(self):
        return listed(self.observer, paths.ELECTION)

    def epoch(self):
        data, stat = zk.wait(synced(self.observer).get_async(paths.EPOCH), zk.Deadline(20))
        return Epoch.from_znode(data, stat.version)

    def write(self, path, data):
        zk.wait(self.observer.set_async(path, data), zk.Deadline(20))

    def delete(self, seat):
        zk.wait(self.observer.delete_async(f"{paths.ELECTION}/{seat}"), zk.Deadline(20))


@pytest.fixture
def candidates(place):
    """Return the test's factory for candidates."""
    return CandidateFactory(place)


def test_first_candidate_leads_and_second_becomes_backup_after_joining(candidates):
    a = candidates.leader()
    assert a.before[0] == NO_EPOCH
    b = candidates.start("b")
    c = candidates.start("c")
    eventually(lambda: b.role == "backup" and c.role == "stand by")
    assert b.roles.index("join") < b.roles.index("backup"), "copies first, then recorded"
    assert "join" not in c.roles
    epoch = candidates.epoch()
    assert (epoch.primary, epoch.backup) == ("a", "b")
    assert (epoch.primary_seat, epoch.backup_seat) == (a.candidate.seat, b.candidate.seat)


def test_backup_on_leaders_machine_is_replaced_once_another_has_copied(candidates, monkeypatch):
    a, b = candidates.start("a", "node-1"), candidates.start("b", "node-1")
    eventually(lambda: candidates.epoch().backup == "b")
    before = candidates.epoch()
    monkeypatch.setattr(RecordingCandidate, "disk_error", OSError("the disk is full"))
    c = candidates.start("c", "node-2")
    eventually(lambda: c.roles.count("join") > 1)
    assert candidates.epoch() == before
    monkeypatch.undo()
    eventually(lambda: c.role == "backup" and b.role == "stand by")
    assert (a.role, candidates.epoch().primary, candidates.epoch().backup) == ("lead", "a", "c")
    expire(a.client, candidates.place.hosts)
    eventually(lambda: candidates.epoch().primary == "c" and candidates.epoch().backup in ("a", "b"))


@pytest.mark.parametrize("code", ["ENOSPC", "EROFS", "EIO", "EACCES", "none"])
def test_candidate_whose_disk_fails_lets_the_next_become_the_backup(candidates, monkeypatch, code):
    monkeypatch.setattr("app.cluster.election._ERROR_PAUSE_S", 0.05)
    a, b = candidates.pair()
    failing, healthy = candidates.start("c"), candidates.start("d")
    failing.disk_error = OSError(getattr(errno, code, None), "the disk fails")
    expire(b.client, candidates.place.hosts)
    eventually(lambda: healthy.role == "backup", what="the healthy candidate is the backup")
    assert "join" in failing.roles
    assert (a.role, candidates.epoch().backup) == ("lead", "d")


def test_backup_takes_over_and_old_primary_rejoins_last(candidates):
    a, b, c = (candidates.start(name) for name in "abc")
    eventually(lambda: candidates.epoch().backup == "b")
    ended = candidates.epoch()
    expire(a.client, candidates.place.hosts)
    eventually(lambda: b.role == "lead" and c.role == "backup" and a.role == "stand by")
    assert b.before[-1] == ended, "and knows which epoch it ended, whatever came after"
    assert candidates.epoch().number > ended.number
    # It stands by before it takes its new seat.
    eventually(lambda: len(candidates.seats()) == 3, what="the old primary has a seat again")


def test_second_seat_of_a_session_is_released_and_blocks_nobody(candidates):
    """A create that got no reply may be applied after its candidate has taken another seat."""
    a, b = candidates.pair()
    prefix = f"{paths.ELECTION}/b~late~"
    late = zk.wait(b.client.create_async(prefix, b"", ephemeral=True, sequence=True), zk.Deadline(20))
    c = candidates.start("c")
    eventually(lambda: late.rsplit("/", 1)[1] not in candidates.seats())
    expire(a.client, candidates.place.hosts)
    eventually(lambda: candidates.epoch().primary == "b" and candidates.epoch().backup == "c")
    assert c.candidate.seat in candidates.seats()


@pytest.mark.parametrize("changed", ["its own seat is gone", "the backup's seat is gone", "another leads"])
def test_epoch_change_fails_if_a_seat_or_the_epoch_has_changed(candidates, changed):
    """kazoo silently opens a new session, and a deposed process would act on it."""
    a, seen = candidates.who_led()
    wanted, backup_seat = seen.led_by("a", a.candidate.seat), None
    if changed == "its own seat is gone":
        candidates.delete(a.candidate.seat)
    elif changed == "the backup's seat is gone":
        wanted, backup_seat = seen.backed_up_by("b", "b~gone~0000000009"), "b~gone~0000000009"
    else:
        candidates.write(paths.EPOCH, seen.led_by("other", "other~seat").to_bytes())
    now = candidates.epoch()
    with pytest.raises(zk.TransactionFailed):
        a.candidate._replace_epoch(seen, wanted, zk.Deadline(20), also_alive=backup_seat)
    assert candidates.epoch() == now


@pytest.mark.parametrize("said", [b"0", b"ready", b"\xff", b"", b"9" * 5000])
def test_candidate_not_ready_for_this_epoch_is_not_made_backup(candidates, said):
    a = candidates.leader()
    path = f"{paths.ELECTION}/b~by-hand~"
    seat = zk.wait(
        candidates.observer.create_async(path, b"", ephemeral=True, sequence=True), zk.Deadline(20)
    )
    looks = len(a.roles)
    candidates.write(seat, said)
    eventually(lambda: len(a.roles) > looks, what="a has looked")
    eventlet.sleep(0.05)
    assert candidates.epoch().backup is None
    candidates.write(seat, str(candidates.epoch().number).encode())
    eventually(lambda: candidates.epoch().backup == "b")


def test_no_backup_is_recorded_before_the_primary_has_recovered(candidates):
    """The backup's ACK would count for a payload that is not on the primary's own disk."""
    a = candidates.leader()
    note, a._note = a._note, Mock(side_effect=InDoubt("some is undecided"))
    b = candidates.start("b")
    seat = f"{paths.ELECTION}/{b.candidate.seat}"
    eventually(lambda: zk.get(synced(a.client), seat, zk.Deadline(20))[1].version, what="b is ready")
    attempts = a._note.call_count
    eventually(lambda: "join" in b.roles and a._note.call_count > attempts + 2)
    assert candidates.epoch().backup is None
    a._note = note
    eventually(lambda: candidates.epoch().backup == "b")


def test_seat_is_kept_when_the_reply_to_its_create_is_lost(candidates):
    link = candidates.place.link()
    client = candidates.place.client(link, STEADY_SESSION_S)
    create_async = client.create_async

    def cut_first(*args, **options):
        client.create_async = create_async
        link.cut(requests=False)
        return create_async(*args, **options)

    client.create_async = cut_first
    roles = Mock()
    candidate = candidates.place.started(Candidate(client, "a", roles))
    eventually(candidates.seats, what="the seat is there")
    assert candidate.seat is None, "but nobody said so"
    link.down()
    link.heal()
    eventually(lambda: roles.lead.called)
    assert candidates.seats() == [candidate.seat]


def test_epoch_change_with_a_lost_reply_is_found_on_the_next_check(candidates):
    a, b = candidates.pair()
    ended = candidates.epoch()
    with before_sending(b.client, paths.EPOCH, partial(b.link.cut, requests=False)):
        expire(a.client, candidates.place.hosts)
        eventually(lambda: candidates.epoch().primary == "b", what="the change was carried out")
    assert b.role == "backup", "and nobody said so"
    b.link.down()
    b.link.heal()
    eventually(lambda: b.role == "lead")
    assert b.before[-1] == ended
    eventually(lambda: candidates.epoch().backup == "a")
    assert candidates.epoch().number == ended.number + 2, "raised once, then a backup was recorded"


def test_disconnected_leader_pauses_and_resumes_in_the_same_session(candidates):
    a = candidates.leader()
    seat, epoch = a.candidate.seat, candidates.epoch()
    a.link.down()
    eventually(lambda: a.role == "pause")
    # A starting worker would make this call, which changes nothing.
    create_election_znodes(candidates.observer, zk.Deadline(20))
    a.link.heal()
    eventually(lambda: a.role == "lead")
    create_election_znodes(candidates.observer, zk.Deadline(20))  # nor does a worker that starts later
    assert (a.candidate.seat, candidates.epoch()) == (seat, epoch)


def test_seat_is_cleared_on_session_loss_until_the_next_check(candidates):
    a = candidates.start("a")
    seat = eventually(lambda: a.role == "lead" and a.candidate.seat)
    a.candidate._on_state(KazooState.LOST)
    assert a.candidate.seat is None
    a.candidate._reconciler.wake()
    eventually(lambda: a.candidate.seat == seat, what="the session lives after all, and so does its seat")


def test_deleted_seat_is_taken_again(candidates):
    a, b = candidates.pair()
    candidates.delete(a.candidate.seat)
    eventually(lambda: b.role == "lead" and a.role == "backup")
    assert len(candidates.seats()) == 2


def test_missing_epoch_znode_causes_no_busy_loop(candidates, monkeypatch):
    look = create_autospec(Candidate._read_election, side_effect=Candidate._read_election)
    monkeypatch.setattr(Candidate, "_read_election", look)
    zk.wait(candidates.observer.delete_async(paths.EPOCH), zk.Deadline(20))
    a = candidates.start("a")
    eventlet.sleep(0.3)
    assert 0 < look.call_count < 10
    create_election_znodes(candidates.observer, zk.Deadline(20))
    a.candidate._reconciler.wake()  # outside tests, a periodic recheck does this within seconds
    eventually(lambda: a.role == "lead")


@pytest.mark.slow
@pytest.mark.servers("real")
def test_zk_auth_protects_root_znodes_created_without_a_login(place, monkeypatch, caplog):
    stranger = place.client()  # the existing znodes were created without a login
    monkeypatch.setenv("ZK_AUTH", "app:secret")
    ours = place.client()
    create_election_znodes(ours, zk.Deadline(20))
    try:
        attempts = [partial(stranger.create, "/mine"), partial(stranger.set_acls, "/", OPEN_ACL_UNSAFE)]
        for path in MADE:
            attempts += [partial(stranger.delete, path), partial(stranger.set, path, b"mine")]
        for attempt in attempts:
            with pytest.raises(NoAuthError):
                attempt()
        assert "epoch" in stranger.get_children("/"), "what there is, everybody may know"
        assert caplog.messages == []

        monkeypatch.setenv("ZK_AUTH", "another:secret")
        create_election_znodes(place.client(), zk.Deadline(20))  # continues, and logs what it can't fix
        assert caplog.messages[0].startswith("/ belongs to another login")
    finally:
        for path in ("/", *MADE):
            ours.set_acls(path, OPEN_ACL_UNSAFE)


def test_each_epoch_has_one_leader_while_sessions_expire(candidates):
    """Sessions expire one after another. Every epoch has one primary, and epoch numbers only grow."""
    started = [candidates.start(name) for name in "abc"]
    seen = {}
    for round_ in range(5):
        epoch = eventually(lambda: (found := candidates.epoch()).backup and found)
        in_force = [
            candidate.name
            for candidate in started
            if candidate.leading and candidate.leading.number == epoch.number
        ]
        assert in_force in ([], [epoch.primary])
        assert seen.setdefault(epoch.number, (epoch.primary, epoch.backup)) == (epoch.primary, epoch.backup)
        assert epoch.number == max(seen)
        lost = epoch.primary if round_ % 2 else epoch.backup
        expire(
            next(candidate.client for candidate in started if candidate.name == lost), candidates.place.hosts
        )
        eventually(lambda: candidates.epoch().number > max(seen))
    eventually(lambda: sorted(candidate.role for candidate in started) == ["backup", "lead", "stand by"])


@pytest.mark.parametrize("name", ["0", "junk", "z~forged~0000000000", "a~forged~0000000000"])
def test_seat_without_a_session_blocks_nobody(candidates, name):
    zk.wait(candidates.observer.create_async(f"{paths.ELECTION}/{name}", b""), zk.Deadline(20))
    assert candidates.pair()


@pytest.mark.parametrize("deleted", ["the line", "the epoch", "the epoch, and put back as it was"])
def test_deleted_election_state_is_recreated_with_a_higher_epoch(candidates, deleted):
    """A primary that missed the deletion checks its old znode version, which must never recur."""
    for name in "abc":
        candidates.start(name)
    eventually(lambda: candidates.epoch().backup is not None)
    ended = candidates.epoch()
    transaction = candidates.observer.transaction()
    if deleted == "the line":
        for seat in candidates.seats():
            transaction.delete(f"{paths.ELECTION}/{seat}")
        transaction.delete(paths.ELECTION)
    else:
        transaction.delete(paths.EPOCH)
    if deleted == "the epoch, and put back as it was":
        transaction.create(paths.EPOCH, ended.to_bytes())  # its number is above the new znode's version
    zk.commit(transaction, zk.Deadline(20))  # atomically: a candidate that loses its seat takes another

    def goes_on():
        stat = zk.wait(candidates.observer.exists_async(paths.EPOCH), zk.Deadline(20))
        if stat is None or stat.version == 0:
            return False
        return candidates.epoch().number > ended.number and candidates.epoch().backup

    eventually(goes_on)
    assert candidates.epoch().znode_version > ended.znode_version


@pytest.mark.parametrize("forged", [b"", b"[" * 200_000, b'{"number":4611686018427387903}'])
def test_forged_epoch_is_replaced_by_one_above_all_real_epochs(candidates, forged):
    a, b = candidates.pair()
    valid_epoch = candidates.epoch()
    candidates.write(paths.EPOCH, forged)
    eventually(lambda: a.leading and a.leading.number > valid_epoch.number and b.role == "backup")
    assert candidates.epoch().primary == "a"
