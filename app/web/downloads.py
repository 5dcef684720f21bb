"""A result as a download: under its upload's name, in parts if asked (RFC 9110, 14), and not twice (13.1)."""

import os
import re
import unicodedata
from pathlib import Path, PurePath
from urllib.parse import quote

from eventlet import tpool
from flask import Response, request
from werkzeug.exceptions import RequestedRangeNotSatisfiable
from werkzeug.wsgi import FileWrapper

from app.mapreduce.records import Result
from app.web.answers import Answer, error

# In memory for each reader, who may be slow: at most as many as there are connections.
_BLOCK_BYTES = 1 << 16
# One range. What else the header may say is ignored, as the RFC allows; a unit that isn't bytes must be.
_RANGE = re.compile(r"bytes=(?:(?P<first>\d{1,18})-(?P<last>\d{0,18})|-(?P<end>\d{1,18}))", re.ASCII)
_KINDS = {
    ".png": "image/png",
    ".jpg": "image/jpeg",
    ".jpeg": "image/jpeg",
    ".tif": "image/tiff",
    ".tiff": "image/tiff",
    ".json": "application/json",
    ".txt": "text/plain; charset=utf-8",
}


def download(result: Result, path: Path) -> Answer:
    """The answer to this request for a result that stands at ``path``. Raises OSError."""
    if "If-Match" in request.headers and not request.if_match.contains(path.name):
        return error(412, "this result isn't the one that you have a part of: ask for all of it")
    try:
        opened = tpool.execute(path.open, "rb", 0)
    except FileNotFoundError:
        return error(410, "this result is no longer kept: they go by age and size, the oldest first")
    # Read in threads: a shared volume that stalls must not stall the session's heartbeats.
    file = FileWrapper(tpool.Proxy(opened), _BLOCK_BYTES)
    if os.fstat(opened.fileno()).st_size != result.size:
        file.close()
        return error(410, "this result is damaged: its file isn't as large as its record says")
    answer = Response(file, mimetype=_KINDS.get(result.extension, "application/octet-stream"))
    answer.headers["Content-Disposition"] = disposition(f"{PurePath(result.name).stem}{result.extension}")
    answer.set_etag(path.name)  # no name is used twice, and no file is written again
    answer.content_length = result.size
    asked = {**request.environ}
    asked.pop("HTTP_IF_MATCH", "")  # or a part would be sent whatever it says
    part = _part(asked.pop("HTTP_RANGE", ""), result.size)
    if part is not None and request.method == "GET" and "HTTP_IF_NONE_MATCH" not in asked:  # RFC 9110, 14.2
        asked["HTTP_RANGE"] = part
    try:
        answer.make_conditional(asked, accept_ranges=True, complete_length=result.size)
    except RequestedRangeNotSatisfiable:
        file.close()
        return error(
            416, f"the result has {result.size:,} bytes", {"Content-Range": f"bytes */{result.size}"}
        )
    if answer.status_code == 304 or request.method == "HEAD":
        file.close()  # nobody will read it
    return answer


def _part(header: str, size: int) -> str | None:
    """The one range that is asked for, by its first byte; None for the whole."""
    fits = _RANGE.fullmatch(header.strip())
    if fits is None or (fits["last"] and int(fits["last"]) < int(fits["first"])):
        return None
    return f"bytes={max(0, size - int(fits['end']))}-" if fits["end"] else fits[0]


def disposition(name: str) -> str:
    """``Content-Disposition`` with a name in any alphabet (RFC 6266), and one in ASCII for old clients."""
    plain = unicodedata.normalize("NFKD", name).encode("ascii", "ignore").decode()
    plain = re.sub(r'[^ -~]|["\\%]', "_", plain)
    plain = f"result{plain}" if plain.startswith(".") else plain  # no letter of it was left
    given = f'inline; filename="{plain}"'
    return given if plain == name else f"{given}; filename*=UTF-8''{quote(name, safe='')}"
