"""These tests check that a TOML file is understood in full, or refused in one line that names it."""

import pytest

from app.project.toml_files import Table, TomlError, read_toml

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


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "cp1252"])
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


@pytest.mark.parametrize("encoding", ["cp1252", "utf-16-le", "utf-32"])
def test_the_encoding_of_a_text_is_never_guessed(read, encoding):
    with pytest.raises(TomlError, match="save it as UTF-8"):
        read(TEXT.replace("one", "Größe"), encoding)


def test_a_missing_file_is_named(tmp_path):
    with pytest.raises(TomlError, match=r"absent\.toml: the file cannot be read"):
        read_toml(tmp_path / "absent.toml", Levels)
