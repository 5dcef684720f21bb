"""This module copies the terms that the web UI explains from docs/reference/glossary.md into words.js.

Run it as ``python -m docs.generate.glossary_terms``.
"""

import json
import re

from app.project.folders import TOP

WORDS = TOP / "app" / "web" / "static" / "words.js"
# In the glossary's order.
_EXPLAINED = ("ACK", "chunk_size", "epoch", "linearizable", "naive version", "pod", "R", "W")
_ROW = re.compile(r"^\| (?P<words>.+?) \| (?P<means>.+?)(?: \(\[.*\))? \|$", re.MULTILINE)


def regenerated(glossary: str) -> str:
    """Return the source of words.js, with each term defined as in the text ``glossary``.

    Raises:
        KeyError: The glossary lacks one of the terms.
    """
    means = {word: row["means"] for row in _ROW.finditer(glossary) for word in row["words"].split(", ")}
    lines = [f"  {json.dumps(word)}: {json.dumps(means[word], ensure_ascii=False)},\n" for word in _EXPLAINED]
    return "".join(
        [
            "// From docs/reference/glossary.md: python -m docs.generate.glossary_terms\n",
            "export const WORDS = {\n",
            *lines,
            "};\n",
        ]
    )


if __name__ == "__main__":
    WORDS.write_text(
        regenerated((TOP / "docs" / "reference" / "glossary.md").read_text(encoding="utf-8")),
        encoding="utf-8",
    )
