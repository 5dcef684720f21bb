"""pyproject.toml loads this module, so that a test anywhere in the clone has the fixture ``zookeeper``.

The test's program may have modules named ``app`` and ``lab`` too, so this module imports neither of ours.
"""

import inspect
import sys
from collections.abc import Generator
from importlib import import_module
from pathlib import Path

import pytest
from _pytest.fixtures import FixtureFunctionDefinition


@pytest.hookimpl(wrapper=True)
def pytest_load_initial_conftests(early_config: pytest.Config, parser: pytest.Parser) -> Generator[None]:
    """Load the plugin, unless it is loaded already or would clash with the user's own set-up."""
    if sys.version_info < (3, 14):  # the plugin would end in a traceback
        raise pytest.UsageError("Python 3.15 is needed: create .venv as docs/guides/install.md says")
    # This entry of the setting pythonpath has led pytest here. From now on it would hide the user's modules.
    sys.path[:] = [entry for entry in sys.path if Path(entry).parts[-2:] != ("lab", "..")]
    yield
    if not (_has_option(parser) or _has_fixture(early_config.pluginmanager)):
        # A later request for the plugin, by either of its names, must not load it a second time.
        plugin = import_module(f"{__package__}.plugin")
        early_config.pluginmanager.set_blocked(plugin.__name__)
        early_config.pluginmanager.register(plugin, "lab.pytest_plugin.plugin")


def pytest_collection_finish(session: pytest.Session) -> None:
    """Keep a user's unclosed kazoo client from failing another test."""
    # This imports kazoo, which must come after a test file's monkey patches.
    import_module(f"{__package__}.unclosed_clients").close_when_collected(session.config)


def _has_option(parser: pytest.Parser) -> bool:
    groups = parser._anonymous, *parser._groups  # noqa: SLF001 (pytest has no public list of the options)
    options = [option for group in groups for option in group.options]
    return any(option.dest == "zookeeper" or "--zookeeper" in option.names() for option in options)


def _has_fixture(manager: pytest.PytestPluginManager) -> bool:
    """Return whether our fixture would replace another plugin's. One in a conftest.py replaces ours."""
    plugins = [plugin for name, plugin in manager.list_name_plugin() if not name.endswith("conftest.py")]
    members = [member for plugin in plugins for _, member in inspect.getmembers_static(plugin)]
    return any(type(member) is FixtureFunctionDefinition and member.name == "zookeeper" for member in members)
