"""This module turns the unexpected exceptions of a run into its verdict. See ``app.exception_hooks``."""

from collections.abc import Iterator
from contextlib import contextmanager

from app.checker.verdict import Verdict
from app.exception_hooks import Collector


class UnexpectedErrors(Collector):
    """The unexpected exceptions of one run."""

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Collect the exceptions while the block runs."""
        self.start()
        try:
            yield
        finally:
            self.stop()

    def qualify(self, verdict: Verdict) -> Verdict:
        """Return "in doubt" in place of ``verdict`` if there was an exception. A violation stays."""
        if verdict.outcome == "violated" or (first := self.first) is None:
            return verdict
        return Verdict("in doubt", f"the code raised an unexpected exception: {first}")
