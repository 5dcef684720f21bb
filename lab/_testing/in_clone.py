"""pyproject.toml loads this module, so that a test anywhere in the clone has the fixture ``zookeeper``.

The test's program may have modules named ``app`` and ``lab`` too, so this module imports neither of ours.
"""

import sys
from collections.abc import Generator
from importlib import import_module
from pathlib import Path

import pytest

_PLUGIN = "lab._testing.plugin"


@pytest.hookimpl(wrapper=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> Generator[None]:
    """Load the plugin, unless an option or a conftest.py loads it."""
    # The setting pythonpath has put the clone first, where it would hide the user's modules.
    top = str(Path(__file__).parents[2])
    if top in map(str, early_config.getini("pythonpath")):
        sys.path.remove(top)
        sys.path.append(top)
    yield
    manager = early_config.pluginmanager
    installed_name = f"{__package__}.plugin"
    if not (manager.has_plugin(_PLUGIN) or manager.has_plugin(installed_name)):
        manager.register(import_module(installed_name), _PLUGIN)  # a later request by this name loads nothing
