"""These tests send the bad input that a class uploads by mistake or for fun.

Each refusal must have the right status and one plain sentence, and must leave no file behind.
"""

import io
import socket
import struct
import zlib

import numpy as np
import pytest
from PIL import Image

from app.worker_settings import DEFAULT_MAX_UPLOAD_MIB
from app.zookeeper import paths
from tests.app.worker.conftest import as_file, is_equalized, noise
from tests.conftest import until, visit


@pytest.fixture(autouse=True)
def nothing_is_left(cluster):
    """Check that a test leaves no new files except results, and that the workers still run."""
    before = cluster.files() | cluster.znodes()
    yield

    def left():
        return {path for path in cluster.files() if "/results/" not in path} - before

    until(lambda: not left(), left)
    assert cluster.roles(), "the service goes on"


def refused(answer, status, *words):
    """Assert that the response has this status and a one-line error message with these words."""
    message = answer.json()["error"]
    assert answer.status_code == status, message
    assert all(word in message for word in words), message
    assert "Traceback" not in message
    assert "\n" not in message


def half(kind):
    """Return the first half of a picture file in the given format."""
    data = as_file(noise(300, 300), kind)
    return data[: len(data) // 2]


def moving():
    """Return an animated PNG with three frames."""
    out = io.BytesIO()
    frames = [Image.fromarray(noise(20, 20)) for _ in range(3)]
    frames[0].save(out, "PNG", save_all=True, append_images=frames[1:])
    return out.getvalue()


def huge():
    """Return a PNG of a few bytes that claims to have 100,000 by 100,000 pixels."""
    chunk = b"IHDR" + struct.pack(">IIBBBBB", 100_000, 100_000, 8, 0, 0, 0, 0)
    head = b"\x89PNG\r\n\x1a\n" + struct.pack(">I", 13) + chunk + struct.pack(">I", zlib.crc32(chunk))
    return head + b"\0\0\0\0IDAT" + bytes(4)


CUT_OFF = b'--x\r\nContent-Disposition: form-data; name="image"; filename="a.png"\r\n\r\nabc'
FORM = {"Content-Type": "multipart/form-data; boundary=x"}
TWO = [("image", (name, b"anything")) for name in ("a.tif", "b.tif")]


def test_each_mistake_has_its_status_and_one_plain_sentence(cluster):
    def sent(data, name="picture.png", **fields):
        return {"files": {"image": (name, data)}, "data": fields}

    for request, status, *words in (
        ({"files": {"job": (None, "equalize")}}, 400, "no file", "image"),
        ({"content": b"hello"}, 415, "multipart/form-data"),
        ({"content": CUT_OFF, "headers": FORM}, 400, "incomplete"),
        ({"files": TWO}, 400, "one file"),
        (sent(b"", "empty.png"), 400, "empty"),
        (sent(b"this is no picture at all\n" * 40, "holiday.png"), 415, "job=wordcount"),
        *((sent(half(kind)), 422, "truncated or damaged") for kind in ("TIFF", "PNG", "JPEG")),
        (sent(huge()), 422, "100"),
        (sent(moving()), 422, "3 pictures"),
        (sent(as_file(noise(20, 20)), job="../equalize"), 400, "equalize", "wordcount"),
    ):
        refused(cluster.ask("/upload", "POST", **request), status, *words)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["TIFF", "PNG"])
@pytest.mark.parametrize("shape", [(1, 1), (1, 300), (300, 1)])
def test_the_smallest_pictures_are_processed(cluster, kind, shape):
    picture = np.full(shape, 7, dtype=np.uint8)
    result = cluster.result(cluster.stored(as_file(picture, kind)))
    assert np.array_equal(Image.open(io.BytesIO(result)), picture), "one grey level has nothing to spread"


@pytest.mark.slow
def test_a_picture_with_a_transparent_palette_entry_is_processed(cluster):
    upload = io.BytesIO()
    Image.fromarray(noise(60, 60)).convert("P").save(upload, "PNG", transparency=3)
    result = Image.open(io.BytesIO(cluster.result(cluster.stored(upload.getvalue()))))
    assert result.size == (60, 60)


