"""This module has the changelog's upgrade steps, as they apply to the last release's recording.

Every entry is a break of the manual, so the changelog must name it. Empty the tables after a release.
"""

# For each recorded program: the texts to replace, each with its replacement.
PROGRAM_EDITS = {
    "jobs/wordcount.py": {
        "from app._old_names import OldNames\n": "",
        "with OldNames(globals()):\n    MOST_PIECE_BYTES = MAX_PIECE_BYTES\n    MOST_WORDS = MAX_WORDS\n": "",
    },
}
# For each documented command that no longer works: the command to type instead.
COMMANDS = {}
# The documented names that no longer exist.
REMOVED_NAMES = {"homework --simulated"}
