"""This package contains the three replication protocols, one in each file, and their naive versions."""
