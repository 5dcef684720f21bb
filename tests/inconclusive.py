"""This module defines the one failure after which a test is run again.

On a busy machine a run on real servers can end without a verdict: too few operations succeeded, or a reply
came too late. Such a run shows nothing, and neither does one in which Chromium has crashed. So
`make test-all` repeats the test, at most twice. The decision depends on the exception's type and never on its
message, because the output of a run that found a violation may contain the words "in doubt" too.
"""


class InconclusiveRunError(Exception):
    """A run ended without a verdict, as with exit status 4. Never raise this error for a violation."""
