"""These tests run each script from its first step to its verdict."""
