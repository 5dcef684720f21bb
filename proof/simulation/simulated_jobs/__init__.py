"""This package has the jobs that simulated workers offer in addition to the built-in jobs."""
