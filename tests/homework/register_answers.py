"""This module has a correct solution of the assignment ``register``, and typical wrong ones."""

from tests.homework.mistakes import mistakes

# Attiya, Bar-Noy & Dolev's register for several writers. A replica's text is [number, the write's id, value].
RIGHT = """
import json
import uuid

class Register:
    def __init__(self, replicas):
        self.replicas = replicas
        self.most = replicas.count // 2 + 1

    def write(self, value):
        answers = self.ask()
        number = max(answers.values())[0][0]
        self.store([number + 1, uuid.uuid4().hex, value], answers)

    def read(self):
        answers = self.ask()
        newest = max(answers.values())[0]
        if sum(held == newest for held, _ in answers.values()) < self.most:
            self.store(newest, answers)
        return newest[2]

    def ask(self):
        while True:
            answers = self.replicas.read(self.most)
            if self.are_enough(answers):
                return {index: (self.parsed(text), version) for index, (text, version) in answers.items()}

    def are_enough(self, answers):
        return len(answers) >= self.most

    def parsed(self, text):
        return json.loads(text) if text else [0, "", None]

    def store(self, offered, answers):
        have = set()
        while True:
            older = {index: version for index, (held, version) in answers.items() if held < offered}
            have |= answers.keys() - older.keys()
            texts = {index: (json.dumps(offered), version) for index, version in older.items()}
            have |= self.replicas.write(texts, self.most - len(have))
            if len(have) >= self.most:
                return
            answers = self.ask()
"""
# Only concurrent writes show this mistake.
BY_NUMBER_ALONE = (
    RIGHT.replace("max(answers.values())[0]\n", "max(answers.values(), key=lambda one: one[0][0])[0]\n")
    .replace("if held < offered}", "if held[0] < offered[0]}")
    .replace("held == newest for", "held[0] == newest[0] for")
)
_WRONG = """
# I know what I wrote -> failed
class Register:
    value = None
    def __init__(self, replicas): pass
    def write(self, value): self.value = value
    def read(self): return self.value
# empty is a value -> failed
class Register(Register):
    def read(self): return super().read() or ""
# the text is the value -> failed
class Register(Register):
    def read(self): return super().read() and max(self.ask().values())[0]
# every replica must have it -> failed
class Register(Register):
    def __init__(self, replicas): self.replicas, self.most = replicas, replicas.count
# three are a majority -> nearly correct
class Register(Register):
    def __init__(self, replicas): self.replicas, self.most = replicas, 3
# two are safe enough -> failed
class Register(Register):
    def __init__(self, replicas): self.replicas, self.most = replicas, 2
# nobody can ever be sure -> failed
from app.errors import InDoubt
class Register(Register):
    def write(self, value): raise InDoubt('who knows')
# any replica will do for a read -> failed
class Register(Register):
    def read(self): return self.parsed(self.replicas.read(1).popitem()[1][0])[2]
# replicas 1 and 2 will do for a read -> failed
class Register(Register):
    def read(self):
        while not self.ask().keys() & {1, 2}: pass
        return super().read()
# the replica's version tells its age -> failed
class Register(Register):
    def read(self): return max(self.ask().values(), key=lambda one: one[1])[0][2]
# the client's clock tells its age -> failed
import time, uuid
class Register(Register):
    def write(self, value):
        new = json.dumps([time.time(), uuid.uuid4().hex, value])
        self.replicas.write({index: (new, version) for index, (_, version) in self.ask().items()}, 1)
# a read only reads -> nearly correct
class Register(Register):
    def read(self): return max(self.ask().values())[0][2]
# sent is stored -> nearly correct
class Register(Register):
    def store(self, offered, answers):
        self.replicas.write({index: (json.dumps(offered), held[1]) for index, held in answers.items()}, 1)
# in doubt is done -> failed
class Register(Register):
    def write(self, value):
        try: super().write(value)
        except Exception: pass
# too few is a no -> failed
from app.errors import Refused
class Register(Register):
    def are_enough(self, answers): return answers
    def store(self, offered, answers):
        texts = {index: (json.dumps(offered), version) for index, (_, version) in answers.items()}
        if len(self.replicas.write(texts, self.most)) < self.most: raise Refused('too few')
# too few is a no, once it is taken back -> failed
from app.errors import Refused
class Register(Register):
    def are_enough(self, answers): return answers
    def store(self, offered, answers):
        texts = {index: (json.dumps(offered), version) for index, (_, version) in answers.items()}
        if len(self.replicas.write(texts, self.most)) < self.most:
            back = {index: (json.dumps(held), version + 1) for index, (held, version) in answers.items()}
            raise Refused(f'too few: {self.replicas.write(back, 1)}')
# one try will do -> nearly correct
from app.errors import InDoubt
class Register(Register):
    def store(self, offered, answers):
        texts = {index: (json.dumps(offered), held[1]) for index, held in answers.items()}
        if len(self.replicas.write(texts, self.most)) < self.most:
            raise InDoubt('too few')
# who answers knows -> nearly correct
class Register(Register):
    def read(self):
        answers = self.replicas.read(self.most)
        found = {text for text, _ in answers.values()}
        return self.parsed(found.pop())[2] if len(found) == 1 else super().read()
# somebody always answers -> failed
class Register(Register):
    def are_enough(self, answers): return True
"""
WRONG = mistakes(RIGHT, _WRONG) | {"the number alone orders the writes": (BY_NUMBER_ALONE, "nearly correct")}
