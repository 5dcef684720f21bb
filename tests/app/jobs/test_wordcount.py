"""These tests check that word counts do not depend on the split, which never cuts a character or a word."""

import json
import tracemalloc
from collections import Counter
from pathlib import Path

import pytest
from hypothesis import assume, given, strategies as st

from app.jobs import run_locally, wordcount
from app.jobs.execution.contract import check_ranges, ranges_of
from app.jobs.job import Split, Unusable
from app.jobs.wordcount import JOB, words
from tests.commands import python

# The alphabet has letters of one to four bytes, scripts without spaces, combining marks, invisible
# characters, punctuation that may occur in a word, digits, white space of one or more bytes, and line ends.
ALPHABET = "aBzéß漢語ไทй𝔘Ωא\u0301\ufeff\u00ad\u200d'’\"_-.,:։。1٣ \t\v\u202f\u3000\n\r\u2028"
SCRIPTS = Path(__file__).parent / "scripts"  # texts, and what scripts/count.mjs counts in them
TEXTS = st.text(st.sampled_from(ALPHABET), min_size=1, max_size=200)


def pieces(file, split):
    ranges, content = ranges_of(split, file), file.read_bytes()
    assert ranges
    check_ranges(file, ranges)
    return [content[offset : offset + length] for offset, length, _ in ranges]


def put(text, folder):
    path = folder / "text.png"
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    return path


def counted(done):
    """Return the word counts from the output of a job."""
    return json.loads(done.out.read_text(encoding="utf-8"))["words"]


def refusal(text, folder):
    """Assert that the job refuses the text, and return the exception."""
    with pytest.raises(Unusable) as caught:
        run_locally(JOB, put(text, folder), folder)
    return caught.value


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("The cat, the CAT!", ["the", "cat", "the", "cat"]),
        ("Don't 'quote' dogs' tails", ["don't", "quote", "dogs", "tails"]),
        ("don’t don‘t п’ять пʼять п'ять", ["don't"] * 2 + ["п'ять"] * 3),
        ('צה״ל צה"ל צה”ל ”צהל”', ['צה"ל'] * 3 + ["צהל"]),
        ("well-known snake_case 3.14 m²", ["well", "known", "snake_case", "3.14", "m"]),
        ("Maße MASSE ΣΊΣΥΦΟΣ Ёлка", ["maße", "masse", "σίσυφος", "ёлка"]),
        ("deﬁne define", ["define", "define"]),
        ("_him_ and _such a him_, __init__", ["him", "and", "such", "a", "him", "init"]),
        ("caf\u00e9 cafe\u0301 CAFE\u0301", ["café", "café", "café"]),
        ("第Ⅳ章 Ⅻ ½ ①", ["第", "ⅳ", "章", "ⅻ"]),
        ("... -- !", []),
        ("İstanbul İSTANBUL istanbul Istanbul", ["istanbul"] * 4),
        ("ISPARTA ısparta", ["isparta", "ısparta"]),
        ("co\u00adoperate \ufeffco\u2060operate cooperate\u200f", ["cooperate"] * 3),
        ("می\u200cخواهم", ["می\u200cخواهم"]),
        ("Les mots\u202f? «\u202fmots\u202f» 10\u202f000", ["les", "mots", "mots", "10\u202f000"]),
        ("ᠮᠣᠩᠭᠣᠯ\u202fᠤᠨ", ["ᠮᠣᠩᠭᠣᠯ\u202fᠤᠨ"]),
    ],
)
def test_text_is_split_into_normalized_words(text, expected):
    assert words(text) == expected


@pytest.mark.parametrize("full_stop", ".．。۔։።।။")
def test_a_full_stop_of_any_script_ends_a_word(full_stop):
    assert words(f"one{full_stop}two{full_stop} 3{full_stop}") == ["one", "two", "3"]


@pytest.mark.parametrize("text", sorted(SCRIPTS.glob("[!.]*.txt")), ids=lambda text: text.stem)
def test_words_of_ten_scripts_match_icu_in_node(text, tmp_path):
    expected = json.loads((SCRIPTS / "counted.json").read_text(encoding="utf-8"))[text.name]
    assert counted(run_locally(JOB, text, tmp_path)) == expected


