"""This package runs a script as a process of the operating system, under the control of the test."""
