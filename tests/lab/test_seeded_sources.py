"""These tests check that the simulation and the game replace every usual source of ids."""

import pytest

from tests.commands import python

PROGRAM = """
import os, random, secrets, time, uuid
from lab.scenarios.sandbox import Sandbox
from lab.simulated import clock

def draw():
    print(uuid.uuid4(), os.urandom(8), secrets.token_hex(), random.SystemRandom().random())
    print(random.random(), random.Random().random())
    print(time.time_ns(), time.monotonic_ns(), time.perf_counter_ns())
"""


def drawn(statement):
    return python("-c", PROGRAM + statement, check=True).stdout


@pytest.mark.parametrize("statement", ["clock.begin(1); draw()", "with Sandbox().entered(): draw()"])
def test_two_processes_draw_the_same_values(statement):
    assert drawn(statement) == drawn(statement)


def test_drawing_a_secret_does_not_change_the_ids_of_a_run():
    ids = [
        drawn(f"clock.begin(1); {first}; print(uuid.uuid4())") for first in ("secrets.token_hex()", "pass")
    ]
    assert ids[0] == ids[1]
