"""This package runs a test in a process of its own, in which all threads are green."""
