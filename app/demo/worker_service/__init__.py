"""This package is the service through which a live worker takes part in a tour."""
