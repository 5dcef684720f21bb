"""Record the documented interfaces of this checkout, or compare the checkout with the records."""

import argparse
import json
import os
import sys
import warnings
from pathlib import Path

from tests.commands import ROOT
from tests.released.interfaces import (
    RECORDS,
    NotRecordedError,
    commands,
    files,
    fixture,
    layout,
    make_targets,
    names,
    pytest_options,
    routes,
    site_addresses,
    trace_format,
    variables,
)

# The sections of a record. The variables follow the routes, whose worker reads them while it starts.
SECTIONS = {
    "names": (names.record, names.compare),
    "runnable": (commands.record_runnable, commands.compare_runnable),
    "commands": (commands.record, commands.compare),
    "make": (make_targets.record, make_targets.compare),
    "routes": (routes.record, routes.compare),
    "variables": (variables.record, variables.compare),
    "files": (files.record, files.compare),
    "trace": (trace_format.record, trace_format.compare),
    "site": (site_addresses.record, site_addresses.compare),
    "pytest": (pytest_options.record, pytest_options.compare),
    "fixture": (fixture.record, fixture.compare),
}


def record(file):
    """Write a new record unless an earlier one is the same, and return the exit status."""
    if file.exists():
        raise NotRecordedError(f"{file} exists, and a record never changes: name another release")
    sections = {name: record_section() for name, (record_section, _) in SECTIONS.items()}
    text = layout.record_text({"format": 1, **sections})
    if any(earlier.read_text(encoding="utf-8") == text for earlier in RECORDS.glob("*.json")):
        print(f"{file.stem} needs no record, because an earlier release has the same interfaces")
    else:
        file.write_text(text, encoding="utf-8")
        print(f"recorded {file}")
    return 0


def check(records):
    """Print the differences from each record, and return 1 if one of them breaks a program."""
    status = 0
    for file in records:
        recorded = json.loads(file.read_bytes())
        # An early release lacks some sections.
        differences = [
            difference
            for name, (_, compare) in SECTIONS.items()
            if name in recorded
            for difference in compare(recorded[name])
        ]
        for difference in differences:
            print(file.stem, *difference, sep=": ")
        breaks = sum(difference.kind != "note" for difference in differences)
        print(f"{file.stem}: {breaks} missing or incompatible")
        status = 1 if breaks else status
    return status


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.released.interfaces", description=__doc__)
    actions = parser.add_subparsers(dest="action", required=True)
    actions.add_parser("record").add_argument("release", help="the release's number, such as 16.0")
    actions.add_parser("check").add_argument("records", nargs="*", type=Path, help="default: all records")
    options = parser.parse_args()

    # Another checkout on the path would supply the modules that this one has lost.
    sys.path[:] = [str(ROOT), *(path for path in sys.path if not Path(path, "demo_hard_quorum.py").exists())]
    warnings.simplefilter("ignore")
    variables.watch()
    try:
        if options.action == "record":
            return record(RECORDS / f"{options.release}.json")
        return check(options.records or sorted(RECORDS.glob("*.json")))
    except (NotRecordedError, FileNotFoundError) as error:
        print(error, file=sys.stderr)
        return 2


if __name__ == "__main__":
    exit_status = main()
    sys.stdout.flush()
    os._exit(exit_status)  # threads of the imported modules would delay an ordinary exit
