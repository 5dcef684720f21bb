"""This package holds what the three demos share: options, participants, console output and workloads."""
