"""``python3 - URL FOLDER SECONDS``, in a pod: uploads to the URL, from FOLDER/begun until FOLDER/enough.

Four at a time, without a pause. Each has to be taken within so many seconds, and to end right, to the pixel.
What is not acknowledged is sent again with the same ``Idempotency-Key``, as README tells a client to; with
another one where it was aborted.
"""

import io
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import httpx
import numpy as np
from PIL import Image

URL, FOLDER, PATIENCE_S = sys.argv[1], Path(sys.argv[2]), float(sys.argv[3])
AT_ONCE = 4
# No connection is kept: the service leads each new one to who is the master by then, or to a pod that was it
# and can't answer.
http = httpx.Client(
    base_url=URL, timeout=6, trust_env=False, limits=httpx.Limits(max_keepalive_connections=0)
)


def insist(method: str, path: str, deadline: float, **request: Any) -> httpx.Response:
    """The same request until the answer is 200, or it is aborted, for good."""
    while True:
        try:
            answer = http.request(method, path, **request)
            said = f"{answer.status_code} {answer.text[:200]}"
        except httpx.TransportError as error:
            said = repr(error)
        else:
            if answer.status_code == 200 or (answer.status_code == 503 and answer.json().get("aborted")):
                return answer
        if time.monotonic() > deadline:
            sys.exit(f"{method} {path}: no 200 in time, at last {said}")
        time.sleep(0.2)


def one() -> tuple[float, float]:
    """Two greys, which are black and white when equalized. Seconds until it was taken, and then done."""
    light = np.random.default_rng().random((2500, 300)) < 0.5
    file = io.BytesIO()
    Image.fromarray(np.where(light, 140, 90).astype(np.uint8)).save(file, "PNG")
    files, stored, sent = {"image": ("two.png", file.getvalue())}, dict[str, str](), time.monotonic()
    while "job_id" not in stored:
        key = {"Idempotency-Key": str(uuid.uuid4())}
        stored = insist("POST", "/upload", sent + PATIENCE_S, files=files, headers=key).json()
    (FOLDER / "begun").touch()
    taken = time.monotonic()
    deadline = taken + 2 * PATIENCE_S  # they may go more than once
    while (job := insist("GET", f"/jobs/{stored['job_id']}", deadline).json())["state"] != "done":
        if job["state"] in ("failed", "aborted") or time.monotonic() > deadline:
            sys.exit(f"acknowledged, and not done: {job}")
        time.sleep(0.1)
    result = np.asarray(Image.open(io.BytesIO(insist("GET", job["download"], deadline).content)))
    if not np.array_equal(result, np.where(light, 255, 0)):
        sys.exit(f"acknowledged, and wrong: {job}")
    return taken - sent, time.monotonic() - taken


def upload_on(_: int) -> list[tuple[float, float]]:
    waits = [one()]
    while not (FOLDER / "enough").exists():
        waits.append(one())
    return waits


with ThreadPoolExecutor(AT_ONCE) as beside:
    waits = np.concatenate([*beside.map(upload_on, range(AT_ONCE))])
taken_s, done_s = waits.max(axis=0)
print(f"{len(waits)} uploads: each was taken within {taken_s:.0f} s, and right within {done_s:.0f} s more")
sys.exit(f"that is later than {PATIENCE_S:g} s" if taken_s > PATIENCE_S else 0)
