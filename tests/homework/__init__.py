"""This package tests the homework with correct solutions and typical wrong ones."""

from app.project.folders import TOP
from homework.grading.case_runner import check_functions
from homework.grading.grader import run_cases
from tests.homework import (
    causal_answers,
    eventual_answers,
    pair_answers,
    quorum_answers,
    register_answers,
    tasks_answers,
)

ANSWERS = {
    "eventual": eventual_answers,
    "pair": pair_answers,
    "quorum": quorum_answers,
    "tasks": tasks_answers,
    "register": register_answers,
    "causal": causal_answers,
}


def handed_in(answer, folder):
    """Write a solution to a file in this folder, and return the file's path."""
    file = folder / "eventual.py"
    file.write_text(answer, encoding="utf-8")
    return file


def complaints(name, file):
    """Return the first grading step's message for each function. A correct function has an empty one."""
    return [function.message for function in check_functions(name, file)]


def case_failures(name, file, workdir=TOP):
    """Return the same messages as ``complaints``, from the grader's separate processes."""
    return [function.message for function in run_cases(name, file, workdir)]


def first_complaint(name, file):
    """Return the first non-empty message of ``complaints``, or an empty string."""
    return next(filter(None, complaints(name, file)), "")
