"""This package calls a job's code and checks its results, for the workers, for a local run and for Dask."""
