"""This module writes the site's version, and the manifest from which the service worker stores the site.

The manifest is part of ``sw.js``, so a browser sees a changed site as a new service worker
(browser/static/sw.js).
"""

import hashlib
import json
from pathlib import Path

from browser.build.locations import SOURCE

_WORKER, _VERSION_SCRIPT = "sw.js", "tab/version.js"
_PACKS = ("tab/machine.pack", "tab/glue.pack", "tab/first.pack", "tab/rest.pack")


def write_manifest(site: Path) -> None:
    """Add the service worker with its manifest, and the version, to a site whose other files are complete."""
    paths = {file.relative_to(site).as_posix() for file in site.rglob("*") if file.is_file()}
    # GitHub Pages does not publish hidden files.
    published = [path for path in paths - {_WORKER, _VERSION_SCRIPT} if "/." not in f"/{path}"]
    hashes = {path: _sha256((site / path).read_bytes()) for path in sorted(published, key=_download_order)}
    version = _sha256(json.dumps(hashes).encode())[:16]
    script = (SOURCE / "version.js").read_bytes().replace(b'""', f'"{version}"'.encode())
    (site / _VERSION_SCRIPT).write_bytes(script)
    manifest = json.dumps({"version": version, "files": {_VERSION_SCRIPT: _sha256(script)} | hashes})
    # A worker controls only the pages below its own folder. The query bypasses the browser's HTTP cache.
    worker = f'self.MANIFEST = {manifest};\nimportScripts("tab/{_WORKER}?{version}");\n'
    (site / _WORKER).write_text(worker, encoding="utf-8")


def _sha256(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def _download_order(path: str) -> tuple[int, str]:
    """Sort the course's pages first, then Python, then the docs."""
    if path in _PACKS:
        return 1 + _PACKS.index(path), path
    is_course = path.startswith("tab/") or ("/" not in path and path.endswith(".html"))
    return 0 if is_course else 1 + len(_PACKS), path
