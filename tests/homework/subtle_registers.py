"""This module has registers that only a systematic search, or only a fair one, judges correctly."""

from tests.homework.register_answers import RIGHT

_IMPORTS = "import itertools, time\nfrom app.errors import InDoubt, Refused\n"
_CORRECT = {
    "pickles its own class": """
import collections, pickle, types
Entry = collections.namedtuple("Entry", "number writer value")
json = types.SimpleNamespace(
    dumps=lambda record: pickle.dumps(Entry(*record)).hex(),
    loads=lambda text: list(pickle.loads(bytes.fromhex(text))),
)
""",
    "doubles its pause": """
from time import sleep
class Register(Register):
    def ask(self):
        pause = 0.01
        while len(answers := self.replicas.read(self.most)) < self.most:
            sleep(pause)
            pause *= 2
        return {index: (self.parsed(text), version) for index, (text, version) in answers.items()}
""",
    "has a deadline of its own": """
class Register(Register):
    def write(self, value):
        self.until = time.monotonic() + 4
        super().write(value)
    def read(self):
        self.until = time.monotonic() + 4
        return super().read()
    def are_enough(self, answers):
        if time.monotonic() > self.until:
            raise InDoubt("too late")
        return super().are_enough(answers)
""",
    "retries by calling itself": """
class Register(Register):
    def store(self, offered, answers):
        older = {index: version for index, (held, version) in answers.items() if held < offered}
        texts = {index: (json.dumps(offered), version) for index, version in older.items()}
        if len(answers) - len(older) + len(self.replicas.write(texts, len(texts))) < self.most:
            self.store(offered, self.ask())
""",
    # A client rewrites a draft before it uses it, so a confirmed undo proves that nobody has used it.
    "refuses after a version-checked undo": """
class Register(Register):
    def write(self, value):
        answers = self.replicas.read(self.most)
        if len(answers) >= self.most:
            return super().write(value)
        for index, (text, version) in answers.items():
            draft = json.dumps([self.parsed(text)[0] + 1, uuid.uuid4().hex, value, "draft"])
            is_stored = self.replicas.write({index: (draft, version)}, 1)
            if not (is_stored and self.replicas.write({index: (text, version + 1)}, 1)):
                raise InDoubt("another client may have used the draft")
        raise Refused("no majority")
    def ask(self):
        while True:
            answers = super().ask()
            drafts = {i: (json.dumps(held[:3]), at) for i, (held, at) in answers.items() if held[3:]}
            if not drafts:
                return answers
            self.replicas.write(drafts, len(drafts))
""",
}
_WRONG = {
    "two of five need no write-back": """
class Register(Register):
    def read(self):
        answers = self.ask()
        newest = max(answers.values())[0]
        if sum(held == newest for held, _ in answers.values()) < 2:
            self.store(newest, answers)
        return newest[2]
""",
    "a global counter breaks ties": """
COUNTER = itertools.count()
class Record(list):
    def __lt__(self, other): return self[:2] < other[:2]
    def __gt__(self, other): return self[:2] > other[:2]
    def __eq__(self, other): return self[:2] == other[:2]
class Register(Register):
    def parsed(self, text): return Record(json.loads(text) if text else [0, 0, None])
    def write(self, value):
        answers = self.ask()
        number = max(held for held, _ in answers.values())[0]
        self.store(Record([number + 1, next(COUNTER), value]), answers)
""",
    "refuses after five failed stores": """
class Register(Register):
    def store(self, offered, answers):
        have = set()
        for _ in range(5):
            have |= {index for index, (held, _) in answers.items() if held >= offered}
            texts = {index: (json.dumps(offered), answers[index][1]) for index in answers.keys() - have}
            have |= self.replicas.write(texts, self.most - len(have))
            if len(have) >= self.most:
                return
            answers = self.ask()
        raise Refused("five stores have failed")
""",
    "refuses if nobody confirms": """
class Register(Register):
    def write(self, value):
        answers = self.ask()
        offered = [max(answers.values())[0][0] + 1, uuid.uuid4().hex, value]
        texts = {index: (json.dumps(offered), version) for index, (_, version) in answers.items()}
        if not self.replicas.write(texts, self.most):
            raise Refused("nobody has stored it")
        self.store(offered, self.ask())
""",
    "a retry takes a new number": """
class Register(Register):
    def write(self, value):
        while True:
            answers = self.ask()
            text = json.dumps([max(answers.values())[0][0] + 1, uuid.uuid4().hex, value])
            texts = {index: (text, version) for index, (_, version) in answers.items()}
            if len(self.replicas.write(texts, self.most)) >= self.most:
                return
""",
}
CORRECT = {title: _IMPORTS + RIGHT + change for title, change in _CORRECT.items()}
WRONG = {title: _IMPORTS + RIGHT + change for title, change in _WRONG.items()}
WRONG["two of five, with an unused uuid4"] = WRONG["two of five need no write-back"].replace(
    "    def read(self):\n", "    def read(self):\n        uuid.uuid4()\n"
)
