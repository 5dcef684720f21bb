"""This test checks that the workers recognize the built-in jobs, whose uploads would otherwise be slower."""

from app.mapreduce.job_code import SHIPPED, code_digest


def test_the_digests_of_the_built_in_jobs_are_current():
    current = {job: code_digest(job) for job in SHIPPED}
    assert current == SHIPPED, f"if the jobs still read only their input, set job_code.SHIPPED to {current}"
