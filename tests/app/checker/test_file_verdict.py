"""The verdict on a history file accounts for every entry, and does not guess what the file means."""

import json

import pytest

from app.checker import __main__ as checker
from app.checker.file_verdict import assess
from app.checker.formats import read_recording
from app.checker.initial_value import parse_initial_value
from app.viewer import __main__ as timeline


def log(*operations):
    """Return the lines of operations that succeed one after the other, given as "process f value"."""
    lines = []
    for operation in operations:
        process, function, value = operation.split(" ", 2)
        lines.append(f"{process} :invoke :{function} {'nil' if function == 'read' else value}")
        lines.append(f"{process} :ok :{function} {value}")
    return "\n".join(lines) + "\n"


def json_lines(*operations):
    """Return the entries of successful operations, given as (process, f, value, start, end)."""
    return "\n".join(
        json.dumps({"process": process, "type": kind, "f": function, "value": value, "time": time})
        for process, function, value, *times in operations
        for kind, time in zip(("invoke", "ok"), times, strict=True)
    )


def outcome(text, **options):
    return assess(read_recording(text), **options).verdict.outcome


@pytest.mark.parametrize(("value", "expected"), [(1, "violated"), (2, "held")])
@pytest.mark.parametrize("reader", ["1", "last-reader", 1])
def test_a_client_may_have_a_name(reader, value, expected):
    text = json_lines(("setup", "write", 1, 1, 2), (0, "write", 2, 3, 4), (reader, "read", value, 5, 6))
    assert outcome(text) == expected


@pytest.mark.parametrize("extra", [":latency ##NaN", "#_ :note", "#_ [1 2]", ':at #inst "2024-01-02"'])
def test_other_fields_do_not_hide_a_value(extra):
    text = f"{{:process 0 :type :invoke :f :read}} {{:process 0 :type :ok :f :read {extra} :value 9}}"
    assert outcome(text) == "violated"


@pytest.mark.parametrize(
    "text",
    [
        json_lines((0, "write", "ü", 1, 2), (1, "read", "ü", 3, 4)).replace("\\u00fc", "ü", 2),
        log('0 write "ü"', r'1 read "\u00fc"'),
        log("0 write [:k 3]", "1 read [:k 3]"),
        log("0 write [:k 3]", "0 cas [:k 3 4]", "1 read [:k 4]"),
        "0 :invoke :write nil\n0 :ok :write 8\n" + log("1 read 8"),
        log("0 read nil", "0 write true", "0 read true", "0 write 1.5", "0 read 1.5"),
    ],
    ids=["JSON escape", "EDN escape", "key on completion", "flat cas", "value on completion", "scalars"],
)
def test_a_correct_history_holds(text):
    assessment = assess(read_recording(text))
    assert (assessment.verdict.outcome, assessment.left_out) == ("held", {})


@pytest.mark.parametrize(
    ("ending", "expected"), [("[3 4]", "violated"), ("[3 4]\t:timeout", "held"), (":timed-out", "held")]
)
def test_a_cas_that_failed_with_an_error_did_not_compare(ending, expected):
    lines = (log("0 write 3") + f"1 :invoke :cas [3 4]\n1 :fail :cas {ending}").split("\n")
    assert outcome("\n".join(f"INFO  jepsen.util - {line}" for line in lines)) == expected


def test_every_entry_is_accounted_for():
    lines = [
        *log("0 write 1").splitlines(), "1 :invoke :write 2", "1 :fail :write 2", "2 :invoke :read nil",
        "2 :info :read nil", "3 :invoke :write 3", "4 :invoke :read nil", "5 :info :reconnect nil",
        ":nemesis :info :start #<Partition>", ":clock :info :bump 5",
    ]  # fmt: skip
    text = "INFO jepsen.core: Running\n" + "\n".join(f"INFO jepsen.print: {line}" for line in lines)
    assessment = assess(read_recording(text))
    assert assessment.checked == 2
    assert assessment.left_out == {
        "failed operation": 1,
        "read without a result": 2,
        "fault entry": 2,
        "info entry without an invocation": 1,
        "log line without an operation": 1,
    }


@pytest.mark.parametrize(
    "text", ["0 :invoke :write 1\n0 :fail :write 1", "0 :invoke :write 1", ":nemesis :info :start nil", "[]"]
)
def test_a_history_in_which_nothing_succeeded_is_inconclusive(text):
    assert outcome(text) == "in doubt"


