"""Who leads and who backs up, on three real servers: seats, epochs, and what fences them."""

from functools import partial
from unittest.mock import Mock, create_autospec

import eventlet
import pytest
from kazoo.exceptions import NoAuthError
from kazoo.protocol.states import KazooState
from kazoo.security import OPEN_ACL_UNSAFE

from app.cluster.election import Candidate, Roles, prepare
from app.consistency.engine.fencing import NO_EPOCH, Epoch
from app.errors import InDoubt
from app.zookeeper import client as zk, paths
from tests.conftest import STEADY_SESSION_S, eventually, listed, synced
from tests.integration.conftest import expire
from tests.integration.pair_cast import when_sent
from tests.integration.simulated import on_real_servers

MADE = (*paths.ROOTS, paths.EPOCH)


class Stander:
    """A candidate that only notes which part it was given. Where a disk is full, it can't join."""

    is_full = False

    def __init__(self, place, name, machine=""):
        self.name = name
        self.link = place.link()
        self.client = place.client(self.link, STEADY_SESSION_S)
        self.parts = []
        self.before = []
        self.leading = None
        roles = Roles(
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

    def _note(self, part, leading):
        self.leading = leading
        self.parts.append(part)
        if part == "join" and self.is_full:
            raise OSError("the disk is full")

    @property
    def part(self):
        return self.parts[-1] if self.parts else ""


class Stands:
    def __init__(self, place):
        self.place = place
        self.eyes = place.client()

    def stander(self, name, machine=""):
        stander = Stander(self.place, name, machine)
        eventually(lambda: stander.candidate.seat, what=f"{name} has a seat")
        return stander

    def leader(self):
        """Of this name, "a"."""
        a = self.stander("a")
        eventually(lambda: a.part == "lead")
        return a

    def pair(self):
        """A leader "a", and "b", which backs it up."""
        a, b = self.stander("a"), self.stander("b")
        eventually(lambda: a.part == "lead" and b.part == "backup" and self.epoch().backup == "b")
        return a, b

    def who_led(self):
        """A leader that has stopped, though its session lives; and the epoch that it leaves."""
        a = self.leader()
        a.candidate.stop()
        return a, self.epoch()

    def seats(self):
        return listed(self.eyes, paths.ELECTION)

    def epoch(self):
        data, stat = zk.wait(synced(self.eyes).get_async(paths.EPOCH), zk.Deadline(20))
        return Epoch.from_znode(data, stat.version)

    def write(self, path, data):
        zk.wait(self.eyes.set_async(path, data), zk.Deadline(20))

    def delete(self, seat):
        zk.wait(self.eyes.delete_async(f"{paths.ELECTION}/{seat}"), zk.Deadline(20))


@pytest.fixture
def stands(place):
    return Stands(place)


def test_the_first_in_line_leads_and_the_next_backs_it_up_once_it_has_joined(stands):
    a = stands.leader()
    assert a.before[0] == NO_EPOCH
    b = stands.stander("b")
    c = stands.stander("c")
    eventually(lambda: b.part == "backup" and c.part == "stand by")
    assert b.parts.index("join") < b.parts.index("backup"), "copies first, then recorded"
    assert "join" not in c.parts
    epoch = stands.epoch()
    assert (epoch.primary, epoch.backup) == ("a", "b")
    assert (epoch.primary_seat, epoch.backup_seat) == (a.candidate.seat, b.candidate.seat)


def test_a_backup_on_the_leaders_machine_goes_once_one_from_another_has_the_copies(stands, monkeypatch):
    a, b = stands.stander("a", "node-1"), stands.stander("b", "node-1")
    eventually(lambda: stands.epoch().backup == "b")
    before = stands.epoch()
    monkeypatch.setattr(Stander, "is_full", True)
    c = stands.stander("c", "node-2")
    eventually(lambda: c.parts.count("join") > 1)
    assert stands.epoch() == before
    monkeypatch.undo()
    eventually(lambda: c.part == "backup" and b.part == "stand by")
    assert (a.part, stands.epoch().primary, stands.epoch().backup) == ("lead", "a", "c")
    expire(a.client, stands.place.hosts)
    eventually(lambda: stands.epoch().primary == "c" and stands.epoch().backup in ("a", "b"))


def test_who_is_recorded_as_backup_takes_over_and_the_old_primary_stands_at_the_end(stands):
    a, b, c = (stands.stander(name) for name in "abc")
    eventually(lambda: stands.epoch().backup == "b")
    ended = stands.epoch()
    expire(a.client, stands.place.hosts)
    eventually(lambda: b.part == "lead" and c.part == "backup" and a.part == "stand by")
    assert b.before[-1] == ended, "and knows which epoch it ended, whatever came after"
    assert stands.epoch().number > ended.number
    # It stands by before it takes its new seat.
    eventually(lambda: len(stands.seats()) == 3, what="the old primary has a seat again")


def test_a_second_seat_of_one_session_is_given_up_and_blocks_nobody(stands):
    """A create that nobody answered may be carried out after its candidate has taken another seat."""
    a, b = stands.pair()
    prefix = f"{paths.ELECTION}/b~late~"
    late = zk.wait(b.client.create_async(prefix, b"", ephemeral=True, sequence=True), zk.Deadline(20))
    c = stands.stander("c")
    eventually(lambda: late.rsplit("/", 1)[1] not in stands.seats())
    expire(a.client, stands.place.hosts)
    eventually(lambda: stands.epoch().primary == "b" and stands.epoch().backup == "c")
    assert c.candidate.seat in stands.seats()


@pytest.mark.parametrize("changed", ["its own seat is gone", "the backup's seat is gone", "another leads"])
def test_an_epoch_is_changed_only_while_all_is_as_it_was_seen(stands, changed):
    """kazoo silently opens a new session, and a deposed process would act on it."""
    a, seen = stands.who_led()
    wanted, backup_seat = seen.led_by("a", a.candidate.seat), None
    if changed == "its own seat is gone":
        stands.delete(a.candidate.seat)
    elif changed == "the backup's seat is gone":
        wanted, backup_seat = seen.backed_up_by("b", "b~gone~0000000009"), "b~gone~0000000009"
    else:
        stands.write(paths.EPOCH, seen.led_by("other", "other~seat").to_bytes())
    now = stands.epoch()
    with pytest.raises(zk.TransactionFailed):
        a.candidate._change(seen, wanted, zk.Deadline(20), also_alive=backup_seat)
    assert stands.epoch() == now


@pytest.mark.parametrize("said", [b"0", b"ready", b"\xff", b"", b"9" * 5000])
def test_a_next_in_line_that_is_not_ready_for_this_epoch_is_not_recorded(stands, said):
    a = stands.leader()
    path = f"{paths.ELECTION}/b~by-hand~"
    seat = zk.wait(stands.eyes.create_async(path, b"", ephemeral=True, sequence=True), zk.Deadline(20))
    looks = len(a.parts)
    stands.write(seat, said)
    eventually(lambda: len(a.parts) > looks, what="a has looked")
    eventlet.sleep(0.05)
    assert stands.epoch().backup is None
    stands.write(seat, str(stands.epoch().number).encode())
    eventually(lambda: stands.epoch().backup == "b")


def test_there_is_no_backup_before_the_primary_has_settled_everything(stands):
    """Its ACK would count for what the primary hasn't on its own disk."""
    a = stands.leader()
    note, a._note = a._note, Mock(side_effect=InDoubt("some is undecided"))
    b = stands.stander("b")
    eventually(lambda: "join" in b.parts and a._note.call_count > 2)
    assert stands.epoch().backup is None
    a._note = note
    eventually(lambda: stands.epoch().backup == "b")


def test_a_seat_taken_by_a_create_that_nobody_answered_is_kept(stands):
    link = stands.place.link()
    client = stands.place.client(link, STEADY_SESSION_S)
    create_async = client.create_async

    def cut_first(*args, **options):
        client.create_async = create_async
        link.cut(requests=False)
        return create_async(*args, **options)

    client.create_async = cut_first
    roles = Mock()
    candidate = stands.place.started(Candidate(client, "a", roles))
    eventually(stands.seats, what="the seat is there")
    assert candidate.seat is None, "but nobody said so"
    link.down()
    link.heal()
    eventually(lambda: roles.lead.called)
    assert stands.seats() == [candidate.seat]


def test_a_change_that_nobody_answered_is_found_at_the_next_look(stands):
    a, b = stands.pair()
    ended = stands.epoch()
    with when_sent(b.client, paths.EPOCH, partial(b.link.cut, requests=False)):
        expire(a.client, stands.place.hosts)
        eventually(lambda: stands.epoch().primary == "b", what="the change was carried out")
    assert b.part == "backup", "and nobody said so"
    b.link.down()
    b.link.heal()
    eventually(lambda: b.part == "lead")
    assert b.before[-1] == ended
    eventually(lambda: stands.epoch().backup == "a")
    assert stands.epoch().number == ended.number + 2, "raised once, then a backup was recorded"


def test_a_candidate_that_hears_nothing_pauses_and_goes_on_while_its_session_lives(stands):
    a = stands.leader()
    seat, epoch = a.candidate.seat, stands.epoch()
    a.link.down()
    eventually(lambda: a.part == "pause")
    prepare(stands.eyes, zk.Deadline(20))  # another comes: it changes nothing
    a.link.heal()
    eventually(lambda: a.part == "lead")
    prepare(stands.eyes, zk.Deadline(20))  # as who comes later does: it changes nothing
    assert (a.candidate.seat, stands.epoch()) == (seat, epoch)


def test_the_seat_of_a_lost_session_is_nobodys_until_the_line_is_looked_at(stands):
    a = stands.stander("a")
    seat = eventually(lambda: a.part == "lead" and a.candidate.seat)
    a.candidate._on_state(KazooState.LOST)
    assert a.candidate.seat is None
    a.candidate._reconciler.wake()
    eventually(lambda: a.candidate.seat == seat, what="the session lives after all, and so does its seat")


def test_a_seat_that_somebody_removed_is_taken_again(stands):
    a, b = stands.pair()
    stands.delete(a.candidate.seat)
    eventually(lambda: b.part == "lead" and a.part == "backup")
    assert len(stands.seats()) == 2


def test_a_change_that_can_never_succeed_does_not_make_it_spin(stands, monkeypatch):
    look = create_autospec(Candidate._look, side_effect=Candidate._look)
    monkeypatch.setattr(Candidate, "_look", look)
    zk.wait(stands.eyes.delete_async(paths.EPOCH), zk.Deadline(20))
    a = stands.stander("a")
    eventlet.sleep(0.3)
    assert 0 < look.call_count < 10
    prepare(stands.eyes, zk.Deadline(20))
    a.candidate._reconciler.wake()  # the next look, which comes by itself within seconds
    eventually(lambda: a.part == "lead")


@pytest.mark.whole
@on_real_servers
def test_with_a_login_a_stranger_changes_nothing_at_the_top_not_even_who_came_first(
    place, monkeypatch, caplog
):
    stranger = place.client()  # all that is there was made without a login
    monkeypatch.setenv("ZK_AUTH", "app:secret")
    ours = place.client()
    prepare(ours, zk.Deadline(20))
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
        prepare(place.client(), zk.Deadline(20))  # it may go on, and says what can't be mended
        assert caplog.messages[0] == "/ belongs to another login: only empty servers can be made safe"
    finally:
        for path in ("/", *MADE):
            ours.set_acls(path, OPEN_ACL_UNSAFE)


def test_whoever_is_lost_there_is_never_more_than_one_leader_in_force(stands):
    """Sessions end one after the other; every epoch has one primary, and numbers only grow."""
    standers = [stands.stander(name) for name in "abc"]
    seen = {}
    for round_ in range(5):
        epoch = eventually(lambda: (found := stands.epoch()).backup and found)
        in_force = [each.name for each in standers if each.leading and each.leading.number == epoch.number]
        assert in_force in ([], [epoch.primary])
        assert seen.setdefault(epoch.number, (epoch.primary, epoch.backup)) == (epoch.primary, epoch.backup)
        assert epoch.number == max(seen)
        lost = epoch.primary if round_ % 2 else epoch.backup
        expire(next(each.client for each in standers if each.name == lost), stands.place.hosts)
        eventually(lambda: stands.epoch().number > max(seen))
    eventually(lambda: sorted(each.part for each in standers) == ["backup", "lead", "stand by"])


@pytest.mark.parametrize("name", ["0", "junk", "z~forged~0000000000", "a~forged~0000000000"])
def test_a_seat_that_nobody_holds_blocks_nobody(stands, name):
    zk.wait(stands.eyes.create_async(f"{paths.ELECTION}/{name}", b""), zk.Deadline(20))
    assert stands.pair()


@pytest.mark.parametrize("deleted", ["the line", "the epoch", "the epoch, and put back as it was"])
def test_what_was_deleted_is_made_again_with_an_epoch_above_all_that_there_was(stands, deleted):
    """A primary that has heard of nothing checks its old version, which never comes again."""
    for name in "abc":
        stands.stander(name)
    eventually(lambda: stands.epoch().backup is not None)
    ended = stands.epoch()
    harm = stands.eyes.transaction()
    if deleted == "the line":
        for seat in stands.seats():
            harm.delete(f"{paths.ELECTION}/{seat}")
        harm.delete(paths.ELECTION)
    else:
        harm.delete(paths.EPOCH)
    if deleted == "the epoch, and put back as it was":
        harm.create(paths.EPOCH, ended.to_bytes())  # with a number above the count of its changes
    zk.commit(harm, zk.Deadline(20))  # at once: who has lost a seat takes another

    def goes_on():
        there = zk.wait(stands.eyes.exists_async(paths.EPOCH), zk.Deadline(20))
        if there is None or there.version == 0:
            return False
        return stands.epoch().number > ended.number and stands.epoch().backup

    eventually(goes_on)
    assert stands.epoch().znode_version > ended.znode_version


@pytest.mark.parametrize("forged", [b"", b"[" * 200_000, b'{"number":4611686018427387903}'])
def test_a_forged_epoch_is_followed_by_one_above_all_that_there_was(stands, forged):
    a, b = stands.pair()
    sound = stands.epoch()
    stands.write(paths.EPOCH, forged)
    eventually(lambda: a.leading and a.leading.number > sound.number and b.part == "backup")
    assert stands.epoch().primary == "a"
