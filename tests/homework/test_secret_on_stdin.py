"""These tests check that a secret in a file selects the same seeds, whichever editor has saved it."""

import io
import sys

import pytest

from app.command_hints import Parser
from homework.__main__ import _read_secret


def secret_in(data, monkeypatch):
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(data)))
    return _read_secret(Parser())


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("line_end", ["", "\n", "\r\n"])
def test_the_encoding_and_the_line_end_do_not_change_the_secret(encoding, line_end, monkeypatch):
    assert secret_in(f"Größe{line_end}".encode(encoding), monkeypatch) == "Größe"


def test_a_secret_in_a_code_page_is_refused(monkeypatch, capsys):
    with pytest.raises(SystemExit, match="2"):
        secret_in("Größe".encode("cp1252"), monkeypatch)
    assert "save it as UTF-8" in capsys.readouterr().err
