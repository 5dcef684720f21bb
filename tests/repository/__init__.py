"""These tests concern the repository as a whole."""
