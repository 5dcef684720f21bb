"""This package records the interfaces that a release documents, and checks that the project still has them.

    python -m tests.released.interfaces record 16.0    writes records/16.0.json from this checkout
    python -m tests.released.interfaces check          compares this checkout with all records

Only recording reads the manual. The check asks the code, so an old name that still works counts. It does not
see behaviour, such as exit statuses or the fields of a JSON response.

Each of these modules has a function ``record``, and a function ``compare`` that yields differences:

    names            modules, functions, classes and their members, with signatures
    commands         commands and their options
    make_targets     the targets of the Makefile
    routes           the worker's HTTP routes
    variables        environment variables
    files            the manifests and patches that the manual names
    trace_format     the keys and values of a trace
    site_addresses   the addresses of the course site
    pytest_options   pytest's options, settings and markers
    fixture          the members of the fixture ``zookeeper``, and the keywords of its marker
"""

from pathlib import Path
from typing import NamedTuple

RECORDS = Path(__file__).with_name("records")


class Difference(NamedTuple):
    """A difference from a release. Its kind is "missing", "incompatible", or "note" if it breaks nothing."""

    kind: str
    subject: str
    detail: str


class NotRecordedError(Exception):
    """A part of the interface cannot be listed, so a record would be incomplete."""
