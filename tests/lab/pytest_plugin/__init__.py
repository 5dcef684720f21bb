"""These tests check the pytest plugin, and `lab run --simulated`."""
