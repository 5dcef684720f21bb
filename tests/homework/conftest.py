"""This module provides the fixtures of the homework's tests."""

import pytest

from tests.homework.grading.small_module import SmallModule


@pytest.fixture
def small_module(tmp_path, monkeypatch):
    module = SmallModule(tmp_path, monkeypatch)
    yield module
    module.forget()
