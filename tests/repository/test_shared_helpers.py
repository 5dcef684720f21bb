"""These tests check that processes are started, and encodings are detected, in one place each."""

import re

from app.project.folders import PACKAGES, TOP


def files_with(pattern):
    files = (file for package in PACKAGES for file in (TOP / package).rglob("*.py"))
    return {file.relative_to(TOP).as_posix() for file in files if re.search(pattern, file.read_bytes())}


def test_only_the_helper_starts_a_process_or_signals_a_group():
    allowed = {
        "app/project/subprocesses.py",
        "app/harness/child_process.py",  # it needs eventlet's Popen, and leaves the rest to the helper
        "lab/prepare.py",  # it runs before the packages are installed
        # These two run in the user's pytest, where `app` may be the user's own package.
        "lab/pytest_plugin/servers.py",
        "lab/pytest_plugin/runner/run_client.py",
        "lab/pytest_plugin/runner/system_waits.py",  # its os.system must ignore a test's mock of Popen
    }
    assert files_with(rb"\b(Popen|killpg)\(") <= allowed


def test_only_the_helper_detects_the_encoding_of_a_file():
    assert files_with(rb"detect_encoding|charset_normalizer|BOM_UTF(16|32)|decode\(.utf-8-sig") <= {
        "app/project/text_files.py",
        "app/jobs/wordcount.py",  # a job's input is streamed
        "homework/instructor/gradebook_csv.py",  # a gradebook is written back in its own encoding
    }
