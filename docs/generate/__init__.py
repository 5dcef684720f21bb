"""This package generates parts of the documentation, its HTML version and the in-browser site."""
