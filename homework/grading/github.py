"""This module keeps the old import path of :mod:`homework.instructor.github` working."""

from homework.instructor.github import write as write
