"""These tests check that `make demo` installs the pinned versions after an addition to requirements.txt."""

import zipfile

import pytest

from lab import prepare

# This build backend returns a finished wheel, so that an editable package needs no download.
BACKEND = """
import shutil

def build_editable(folder, *_, **__):
    shutil.copy("../wheels/mine-1-py3-none-any.whl", folder)
    return "mine-1-py3-none-any.whl"

build_wheel = build_editable
"""
PROJECT = '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n'


def write_wheel(folder, name, version):
    with zipfile.ZipFile(folder / f"{name}-{version}-py3-none-any.whl", "w") as wheel:
        info = f"{name}-{version}.dist-info"
        metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\nProvides-Extra: standard\n"
        wheel.writestr(f"{info}/METADATA", metadata)
        wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n")
        wheel.writestr(f"{info}/RECORD", "")


@pytest.mark.slow
@pytest.mark.parametrize("added", ["mine[standard]", "-e ./mine"])
def test_the_scripts_packages_keep_their_pinned_versions(added, monkeypatch, tmp_path):
    for folder in ("wheels", "mine"):
        (tmp_path / folder).mkdir()
    for name in (*prepare.DEMO, "mine", "pip"):
        for version in "12":
            write_wheel(tmp_path / "wheels", name, version)
    (tmp_path / "mine" / "backend.py").write_text(BACKEND, encoding="utf-8")
    (tmp_path / "mine" / "pyproject.toml").write_text(PROJECT, encoding="utf-8")
    lines = ["--no-index", "--find-links wheels", *(f"{name}==1" for name in prepare.DEMO), added]
    (tmp_path / "requirements.txt").write_text("\n".join(lines), encoding="utf-8")
    monkeypatch.setattr(prepare, "TOP", tmp_path)
    prepare.create_venv(tmp_path / ".venv")

    prepare.install(prepare.python_of(tmp_path / ".venv"), "demo")

    installed = {info.stem for info in tmp_path.glob(".venv/lib/*/site-packages/*.dist-info")}
    assert installed >= {f"{name}-1" for name in prepare.DEMO}
