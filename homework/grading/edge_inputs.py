"""This module has the inputs that expose code which is right only for small numbers and for literals."""

# Python has one object for each integer up to 1024, so only a larger one tells `is` from `==`.
UNSHARED = 1025
# Counting up from one of these numbers crosses a boundary: one more digit, the end of 8, 16 or 32 bits, or
# the end of a float's precision.
BOUNDARIES = (256, 999, 9_999, (1 << 16) - 1, 999_999, (1 << 32) - 1, 10**10 - 1, 1 << 53)


def separate[Plain: (int, str)](value: Plain) -> Plain:
    """Return an equal value that is another object, like a value from a message. ``is`` tells them apart."""
    return int(str(value)) if isinstance(value, int) else value.encode().decode()
