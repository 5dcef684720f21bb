"""This package runs a test in a process of its own, where green threads replace its threads."""
