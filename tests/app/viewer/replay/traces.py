"""This module builds small traces by hand, for situations that the demos do not produce on demand."""

from itertools import count

from app.trace.format import Trace
from app.trace.reader import read_trace

REPLICA = "/objects/x/replica_{}"
PODS = [f"zk-app-9f594564d8-{suffix}" for suffix in ("cb2gb", "l6f7b", "x4kqp")]


class TraceBuilder:
    """A trace with three replicas, which hold "old" with version 0, and one client."""

    def __init__(self, *, simulated=True, workload="quorum", client="ada", hosts=None):
        self.header = {
            "kind": "trace", "version": 1, "title": "by hand", "simulated": simulated, "seed": 1,
            "guarantee": "linearizable", "workload": workload, "max_events": 200_000,
        }  # fmt: skip
        self.events = []
        self.client = client
        self.operation = None
        self._numbers = count(1)
        for number in (1, 2, 3):
            self.add(
                "participant",
                name=hosts[number - 1] if hosts else f"host-{number}",
                role="host",
                replica=number,
            )
            self.store(number, "old", 0)

    def add(self, kind, **fields):
        self.events.append({"kind": kind, "at_ns": 1000 * len(self.events), **fields})
        return self.events[-1]

    def act(self, kind, **fields):
        return self.add(kind, participant=self.client, operation=self.operation, **fields)

    def invoke(self, op, value=None):
        self.operation = next(self._numbers)
        self.act("invoke", op=op, key="x", value=value)
        return self.operation

    def finish(self, outcome="ok", value=None):
        self.act("return", outcome=outcome, value=value)

    def send(self, op, replica, **fields):
        request = next(self._numbers)
        self.act(
            "request",
            request=request,
            message=request,
            op=op,
            code=None,
            path=REPLICA.format(replica),
            **fields,
        )
        return request

    def store(self, replica, data, version, **fields):
        """Add a znode event, and return its zxid."""
        zxid, path = next(self._numbers), REPLICA.format(replica)
        self.act("znode", path=path, change="changed", zxid=zxid, data=data, version=version, **fields)
        return zxid

    def reply(self, request, **fields):
        self.act("reply", request=request, zxid=0, **fields)

    def write(self, value, version=1):
        """Add a whole write to replica 1, and return the operation's number."""
        operation = self.invoke("write", value)
        request = self.send("set", 1, data=value)
        self.store(1, value, version, request=request)
        self.reply(request, version=version)
        self.finish(value=value)
        return operation

    def fault(self, name, target, *, ends=False, **fields):
        self.add("fault", participant=target, operation=None, fault=name, target=target, ends=ends, **fields)

    def text(self):
        return "".join(Trace(self.header, self.events).lines())

    def trace(self):
        """Return the trace, after the reader has checked it."""
        return read_trace(self.text().split("\n"))


class FailedTestBuilder(TraceBuilder):
    """The trace of a test with one client, which begins without any znodes."""

    def __init__(self, **options):
        super().__init__(workload="pytest", **options)
        self.events.clear()
        self.add("participant", name=self.client, role="other")
        self._versions = {}

    def ask(self, op, path, **fields):
        request = next(self._numbers)
        self.act("request", request=request, message=request, op=op, code=None, path=path, **fields)
        return request

    def put(self, path, data="", *, is_answered=True):
        """Create or set a znode. Return the request's number, which is also the zxid."""
        version = self._versions[path] = self._versions.get(path, -1) + 1
        op, change = ("set", "changed") if version else ("create", "created")
        request = self.ask(op, path, data=data)
        self.act("znode", path=path, change=change, zxid=request, data=data, version=version, request=request)
        if is_answered:
            self.reply(request)
        return request

    def failing(self, message="assert 1 == 2"):
        """Return the trace, which ends with this failure."""
        self.add("verdict", outcome="violated", sentence=message, witness=[], scope="run")
        return self.trace()


def failed_test(paths):
    """Return the builder of a test that sets these znodes, reads one, and fails without a witness."""
    builder = TraceBuilder(workload="cache")
    builder.invoke("write", "hello")
    for number, path in enumerate(paths, 50):
        builder.act("request", request=number, message=number, op="set", code=None, path=path, data="hello")
        builder.act(
            "znode", path=path, change="changed", zxid=number, data="hello", version=2, request=number
        )
    builder.act("request", request=99, message=99, op="get", code=None, path=paths[0])
    builder.add("verdict", outcome="violated", sentence="assert 2 == 1", witness=[], scope="run")
    return builder


def crash_of_a_pod(expiry="znode"):
    """Return a builder in whose trace replica 1 stores a write after its pod has crashed.

    Args:
        expiry: What reveals that the pod's session has expired: a "znode" event, or a "reply" with an error.
    """
    builder = TraceBuilder(simulated=False, hosts=PODS)
    for number, pod in enumerate(PODS, 1):
        builder.act("znode", path=f"/hosts/{number}", change="created", zxid=9, data="", version=0, owner=pod)
    builder.fault("crash", PODS[0])
    builder.write("blue")
    if expiry == "znode":
        builder.act("znode", path="/hosts/1", change="deleted", zxid=99)
    else:
        builder.invoke("write", "red")
        parts = [{"op": "check", "path": "/hosts/1"}, {"op": "set", "path": REPLICA.format(1), "data": "red"}]
        builder.act("request", request=90, message=90, op="multi", code=None, parts=parts)
        builder.reply(90, error="NoNode", failed_part=0)
    return builder
