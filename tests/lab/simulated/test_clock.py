"""These tests check that only the seed decides a simulated run's random numbers."""

from tests.commands import python

PROGRAM = """
import sys, tempfile, uuid
from lab.simulated import clock
clock.begin(1)
tempfile.mkdtemp(dir=sys.argv[1])
print(uuid.uuid4())
"""


def test_a_temporary_folder_of_another_run_does_not_change_the_run(tmp_path):
    first, second = (python("-c", PROGRAM, str(tmp_path)) for _ in range(2))
    assert (second.returncode, second.stdout) == (0, first.stdout)
