"""Answers to the assignments, right ones and typical wrong ones."""

from homework.grading.pencil import check_functions
from tests.homework import eventual_answers, pair_answers, quorum_answers, register_answers, tasks_answers

ANSWERS = {
    "eventual": eventual_answers,
    "pair": pair_answers,
    "quorum": quorum_answers,
    "tasks": tasks_answers,
    "register": register_answers,
}


def handed_in(answer, folder):
    file = folder / "eventual.py"
    file.write_text(answer, encoding="utf-8")
    return file


def complaints(name, file):
    """Of each function of the assignment, as the first step tells them; "" where it is right."""
    return [function.message for function in check_functions(name, file)]


def first_complaint(name, file):
    return next(filter(None, complaints(name, file)), "")
