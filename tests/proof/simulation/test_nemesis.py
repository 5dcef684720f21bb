"""This test checks whom the simulation's nemesis strikes."""

import random
from unittest.mock import Mock

import pytest

from app.harness.faults import AllowedFaults, PlannedFault
from app.trace.fault_table import Fault
from proof.simulation import fault_injection


@pytest.mark.parametrize("aimed", [None, 1, 2, 3])
def test_a_strike_hits_no_victim_twice(aimed, monkeypatch):
    monkeypatch.setattr(fault_injection, "eventlet", Mock())  # no schedule runs, and nothing is healed
    inject = Mock()
    allowed = AllowedFaults([Fault.CUT], victims=3, at_most=3, rest_s=(1, 1), lasting_s=(1, 1))
    nemesis = fault_injection.Nemesis(Mock(), allowed, "ABC", inject, random.Random(1))
    nemesis._strike(0, PlannedFault(0, None, Fault.CUT, (1, 2), 1, 0), aimed)
    victims = [call.args[1] for call in inject.call_args_list]
    assert victims[0] == (aimed or 1)
    assert len(victims) == len(set(victims))
