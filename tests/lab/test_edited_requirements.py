"""These tests check that `make demo` installs the pinned versions, whatever is added to requirements.txt."""

import sys
import zipfile

import pytest

from lab import prepare

# Each package has the versions 1 and 2, and each spelling pins version 1.
PINS = {
    "kazoo": "Kazoo == 1  # the client [of ZooKeeper], see a/b \\\n",
    "eventlet": "# a comment \\\n  eventlet[extra]==1",
    "pydantic": 'pydantic==2; python_version < "3"\npydantic==1; python_version >= "3"',
    "rich": "rich \\\n  <2",
    "docker": '-c "more pins.txt"',
    "segno": "./wheels/segno-1-py3-none-any.whl",
}
ADDED = (
    "uvicorn[standard]", "celery [redis, auth] >=5", "-e ./mylib", "--editable=.", "./mylib[fast]", ".",
    "mylib.tar.gz", "git+file:///nowhere/mylib.git@main", "mine[all] @ file:///nowhere/mine.zip", "# café",
)  # fmt: skip
TEXT = "\n".join(["--no-index", "--find-links wheels", *PINS.values(), *ADDED, ""])


@pytest.mark.slow
def test_pip_installs_the_pinned_versions(monkeypatch, tmp_path):
    top = tmp_path / "My Course #1"
    (top / "wheels").mkdir(parents=True)
    for name in prepare.DEMO:
        for version in "12":
            with zipfile.ZipFile(top / "wheels" / f"{name}-{version}-py3-none-any.whl", "w") as wheel:
                info = f"{name}-{version}.dist-info"
                wheel.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}")
                wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\n")
                wheel.writestr(f"{info}/RECORD", "")
    (top / "requirements.txt").write_text(TEXT, encoding="utf-16", newline="\r\n")
    (top / "more pins.txt").write_text("docker==1\n")
    monkeypatch.setattr(prepare, "TOP", top)
    prepare.create_venv(top / ".venv", sys.executable, own_pip=False)

    prepare.install(prepare.python_of(top / ".venv"), "demo")

    installed = {info.stem for info in top.glob(".venv/lib/*/site-packages/*.dist-info")}
    assert installed >= {f"{name}-1" for name in prepare.DEMO}


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16-le", "utf-16-be", "utf-32-le", "cp1252"])
def test_the_encoding_does_not_change_the_constraints(tmp_path, encoding):
    file = tmp_path / "requirements.txt"
    file.write_text(TEXT, encoding="utf-8")
    expected = prepare._as_constraints(file).decode()
    file.write_text("\ufeff" * encoding.endswith("e") + TEXT, encoding=encoding, newline="\r\n")
    assert prepare._as_constraints(file).decode(encoding.removesuffix("-le").removesuffix("-be")) == expected
