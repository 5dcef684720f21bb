"""Faults that the term-project page does not place. test_term_project.py runs this file."""

import time

import pytest


@pytest.mark.parametrize("faults", ["pause", "lost reply", "lost reply and pause"])
def test_deposit(zookeeper, faults):
    bank = zookeeper.client()
    bank.create("/balance", b"0")
    first = zookeeper.start("fenced_deposit.py")
    while "has read" not in first.output:
        time.sleep(0.01)
    if "lost reply" in faults:
        zookeeper.lose_reply(first.clients[0], "/balance")
    if "pause" in faults:
        first.pause(after_write="/balance")

    second = zookeeper.start("fenced_deposit.py")
    second.wait()
    if "pause" in faults:
        first.resume()
    first.wait()

    output = first.output + second.output
    bank.sync("/")
    stored = int(bank.get("/balance")[0]) // 10
    assert output.count("done") <= stored <= output.count("done") + output.count("in doubt"), output


@pytest.mark.parametrize("fault", ["crash", "lost reply"])
def test_creation(zookeeper, fault):
    for i in (1, 2, 3):
        zookeeper.start("roles.py", "replica", i)
    client = zookeeper.start("roles.py", "client")
    if fault == "crash":
        client.crash(after_write="/objects/x/replica_1")
        client.wait()
        client = zookeeper.start("roles.py", "client")
    else:
        while not any(each.chroot.endswith("/roles") for each in client.clients):
            time.sleep(0.0001)
        zookeeper.lose_reply(client.clients[-1], "/objects/x/replica_1")

    time.sleep(10)

    assert "wrote value" in client.output
