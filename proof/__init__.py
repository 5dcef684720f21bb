"""This package verifies the project: it runs real or simulated servers and workers under load and faults."""
