"""The assignment ``quorum``: a right answer, and what is typically handed in instead, with its message."""

from tests.homework.mistakes import mistakes

RIGHT = """
from collections import Counter
from app.consistency.engine.versions import Version

def newest(answers):
    return max(answers, key=lambda one: one.version)

def next_version(answers, write_id):
    return Version(newest(answers).version.counter + 1, write_id)

def adopts(held, offered):
    return offered > held

def needs_write_back(answers, w):
    best = newest(answers)
    return sum(one.version == best.version for one in answers) < w
"""
_WRONG = """
# any answer will do -> which was overwritten
def newest(answers): return answers[0]
# the value is the answer -> newest returned b'blue'
def newest(answers): return max(answers, key=lambda one: one.version).value
# the majority is right -> blue (3), green (2), green (2); the read returned green
def newest(answers): return Counter(answers).most_common(1)[0][0]
# the first and the last -> green (2), blue (3), green (2); the read returned green
def newest(answers): return max(answers[0], answers[-1], key=lambda one: one.version)
# the counter is the version -> two readers would disagree
def newest(answers): return max(answers, key=lambda one: one.version.counter)
# one more than the first -> older than what it replaces
def next_version(answers, write_id): return Version(answers[0].version.counter + 1, write_id)
# the id makes it new -> up to its id
def next_version(answers, write_id): return Version(newest(answers).version.counter, write_id)
# a counter is enough -> one version, two values
def next_version(answers, write_id): return Version(newest(answers).version.counter + 1, 'me')
# a pair is a version -> which is no Version
def next_version(answers, write_id): return newest(answers).version.counter + 1, write_id
# it is the time -> a clock may be slow
def next_version(answers, write_id): return Version(__import__("time").time_ns(), write_id)
# what comes later is newer -> a completed write is undone
def adopts(held, offered): return True
# the smaller one -> the wrong way round
def adopts(held, offered): return offered < held
# keep what you have -> nothing is ever stored
def adopts(held, offered): return False
# equal counters are equal -> what reached it first
def adopts(held, offered): return offered.counter > held.counter
# equal counters are newer -> what reached it last
def adopts(held, offered): return offered.counter >= held.counter
# the lesser id is first -> the greater version is newer
def adopts(held, offered): return (held.counter, offered.writer) < (offered.counter, held.writer)
# a read only reads -> the next read asks others
def needs_write_back(answers, w): return False
# the most frequent counts -> the next read asks others
def needs_write_back(answers, w): return Counter(answers).most_common(1)[0][1] < w
# a majority of the answers -> the other three may all have green
def needs_write_back(answers, w): return 2 * answers.count(newest(answers)) <= len(answers)
# better safe -> every read costs a write
def needs_write_back(answers, w): return True
# only where they differ -> doesn't make them four
def needs_write_back(answers, w): return len(set(answers)) > 1
# the same value is the same write -> counted as at three
def needs_write_back(answers, w): return sum(one.value == newest(answers).value for one in answers) < w
"""
WRONG = mistakes(RIGHT, _WRONG)

# These answers are right for the hand-written cases, and wrong for other sizes, counters or ids.
SUBTLY_WRONG = {
    "newest of four": "def newest(answers): return max(answers[:4], key=lambda a: a.version)",
    "newest of the last three": "def newest(answers): return max(answers[-3:], key=lambda a: a.version)",
    "newest as text": "def newest(answers): return max(answers, key=lambda a: str(a.version))",
    "smaller id wins": "def newest(a): return min(a, key=lambda v: (-v.version.counter, v.version.writer))",
    "empty is unwritten": "def newest(a): return max(a, key=lambda v: (bool(v.value), v.version))",
    "version of three": "def next_version(a, id): return Version(newest(a[:3]).version.counter + 1, id)",
    "version of two": "def next_version(a, id): return Version(newest(a[:2]).version.counter + 1, id)",
    "shortened id": "def next_version(a, id): return Version(newest(a).version.counter + 1, id[0])",
    "adopts as text": "def adopts(held, offered): return str(offered) > str(held)",
    "ids too": "def adopts(h, o): return o > h and (o.counter != h.counter + 1 or o.writer > h.writer)",
    "w is at most four": "def needs_write_back(a, w): return a.count(newest(a)) < min(w, 4)",
    "three of many": "def needs_write_back(a, w): return len(a) < w or a.count(newest(a)) < 3",
    "one answer is enough": "def needs_write_back(a, w): return len(a) > 1 and a.count(newest(a)) < w",
}
