"""This module records the reads and writes of a test, and passes them to the consistency checker."""

from collections.abc import Callable, Sequence
from concurrent.futures import Future
from dataclasses import replace
from typing import Any, TypeAlias

import pytest
from eventlet.greenthread import GreenThread
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.handlers.utils import AsyncResult
from kazoo.retry import RetryFailedError

from app.checker.check_all_models import GUARANTEES, Finding, finding_by_time, iter_findings
from app.checker.consistency_models import MODELS
from app.checker.history import History, HistoryError, Operation, Recorder
from app.checker.operation_descriptions import OperationFormatter, pluralize
from app.checker.success_rate import require_enough_successes
from app.checker.verdict import Verdict
from app.errors import InDoubt, Refused
from app.harness.operation_recording import RunHistory
from app.harness.refusals import errors_of, refusal_in
from app.zookeeper.client import NO_REPLY
from app.zookeeper.request_log import logging_requests
from lab.pytest_plugin.deferred_code import call_plainly, returns_nothing

Errors: TypeAlias = type[BaseException] | tuple[type[BaseException], ...]

_IN_DOUBT_BY_DEFAULT = (*NO_REPLY, KazooTimeoutError, RetryFailedError, TimeoutError)
# A tour demands more, but a test runs hundreds of seeds, and the faults of some seeds stop most operations.
_LEAST_SUCCESS_RATE = 0.2
_CLIENT_CENTRIC = [name for name, model in MODELS.items() if len(model.pairs) == 1]
_ORDER_ADVICE = (
    "use zookeeper.history(later_write_wins=True) if a later write always replaces an earlier one, "
    "as on a znode"
)


class _UnorderedFormatter(OperationFormatter):
    """Gives advice that a test can follow. The fixture records no versions."""

    def how_to_record_order(self, writes: Sequence[Sequence[Operation]]) -> str:
        return f"{_ORDER_ADVICE}. Otherwise compare your program's own versions with assert"


class _ByTimeFormatter(OperationFormatter):
    """Gives advice for the writes that ``later_write_wins`` leaves unordered."""

    def how_to_record_order(self, writes: Sequence[Sequence[Operation]]) -> str:
        return "let each write succeed before the next one begins. later_write_wins orders only such writes"


