"""These tests check that a TOML file is understood in full, or refused in one line that names it."""

import tomllib
from unittest import mock

import pytest

from app.project.toml_files import MAX_BYTES, Table, TomlError, read_toml

TEXT = '# Größe\n[[level]]\ntitle = "one"\n\n[[level]]\ntitle = """two\nlines"""\nsizes = [1, 2]\n'


class Level(Table):
    title: str
    sizes: list[int] | None = None


class Levels(Table):
    level: list[Level]


@pytest.fixture
def read(tmp_path):
    def read_text(text, encoding="utf-8"):
        file = tmp_path / "levels.toml"
        file.write_bytes(text.encode(encoding))
        return read_toml(file, Levels)

    return read_text


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le"])
@pytest.mark.parametrize("line_ending", ["\n", "\r\n", "\r"])
def test_the_encoding_and_the_line_endings_do_not_matter(read, encoding, line_ending):
    levels = read(TEXT.replace("\n", line_ending), encoding).level
    assert levels == [Level(title="one"), Level(title="two\nlines", sizes=[1, 2])]


def test_a_no_break_space_is_kept_only_inside_a_text(read):
    text = TEXT.replace("one", "5 ms").replace(" ", "\N{NO-BREAK SPACE}")
    assert read(text).level[0].title == "5\N{NO-BREAK SPACE}ms"


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (TEXT + "[[levels]]", "'levels' is unknown: choose from level"),
        (TEXT + "size = 1", "level 2: the key or table 'size' is unknown: choose from title, sizes"),
        (TEXT + "[[level]]", "level 3, title is missing"),
        (TEXT.replace('"one"', "1"), "level 1, title must be text"),
        ('[level]\ntitle = "one"', "[[double brackets]]"),
        (TEXT.replace('"one"', '"one""'), "line 3"),
        (TEXT.replace('"one"', "“one”"), "straight quotation marks"),
        (f"```toml\n{TEXT}```", "line 1 is a Markdown fence"),
        (TEXT + 'hint = "', "not valid TOML"),
    ],
)
def test_a_mistake_is_described_in_one_line_that_names_the_file(read, text, problem):
    with pytest.raises(TomlError, match=r"\A.*levels\.toml: .*\Z") as raised:
        read(text)
    assert problem in str(raised.value)


def test_another_encoding_is_refused_with_its_line(read):
    with pytest.raises(TomlError, match=r"levels\.toml: line 1: .* save it as UTF-8"):
        read(TEXT, "cp1252")


@pytest.mark.parametrize(
    "text",
    ['"a_b"', "'a_b'", '"""a_\n_"b_""""', "'''a_\n_'b_''''", r'"a\"_b\\"', r"'a_b\'", '"#_["', '""', "''"],
)
def test_each_kind_of_text_keeps_its_no_break_spaces(read, text):
    text = text.replace("_", "\N{NO-BREAK SPACE}")
    clean = f"# Bob's \" comment\n[[level]]\ntitle = {text} # it's\nsizes = [1, 2]\n"
    title = tomllib.loads(clean)["level"][0]["title"]
    assert read(clean.replace(" ", "\N{NO-BREAK SPACE}")).level == [Level(title=title, sizes=[1, 2])]


def test_a_file_with_no_break_spaces_is_parsed_once(read):
    with mock.patch("tomllib.loads", wraps=tomllib.loads) as loads:
        read(TEXT.replace(" ", "\N{NO-BREAK SPACE}"))
    assert loads.call_count == 1


@pytest.mark.parametrize(
    "line",
    ["a = " + "[" * 600 + "]" * 600, "a = " + "{a = " * 600, "a." * 600 + "a = 1", "[" + '"a".' * 600 + "a]"],
    ids=["lists", "inline tables", "dotted key", "table name"],
)
def test_deep_nesting_is_refused_with_its_line(read, line):
    with pytest.raises(TomlError, match="line 2 is nested more than 16 levels"):
        read(f"# first\n{line}")


def test_brackets_and_dots_in_texts_comments_and_numbers_are_no_nesting(tmp_path):
    marks = "[{." * 20
    (file := tmp_path / "a.toml").write_text(f"a = '{marks}' # {marks}\nb = [{'[0.5], ' * 20}]")
    assert read_toml(file, dict) == {"a": marks, "b": [[0.5]] * 20}


def test_a_large_file_is_refused(read):
    with pytest.raises(TomlError, match="larger than the limit of 1 MiB"):
        read("#" * (MAX_BYTES + 1))


def test_a_missing_file_is_named(tmp_path):
    with pytest.raises(TomlError, match=r"absent\.toml: the file cannot be read"):
        read_toml(tmp_path / "absent.toml", Levels)
