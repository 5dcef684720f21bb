"""These tests check that the checker reads the history formats of Jepsen, Maelstrom and Porcupine."""

import json
import time

import pytest

from app.checker import __main__
from app.checker.file_verdict import assess
from app.checker.formats import read_recording
from app.checker.history import History, HistoryError
from app.checker.imported_history import Recording
from app.checker.linearizability import check_registers
from tests.app.checker.making import read, write

STEPS = [
    (0, "invoke", "write", "[7 1]"), (1, "invoke", "read", "[7 nil]"), (0, "ok", "write", "[7 1]"),
    (1, "ok", "read", "[7 1]"), ("nemesis", "info", "start-partition", '"half"'),
    (0, "invoke", "cas", "[7 [1 2]]"), (0, "ok", "cas", "[7 [1 2]]"), (1, "invoke", "write", "[8 1]"),
    (1, "info", "write", "[8 1]"), (2, "invoke", "cas", "[7 [9 1]]"), (2, "fail", "cas", "[7 [9 1]]"),
    (2, "invoke", "read", "[7 nil]"), (2, "ok", "read", "[7 1]"),
]  # fmt: skip
KEYWORD = [
    (f":{process}" if process == "nemesis" else process, kind, f, value) for process, kind, f, value in STEPS
]
EDN = [
    f"{{:type :{kind}, :f :{f}, :value {value}, :process {process}, :time {n * 1_000_000}, :index {n}}}"
    for n, (process, kind, f, value) in enumerate(KEYWORD)
]
LINES = [f"{process}\t:{kind}\t:{f}\t{value}" for process, kind, f, value in KEYWORD]
LOG = "2024-01-02 03:04:05,678{GMT}\tINFO\t[jepsen worker 0] jepsen.util: "
FILES = {
    "history.edn": EDN,
    "in one vector": ["[" + "\n ".join(EDN) + "]"],
    "with its type": [f"#jepsen.history.Op{line}" for line in EDN],
    "history.txt": [f"{line}\t:timed-out" if "info" in line else line for line in LINES],
    "jepsen.log": ["2024-01-02 INFO [main] jepsen.core: Running test:", *(LOG + line for line in LINES)],
    "in JSON": [
        f'{{"process": {who if who != "nemesis" else chr(34) + who + chr(34)}, "type": "{kind}", "f": "{f}", '
        f'"value": {value.replace(" ", ", ").replace("nil", "null")}, "time": {n * 1_000_000}}}'
        for n, (who, kind, f, value) in enumerate(STEPS)
    ],
}
FILES["after a comment and a bracket"] = ["; a run", "[", *EDN, "]"]
FILES["in one array"] = ["[" + ", ".join(FILES["in JSON"]) + "]"]
FILES["a field a line"] = FILES["in one array"][0].replace(', "', ',|"').split("|")


@pytest.mark.parametrize("lines", FILES.values(), ids=FILES)
def test_every_format_of_a_run_gives_the_same_history(lines):
    recording = read_recording("\n".join(lines))
    format_name, history = recording.format, recording.history
    assert "Jepsen" in format_name
    assert [fault.op for fault in history.faults] == ["start-partition"]
    operations = [
        (
            operation.process,
            operation.op,
            operation.key,
            operation.value,
            operation.expected,
            operation.outcome,
        )
        for operation in history.operations
    ]
    assert operations == [
        ("process 0", "write", "7", 1, None, "ok"), ("process 1", "read", "7", 1, None, "ok"),
        ("process 0", "cas", "7", 2, 1, "ok"), ("process 1", "write", "8", 1, None, "unknown"),
        ("process 2", "cas", "7", 1, 9, "refused"), ("process 2", "read", "7", 1, None, "ok"),
    ]  # fmt: skip
    verdict = check_registers(history)
    assert verdict.outcome == "violated"
    assert {operation.op for operation in verdict.witness} == {"cas", "read"}


@pytest.mark.parametrize(("prefix", "outcome"), [("INFO  jepsen.util - ", "violated"), ("", "held")])
@pytest.mark.parametrize("second", [":read nil", ":cas [1 2]"])
def test_nil_read_and_failed_cas_count_for_porcupine_but_not_knossos(prefix, outcome, second):
    ends = ":fail" if "cas" in second else ":ok"
    lines = ["0 :invoke :write 1", "0 :ok :write 1", f"0 :invoke {second}", f"0 {ends} {second}"]
    recording = read_recording("\n".join(prefix + line for line in lines))
    assert (assess(recording).verdict.outcome == "violated") == (outcome == "violated")


def test_command_names_the_format_and_says_why_models_are_skipped(tmp_path, capsys):
    (tmp_path / "history.edn").write_text("\n".join(EDN), encoding="utf-8")
    assert __main__.main([str(tmp_path / "history.edn")]) == 1
    format_line, checked, witness, models, verdict = capsys.readouterr().out.splitlines()
    assert format_line.startswith("FORMAT Jepsen operations")
    assert checked == "CHECKED 5 operations on 2 keys; 2 left out (failed operation: 1; fault entry: 1)"
    assert witness == "WITNESS the operations invoked on lines 6, 12"
    assert verdict.startswith('VERDICT violated: not linearizable: "7": no order explains these 2 operations')
    assert models.startswith("the other models cannot be checked: ")


