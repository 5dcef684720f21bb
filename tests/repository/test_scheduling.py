"""This test checks that a test which ends its process is one failure of a parallel run."""

import pytest

from tests.commands import python

PASSING = "import pytest\n@pytest.mark.parametrize('number', range(5))\ndef test_passing(number): pass\n"


@pytest.mark.slow
def test_all_other_tests_run_after_a_process_has_died(tmp_path):
    (tmp_path / "test_a.py").write_text(PASSING, encoding="utf-8")
    (tmp_path / "test_b.py").write_text(
        f"import os\ndef test_exit(): os._exit(1)\n{PASSING}", encoding="utf-8"
    )
    plugins = ("--disable-plugin-autoload", "-p", "xdist", "-p", "tests.parts", "-p", "tests.scheduling")
    process = python(
        "-m",
        "pytest",
        *plugins,
        "--part=all",
        "-n1",
        "--no-loadscope-reorder",
        "--rootdir",
        tmp_path,
        tmp_path,
    )
    assert "1 failed, 10 passed" in process.stdout
