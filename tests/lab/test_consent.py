"""These tests check the question that is asked before a system package is installed."""

import io
import os
import sys

import pytest

from lab import prepare

COMMAND = "apt-get install zookeeper"


class Screen(io.StringIO):
    def isatty(self):
        return True


@pytest.fixture
def ask_at_terminal(monkeypatch):
    """Return a function that types the given text at a terminal and returns the decision and the screen."""
    monkeypatch.delenv(prepare.CONSENT_VARIABLE, raising=False)
    keyboard, terminal = os.openpty()
    with os.fdopen(terminal, encoding="utf-8") as stdin:

        def ask(typed):
            os.write(keyboard, typed.encode())
            with monkeypatch.context() as patch:
                patch.setattr(sys, "stdin", stdin)
                patch.setattr(sys, "stderr", screen := Screen())
                return prepare.user_agrees_to_run(COMMAND), screen.getvalue()

        yield ask
    os.close(keyboard)


@pytest.mark.parametrize(("typed", "agrees"), [("y", True), ("Yes", True), ("", False), ("n", False)])
def test_only_yes_is_consent(ask_at_terminal, typed, agrees):
    assert ask_at_terminal(f"{typed}\n")[0] is agrees


def test_the_question_quotes_the_command(ask_at_terminal):
    assert COMMAND in ask_at_terminal("n\n")[1]


def test_an_unanswered_question_counts_as_no(ask_at_terminal, monkeypatch):
    monkeypatch.setattr(prepare, "CONSENT_TIMEOUT_S", 0.0)
    assert ask_at_terminal("")[0] is False


def test_piped_input_is_not_consent(monkeypatch):
    monkeypatch.delenv(prepare.CONSENT_VARIABLE, raising=False)
    monkeypatch.setattr(sys, "stdin", io.StringIO("yes\n"))
    assert not prepare.user_agrees_to_run(COMMAND)


@pytest.mark.parametrize(("value", "agrees"), [("yes", True), ("no", False)])
def test_the_variable_answers_in_advance(ask_at_terminal, monkeypatch, value, agrees):
    monkeypatch.setenv(prepare.CONSENT_VARIABLE, value)
    assert ask_at_terminal("") == (agrees, "")
