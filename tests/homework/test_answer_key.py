"""These tests check the answer key of the printed questions, and the messages for a mistyped file."""

import re
from html import unescape

import pytest

from app.lesson import questions
from app.project.toml_files import TomlError

QUESTION = '[lease]\nask = "Who?"\nanswers = [["A"], ["B", "If it expired."]]\nwhy = "It lasts."\n'


def test_the_key_names_the_right_choice_of_each_printed_question(capsys):
    questions.main([])
    choices = [
        part.split("<li>")[1:] for part in re.findall(r"type=A>(.*?)</ol>", capsys.readouterr().out, re.S)
    ]
    questions.main(["--key"])
    key = re.findall(r"<b>(\w)\. (.*?)</b>", capsys.readouterr().out, re.S)
    for question, printed, (letter, text) in zip(questions.QUESTIONS.values(), choices, key, strict=True):
        assert printed[ord(letter) - ord("A")] == text
        assert [unescape(text)] in question["answers"]


def read(folder, text):
    (folder / "questions.toml").write_bytes(text.encode())
    return questions.read_questions(folder / "questions.toml")


def test_carriage_returns_end_a_line(tmp_path):
    assert read(tmp_path, QUESTION.replace("\n", "\r")) == read(tmp_path, QUESTION)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (QUESTION.replace('"Who?"', "“Who?”"), "line 2.*left double quotation mark"),
        (f"```toml\n{QUESTION}```\n", "line 1.*Markdown fence"),
    ],
)
def test_a_pasted_character_is_named(tmp_path, text, cause):
    with pytest.raises(TomlError, match=cause):
        read(tmp_path, text)
