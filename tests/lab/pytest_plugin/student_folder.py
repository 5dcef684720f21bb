"""These helpers run pytest in a student's own folder, with the plugin as an installed package provides it."""

import os
import shutil
from xml.etree import ElementTree

from tests.commands import ROOT, python

PLUGIN = "k8s_zk_template.pytest_plugin.entry_point"
# The environment of `make setup` puts the project on sys.path, which an installed package does not.
_WITHOUT_PROJECT = f"import sys; sys.path[:] = [entry for entry in sys.path if entry != {str(ROOT)!r}]"


def new_folder(top):
    """Lay out our package below ``top`` as in the wheel, and return ``top``."""
    package = top / "installed" / "k8s_zk_template"
    package.mkdir(parents=True)
    shutil.copy(ROOT / "k8s_zk_template.py", package / "__init__.py")
    (package / "lab").symlink_to(ROOT / "lab")
    (top / "installed" / "without_project.py").write_text(_WITHOUT_PROJECT, encoding="utf-8")
    return top


def pytest_process(folder, *arguments, plugin=PLUGIN, **variables):
    """Run pytest with only this ``plugin`` and these further environment ``variables``."""
    own = {"PYTHONPATH": str(folder / "installed"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    options = ("-p", "without_project", "-p", plugin, "--junitxml=report.xml")
    environment = os.environ | own | variables
    return python("-m", "pytest", *options, *arguments, cwd=folder, env=environment, timeout=230)


def run_pytest(folder, *arguments, **variables):
    """Return the report of each test's failure by the test's name, or None if the test has not failed."""
    process = pytest_process(folder, *arguments, **variables)
    assert process.returncode in (0, 1), process.stdout + process.stderr
    cases = ElementTree.parse(folder / "report.xml").iter("testcase")
    return {case.get("name"): case.findtext("failure") or case.findtext("error") for case in cases}
