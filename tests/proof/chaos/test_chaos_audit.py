"""These tests check the audit of a chaos run, and how its nemesis counts faults.

The histories are made up. Each promise can be violated, and each history violates only the expected ones.
"""

import json
import random
from collections import Counter
from dataclasses import replace
from functools import partial
from types import SimpleNamespace

import pytest

from app.checker.history import History, Operation
from app.checker.verdict import Verdict
from app.errors import Refused
from app.harness.server_control import ServerControlError
from proof import audit
from proof.chaos.fault_injection import inject_faults
from proof.chaos.runner import ChaosReport, as_json, report_lines, save_evidence
from proof.chaos.workloads import UploadWorkload, picture, text
from proof.polling import HttpResponse

NOTHING = History()


def promises(violations):
    return [violation.promise for violation in violations]


def upload(ending, found):
    return audit.Upload("0123456789", "equalize", ending, found)


# For each response to an upload: the promise, the final states that violate it, and those that don't.
UPLOADS = {
    "stored": ("no acknowledged upload is lost", "wrong failed unfinished absent", "right unknown"),
    "refused": ("a refused upload has no effect", "right wrong failed unfinished", "absent unseen"),
    "in doubt": ("results are correct", "wrong failed", "right absent unfinished unknown"),
}


@pytest.mark.parametrize("ending", UPLOADS)
def test_an_uploads_final_state_must_match_its_response(ending):
    promise, broken, kept = UPLOADS[ending]
    for found in broken.split():
        (violation,) = audit.check_uploads([upload(ending, found)])
        assert violation.promise == promise
        assert "equalize 01234567" in violation.sentence
        assert f"'{found}'" in violation.sentence
    assert promises(audit.check_uploads(upload(ending, found) for found in kept.split())) == []


@pytest.mark.parametrize("uploads", [[], [upload("refused", "unseen")], [upload("refused", "absent")]])
def test_a_run_is_in_doubt_unless_it_stored_an_upload_and_finished(uploads):
    assert (
        ChaosReport(7, operations=Counter(upload=len(uploads)), uploads=uploads).verdict.outcome == "in doubt"
    )
    complete = ChaosReport(7, operations=Counter(upload=1), uploads=[upload("stored", "right")])
    assert complete.verdict.outcome == "held"
    assert replace(complete, incomplete_reason="no master").verdict == Verdict("in doubt", "no master")
    assert (
        replace(complete, incomplete_reason="no master", violations=["a loss"]).verdict.outcome == "violated"
    )


@pytest.mark.parametrize("make", [picture, text])
def test_an_unreadable_result_is_wrong(make):
    answers = {
        "/jobs/1": HttpResponse(200, b'{"state": "done", "download": "/1"}'),
        "/1": HttpResponse(200, b"junk"),
    }
    uploads = UploadWorkload(SimpleNamespace(of_master=answers.get), random.Random(1))
    uploads.given["1"], uploads.done["1"] = make(random.Random(1)), upload("stored", "unfinished")
    assert uploads.look("1")
    assert uploads.done["1"].found == "wrong"


@pytest.mark.parametrize(
    ("claimed_zxid", "done_zxid", "attempt", "by", "is_stale"),
    [
        (10, 11, 1, "worker-1", True),
        (10, 11, 2, "worker-1", True),  # attempt numbers restart with the task's znode
        (10, 11, 2, "worker-2", False),
        (12, 11, 1, "worker-1", False),  # a later claim changes nothing
    ],
)
def test_a_result_counts_only_from_the_last_claimant(claimed_zxid, done_zxid, attempt, by, is_stale):
    seen = audit.ObservedTask("task 3", 2, "worker-2", claimed_zxid, done_zxid, attempt, by)
    sentences = [violation.sentence for violation in audit.check_tasks([seen])]
    assert len(sentences) == is_stale
    for sentence in sentences:
        assert "worker-2 (attempt 2)" in sentence
        assert f"{by} (attempt {attempt})" in sentence


def test_an_acknowledged_payload_needs_two_disks():
    few = audit.check_acks({f"order-{disks}": disks for disks in range(4)})
    assert promises(few) == ["an acknowledged payload is on two disks"] * 2


def test_leftovers_are_reported_as_a_leak():
    (violation,) = audit.check_leftovers({"files": ["d", "b", "a", "c"], "jobs in the task queue": []})
    assert violation == audit.Violation("no resource leaks", "4 files: a, b, c, ...")


def operation(process, op, value, at, outcome="ok", version=None):
    named = None if version is None else (version, "")
    return Operation(process, op, "key", value, at * 10, at * 10 + 5, outcome, named)


def copy(name, *values):
    """Return the reads in which one copy held these values, in order."""
    return [operation(name, "read", value, at, version=value or -1) for at, value in enumerate(values, 3)]