class RecordedHistory:
    """The reads and writes of one test. ``zookeeper.history()`` creates it, and explains the arguments.

    Attributes:
        model: The model that was checked last, or an empty text.
        verdict: The result of that check.
    """

    def __init__(
        self, recorder: Recorder, refused: Errors, in_doubt: Errors, later_write_wins: bool | None = None
    ) -> None:
        if later_write_wins not in (None, True, False):
            pytest.fail(f"later_write_wins is {later_write_wins!r}: pass True or False")
        self._run = RunHistory(recorder)
        self._refused = refused
        self._in_doubt = in_doubt
        self._later_write_wins = later_write_wins
        self._checked: Sequence[Operation] = ()  # the operations that the last check has seen
        self._held: list[str] = []  # the models that have held for exactly those operations
        self._unchecked = 0
        self._is_shared = False  # whether a fixture has created it, which may check it after the test
        self._first_values = 0  # the number of that fixture's operations, if all are writes
        self._has_passed = False  # whether the test's function has
        self._is_cleaning_up = False
        self._has_read_a_value = False
        self._empty_reads: list[Callable[[], Any]] = []  # the functions that have returned None until then
        self._unanswered: list[tuple[str, list[Any]]] = []  # each write that waited for none of its changes
        self.model = ""
        self.verdict: Verdict | None = None

    def write(self, process: str, value: object, action: Callable[[], Any], key: str = "x") -> bool:
        """Perform and record a write. Return True if it succeeded, and False if it is refused or in doubt.

        Args:
            process: The writer's name. A process performs one operation at a time.
            value: The value, which no other write of this key may have.
            action: Performs the write, and raises an exception unless the write has succeeded. If it returns
                kazoo's asynchronous result, a ``Future`` or a green thread, the write waits for that.
            key: The name of the data item.
        """

        def write_value() -> None:
            with logging_requests() as log:
                result = self._perform(action, finish=_awaited)
            if log.own_changes and not any(change.ready() for change in log.own_changes):
                self._unanswered.append((f"{process}'s write of {value!r}", log.own_changes))
            if result is False:
                advice = "raise an exception that `refused` or `in_doubt` names, or return nothing"
                pytest.fail(f"the write returned False: {advice} after a success")
            if isinstance(result, list) and any(isinstance(part, Exception) for part in result):
                raise Refused("the transaction was rolled back")

        try:
            self._run.write(process, self._run.key(key), value, write_value)
        except Refused, InDoubt:
            return False
        return True

    def read(self, process: str, action: Callable[[], Any], key: str = "x") -> Any:
        """Perform and record a read. Return its value, or None if it is refused or in doubt.

        Args:
            process: The reader's name.
            action: Returns the value. None or empty data means that nothing has been written yet.
            key: The name of the data item.
        """
        try:
            value = self._run.read(process, self._run.key(key), lambda: self._perform(action))
        except Refused, InDoubt:
            return None
        self._has_read_a_value |= value is not None
        if not self._has_read_a_value:
            self._empty_reads.append(action)
        return value

    def check(self, model: str) -> None:
        """Fail the test unless the operations so far satisfy ``model``, such as "linearizable"."""
        if model not in GUARANTEES:
            pytest.fail(f"{model!r} is not a consistency model: choose one of {', '.join(GUARANTEES)}")
        if self._is_cleaning_up and self._is_unused():
            return
        self._unchecked = 0
        if (history := self.operations()).operations != self._checked:
            self._checked, self._held = history.operations, []
        self._conclude(model, self._judge(history, model))
        self._held.append(model)

    def operations(self) -> History:
        """Return the operations and the faults so far."""
        return self._run.history(self._run.protocol)

    def _judge(self, history: History, model: str) -> Verdict:
        if confusion := self._run._confusion():  # noqa: SLF001
            return Verdict("in doubt", confusion)
        verdict = _verdict(history, model, self._later_write_wins)
        return (self._open_choice(history, model) or verdict) if verdict.outcome == "held" else verdict

    def _open_choice(self, history: History, model: str) -> Verdict | None:
        """Ask for ``later_write_wins`` if it decides the verdict. Only the test's author knows the store."""
        if self._later_write_wins is not None or model not in _CLIENT_CENTRIC:
            return None
        if (by_time := _finding(history, model, later_write_wins=True)).verdict != "violated":
            return None
        return Verdict(
            "in doubt",
            f"the result depends on which write is newer: {_ORDER_ADVICE}, or later_write_wins=False if your "
            f"store may prefer an earlier write. With True, the model is violated: {by_time.sentence}",
        )

    def _conclude(self, model: str, verdict: Verdict) -> None:
        self.model, self.verdict = model, verdict
        if verdict.outcome != "held":
            pytest.fail(f"{model}: {verdict.outcome}: {verdict.sentence}")

    def _is_unused(self) -> bool:
        return len(self.operations().operations) == self._first_values

    def _note_the_call(self) -> None:
        """Learn that the test's function begins, and that a fixture has created this history."""
        kinds = [operation.op for operation in self.operations().operations]
        self._is_shared, self._first_values = True, 0 if "read" in kinds else len(kinds)

    def _note_the_return(self) -> None:
        """Learn that the test's function has returned, so that it can check no further operation."""
        self._unchecked = len(self.operations().operations) - len(self._checked)

    def _check_the_end(self) -> None:
        """Fail the test if the checks that it has made do not cover what it has recorded."""
        for write, changes in self._unanswered:
            if errors := _refusals_of_all(changes):
                problem = f"{write} returned before ZooKeeper refused it with {type(errors[0]).__name__}"
                pytest.fail(f"{problem}: wait for the reply, as in `client.set_async(...).get()`")
        if not self._has_read_a_value and any(map(returns_nothing, self._empty_reads)):
            pytest.fail(
                "every read gave None, and a read's function has no result: end it with `return value`"
            )
        if not self._is_shared:
            self._require_check()
        self._has_passed = True

    def _check_after_fixtures(self) -> None:
        """Fail the test if neither it nor a fixture has checked what was recorded."""
        if self._has_passed:
            self._require_check()

    def _require_check(self) -> None:
        if self._is_unused():
            return
        advice = f'end the test with history.check("{self.model or "linearizable"}")'
        if self.verdict is None:
            pytest.fail(f"the history was never checked: {advice}")
        if self._unchecked:
            pytest.fail(f"the last check missed {pluralize(self._unchecked, 'later operation')}: {advice}")
        self._check_late_operations()

    def _check_late_operations(self) -> None:
        """Repeat the last checks for what background threads or fixtures have recorded after the test."""
        if (history := self.operations()).operations == self._checked:
            return
        self._checked = history.operations
        for model in self._held:
            # Operations that fail while the test is torn down say nothing about the program.
            verdict = _verdict(history, model, self._later_write_wins)
            if failure := verdict if verdict.outcome == "violated" else self._open_choice(history, model):
                sentence = f"{failure.sentence} (this includes operations that ended after the last check)"
                self._conclude(model, replace(failure, sentence=sentence))

    def _perform(
        self, action: Callable[[], Any], finish: Callable[[Any], Any] = lambda result: result
    ) -> Any:
        """Translate the expected failures of an operation. Any other exception is a bug."""
        if not callable(action):
            pytest.fail("a history's operation takes a function: write `lambda: f(x)` instead of `f(x)`")
        try:
            return finish(call_plainly(action))
        except self._in_doubt as error:
            raise InDoubt(str(error)) from error
        except self._refused as error:
            raise Refused(str(error)) from error
        except _IN_DOUBT_BY_DEFAULT as error:
            raise InDoubt(str(error)) from error