def test_the_result_has_the_most_frequent_word_first_and_the_total(tmp_path):
    job_run = run_locally(JOB, put("b a c a\nb d a\n", tmp_path), tmp_path, chunk_size=1)
    assert list(counted(job_run).items()) == [("a", 3), ("b", 2), ("c", 1), ("d", 1)]
    assert json.loads(job_run.out.read_text(encoding="utf-8"))["total"] == 7
    assert job_run.out.suffix == ".json"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_text_with_a_byte_order_mark_is_counted(tmp_path, encoding):
    text = "\ufeffGrüße, 𝔘\r\nGrüße\r\n".encode(encoding)
    assert counted(run_locally(JOB, put(text, tmp_path), tmp_path, chunk_size=1)) == {"grüße": 2, "𝔘": 1}


@given(text=TEXTS, chunk_size=st.integers(1, 12), most_bytes=st.integers(16, 64))
def test_counts_do_not_depend_on_the_split(tmp_path_factory, text, chunk_size, most_bytes):
    folder = tmp_path_factory.mktemp("run")
    path = put(text, folder)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(wordcount, "MAX_PIECE_BYTES", most_bytes)
        try:
            job_run = run_locally(JOB, path, folder, chunk_size)
        except Unusable as refused:
            assume("without a space" not in str(refused))
            raise
    assert counted(job_run) == Counter(words(text))
    cut = pieces(path, job_run.split)
    assert b"".join(cut) == path.read_bytes()
    assert all(len(piece) <= most_bytes and piece.count(b"\n") <= chunk_size for piece in cut)
    "".join(piece.decode() for piece in cut)  # each is text


def test_pieces_have_the_requested_lines_up_to_the_byte_limit(tmp_path, monkeypatch):
    monkeypatch.setattr(wordcount, "MAX_PIECE_BYTES", 100)
    path = put("a b c d e f g h\n" * 10 + "the last without an end", tmp_path)
    for chunk_size, lines in ((4, [4, 4, 2]), (1_000, [6, 4])):
        cut = pieces(path, JOB.split(path, tmp_path / "array", chunk_size))
        assert [piece.count(b"\n") for piece in cut] == lines


@given(lines=st.lists(st.text("aé ", max_size=40)), end=st.sampled_from(["", "\n"]), size=st.integers(1, 5))
def test_another_jobs_pieces_have_whole_lines(tmp_path_factory, lines, end, size):
    text = "\n".join(["first", *lines]) + end
    path = put(text, tmp_path_factory.mktemp("cut"))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(wordcount, "MAX_PIECE_BYTES", 16)
        split = Split(list(wordcount.cut_text(path, size)), {}, in_source=True)
    found = [line for piece in pieces(path, split) for line in piece.decode().splitlines()]
    assert found == text.splitlines()


@pytest.mark.parametrize("between", [" ", "。", "\u3000", "—", ",", "\u00a0\u0301"])
def test_long_line_is_split_between_words_even_without_white_space(tmp_path, monkeypatch, between):
    text = between.join(f"語e\u0301{number}" for number in range(300))
    monkeypatch.setattr(wordcount, "MAX_PIECE_BYTES", 100)
    job_run = run_locally(JOB, put(text, tmp_path), tmp_path)
    assert len(job_run.split.pieces) > 10
    assert counted(job_run) == Counter(words(text))


@pytest.mark.parametrize("marks", ["\u0301\u0316", "\u0316\u0301", "\u0344"])
def test_letter_with_very_many_combining_marks_is_one_word(marks):
    """Such a word must not take much longer than other text of its length."""
    assert words(f"a{marks * 160_000} b") == [f"a{marks * 160_000}", "b"]


def test_a_text_that_has_no_place_to_be_cut_is_refused(tmp_path, monkeypatch):
    monkeypatch.setattr(wordcount, "MAX_PIECE_BYTES", 100)
    assert "100 bytes without a space" in str(refusal(b"word " * 10 + b"x" * 101, tmp_path))
    assert counted(run_locally(JOB, put(b"word " * 10 + b"x" * 99 + b" ", tmp_path), tmp_path))["x" * 99] == 1


