"""This module keeps the old import path of :mod:`homework.instructor.gradescope` working."""

from homework.instructor.gradescope import results as results, write as write
