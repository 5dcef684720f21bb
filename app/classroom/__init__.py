"""This package adds the classroom features to the web UI: fault injection, a guided lesson and voting.

It is imported only if ``CLASSROOM=1`` is set.
"""
