"""These tests check app/errors.py, which also lists the errors that are defined in other packages."""

import importlib
import pkgutil
import re

import pytest

import app
from app import errors


def kinds(base=Exception):
    """Yield all direct and indirect subclasses of ``base``."""
    for kind in base.__subclasses__():
        yield kind
        yield from kinds(kind)


def test_every_error_is_defined_in_errors_py_or_listed_there():
    pytest.importorskip("distributed", reason="app.jobs.on_dask needs distributed, of requirements-dev.txt")
    for module in pkgutil.walk_packages(app.__path__, "app."):
        if not module.name.endswith("__main__"):
            importlib.import_module(module.name)
    listed = re.findall(r"^    (app\.\w+) +([\w, ]+)", errors.__doc__ or "", re.M)
    named = {(package, name) for package, names in listed for name in names.split(", ")}

    elsewhere = {
        (".".join(kind.__module__.split(".")[:2]), kind.__name__)
        for kind in kinds()
        if kind.__module__.startswith("app.") and kind.__module__ != "app.errors" and kind.__name__[0] != "_"
    }
    assert elsewhere == named


def test_in_doubt_has_nothing_to_ask_again_if_a_subclass_skips_its_constructor():
    assert errors.InDoubt.__new__(errors.InDoubt).ask_again is None