@pytest.mark.parametrize(
    ("nil_reads", "expected"), [(None, "in doubt"), ("check", "violated"), ("ignore", "held")]
)
def test_the_user_decides_what_nil_means_if_the_verdict_depends_on_it(nil_reads, expected):
    assert outcome(log("0 write 3", "1 read nil"), nil_reads=nil_reads) == expected


def test_ignored_reads_of_nil_are_counted():
    assessment = assess(read_recording(log("0 write 3", "1 read nil")), nil_reads="ignore")
    assert (assessment.checked, assessment.left_out) == (1, {"read of nil": 1})


def test_a_read_of_nil_does_not_hide_another_violation():
    assert outcome(log("0 write 3", "1 read nil", "0 write 4", "1 read 3")) == "violated"


@pytest.mark.parametrize(
    ("value", "start", "expected"),
    [(1, 25, "in doubt"), (2, 25, "in doubt"), (2, 35, "held"), (9, 25, "violated")],
)
def test_the_order_of_the_lines_and_the_order_of_the_times_must_agree(value, start, expected):
    text = json_lines((0, "write", 1, 10, 20), (0, "write", 2, 30, 40), (1, "read", value, start, start + 1))
    assert outcome(text) == expected


@pytest.mark.parametrize(
    ("field", "names", "expected"),
    [
        ("register", "xyx", "in doubt"), ("slot", "xyx", "in doubt"), ("key", "xyx", "held"),
        ("register", "xxy", "violated"), ("node", "xyx", "violated"), ("id", "abc", "violated"),
    ],
)  # fmt: skip
def test_a_field_that_may_name_the_register_must_not_change_the_verdict(field, names, expected):
    lines = json_lines((0, "write", 1, 1, 2), (0, "write", 2, 3, 4), (1, "read", 1, 5, 6)).split("\n")
    entries = [{**json.loads(line), field: names[number // 2]} for number, line in enumerate(lines)]
    assert outcome(json.dumps(entries)) == expected


def test_fractional_times_are_not_mixed_with_whole_ones():
    history = read_recording(json_lines((0, "write", 1, 1, 1.5), (0, "read", 1, 2, 2.5))).history
    assert [operation.invoked_ns for operation in history.operations] == [1_000_000, 3_000_000]


@pytest.mark.parametrize("first", ["0 read 0", "0 cas [0 5]", "0 read [:k 0]"])
def test_the_initial_value_is_suggested_and_then_explains_the_history(first):
    verdict = assess(read_recording(log(first))).verdict
    assert verdict.outcome == "violated"
    assert verdict.sentence.endswith("--initial-value 0")
    assessment = assess(read_recording(log(first)), initial_value=0)
    assert (assessment.verdict.outcome, assessment.checked) == ("held", 1)


@pytest.mark.parametrize("initial_value", [None, 0])
def test_the_initial_value_does_not_explain_a_read_after_a_write(initial_value):
    verdict = assess(read_recording(log("0 write 5", "1 read 0")), initial_value).verdict
    assert verdict.outcome == "violated"
    assert "--initial-value" not in verdict.sentence


@pytest.mark.parametrize(
    ("text", "value"),
    [("0", 0), ("-1", -1), ('"0"', "0"), ("nil", None), ("null", None), (":a", "a"), ("a", "a"), ("", "")],
)
def test_initial_values_are_typed_as_in_a_history(text, value):
    assert parse_initial_value(text) == value


@pytest.mark.parametrize(("options", "expected"), [([], "violated"), (["--initial-value=0"], "held")])
def test_the_checker_and_the_timeline_take_the_initial_value(options, expected, tmp_path, capsys):
    history, page = tmp_path / "history.txt", tmp_path / "timeline.html"
    history.write_text(log("0 read 0", "0 write 1", "1 read 1"), encoding="utf-8")
    checker.main([str(history), *options])
    (verdict,) = [line for line in capsys.readouterr().out.splitlines() if line.startswith("VERDICT")]
    assert verdict.startswith(f"VERDICT {expected}")
    assert timeline.main([str(history), str(page), *options]) == 0
    assert f'"verdict":{{"outcome":"{expected}"' in page.read_text(encoding="utf-8")
