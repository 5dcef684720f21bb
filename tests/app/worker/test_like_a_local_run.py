"""This test runs a table of correct and mistaken jobs with ``run_locally`` and on five real workers."""

import pytest

from tests.app.jobs.job_table import ANSWER, CHUNK_SIZE, REFUSED, RIGHT, STATEFUL, TEXT, local_output
from tests.app.worker.forked_workers import ForkedCommand
from tests.client import TRIES

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]


@pytest.fixture
def workers(cluster, tmp_path):
    """Five workers that also have the jobs in ``tmp_path``."""
    cluster.restart_all(command=ForkedCommand("proof.chaos.chaos_worker", (str(tmp_path),), {}))
    try:
        yield cluster
    finally:
        cluster.restart_all()


def output_or_error(workers, row):
    """Return the job's output as bytes, or its error as a text."""
    uploads = (workers.upload(TEXT, "text.txt", job=row.name) for _ in range(TRIES))
    answer = next(upload for upload in uploads if upload.status_code != 503).json()
    if "error" in answer:
        return answer["error"]
    return workers.ended(answer["job_id"])["error"] or workers.result(answer["job_id"])


def test_a_job_passes_locally_only_if_it_is_right_on_the_workers(workers, tmp_path):
    outputs = {row: local_output(row.load(tmp_path), tmp_path) for row in RIGHT.values()}
    errors = {row: row.local_error(tmp_path) for row in (REFUSED | STATEFUL).values()}

    for row, output in outputs.items():
        assert output_or_error(workers, row) == output == ANSWER, row.name
    for row in REFUSED.values():
        reported = str(output_or_error(workers, row))
        for sentence in (str(errors[row]), *getattr(errors[row], "__notes__", ())):
            assert sentence in reported, row.name
    workers.configure(CHUNK_SIZE // 2)  # with more tasks than workers, some process runs two of them
    stateful = [row for title, row in STATEFUL.items() if title != "right only once"]  # that needs a retry
    for row in stateful:  # it may be right by luck, if one process gets all calls
        assert any(output_or_error(workers, row) != ANSWER for _ in range(TRIES)), row.name