@pytest.mark.parametrize(
    "name",
    [
        "../../etc/passwd",
        *(
            pytest.param(name, marks=pytest.mark.slow)
            for name in ("..\\..\\boot.ini", "a\nb.tif", "x" * 5000)
        ),
    ],
)
def test_file_name_is_sanitized_and_never_used_as_a_path(cluster, name):
    picture = noise(30, 40)
    job_id = cluster.stored(as_file(picture), name)
    shown_name = cluster.ended(job_id)["name"]
    assert "/" not in shown_name
    assert "\\" not in shown_name
    assert len(shown_name) <= 200
    assert is_equalized(cluster.result(job_id), picture)


def test_unknown_download_job_or_preview_is_not_found(cluster):
    downloads = ("../x", "%2e%2e/x", "..%2f..%2fetc%2fpasswd", "x_final.png", "", "a" * 3000)
    jobs = ("nobody", "00000000-0000-0000-0000-000000000000", "%00")
    previews = ("..%2f..%2fetc%2fpasswd", "x_before.png", f"{'0' * 36}_after.png")
    kinds = {"download": downloads, "jobs": jobs, "preview": previews}
    for path in (f"{kind}/{name}" for kind, names in kinds.items() for name in names):
        assert cluster.http.get(f"{cluster.master_url()}/{path}").status_code == 404, path


def test_refused_method_or_encoding_names_the_accepted_ones(cluster):
    for path, allowed in (("/upload", {"POST"}), ("/jobs", {"GET", "HEAD"})):
        answer = cluster.ask(path, "PUT")
        assert answer.status_code == 405
        assert allowed <= {*answer.headers["Allow"].split(", ")}
    for path in ("/upload", "/config"):
        answer = cluster.ask(path, "POST", content=b"x", headers={"Content-Encoding": "GZip"})
        refused(answer, 415, "compressed (gzip)")
        assert answer.headers["Accept-Encoding"] == "identity"


def test_a_body_over_the_limit_is_refused_by_its_length(cluster):
    size = (DEFAULT_MAX_UPLOAD_MIB + 3) << 20
    head = f"POST /upload HTTP/1.1\r\nHost: localhost\r\nContent-Length: {size}\r\nExpect: 100-continue\r\n"
    head += "Content-Type: multipart/form-data; boundary=x\r\nConnection: close\r\n\r\n"
    port = cluster.who("master").port
    with socket.create_connection(("127.0.0.1", port), timeout=20) as connection:
        connection.sendall(head.encode())
        assert b" 413 " in connection.recv(4096).splitlines()[0]


def test_client_that_disconnects_in_mid_upload_leaves_nothing(cluster):
    head = "POST /upload HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9000000\r\n"
    head += "Content-Type: multipart/form-data; boundary=x\r\n\r\n"
    part = '--x\r\nContent-Disposition: form-data; name="image"; filename="a.tif"\r\n\r\n'
    port = cluster.who("master").port
    with socket.create_connection(("127.0.0.1", port), timeout=20) as connection:
        connection.sendall((head + part).encode() + bytes(3_000_000))


def test_worker_refuses_requests_and_names_the_master(cluster):
    master = cluster.who("master")
    worker = cluster.who("worker")
    for method, path in (("GET", "/"), ("POST", "/upload"), ("GET", "/jobs")):
        refused(cluster.http.request(method, worker.url + path), 403, master.pod, master.url)


@pytest.mark.slow
def test_worker_starts_and_works_when_the_configuration_is_not_json(cluster):
    with visit(cluster.hosts) as client:
        client.set(paths.CONFIG, b"chunk_size: 2048")
    for worker in cluster.workers.all:
        cluster.kill(worker)

    cluster.workers.revive()
    cluster.settle()

    assert cluster.works()
    cluster.configure(1024)
