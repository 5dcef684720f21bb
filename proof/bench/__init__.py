"""This package benchmarks the protocols against the raw ZooKeeper calls that they cannot avoid.

Absolute times say more about the machine than about the program. Every operation is therefore timed
together with its baseline (``floor`` in the code and in JSON): the same calls made directly, with the
same sessions and handler, in alternating samples. The naive version is timed in the same way. The ratio to
the baseline is the cost of the protocol itself. In the JSON report, the baseline is ``floor_ms``, the correct
version ``ours_ms``, and the naive version ``notes_ms``. The baseline of a small upload is that of a
primary-backup write, plus writing the upload to both disks and the shared volume.

An exponent comes from a power law that is fitted to the results for several loads. With an exponent of 1,
twice the load takes twice as long. With an exponent of 0, the load has no effect.

protocols       each operation and its baseline
causal          the causal store: local operations, and costs that do not grow
scaling         how the protocols scale: the exponent of a power law, and the bottleneck
worker_speed    five worker processes: uploads and their scaling, idle cost, and failover
trace_cost      the processor time that recording a trace adds
replay_cost     the replay viewer against the plain timeline
replay_section  the benchmark's section for those measurements
scenario_cost   a move and an undo of the game
script_cost     a run of each script
fixture_cost    the pytest fixture, with the tests in fixture_workloads
command_timing  the times of a whole command
defaults        the default number of samples
sampling        sampling and result types
paired_ratio    compares paired samples with a target
cluster         the worker processes and their client
image_baseline  test images, and the single-process baseline for them
results         the results as a table and as JSON
chart           the results as an SVG chart
run             runs the selected sections; docs/reference/benchmarks.md explains the output
web_ui          a separate benchmark of the web UI
site_loading    a separate benchmark of the course site
"""

import argparse
from importlib.util import find_spec
from pathlib import Path

import app  # noqa: F401 (imported before eventlet, which would otherwise print a warning)
from app.command_hints import python_command
from app.project.shell import quoted_program
from proof.bench.defaults import SAMPLES
from proof.options import AddNames, name_list_type, number_in_range, output_folder

SUMMARY = "Benchmark the protocols and the workers: latency against raw ZooKeeper calls, and scaling."
# The sections, in the order in which they run.
SECTIONS = {
    "primary-backup": "latency of a primary-backup write",
    "quorum": "latency of quorum reads and writes, with and without a slow replica",
    "configuration": "time until five replicas have applied a configuration change",
    "causal": "cost of causal reads and writes, with a slow replica and with ten times the writes",
    "replicas": "latency of quorum reads and writes with 3 to 51 replicas",
    "watchers": "convergence time with 5 to 500 configuration replicas",
    "clients": "latency and throughput of one register with 1 to 64 clients",
    "trace": "CPU time that recording a trace adds to each simulated tour",
    "replay": "time and memory to open and scrub the replay of 10,000 and 100,000 events",
    "scenarios": "time and memory of a move and an undo in a scenario",
    "scripts": "time and CPU time of a run of each script",
    "fixture": "simulated seeds, real processes, requests and memory under the pytest fixture",
    "pictures": "time for five workers to process an image of 1 to 75 megapixels",
    "photos": "time for five workers to process 30 photos of 12 megapixels, uploaded at once",
    "small-uploads": "latency and throughput of 10 kB uploads from 1, 8 and 30 clients",
    "tasks": "time per task in jobs of 20 to 2,000 tasks",
    "worker": "idle cost, resource growth and failover time of five workers",
    "history": "failover time after 0, 1,000 and 25,000 finished jobs",
}


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add the options of ``python -m proof bench`` to the parser."""
    parser.epilog = "Sections: " + "; ".join(f"{name}: {what}" for name, what in SECTIONS.items()) + "."
    add, all_sections, section_names = (
        parser.add_argument,
        tuple(SECTIONS),
        name_list_type("section", SECTIONS),
    )
    samples = number_in_range("samples", 1, 10_000)
    help_text = (
        f"time each operation N times (default: {SAMPLES}); "
        "if N is below 20, run only the three smallest sizes of a test"
    )
    add("--samples", type=samples, default=SAMPLES, metavar="N", help=help_text)
    add(
        "--only",
        action=AddNames,
        type=section_names,
        default=all_sections,
        metavar="NAME[,NAME]",
        help="run only these sections of the benchmark (their names are listed below)",
    )
    add("--json", action="store_true", help="print one JSON object instead of the tables")
    add("--svg", type=_file, metavar="FILE", help="also draw the results as an SVG chart in FILE")
    help_text = "also write bench.txt, bench.json and bench.svg to FOLDER"
    add("--into", type=lambda text: _drawable(output_folder(text)), metavar="FOLDER", help=help_text)


def measure(hosts: str, options: argparse.Namespace) -> str:
    """Run the benchmarks on the ensemble at ``hosts``, and return the verdict's outcome."""
    from proof.bench.run import measure

    return measure(hosts, options)


def _file(text: str) -> Path:
    """Validate the chart's path now, so that a mistake is not reported only after the whole run."""
    path = Path(text)
    if path.is_dir() or not path.parent.is_dir():
        raise argparse.ArgumentTypeError(f"{text!r} cannot be written: name a file in an existing folder")
    return _drawable(path)


def _drawable(path: Path) -> Path:
    if find_spec("matplotlib") is None:
        raise argparse.ArgumentTypeError(
            f"the chart needs matplotlib: {quoted_program(python_command())} -m pip install matplotlib"
        )
    return path
