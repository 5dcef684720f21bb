"""These tests check who may write a job's reduced value, and when the value can be read."""

from pathlib import Path

import pytest

from app.errors import Malformed, Refused
from app.jobs.execution.calls import ComputedValue
from app.jobs.execution.checksummed_files import ByteSlice, write
from app.mapreduce.reduced_value import ReducedValue
from app.zookeeper import paths
from tests.app.mapreduce.job_participants import JOB_ID

pytestmark = pytest.mark.servers("simulated")


def master_value(job):
    """Return the current master's access to the value, and create the quorum object if it is missing."""
    value = ReducedValue(job.client, JOB_ID, job.shared, job.resources.primary.commit)
    value.create(job.resources.primary.commit)
    return value


def worker_value(job):
    return ReducedValue(job.client, JOB_ID, job.shared)


def inline_arguments(data):
    """Return the arguments with which ``ReducedValue.write`` stores a small value."""
    return ComputedValue(**ByteSlice.of(data).model_dump(exclude={"file", "offset"})), Path()


def file_arguments(job, data, name="matrix.1.a"):
    """Write a file, and return the arguments with which ``ReducedValue.write`` refers to it."""
    write(path := job.shared.scratch(JOB_ID, name), data)
    return ComputedValue(size=len(data), crc32=ByteSlice.of(data).crc32), path


def stop_hosts(job, *indices):
    for index in indices:
        job.client.delete(paths.host(index))


def test_a_deposed_master_cannot_overwrite_the_value(job):
    paused = master_value(job)
    job.depose_master()
    master_value(job).write(*inline_arguments(b"new"))

    with pytest.raises(Refused):
        paused.write(*inline_arguments(b"old"))

    assert worker_value(job).read().read() == b"new"


def test_a_worker_reads_the_value_without_writing_to_a_replica_that_lacks_it(job):
    stop_hosts(job, 1, 2)
    master_value(job).write(*inline_arguments(b"value"))
    job.client.create(paths.host(1))
    job.client.create(paths.host(2))
    stop_hosts(job, 4, 5)
    before = job.znodes()

    assert worker_value(job).read().read() == b"value"

    assert job.znodes() == before


def test_a_replica_whose_host_dies_during_a_write_does_not_count(job):
    def commit_after_hosts_died(build, deadline):
        while alive:
            stop_hosts(job, alive.pop())
        return job.resources.primary.commit(build, deadline)

    alive = [1, 2, 3, 4, 5]
    master_value(job)
    before = job.znodes()

    with pytest.raises(Refused):
        ReducedValue(job.client, JOB_ID, job.shared, commit_after_hosts_died).write(
            *inline_arguments(b"value")
        )

    assert job.znodes() == before


def test_the_file_of_a_large_value_is_synced_before_a_znode_refers_to_it(job, syncs):
    def commit(build, deadline):
        was_durable.append(syncs.is_durable(path))
        return job.resources.primary.commit(build, deadline)

    was_durable = []
    value, path = file_arguments(job, b"large")

    ReducedValue(job.client, JOB_ID, job.shared, commit).write(value, path, commit)

    assert was_durable == [True]
    assert worker_value(job).read().read() == b"large"


def test_a_value_that_names_another_kind_of_file_is_rejected(job):
    master_value(job)._register.write(b'>{"file":"lower.0.1","size":1,"crc32":0}')
    with pytest.raises(Malformed):
        worker_value(job).read()
