"""This script runs in a pod and uploads images continuously: ``python3 - URL FOLDER SECONDS``.

It creates FOLDER/begun when the first upload is acknowledged, and stops once FOLDER/enough exists. Four
uploads run at a time, without pauses. Each must be acknowledged within SECONDS, and its result must be
correct to the pixel.

An upload that is not acknowledged is resent with the same ``Idempotency-Key``, as the README advises. An
upload that was aborted is resent with a new key.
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

AT_ONCE = 4


def request_with_retries(
    http: httpx.Client, method: str, path: str, deadline: float, **request: Any
) -> httpx.Response:
    """Repeat a request until the response is 200 or a final abort. Exit with an error after ``deadline``."""
    while True:
        try:
            response = http.request(method, path, **request)
            last_outcome = f"{response.status_code} {response.text[:200]}"
        except httpx.TransportError as error:
            last_outcome = repr(error)
        else:
            if response.status_code == 200 or (
                response.status_code == 503 and response.json().get("aborted")
            ):
                return response
        if time.monotonic() > deadline:
            sys.exit(
                f"{method} {path}: no status 200 before the deadline; the last outcome was {last_outcome}"
            )
        time.sleep(0.2)


def upload_one(http: httpx.Client, folder: Path, timeout_s: float) -> tuple[float, float]:
    """Upload one image and check its result.

    The image has two shades of grey, which equalization turns into black and white.

    Returns:
        The seconds until the upload was acknowledged, and the further seconds until its result was checked.
    """
    light = np.random.default_rng().random((2500, 300)) < 0.5
    file = io.BytesIO()
    Image.fromarray(np.where(light, 140, 90).astype(np.uint8)).save(file, "PNG")
    files, stored, sent = {"image": ("two.png", file.getvalue())}, dict[str, str](), time.monotonic()
    while "job_id" not in stored:
        key = {"Idempotency-Key": str(uuid.uuid4())}
        stored = request_with_retries(
            http, "POST", "/upload", sent + timeout_s, files=files, headers=key
        ).json()
    (folder / "begun").touch()
    taken = time.monotonic()
    deadline = taken + 2 * timeout_s  # the workers may be lost more than once
    while (job := request_with_retries(http, "GET", f"/jobs/{stored['job_id']}", deadline).json())[
        "state"
    ] != "done":
        if job["state"] in ("failed", "aborted") or time.monotonic() > deadline:
            sys.exit(f"an acknowledged job did not finish: {job}")
        time.sleep(0.1)
    result = np.asarray(
        Image.open(io.BytesIO(request_with_retries(http, "GET", job["download"], deadline).content))
    )
    if not np.array_equal(result, np.where(light, 255, 0)):
        sys.exit(f"an acknowledged job has a wrong result: {job}")
    return taken - sent, time.monotonic() - taken


def upload_until_stopped(http: httpx.Client, folder: Path, timeout_s: float) -> list[tuple[float, float]]:
    """Upload until FOLDER/enough exists, and return the two durations of each upload."""
    waits = [upload_one(http, folder, timeout_s)]
    while not (folder / "enough").exists():
        waits.append(upload_one(http, folder, timeout_s))
    return waits


def main(url: str, folder: Path, timeout_s: float) -> None:
    """Upload until FOLDER/enough exists, and print the longest waits. Fail if one is too long."""
    # Keep-alive is off, so the service routes every request afresh: to the current master, or to a former
    # master's pod that cannot respond.
    limits = httpx.Limits(max_keepalive_connections=0)
    with (
        httpx.Client(base_url=url, timeout=6, trust_env=False, limits=limits) as http,
        ThreadPoolExecutor(AT_ONCE) as pool,
    ):
        clients = [pool.submit(upload_until_stopped, http, folder, timeout_s) for _ in range(AT_ONCE)]
        waits = np.concatenate([client.result() for client in clients])
    taken_s, done_s = waits.max(axis=0)
    print(
        f"{len(waits)} uploads: each was acknowledged within {taken_s:.0f} s, "
        f"and had the correct result within {done_s:.0f} s more"
    )
    if taken_s > timeout_s:
        sys.exit(f"an acknowledgement took longer than the limit of {timeout_s:g} s")


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]), float(sys.argv[3]))
