"""This script runs the same job on five workers and on five Dask processes.

    python -m lab run -- python -m docs.beside_dask [--quick]

The two systems process the same image alternately, and the script prints the median times. Both systems
are already running when the clock starts. The workers' time includes work that Dask does not do: the upload,
its copies on two disks, and a record of each task in ZooKeeper.
"""

import os
import statistics
import sys
import tempfile
import time
from pathlib import Path

from distributed import Client, LocalCluster

from app import jobs
from app.jobs import on_dask
from proof.bench.cluster import BenchmarkCluster
from proof.bench.image_baseline import picture
from proof.worker_cluster import upload_form

# Each load is an image size in megapixels and the rows per task. An image of 1 MP has 1,000 rows. Each band
# of rows needs two tasks: one counts its levels, and the other equalizes it.
LOADS = ((1, 100), (1, 10), (1, 1), (12, 347), (75, 867))
SAMPLES = 5
WORKERS = 5


def main(*, quick: bool) -> int:
    """Print the comparison, and return the exit status. ``quick`` measures only the first load, once."""
    with (
        BenchmarkCluster.started(os.environ["ZK_HOSTS"]) as cluster,
        LocalCluster(n_workers=WORKERS, **on_dask.LOCAL_CLUSTER_OPTIONS) as processes,
        Client(processes, set_as_default=False) as client,
    ):
        cluster.settled()
        print_row("bytes per task", "tasks", "five workers", "Dask")
        for megapixels, rows in LOADS[:1] if quick else LOADS:
            cluster.configure(rows)
            measure_both(cluster, client, megapixels, rows, 1 if quick else SAMPLES)
    return 0


def measure_both(cluster: BenchmarkCluster, client: Client, megapixels: int, rows: int, samples: int) -> None:
    """Time both systems on an image of ``megapixels`` with ``rows`` rows per task, and print one row."""
    data = picture(megapixels)
    side = round((megapixels * 1e6) ** 0.5)
    tasks = 2 * -(-side // rows)
    workers, dask = [], []
    with tempfile.TemporaryDirectory() as folder:
        source = Path(folder) / "in.tif"
        source.write_bytes(data)
        for _ in range(1 + samples):
            workers.append(cluster.upload_with_retries(upload_form(data)))
            began = time.perf_counter()
            on_dask.run(client, jobs.find("equalize"), source, Path(folder) / "out.tif", rows)
            dask.append(time.perf_counter() - began)
    took = [statistics.median(seconds[1:]) for seconds in (workers, dask)]
    print_row(
        f"{side * rows:,}",
        f"{tasks:,}",
        *(f"{time_s:.2f} s, {tasks / time_s:,.0f} tasks/s" for time_s in took),
    )


def print_row(size: str, tasks: str, workers: str, dask: str) -> None:
    """Print one row of the table."""
    print(f"{size:>14} {tasks:>7} {workers:>24} {dask:>24}", flush=True)  # noqa: T201 (a command-line tool)


if __name__ == "__main__":
    sys.exit(main(quick="--quick" in sys.argv[1:]))