@pytest.mark.parametrize("text", ["word\n" * 201, "\n" * 500, "ab c " * 225 + "\n" * 200])
def test_number_of_pieces_is_limited(tmp_path, monkeypatch, text):
    monkeypatch.setattr(wordcount, "MAX_PIECES", 100)
    monkeypatch.setattr(wordcount, "MAX_PIECE_BYTES", 4)
    job_run = run_locally(JOB, put(text, tmp_path), tmp_path, chunk_size=1)
    assert 25 < len(job_run.split.pieces) <= 100
    assert counted(job_run) == Counter(words(text))


def test_the_text_is_never_in_memory_as_a_whole(tmp_path, monkeypatch):
    monkeypatch.setattr(wordcount, "MAX_PIECE_BYTES", 100_000)
    path = put(b"a few words in a line\n" * 400_000, tmp_path)
    tracemalloc.start()
    try:
        JOB.split(path, tmp_path / "array", 1_000)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 1_500_000 < path.stat().st_size


@pytest.mark.parametrize("content", [b"ID3\4\0\0\x80", b"\0\0", b"caf\xe9 au lait", b"\xff\xfe", b"\xe2\x82"])
def test_invalid_utf_8_is_an_unknown_format(tmp_path, content):
    error = refusal(content, tmp_path)
    assert error.unknown_format
    assert str(error).startswith("the file is not ")


@pytest.mark.parametrize(
    ("content", "kind"),
    [
        (rb"{\rtf1\ansi The fox}", "an RTF document"),
        (b"%PDF-1.4\n(The fox) Tj", "a PDF"),
        (b"\xef\xbb\xbf\n<!DOCTYPE html><p>The fox", "a web page"),
        ("<html><p>The fox".encode("utf-16"), "a web page"),
        (b"PK\x03\x04\x14\0", "an Office document or a ZIP archive"),
        (b"\xff\xd8\xff\xe0", "a JPEG"),
    ],
)
def test_other_document_formats_are_named_even_if_they_are_ascii(tmp_path, content, kind):
    error = refusal(content, tmp_path)
    assert error.unknown_format
    assert JOB.refusal(error) == f"the file is {kind}; the job wordcount accepts {JOB.accepts}"


@pytest.mark.parametrize("content", [b"\xff", b"\0", b"\xe2\x82"])
def test_invalid_bytes_late_in_a_text_are_refused(tmp_path, content):
    path = put(b"line\n" * 20_000 + content, tmp_path)
    assert JOB.check(path) == ".json"
    assert refusal(path.read_bytes(), tmp_path).unknown_format


@pytest.mark.parametrize("before", range(8))
def test_check_accepts_a_character_cut_off_by_the_end_of_its_sample(tmp_path, before):
    for letter in "aé漢𝔘":
        assert JOB.check(put("x" * before + letter * 70_000, tmp_path)) == ".json"


def test_an_empty_file_and_one_that_is_cut_off_are_refused(tmp_path):
    assert "UTF-16" in str(refusal("word".encode("utf-16")[:-1], tmp_path))
    with pytest.raises(Unusable, match="empty"):
        JOB.split(put(b"", tmp_path), tmp_path / "array", 1)
    assert str(refusal(b"", tmp_path)) == "the file is empty"


def test_too_many_different_words_are_refused(tmp_path, monkeypatch):
    monkeypatch.setattr(wordcount, "MAX_WORDS", 5)
    assert len(counted(run_locally(JOB, put("a b c d e a b\n", tmp_path), tmp_path))) == 5
    assert "different words" in str(refusal(b"a b c\nd e f\n", tmp_path))


@given(counts=st.dictionaries(st.text(max_size=3), st.integers(1, 3), max_size=6), data=st.data())
def test_map_result_does_not_depend_on_word_order(counts, data):
    text = [word for word, count in counts.items() for _ in range(count)]
    first, second = (" ".join(data.draw(st.permutations(text))).encode(errors="ignore") for _ in range(2))
    assert JOB.map("counts", first, b"", {}) == JOB.map("counts", second, b"", {})


