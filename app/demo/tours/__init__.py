"""This package contains the tours: long, narrated runs of the workers' implementation of each protocol."""