WRITE, READ = operation("ada", "write", "v-1", 1), operation("bob", "read", "v-1", 2)
REFUSED, NOTHING_READ = replace(WRITE, outcome="refused"), operation("bob", "read", None, 2)
IN_DOUBT, SEEN = operation("ada", "write", "v-2", 2, "unknown"), operation("bob", "read", "v-2", 3)
FIRST, SECOND, FOURTH = (operation("publisher-1", "write", at, at, version=at) for at in (1, 2, 4))
UNDONE, LAST = (operation("a", "read", value, at, version=at) for value, at in ((1, 3), (4, 5)))
PAIR = ["primary-backup is linearizable", "what the primary acknowledged is kept, what it aborted is not"]
CONVERGED = ["all copies of the configuration converge, and no change is lost"]
# Each case: the history's index (registers, transactions, configuration), its operations, the violations.
HISTORIES = {
    "a read misses what another had read": (0, [WRITE, IN_DOUBT, SEEN, operation("carol", "read", "v-1", 4)],
                                            ["the quorum object is linearizable"]),
    "a register is right": (0, [WRITE, READ], []),
    "an order is lost": (1, [WRITE, NOTHING_READ], PAIR),
    "an aborted order is there": (1, [REFUSED, READ], PAIR),
    "an order is there": (1, [WRITE, READ], []),
    "a copy goes back": (2, [FIRST, SECOND, *copy("a", 2, 1, 2)], ["no copy of the configuration goes back"]),
    "a change is lost": (2, [FIRST, SECOND, *copy("a", 1, 1)], CONVERGED),
    "a change is undone, and the next one hides that": (2, [FIRST, SECOND, UNDONE, FOURTH, LAST],
                                                        ["no change of the configuration is undone"]),
    "copies end apart": (2, [FIRST, SECOND, *copy("a", 1, 1), *copy("b", 2, 2)], CONVERGED),
    "a copy ends empty": (2, [FIRST, *copy("a", 1, 1), *copy("b.1", 1), *copy("b.2", None)], CONVERGED),
    "copies are right": (2, [FIRST, SECOND, *copy("a", 1, 2, 2), *copy("b", 2, 2)], []),
}  # fmt: skip


@pytest.mark.parametrize(("place", "operations", "expected"), HISTORIES.values(), ids=HISTORIES)
def test_a_history_violates_only_the_expected_promises(place, operations, expected):
    histories = [History.of(operations) if number == place else NOTHING for number in range(3)]
    assert [
        name for name, verdict in audit.check_histories(*histories) if verdict.outcome == "violated"
    ] == expected


POOR = {"write": [REFUSED, NOTHING_READ], "read": [WRITE, replace(READ, outcome="refused")]}


@pytest.mark.parametrize("lacking", POOR)
def test_a_history_without_a_successful_write_or_read_is_in_doubt(lacking):
    """A busy machine may refuse every operation, which neither violates a promise nor confirms it."""
    complete, poor = History.of([WRITE, READ]), History.of(POOR[lacking])
    assert [verdict.outcome for _, verdict in audit.check_histories(complete, complete, NOTHING)][:2] == [
        "held",
        "held",
    ]
    for _, verdict in list(audit.check_histories(poor, poor, NOTHING))[:2]:
        assert verdict.outcome == "in doubt"
        assert lacking in verdict.sentence.split()


def test_the_report_lists_faults_that_the_machine_does_not_allow():
    report = ChaosReport(7, left_out=["the workers' disk is full (only root may mount one)"])
    assert report.left_out[0] in "\n".join(report_lines(report))
    assert as_json(report)["left_out"] == report.left_out


def test_a_failed_run_saves_its_evidence_and_the_command_to_repeat_it(tmp_path):
    lost = upload("stored", "absent")
    report = ChaosReport(
        7, violations=list(audit.check_uploads([lost])), histories={"trio": NOTHING}, uploads=[lost]
    )
    save_evidence(report, tmp_path / "kept", "make chaos OPTIONS='--seed 7'")
    kept = {file.name: file.read_text(encoding="utf-8") for file in (tmp_path / "kept").iterdir()}
    assert set(kept) == {"trio.jsonl", "uploads.jsonl", "violations.txt"}
    assert json.loads(kept["uploads.jsonl"])["found"] == "absent"
    assert "make chaos OPTIONS='--seed 7'" in kept["violations.txt"]


def test_only_faults_that_were_injected_are_counted(monkeypatch):
    monkeypatch.setattr("proof.chaos.fault_injection._REST_S", (0.0, 0.0))
    monkeypatch.setattr(
        "proof.chaos.fault_injection.time", SimpleNamespace(monotonic=iter(range(10)).__next__)
    )
    injected, attempted = Counter(), Counter()

    def inject(ending):
        attempted[ending] += 1
        if ending is not None:
            raise ending

    endings = (None, Refused("no worker leads"), ServerControlError("the server is gone"))
    inject_faults({str(error): partial(inject, error) for error in endings}, random.Random(1), injected, 6.0)
    assert min(attempted[error] for error in endings) > 0
    assert injected == {"None": attempted[None]}


def test_the_text_report_shows_labels_and_the_json_report_keeps_its_keys(expected):
    report = ChaosReport(7, seconds=60.0, uploads=[upload("stored", "right")])
    report.operations.update({"trio write: ok": 1200, "upload: stored": 1})
    report.faults.update({"the trio's primary is deposed unheard": 2, "a worker is killed": 1})
    report.promises = list(audit.check_histories(NOTHING, NOTHING, NOTHING))
    expected("proof/chaos_report.txt", "\n".join(report_lines(report)).rstrip())
    assert as_json(report)["faults"] == {"the trio's primary is deposed unheard": 2, "a worker is killed": 1}
