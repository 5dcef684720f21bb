"""Files as Jepsen, Maelstrom and Porcupine write them."""

import pytest

from app.checker import __main__
from app.checker.formats import read_any
from app.checker.history import HistoryError
from app.checker.linearizability import check_registers

STEPS = [
    (0, "invoke", "write", "[7 1]"), (1, "invoke", "read", "[7 nil]"), (0, "ok", "write", "[7 1]"),
    (1, "ok", "read", "[7 1]"), ("nemesis", "info", "start-partition", '"half"'),
    (0, "invoke", "cas", "[7 [1 2]]"), (0, "ok", "cas", "[7 [1 2]]"), (1, "invoke", "write", "[8 1]"),
    (1, "info", "write", "[8 1]"), (2, "invoke", "cas", "[7 [9 1]]"), (2, "fail", "cas", "[7 [9 1]]"),
    (2, "invoke", "read", "[7 nil]"), (2, "ok", "read", "[7 1]"),
]  # fmt: skip
KEYWORD = [(f":{who}" if who == "nemesis" else who, kind, f, value) for who, kind, f, value in STEPS]
EDN = [
    f"{{:type :{kind}, :f :{f}, :value {value}, :process {who}, :time {n}000000, :index {n}}}"
    for n, (who, kind, f, value) in enumerate(KEYWORD)
]
LINES = [f"{who}\t:{kind}\t:{f}\t{value}" for who, kind, f, value in KEYWORD]
LOG = "2024-01-02 03:04:05,678{GMT}\tINFO\t[jepsen worker 0] jepsen.util: "
FILES = {
    "history.edn": EDN,
    "in one vector": ["[" + "\n ".join(EDN) + "]"],
    "with its type": [f"#jepsen.history.Op{line}" for line in EDN],
    "history.txt": [f"{line}\t:timed-out" if "info" in line else line for line in LINES],
    "jepsen.log": ["2024-01-02 INFO [main] jepsen.core: Running test:", *(LOG + line for line in LINES)],
    "in JSON": [
        f'{{"process": {who if who != "nemesis" else chr(34) + who + chr(34)}, "type": "{kind}", "f": "{f}", '
        f'"value": {value.replace(" ", ", ").replace("nil", "null")}, "time": {n}000000}}'
        for n, (who, kind, f, value) in enumerate(STEPS)
    ],
}
FILES["after a comment and a bracket"] = ["; a run", "[", *EDN, "]"]
FILES["in one array"] = ["[" + ", ".join(FILES["in JSON"]) + "]"]
FILES["a field a line"] = FILES["in one array"][0].replace(', "', ',|"').split("|")


@pytest.mark.parametrize("lines", FILES.values(), ids=FILES)
def test_a_run_s_files_tell_the_same_whichever_is_taken(lines):
    whose, history = read_any("\n".join(lines))
    assert "Jepsen's" in whose
    assert [fault.op for fault in history.faults] == ["start-partition"]
    told = [
        (one.process, one.op, one.key, one.value, one.expected, one.outcome) for one in history.operations
    ]
    assert told == [
        ("process 0", "write", "7", 1, None, "ok"), ("process 1", "read", "7", 1, None, "ok"),
        ("process 0", "cas", "7", 2, 1, "ok"), ("process 1", "write", "8", 1, None, "unknown"),
        ("process 2", "cas", "7", 1, 9, "refused"), ("process 2", "read", "7", 1, None, "ok"),
    ]  # fmt: skip
    verdict = check_registers(history)
    assert verdict.outcome == "violated"
    assert {one.op for one in verdict.witness} == {"cas", "read"}


@pytest.mark.parametrize(("prefix", "outcome"), [("INFO  jepsen.util - ", "violated"), ("", "held")])
@pytest.mark.parametrize("second", [":read nil", ":cas [1 2]"])
def test_porcupine_counts_a_read_of_nil_and_what_compared_in_vain_and_knossos_neither(
    prefix, outcome, second
):
    ends = ":fail" if "cas" in second else ":ok"
    lines = ["0 :invoke :write 1", "0 :ok :write 1", f"0 :invoke {second}", f"0 {ends} {second}"]
    _, history = read_any("\n".join(prefix + line for line in lines))
    assert check_registers(history).outcome == outcome


def test_the_command_says_whose_format_it_is_and_why_the_models_are_not_asked(tmp_path, capsys):
    (tmp_path / "history.edn").write_text("\n".join(EDN), encoding="utf-8")
    assert __main__.main([str(tmp_path / "history.edn")]) == 1
    whose, first, models, last = capsys.readouterr().out.splitlines()
    assert whose.startswith("FORMAT operations as Jepsen's")
    assert first == last
    assert '"7": no order explains these 2 operations' in first
    assert models.startswith("the other models can't be judged: ")


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("{:valid? true}", "entry 1 is no operation"),
        ("{:process 0 :type :invoke :f :txn :value []}", 'entry 1: "txn" is none of a register'),
        ("{:process 0 :type :ok :f :read :value 1}", "process 0 ended what it had not begun"),
        (
            "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :write {1 2}",
            "entry 3: .* is no value of a register",
        ),
        ("{:process 0", "it ends in the middle"),
        ("{:" + "[" * 9999, "a bracket stands in 50 others"),
        ('{"process": 0, "type": "end", "f": "read"}', "process 0 ended what it had not begun"),
    ],
)
def test_what_is_no_history_of_a_register_is_refused_in_one_line(text, complaint):
    with pytest.raises(HistoryError, match=complaint) as caught:
        read_any(text)
    assert "\n" not in str(caught.value)
