"""This package is the master's part of the engine: it accepts uploads and runs every job to its end."""
