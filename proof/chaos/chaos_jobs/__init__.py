"""This package holds the jobs that the workers of a chaos run load in addition to the built-in ones."""
