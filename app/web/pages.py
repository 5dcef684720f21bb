"""This module serves the HTML pages. They need no master, because their scripts wait for one."""

import base64
import hashlib
from pathlib import Path

from flask import Response, request, send_from_directory

from app.web.security_headers import CONTENT_SECURITY_POLICY

STATIC = Path(__file__).parent / "static"


def is_from_browser() -> bool:
    """Return whether the current request prefers a page to JSON."""
    return request.accept_mimetypes.best_match(["application/json", "text/html"]) == "text/html"


def main_page(status: int) -> Response:
    """Return the web UI as a response with the HTTP status ``status``."""
    page = (STATIC / "page.html").read_text(encoding="utf-8")
    digest = hashlib.sha256(page.partition("<script>")[2].partition("</script>")[0].encode()).digest()
    policy = f"{CONTENT_SECURITY_POLICY}; script-src 'self' 'sha256-{base64.b64encode(digest).decode()}'"
    headers = {"Cache-Control": "no-cache", "Content-Security-Policy": policy}
    return Response(page, status, mimetype="text/html", headers=headers)


def vote_page() -> Response:
    """Return the voting page for phones, which shows only the question and its answers."""
    return send_from_directory(STATIC, "vote.html", max_age=0)
