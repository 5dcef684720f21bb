"""These tests check that the cases of ``register`` judge a refused write by what a new client can read."""

import pytest

from homework.grading.case_runner import load_submission
from homework.grading.register_cases import _some_are_down
from tests.homework import handed_in, register_answers

# Without a majority, this write stores each record in turn on the replicas that have replied, and refuses.
REFUSING = """
from app.errors import Refused
class Register(Register):
    def write(self, value):
        answers = self.replicas.read(self.most)
        if len(answers) >= self.most:
            return super().write(value)
        old = max(self.parsed(text) for text, _ in answers.values())
        new = [old[0] + 1, uuid.uuid4().hex, value]
        for step, record in enumerate([{records}]):
            text = json.dumps(record)
            self.replicas.write({{index: (text, answers[index][1] + step) for index in {targets}}}, 1)
        raise Refused("no majority")
    def parsed(self, text): return super().parsed(text)[:3]
"""
# The replicas' texts then do not contain the value.
IN_HEX = """
from types import SimpleNamespace
json = SimpleNamespace(
    dumps=lambda record, dumps=json.dumps: dumps(record).encode().hex(),
    loads=lambda text, loads=json.loads: loads(bytes.fromhex(text)),
)
"""


def mistakes(folder, records, targets="answers", encoding=""):
    answer = register_answers.RIGHT + REFUSING.format(records=records, targets=targets) + encoding
    return list(_some_are_down(load_submission(handed_in(answer, folder))))


@pytest.mark.parametrize(
    "records", ["old", "[*old, new[0]]", "[*old, value]"], ids=["old value", "promise", "staged value"]
)
def test_a_refused_write_may_store_what_no_read_returns(tmp_path, records):
    assert mistakes(tmp_path, records) == []


@pytest.mark.parametrize("encoding", ["", IN_HEX], ids=["plain", "hex"])
@pytest.mark.parametrize("targets", ["answers", "[2]"])
@pytest.mark.parametrize(
    ("records", "when"), [("new", "after"), ("new, old", "during"), ("new, [*old, value]", "during")]
)
def test_the_feedback_says_when_a_refused_value_can_be_read(tmp_path, records, when, targets, encoding):
    (mistake,) = mistakes(tmp_path, records, targets, encoding)
    assert f"{when} that write, a new client can read 'blue'" in mistake
