"""This module parses the lists of typical mistakes in the files of answers."""


def mistakes(right, told):
    """Return a mapping from each misconception to a wrong solution and a part of its expected feedback.

    Args:
        right: The source of a correct solution.
        told: For each mistake, a line ``# misconception -> feedback`` followed by the wrong function.
    """
    found = {}
    for mistake in told.split("\n# ")[1:]:
        title, _, function = mistake.partition("\n")
        misconception, feedback = title.split(" -> ")
        found[misconception] = f"{right}\n{function}\n", feedback  # the later definition wins
    return found