@pytest.mark.parametrize("mark", ["ー", "ｰ"])
def test_a_new_process_divides_its_first_japanese_line_like_later_ones(mark):
    # ICU loads its Japanese dictionary once in each process.
    count = f"print(JOB.map('counts', {f'{mark}{mark}最初の質問です。'.encode()}, b'', {{}}))"
    process = python("-c", f"from app.jobs.wordcount import JOB; {count}; {count}", check=True)
    first, second = process.stdout.splitlines()
    assert first == second


def test_the_words_of_a_japanese_line_do_not_depend_on_the_line_before_it():
    words("日本")  # loads the dictionary
    assert words("(゜゜)\nーーそうだ") == words("(゜゜)") + words("ーーそうだ")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("\x1b[32mINFO\x1b[0m ready \x1b[38;5;196minfo\x1b(B\x1b[m", {"info": 2, "ready": 1}),
        ("re\x1b[01;31m\x1b[Kad\x1b[m\x1b[Ky", {"ready": 1}),
        ("\x1b[?25lone\x1b[2;1Htwo\x1b[5Cone", {"one": 2, "two": 1}),
        ("\x1b]0;my title\x07\x1b]8;;file:///a\x1b\\link\x1b]8;;\x1b\\", {"link": 1}),
        ("N\bNA\bAM\bME\bE _\bf_\bi_\bl_\be", {"name": 1, "file": 1}),
        ("\x1b(0lqqk\x1b(B box", {"box": 1}),
    ],
    ids=["colours", "grep", "cursor", "title and link", "manual page", "frame"],
)
def test_a_terminals_escape_sequences_are_no_words(tmp_path, text, expected):
    assert counted(run_locally(JOB, put(text, tmp_path), tmp_path)) == expected == Counter(words(text))


@pytest.mark.parametrize("most_bytes", range(60, 74))
def test_a_line_without_spaces_is_not_cut_inside_a_colour_code(tmp_path, monkeypatch, most_bytes):
    monkeypatch.setattr(wordcount, "MAX_PIECE_BYTES", most_bytes)
    text = "\x1b[1;34mab\x1b[0m," * 20
    assert counted(run_locally(JOB, put(text, tmp_path), tmp_path)) == {"ab": 20}


@pytest.mark.parametrize("lines_before", [0, 30_000])
@pytest.mark.parametrize(
    ("word", "encoding"),
    [("日本", "iso2022_jp"), ("한국", "iso2022_kr"), ("café", "cp1252"), ("\0", "ascii")],
)
def test_the_refusal_of_another_encoding_names_the_line(tmp_path, monkeypatch, word, encoding, lines_before):
    monkeypatch.setattr(wordcount, "MAX_PIECE_BYTES", 10_000)
    text = b"a line\n" * lines_before + f"in {word} too\n".encode(encoding)
    assert f"(line {lines_before + 1:,})" in str(refusal(text, tmp_path))


@pytest.mark.parametrize("apostrophe", "’‘‛ʼ´＇")
def test_the_kind_of_apostrophe_is_ignored_at_every_place(apostrophe, tmp_path):
    text = "goin' can't 'tis dogs' rock'n'roll п'ять 1'000".replace("'", apostrophe)
    expected = ["goin", "can't", "tis", "dogs", "rock'n'roll", "п'ять", "1'000"]
    assert counted(run_locally(JOB, put(text, tmp_path), tmp_path)) == dict.fromkeys(expected, 1)


def test_a_backtick_is_an_apostrophe_only_between_letters():
    assert words("can`t `code` 用`make`做") == ["can't", "code", "用", "make", "做"]


@pytest.mark.parametrize("word", ["thọ`s", "ג`ירפה", "don′t"])
def test_a_backtick_or_a_prime_is_an_apostrophe_in_any_alphabet(word):
    assert words(word) == [word.replace("`", "'").replace("′", "'")]
