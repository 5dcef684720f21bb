"""This module lists the manifests, patches and scenario files that the manual names."""

import re

from tests.commands import ROOT
from tests.released.interfaces import Difference, manual


def record():
    text = "\n".join(manual.pages().values())
    named = re.findall(r"\b(?:k8s|docs/exercises|docs/examples)/[\w/.-]*\w", text)
    return sorted({path for path in named if (ROOT / path).exists() and not path.endswith(".py")})


def compare(recorded):
    for path in recorded:
        if not (ROOT / path).exists():
            yield Difference("missing", f"file {path}", "does not exist")