WRITE = "{:process 0 :type :invoke :f :write :value 1}\n"
WRITTEN = WRITE + "{:process 0 :type :ok :f :write :value 1}\n"
READING = WRITTEN + "{:process 1 :type :invoke :f :read}\n"
REFUSED = {
    "not an operation": ("{:valid? true}", 1),
    "no invocation": ("\n{:process 0 :type :ok :f :read :value 1}", 2),
    "a map as the value": ("0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :write {1 2}", 3),
    "a value with a version": ("0 :invoke :write [:k [3 9]]", 1),
    "cut off": (WRITE + "{:process 0", 2),
    "nested too deeply": ("{:a " + "[" * 9999, 1),
    "nested too deeply in JSON": ('{"f": ' + "[" * 99999, 1),
    "unknown type": ('{"process": 0, "type": "end", "f": "read"}', 1),
    "the value under another name": ("{:process 0 :type :invoke :f :write :v 1}", 1),
    "a read without a value": (READING + "{:process 1 :type :ok :f :read :result 2}", 4),
    "a read without a value in JSON": (
        '{"process": 0, "type": "invoke", "f": "read"}\n{"process": 0, "type": "ok", "f": "read"}', 2
    ),
    "a field twice in JSON": ('[\n{"process": 0, "type": "invoke", "f": "read"},\n{"f": 1, "f": 2}]', 3),
    "no comma in JSON": ('[{"process": 0, "type": "invoke", "f": "read"}\n{}]', 2),
    "not a number as the value": (READING + "{:process 1 :type :ok :f :read :value ##NaN}", 4),
    "another function on completion": (WRITE + "{:process 0 :type :ok :f :read :value 1}", 2),
    "another value on completion": (WRITE + "{:process 0 :type :ok :f :write :value 2}", 2),
    "another key on completion": ("0 :invoke :read [:a nil]\n0 :ok :read [:b 1]", 2),
    "two operations in progress": (WRITE + WRITE, 2),
    "a key on some operations": (WRITTEN + "{:process 0 :type :invoke :f :write :value [:k 1]}", 1),
    "a keyword and a string": ('0 :invoke :write :a\n1 :invoke :write "a"', 2),
    "1 and 1.0": ("0 :invoke :write 1\n1 :invoke :write 1.0", 2),
    "a process as number and string": (WRITTEN + '{:process "0" :type :invoke :f :read}', 3),
    "no process": ("{:process nil :type :invoke :f :read}", 1),
    "a nemesis that reads": ("{:process :nemesis :type :ok :f :read :value 1}", 1),
    "a cas with one value": ("0 :invoke :cas 1", 1),
    "an unknown late value": ("0 :invoke :write nil\n0 :ok :write 1\n0 :invoke :write nil", 3),
    "a damaged line": ("0 :invoke :read nil\n0 :okay :read 1", 2),
    "a damaged line in a log": (f"{LOG}0 :invoke :read nil\n{LOG}0 :okay :read 1", 2),
    "a type in the prefix": (f"{LOG}0 :invoke :read nil\nINFO :fail 0 :ok :read 1", 2),
    "two values in a line": ("0 :invoke :read nil\n0 :ok :read 1 2", 2),
    "prose": ("\nDear reader", 2),
}  # fmt: skip


@pytest.mark.parametrize(("text", "line"), REFUSED.values(), ids=REFUSED)
def test_input_that_is_not_understood_is_refused_with_its_line(text, line):
    with pytest.raises(HistoryError, match=f"^line {line}: ") as caught:
        read_recording(text)
    assert "\n" not in str(caught.value)


@pytest.mark.parametrize("process", ["0", ":alice"])
@pytest.mark.parametrize("function", ["append", "txn", "acquire", "add", "enqueue"])
def test_other_data_types_are_refused_by_name(process, function):
    with pytest.raises(HistoryError, match=f'"{function}".*only registers'):
        read_recording(f"{process} :invoke :{function} 1")


@pytest.mark.parametrize("value", ["x 3 :invoke :write 8", "two\u2028lines", '{"f": 1}'])
def test_no_value_changes_how_the_projects_format_is_read(value):
    history = History.of([write("client-1", value, 0, 1), read("client-2", value, 2, 3)])
    text = "\n".join(json.dumps(json.loads(line), ensure_ascii=False) for line in history.lines())
    assert read_recording(text) == Recording(history)


MALFORMED = {
    "unclosed string": lambda size: '{:a "' + '\\"' * size,
    "unclosed string in JSON": lambda size: '{"f": "' + '\\"' * size,
    "unclosed string in a log": lambda size: '0 :invoke :write "' + '\\"' * size,
    "spaces": lambda size: "0" + " " * size + "x\n0 :ok",
    "one long word": lambda size: "INFO 0 :invoke :read nil\n" + "1" * size + "\n0 :ok :read",
    "brackets": lambda size: "[ " * size,
    "comments": lambda size: "; x\n" * (size // 8) + "}",
    "digits": lambda size: "{:a " + "1" * size + "x}",
}


@pytest.mark.parametrize("make", MALFORMED.values(), ids=MALFORMED)
def test_refusing_a_malformed_file_takes_linear_time(make):
    def cost(size, repeats):
        text, start = make(size), time.process_time()
        for _ in range(repeats):
            with pytest.raises(HistoryError):
                read_recording(text)
        return time.process_time() - start

    # The same number of characters in all. Quadratic time would make the large file 64 times as costly.
    assert any(cost(64_000, 1) <= 10 * cost(1_000, 64) for _ in range(3))
