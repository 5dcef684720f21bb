"""This module keeps the reference solution from doing a submission's work in the test cases.

The test cases share the protocol with the submission, and may call the reference to compute an expected
value. A course module's protocol therefore has the submission's objects only while a helper that students
are given runs for the submission.
"""

import sys
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from types import FrameType, ModuleType
from typing import Any

from homework.grading.module_error import is_of_module
from homework.grading.submission import (
    has_reference,
    is_substitute,
    load_assignment,
    loaded_files,
    reference_functions,
    reference_parts,
)
from homework.grading.submission.reference import has_adapters, module_protocol
from homework.grading.submission.stand_in import StandIn


@contextmanager
def reference_calls(
    name: str, submission: ModuleType, tested: str, replaced: Collection[str]
) -> Iterator[list[str]]:
    """Record the calls that the submission makes to the functions of the reference solution.

    Watching calls, instead of reading import statements, also covers aliases, wrappers and helper files.
    The submission may use the reference module's other names, such as its data types.

    Args:
        name: The name of the assignment.
        submission: The loaded submission.
        tested: The name of the row whose test cases run.
        replaced: The functions and classes that the reference provides.

    Yields:
        A list that receives the name of each reference function that is called.
    """
    assignment = load_assignment(name)
    parts = reference_parts(assignment, name)
    endings = tuple(part.file.rpartition("/")[2] for part in parts)
    called: list[str] = []
    for asked in {*assignment.names, *reference_functions(name)}:
        function = getattr(submission, asked, None)
        is_own = getattr(getattr(function, "__code__", None), "co_filename", None) == submission.__file__
        if callable(function) and not isinstance(function, type | StandIn) and not is_own:
            setattr(submission, asked, _with_a_frame(function))
    protocol = module_protocol(name)
    references = {key: protocol[key] for key in assignment.names if key in protocol}
    fitting = (
        references.keys() & vars(submission) if has_reference(name) and not has_adapters(name) else set()
    )
    own = {key: vars(submission)[key] for key in fitting if key not in replaced}
    others = {*references} - {tested} if tested in references else set()
    helper: FrameType | None = None

    def is_substituted(function: str, frame: FrameType) -> bool:
        """A given helper may have stored another function, and may supply an object of another class."""
        return function in others and (isinstance(references[function], type) or _is_given(frame.f_back))

    def watch(frame: FrameType, event: str, _: object) -> None:
        nonlocal helper
        if event == "return" and frame is helper:
            helper = None
            protocol.update(references)
        if event != "call" or not frame.f_code.co_filename.endswith(endings):  # a quick test first
            return
        if any(part.contains(frame.f_code) for part in parts):
            function = frame.f_code.co_qualname.partition(".")[0]
            if (
                function not in called
                and not is_substituted(function, frame)
                and _is_called_by(submission, frame)
            ):
                called.append(function)
        elif (
            not helper
            and frame.f_globals is protocol
            and _is_given(frame)
            and _is_called_by(submission, frame)
        ):
            helper = frame
            protocol.update(own)

    previous = sys.getprofile()
    sys.setprofile(watch)
    try:
        yield called
    finally:
        sys.setprofile(previous)
        protocol.update(references)


def _is_given(frame: FrameType | None) -> bool:
    """Return whether a frame runs a course module's code. Its folder may have the student's files too."""
    file = frame.f_code.co_filename if frame else ""
    return is_of_module(file) and file not in loaded_files()


def _with_a_frame(function: Callable[..., Any]) -> Callable[..., Any]:
    """Wrap an imported function, so that the stack shows that it was called as part of the submission."""

    def imported(*args: Any, **kwargs: Any) -> Any:
        return function(*args, **kwargs)

    return imported


def _is_called_by(submission: ModuleType, frame: FrameType) -> bool:
    caller = frame.f_back
    while caller is not None:
        if is_substitute(caller):  # the grader has put the reference there
            return False
        if caller.f_code.co_filename == submission.__file__ or caller.f_globals is globals():
            return True
        caller = caller.f_back
    return False
