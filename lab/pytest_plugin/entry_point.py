"""pytest loads this module in every run once the project is installed, so it must work with any pytest."""

import inspect

import pytest

_HAS_WRAPPERS = "wrapper" in inspect.signature(pytest.hookimpl).parameters  # since pluggy 1.1

if getattr(pytest, "version_tuple", ()) >= (7, 4) and _HAS_WRAPPERS:
    pytest_plugins = [f"{__package__}.plugin"]
else:

    @pytest.fixture
    def zookeeper() -> None:
        """Fail the test, because this pytest is too old."""
        problem = "the fixture zookeeper needs pytest 7.4 and pluggy 1.2, or newer ones"
        pytest.fail(f"{problem}: pip install --upgrade pytest pluggy", pytrace=False)
