"""This module tells the build whether it runs in a handout."""

from browser.build.locations import TOP
from proof.mutants import ARCHIVE


def is_handout() -> bool:
    """Tell whether this copy is a handout, which hides the protocols' code and lacks some assignments."""
    return (TOP / ARCHIVE).is_file()
