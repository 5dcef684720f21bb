"""These tests check the test cases of the example module ``commit``."""

import pytest

from tests.homework import complaints, handed_in


@pytest.mark.parametrize("bank", [0, 1])
def test_a_successor_that_looks_at_only_one_bank_fails(bank, tmp_path):
    outcomes = {"committed": "committed", "aborted": "aborted", "asked": "aborted"}
    answer = f"def successor(states): return {outcomes}.get(states[{bank}])"
    assert "successor returned None" in complaints("commit", handed_in(answer, tmp_path))[1]
