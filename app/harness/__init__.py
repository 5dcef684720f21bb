"""This package has the tools for testing a protocol: it plans faults, records operations and isolates runs.

The tours, the classroom, the pytest plugin and proof share it, so it imports none of them.
"""
