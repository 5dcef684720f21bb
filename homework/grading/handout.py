"""This module keeps the old import path of :mod:`homework.instructor.handout` working."""

from homework.instructor.handout import contains_answer as contains_answer, write as write
