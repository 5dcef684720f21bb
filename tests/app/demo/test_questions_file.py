"""These tests check that questions.toml is understood in full or refused with one line."""

import pytest

from app.lesson.questions import explain_answers, read_questions
from app.project.toml_files import TomlError

QUESTION = (
    '[lease]\nask = "Who holds the “lease”?"\nanswers = [["A"], ["B", "If it expired."]]\nwhy = "It lasts."\n'
)
STEP = QUESTION + 'title = "t"\ndo = ["Run"]\nclicks = ["play x"]\npanel = "played"\nsee = "s"\n'
FIVE_ANSWERS = '[["1", "a"], ["2", "b"], ["3", "c"], ["4", "d"], ["5"]]'


def with_answers(text, answers):
    return text.replace('[["A"], ["B", "If it expired."]]', answers)


@pytest.fixture
def read(tmp_path):
    def read_text(text, encoding="utf-8"):
        file = tmp_path / "questions.toml"
        file.write_bytes(text.encode(encoding))
        return read_questions(file)

    return read_text


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_saved_on_windows_gives_the_same_questions(read, encoding):
    assert read(STEP.replace("\n", "\r\n"), encoding) == read(STEP)


def test_an_unknown_encoding_is_refused(read):
    with pytest.raises(TomlError, match="UTF-8"):
        read(QUESTION, "cp1252")


def test_numbers_are_shown_as_text(read):
    question = read(with_answers(QUESTION, '[[3], [0.50, "No."]]'))["lease"]
    assert question["answers"] == [["3"], ["0.50", "No."]]


def test_a_fifth_answer_has_a_letter(read):
    assert explain_answers(read(with_answers(QUESTION, FIVE_ANSWERS))["lease"])[0] == "Why E: It lasts."


@pytest.mark.parametrize(
    "text",
    [
        pytest.param(with_answers(STEP, FIVE_ANSWERS), id="five answers in the web UI"),
        pytest.param(with_answers(QUESTION, '["A", "Bb"]'), id="answers that are not lists"),
        pytest.param(with_answers(QUESTION, '[["A"], []]'), id="empty answer"),
        pytest.param(with_answers(QUESTION, '[["A"], ["B", "b", "c"]]'), id="two reasons"),
        pytest.param(with_answers(QUESTION, '[["A"], ["B"]]'), id="two right answers"),
        pytest.param(with_answers(QUESTION, '[[true], ["B", "b"]]'), id="boolean"),
        pytest.param(QUESTION.replace('"It lasts."', '["It lasts."]'), id="list for a text"),
        pytest.param(QUESTION + 'titel = "t"', id="unknown key"),
        pytest.param(STEP.replace('panel = "played"', ""), id="incomplete step"),
        pytest.param(STEP.replace('["Run"]', '["Run", "Again"]'), id="button without a click"),
        pytest.param(STEP.replace('["Run"]', '"R"'), id="text for a list"),
        pytest.param("lease = 1", id="no table"),
    ],
)
def test_an_invalid_question_is_named_in_one_line(read, text):
    with pytest.raises(TomlError, match=r"\A.*\[lease\].*\Z"):
        read(text)
