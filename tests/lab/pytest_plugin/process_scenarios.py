"""Scenarios in which processes crash and pause, for test_processes_like_real_ones.py.

Each receives the fixture ``zookeeper``, or an object that does the same with real processes and signals.
"""

import time

SCENARIOS = {}  # the expected outcome of each
PATIENCE_S = 90  # for what must happen, even on a busy machine


def ends_with(outcome):
    def register(scenario):
        SCENARIOS[scenario.__name__] = outcome
        return scenario

    return register


def wait_until(condition):
    end = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < end, "the scenario is stuck"
        time.sleep(0.05)


def prints(process, text):
    """Wait until the process prints the text once more."""
    before = process.output.count(text)
    wait_until(lambda: process.output.count(text) > before)


def started(system, *command, until):
    process = system.start(*command)
    wait_until(lambda: until in process.output)
    return process


def candidates(system):
    """Start three candidates, in the order of their succession."""
    election = system.client(timeout=30).Election("/election")
    processes = []
    for name in "abc":
        processes.append(system.start("election.py", name))
        wait_until(lambda name=name: name in election.contenders())
    prints(processes[0], "leads")
    return processes


def leaders(processes):
    """Return who acts as the leader during the time in which the second candidate does so five times."""
    before = [process.output for process in processes]
    for _ in range(5):
        prints(processes[1], "leads")
    return [
        name for name, process, old in zip("abc", processes, before, strict=True) if process.output != old
    ]


@ends_with((["b"], -9))
def an_election_replaces_a_crashed_leader(system):
    processes = candidates(system)
    processes[0].crash()
    prints(processes[1], "leads")
    return leaders(processes), processes[0].wait()


@ends_with((["b"], ["a", "b"]))
def an_election_has_two_leaders_after_a_pause(system):
    processes = candidates(system)
    processes[0].pause()
    prints(processes[1], "leads")
    during = leaders(processes)
    processes[0].resume()
    prints(processes[0], "leads")
    return during, leaders(processes)


def holder_and_bank(system):
    bank = system.client(timeout=30)
    bank.create("/balance", b"0")
    return started(system, "lock.py", "slowly", until="has read"), bank


def balance(bank):
    bank.sync("/")
    return int(bank.get("/balance")[0])


@ends_with((1, "has read 0\n", 0, 10))
def a_crashed_holder_keeps_its_lock_until_its_session_expires(system):
    holder, bank = holder_and_bank(system)
    holder.crash()
    holder.wait()
    locks = len(bank.get_children("/lock"))
    status = system.start("lock.py").wait()
    return locks, holder.output, status, balance(bank)


@ends_with(([0, 0], 10))
def a_paused_holder_overwrites_a_deposit(system):
    holder, bank = holder_and_bank(system)
    holder.pause()
    statuses = [system.start("lock.py").wait()]
    bank.create("/go")
    holder.resume()
    return [*statuses, holder.wait()], balance(bank)


@ends_with(([0, 0], 20))
def a_short_pause_loses_no_deposit(system):
    holder, bank = holder_and_bank(system)
    holder.pause()
    rival = system.start("lock.py")
    time.sleep(0.1)
    holder.resume()
    bank.create("/go")
    return [holder.wait(), rival.wait()], balance(bank)


@ends_with((0, "has registered again"))
def a_retry_without_a_pause_outlasts_an_expiry(system):
    member = started(system, "member.py", until="has registered")
    member.pause()
    observer = system.client(timeout=30)
    observer.sync("/")
    wait_until(lambda: not observer.exists("/member"))
    member.resume()
    return member.wait(), member.output.splitlines()[-1]


def next_answer(primary):
    """Return the answer to the next order that the primary begins."""
    prints(primary, "awaits the ACK")
    order = f"order-{primary.output.count('awaits the ACK')}: "
    wait_until(lambda: order in primary.output and primary.output.endswith("\n"))
    return primary.output.partition(order)[2].splitlines()[0]


@ends_with(["success", "aborted", "success"])
def orders_need_a_backup_that_has_not_crashed(system):
    backup = started(system, "roles.py", "backup", until="ready")
    primary = system.start("roles.py", "primary")
    answers = [next_answer(primary)]
    backup.crash()
    answers.append(next_answer(primary))
    started(system, "roles.py", "backup", until="ready")
    return [*answers, next_answer(primary)]


@ends_with(["aborted", "success"])
def orders_need_a_backup_that_is_not_paused(system):
    backup = started(system, "roles.py", "backup", until="ready")
    primary = system.start("roles.py", "primary")
    next_answer(primary)
    backup.pause()
    answers = [next_answer(primary)]
    backup.resume()
    prints(backup, "deletes its copy")
    return [*answers, next_answer(primary)]


@ends_with(True)
def a_paused_worker_catches_up(system):
    worker = started(system, "roles.py", "worker", until="My copy")
    worker.pause()
    master = system.start("roles.py", "master")
    observer = system.client(timeout=30)
    wait_until(lambda: (stat := observer.exists("/roles/config/mapreduce_params")) and stat.version > 0)
    master.crash()
    master.wait()
    is_behind = "'chunk_size': 2" not in worker.output
    worker.resume()
    observer.sync("/")
    value = observer.get("/roles/config/mapreduce_params")[0].decode().replace('"', "'")
    wait_until(lambda: value in worker.output)
    return is_behind


@ends_with("NoQuorum")
def the_client_needs_three_replicas(system):
    replicas = [started(system, "roles.py", "replica", i, until="is alive") for i in "123"]
    client = started(system, "roles.py", "client", until="wrote value-")
    replicas[0].crash()
    prints(client, ": ")  # this operation is in doubt if the session has expired in the middle of it
    prints(client, ": ")
    return client.output.splitlines()[-1].partition(":")[0]
