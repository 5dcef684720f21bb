"""These answers are right for small numbers, short names and literals, and wrong for other inputs."""

from tests.homework import ANSWERS
from tests.homework.mistakes import mistakes

_WRONG = {
    "quorum": """
# counters are compared with is -> nearly correct
def adopts(held, offered):
    return offered.writer > held.writer if offered.counter is held.counter else offered.counter > held.counter
# three digits -> nearly correct
def newest(answers): return max(answers, key=lambda a: f"{a.version.counter:03d} {a.version.writer}")
# ten digits -> nearly correct
def newest(answers): return max(answers, key=lambda a: f"{a.version.counter:010d} {a.version.writer}")
# a float is a number -> nearly correct
def newest(answers): return max(answers, key=lambda a: (float(a.version.counter), a.version.writer))
# the beginning of the id orders -> nearly correct
def adopts(held, offered): return (offered.counter, offered.writer[:8]) > (held.counter, held.writer[:8])
# the beginning of the id -> nearly correct
def next_version(answers, write_id): return Version(newest(answers).version.counter + 1, write_id[:8])
# the end of the id -> nearly correct
def next_version(answers, write_id): return Version(newest(answers).version.counter + 1, write_id[-32:])
# a checksum of the id -> nearly correct
def next_version(answers, write_id):
    return Version(newest(answers).version.counter + 1, str(sum(write_id.encode())))
# replies are compared with is -> wasteful
def needs_write_back(answers, w): return sum(one is newest(answers) for one in answers) < w
""",
    "eventual": """
# versions are compared with is -> wasteful
def newer(held, offered):
    return held if offered.mzxid is held.mzxid or offered.mzxid < held.mzxid else offered
# six digits -> nearly correct
def newer(held, offered): return max(held, offered, key=lambda copy: f"{copy.mzxid:06d}")
# an equal value is no news -> nearly correct
def newer(held, offered):
    return offered if offered.mzxid > held.mzxid and offered.value != held.value else held
# version 0 is no version -> nearly correct
def publish(znode, change):
    while True:
        configuration, version = znode.read()
        if znode.write(configuration | change, version or None): return configuration | change
# a false value is no value -> nearly correct
def publish(znode, change):
    while True:
        old, version = znode.read()
        new = old | {key: value for key, value in change.items() if value}
        if znode.write(new, version): return new
""",
    "pair": """
# epochs are compared with is -> nearly correct
def is_valid_ack(ack, epoch, digest): return is_right(ack, epoch, digest) and ack.epoch is epoch.number
# sizes are compared with is -> nearly correct
def is_valid_ack(ack, epoch, digest): return is_right(ack, epoch, digest) and ack.size is digest.size
# a part of the name -> nearly correct
def is_valid_ack(ack, epoch, digest):
    return ack.author in (epoch.backup or "") and (ack.epoch, ack.sha256) == (epoch.number, digest.sha256)
# the beginning of the hash -> nearly correct
def is_valid_ack(ack, epoch, digest):
    return (ack.author, ack.epoch, ack.sha256[:8]) == (epoch.backup, epoch.number, digest.sha256[:8])
# without a backup, anybody will do -> nearly correct
def is_valid_ack(ack, epoch, digest):
    return epoch.backup in (None, ack.author) and (ack.epoch, ack.sha256) == (epoch.number, digest.sha256)
# size 0 is no size -> nearly correct
def is_valid_ack(ack, epoch, digest): return ack.size and is_right(ack, epoch, digest)
# the backup of one epoch and the number of another -> nearly correct
def takeover_decision(ack, epochs, digest):
    backups, numbers = zip(*((epoch.backup, epoch.number) for epoch in epochs))
    is_valid = ack and ack.author in backups and ack.epoch in numbers and ack.sha256 == digest.sha256
    return "committed" if is_valid else "aborted"
# an empty value is no value -> nearly correct
def backup_step(decision, payload): return right_step(decision, payload or None)
# decisions are compared with is -> nearly correct
ABORTED = "aborted"
def backup_step(decision, payload):
    return "drop" if decision is ABORTED else right_step(decision and "committed", payload)
""",
    "tasks": """
# a session id is positive -> nearly correct
def is_free(task, session): return not task.has_result and ((task.owner or 0) <= 0 or task.owner == session)
# ten claims are enough -> nearly correct
def is_free(task, session): return not task.has_result and task.owner in (None, session) and task.version < 10
# version 0 is no version -> nearly correct
def claim(task, transaction):
    transaction.write_name(task.version or None); task.owner and transaction.delete_lock()
    transaction.create_lock(); return task.version + 1
# the first claim needs no check -> nearly correct
def store(token, transaction):
    if token > 1: transaction.check(token)
    transaction.create_result(); transaction.delete_lock()
""",
    "causal": """
# four digits -> nearly correct
def covers(have, need): return all(f"{a:04d}" >= f"{b:04d}" for a, b in zip(have, need))
# sixteen bits -> nearly correct
def merge(one, other): return tuple(max(pair) & 0xFFFF for pair in zip(one, other))
# operations are compared with is -> nearly correct
READ, right = "read", required
def required(operation, *others): return right("read" if operation is READ else "write", *others)
""",
    "register": """
# half is a majority -> nearly correct
class Register(Register):
    def __init__(self, replicas): self.replicas, self.most = replicas, (replicas.count + 1) // 2
# at least three -> nearly correct
class Register(Register):
    def __init__(self, replicas): self.replicas, self.most = replicas, max(3, replicas.count // 2 + 1)
# two digits -> nearly correct
class Register(Register):
    def write(self, value):
        answers = self.ask()
        self.store([f"{int(max(answers.values())[0][0]) + 1:02d}", uuid.uuid4().hex, value], answers)
    def parsed(self, text): return json.loads(text) if text else ["00", "", None]
# no value has a colon -> nearly correct
class Register(Register):
    def read(self): return (value := super().read()) and value.split(":")[0]
# no value has a bar -> nearly correct
class Register(Register):
    def read(self):
        if value := super().read(): (value,) = value.split("|")
        return value
""",
}
WRONG = {name: mistakes(ANSWERS[name].RIGHT, listing) for name, listing in _WRONG.items()}
