"""This package imitates a process with a group of green threads, inside the process of the test."""
