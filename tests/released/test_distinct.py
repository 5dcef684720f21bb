"""This test checks the rule by which a recording that several releases share is tested once."""

from tests.released import distinct


def test_only_a_case_with_an_earlier_cases_input_is_left_out():
    inputs = {
        "1.0": {"a.py": "x = 1"},
        "1.1": {"a.py": "x = 2"},
        "1.2": {"a.py": "x = 1"},
        "1.3": {"b.py": "x = 1"},
    }
    assert distinct(list(inputs), inputs.get) == ["1.0", "1.1", "1.3"]
