"""These tests check a worker's HTTP server with real sockets.

They cover clients that use up its connections, break off a request, or name a foreign host or origin.
"""

import json
import resource
import socket
import time
from contextlib import ExitStack, suppress
from pathlib import Path

import httpx
import pytest

from tests.app.worker.conftest import as_file, is_equalized, noise
from tests.client import PATIENCE_S
from tests.conftest import eventually, until

# Well below the 60 s after which an idle connection is closed, so a request that waits for that fails.
AT_ONCE_S = 20.0
PROBE_S, UPLOAD_S = 1.0, 10.0
STREAMS = 100  # app/web/routes.py


@pytest.fixture
def open_connections():
    """An exit stack that closes the test's connections. The descriptor limit is raised to fit them."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, min(2048, hard)), hard))
    with ExitStack() as connections:
        yield connections
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


def connect_and_send(open_connections, port, said=b"", address="127.0.0.1"):
    """Open a connection from the source ``address``, send the bytes, and return the connection."""
    connection = open_connections.enter_context(
        socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S, source_address=(address, 0))
    )
    connection.sendall(said)
    return connection


def read_status_and_error(connection):
    """Read the response, and return its status and its error message."""
    with connection.makefile("rb") as file:
        head, _, body = file.read().partition(b"\r\n\r\n")
    return int(head.split()[1]), json.loads(body)["error"]


# The head of a request and the first bytes of its body.
BEGUN = b"POST /upload HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9000\r\n"
BEGUN += b"Content-Type: multipart/form-data; boundary=x\r\n\r\n--x"


@pytest.mark.slow  # its limits are real times, which a student's busy laptop may miss
@pytest.mark.parametrize(
    "crowd",
    [
        pytest.param("unfinished uploads", marks=pytest.mark.linux("client addresses other than 127.0.0.1")),
        "idle connections and unfinished heads",
    ],
)
def test_stalled_connections_do_not_block_probes_or_uploads(cluster, open_connections, crowd):
    master = cluster.who("master")
    cluster.warm([master])  # do not time the start of the process that checks the upload
    if crowd == "unfinished uploads":
        for number in range(300):
            connect_and_send(open_connections, master.port, BEGUN, f"127.0.0.{2 + number % 2}")
    else:
        for _ in range(400):
            connect_and_send(open_connections, master.port)
        for _ in range(270):
            connect_and_send(open_connections, master.port, b"GET / HTTP/1.1\r\nHost: localhost\r\nX-Never: ")
    for _ in range(60):
        connect_and_send(open_connections, master.probe_port or 0)

    for probe in ("healthz", "readyz"):
        assert probe_succeeds(f"http://127.0.0.1:{master.probe_port}/{probe}")
    picture, began = noise(60, 80), time.monotonic()
    with httpx.Client(timeout=UPLOAD_S, trust_env=False) as newcomer:
        answer = None
        while answer is None or answer.status_code in (429, 503):
            answer = newcomer.post(f"{master.url}/upload", files={"image": ("a.tif", as_file(picture))})
            assert time.monotonic() - began < UPLOAD_S, answer.text
    assert answer.status_code == 200, answer.text
    assert is_equalized(cluster.result(answer.json()["job_id"]), picture)


def probe_succeeds(url):
    """Return whether the probe succeeds as a kubelet runs it: three attempts of one second each."""
    for _ in range(3):
        with suppress(httpx.TransportError):
            return httpx.get(url, timeout=PROBE_S, trust_env=False).status_code == 200
    return False


def test_the_probes_have_a_listener_of_their_own(cluster):
    worker = cluster.who("worker")
    own = f"http://127.0.0.1:{worker.probe_port}"

    assert cluster.http.get(f"{own}/readyz").json() == cluster.http.get(f"{worker.url}/readyz").json()
    assert cluster.http.get(f"{own}/jobs").status_code == 404, "and nothing else"


@pytest.mark.slow
@pytest.mark.linux("limiting another process's descriptors")
def test_worker_survives_running_out_of_file_descriptors(cluster, open_connections):
    worker = cluster.who("worker")
    before = limit_descriptors(worker, spare=3)
    try:
        waiting = [connect_and_send(open_connections, worker.port) for _ in range(60)]
        answer = httpx.get(f"{worker.url}/readyz", timeout=AT_ONCE_S, trust_env=False)
        assert answer.status_code == 200, "an older one that waits was closed for it"
        assert waiting[0].recv(1) == b""
    finally:
        limit_descriptors(worker, to=before)
    assert cluster.settle()[worker.pod] == "worker", "it never ended"
    assert "cannot accept another connection" in worker.log.read_text()


def limit_descriptors(worker, spare=0, to=0):
    """Limit the worker to ``spare`` more descriptors, or set its limit to ``to``. Return the old limit."""
    assert worker.pid
    soft, hard = resource.prlimit(worker.pid, resource.RLIMIT_NOFILE)
    # A new descriptor gets the lowest free number, and the limit is for numbers.
    used = sorted(int(entry.name) for entry in Path(f"/proc/{worker.pid}/fd").iterdir())
    free = (number for number in range(2048) if number not in used)
    lowest = [next(free) for _ in range(spare + 1)]
    resource.prlimit(worker.pid, resource.RLIMIT_NOFILE, (to or lowest[-1], hard))
    return soft


def test_foreign_host_header_is_refused(cluster):
    headers = {"Host": "evil.example:8080", "Origin": "http://evil.example:8080"}
    for method, path in (("GET", "/"), ("GET", "/jobs"), ("POST", "/upload")):
        answer = cluster.http.request(method, cluster.master_url() + path, headers=headers)
        assert answer.status_code == 421, path
        assert "evil.example" in answer.json()["error"]
        assert "ALLOWED_HOSTS" in answer.json()["error"]


def test_cross_site_post_is_refused_but_a_program_may_post(cluster):
    urls = [f"{cluster.master_url()}/{path}" for path in ("upload", "config", "quorum/write", "quorum/read")]
    for headers in ({"Origin": "http://evil.example"}, {"Origin": "null"}, {"Sec-Fetch-Site": "cross-site"}):
        for url in urls:
            answer = cluster.http.post(url, json={"value": "x"}, headers=headers)
            assert answer.status_code == 403, (url, headers)
            assert "another site" in answer.json()["error"]
    assert cluster.http.post(urls[1], content="chunk_size=1").status_code == 415, "a form is no order"
    assert cluster.ask("/quorum/write", "POST", json={"value": "by curl"}).status_code == 200


def test_same_origin_post_through_a_host_rewriting_proxy_is_accepted(cluster):
    url, headers = f"{cluster.master_url()}/quorum/read", {"Origin": "https://tunnel.example"}

    answer = cluster.http.post(url, json={}, headers=headers)
    assert answer.status_code == 403
    assert "TRUSTED_ORIGINS" in answer.json()["error"]
    headers["Sec-Fetch-Site"] = "same-origin"
    answer = cluster.ask("/quorum/read", "POST", json={}, headers=headers)
    assert answer.status_code == 200, answer.text


@pytest.mark.slow
def test_event_streams_are_limited_and_closing_them_makes_room(cluster, open_connections):
    worker = cluster.who("worker")
    listen = b"GET /logs HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"

    def one_more():
        stream = connect_and_send(open_connections, worker.port, listen)
        return None if b" 503 " in stream.recv(16, socket.MSG_PEEK) else stream

    # A stream from an earlier test may still count for a moment.
    streams = [eventually(one_more) for _ in range(STREAMS)]
    status, sentence = read_status_and_error(connect_and_send(open_connections, worker.port, listen))

    assert status == 503
    assert "event streams are open" in sentence
    assert cluster.http.get(f"{worker.url}/readyz").status_code == 200
    for stream in streams:
        stream.close()
    until(one_more, worker.log_tail)


PART = b"--x\r\nContent-Disposition: form-data; name=image; filename=a\r\n\r\nabc"


def test_truncated_upload_is_answered_with_400(cluster, open_connections):
    head = b"POST /upload HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
    kind = b"Content-Type: multipart/form-data; boundary=x\r\n"
    for rest in (
        b"Transfer-Encoding: chunked\r\n\r\n5\r\n--x",  # in a chunk
        b"Transfer-Encoding: chunked\r\n\r\n5\r\n--x\r\n\r\n",  # before the next one
        b"Transfer-Encoding: chunked\r\n\r\nmany\r\n--x",  # a chunk without a size
        b"Content-Length: 9000\r\n\r\n" + PART,
        b"Content-Length: 9000\r\n\r\n",
    ):
        connection = connect_and_send(open_connections, cluster.who("master").port, head + kind + rest)
        connection.shutdown(socket.SHUT_WR)
        status, sentence = read_status_and_error(connection)
        assert status == 400, (rest, sentence)
        assert "incomplete" in sentence


UNREADABLE = (b"[" * 4000, b'{"value": ' + b"1" * 4000, b'{"value": "\\ud800"}', b"Transfer-Encoding")
NO_VALUES = ({}, {"value": None}, {"value": 17}, {"value": "x" * 201})
NO_SIZES = (*({"chunk_size": size} for size in ("many", -1, True)), {"chunk_size": 10, "more": 1}, [1])


def test_unreadable_or_invalid_json_body_is_answered_with_400(cluster):
    kind = {"Content-Type": "application/json"}
    for path, bodies in (
        ("/quorum/write", [*UNREADABLE, *(json.dumps(order).encode() for order in NO_VALUES)]),
        ("/config", [json.dumps(order).encode() for order in NO_SIZES]),
    ):
        for body in bodies:
            for content in (body, iter([body])):
                answer = cluster.http.post(cluster.master_url() + path, content=content, headers=kind)
                assert answer.status_code == 400, (path, body[:100])
                assert answer.json()["error"]
