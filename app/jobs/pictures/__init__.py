"""This package reads, equalizes and writes images for the ``equalize`` job."""
