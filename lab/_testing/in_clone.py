"""pyproject.toml loads this module, so that a test anywhere in the clone has the fixture ``zookeeper``.

The test's program may have modules named ``app`` and ``lab`` too, so this module imports neither of ours.
"""

import sys
from collections.abc import Generator
from importlib import import_module
from pathlib import Path

import pytest


@pytest.hookimpl(wrapper=True)
def pytest_load_initial_conftests(early_config: pytest.Config, parser: pytest.Parser) -> Generator[None]:
    """Load the plugin, unless it is loaded already or the user has an option --zookeeper of their own."""
    # This entry of the setting pythonpath has led pytest here. From now on it would hide the user's modules.
    sys.path[:] = [entry for entry in sys.path if Path(entry).parts[-2:] != ("lab", "..")]
    yield
    if not hasattr(parser.parse_known_args([]), "zookeeper"):
        # With this name, a later request for the plugin does not load it a second time.
        early_config.pluginmanager.register(import_module(f"{__package__}.plugin"), "lab._testing.plugin")
