"""This module keeps the judge from running a submission's code by way of a helper of the test cases."""

from collections.abc import Callable
from functools import wraps
from typing import Any

# In the judge, this list has a function that calls a module's function in the submission's process.
delegates: list[Callable[..., Any]] = []


def beside_the_submission[**Arguments, Result](
    function: Callable[Arguments, Result],
) -> Callable[Arguments, Result]:
    """Make a module's function run in the submission's process, if the submission has one of its own."""

    @wraps(function)
    def call(*arguments: Arguments.args, **keywords: Arguments.kwargs) -> Result:
        if not delegates:
            return function(*arguments, **keywords)
        result: Result = delegates[-1](function.__module__, function.__name__, *arguments, **keywords)
        return result

    return call