def _awaited(result: Any) -> Any:
    """Wait for a write that has only begun. Return its result, or raise its error."""
    if isinstance(result, AsyncResult):
        return result.get()
    if isinstance(result, Future):
        return result.result()
    return result.wait() if isinstance(result, GreenThread) else result


def _refusals_of_all(changes: Sequence[Any]) -> list[Exception]:
    """Return ZooKeeper's refusal of each of these requests, or nothing if one may have taken effect."""
    refusals = [next(filter(refusal_in, errors_of(change)), None) for change in changes]
    return [] if None in refusals else list(filter(None, refusals))


def _finding(history: History, model: str, later_write_wins: bool | None) -> Finding:
    if later_write_wins and model in _CLIENT_CENTRIC:
        return finding_by_time(history, model, _ByTimeFormatter(history.start_ns))
    findings = iter_findings(history, together=True, say=_UnorderedFormatter(history.start_ns))
    return next(finding for name, finding in findings if name == model)


def _verdict(history: History, model: str, later_write_wins: bool | None) -> Verdict:
    try:
        finding = _finding(history, model, later_write_wins)
    except HistoryError as error:
        return Verdict("in doubt", str(error))
    if finding.verdict == "violated":
        return Verdict("violated", finding.sentence, tuple(history.operations[i] for i in finding.indexes))
    if finding.verdict == "undecided" or not finding.operations:
        return Verdict("in doubt", finding.sentence)
    held = Verdict("held", finding.sentence)
    for kind in ("read", "write"):
        operations = [operation for operation in history.operations if operation.op == kind]
        verdict = require_enough_successes(operations, held, _LEAST_SUCCESS_RATE)
        if verdict is not held:
            return Verdict("in doubt", f"among the {kind}s, {verdict.sentence}")
    if model == "eventually convergent":  # it is a statement about every reader
        reads = [operation for operation in history.operations if operation.op == "read"]
        answered = {read.process for read in reads if read.outcome == "ok"}
        if silent := sorted({read.process for read in reads} - answered):
            return Verdict("in doubt", f"no read of {silent[0]} succeeded, so its value is unknown")
    return held
