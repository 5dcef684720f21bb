"""These tests check that ``pip`` in an activated environment is that environment's own."""

import zipfile

import pytest

from lab import prepare
from tests.commands import ended

pytestmark = pytest.mark.slow


def write_wheel(folder, name):
    """Write a package whose command prints the path of its own file, as ``pip --version`` does."""
    with zipfile.ZipFile(folder / f"{name}-1-py3-none-any.whl", "w") as wheel:
        wheel.writestr(f"{name}.py", "def main(): print(__file__)")
        for file, text in {
            "METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: 1\n",
            "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n",
            "entry_points.txt": f"[console_scripts]\n{name} = {name}:main\n",
            "RECORD": "",
        }.items():
            wheel.writestr(f"{name}-1.dist-info/{file}", text)


@pytest.fixture
def venv(monkeypatch, tmp_path):
    """Return the path for a real environment. Its only package source is ``tmp_path``, which lacks pip."""
    write_wheel(tmp_path, "tool")
    (tmp_path / "requirements.txt").touch()
    monkeypatch.setattr(prepare, "TOP", tmp_path)
    monkeypatch.setattr(prepare, "SETS", {"demo": ["tool"], "all": ["tool"]})
    monkeypatch.setattr(prepare, "MODULES", {"demo": ["tool"], "all": []})
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    monkeypatch.setenv("PIP_FIND_LINKS", tmp_path.as_uri())
    return tmp_path / "venv"


def has_own_pip_after(wanted, venv):
    assert prepare.main([str(venv), wanted]) == 0
    return str(venv) in ended("sh", "-c", '. "$0" && pip --version', venv / "bin" / "activate").stdout


def test_the_package_source_need_not_have_pip(venv):
    assert has_own_pip_after("demo", venv)


def test_a_python_without_pip_installs_it_from_ensurepip(venv, monkeypatch):
    monkeypatch.setattr(prepare, "can_use_outer_pip", lambda python: False)
    assert has_own_pip_after("all", venv)
