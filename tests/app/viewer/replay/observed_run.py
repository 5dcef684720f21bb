"""This program performs a simulated run, and logs the real state of its servers, copies and disks.

    python -m tests.app.viewer.replay.observed_run STATES.jsonl TRACE.jsonl SEED PROGRAM OPERATIONS

PROGRAM is the script of a demo, or a workload of the simulation. The log does not use the tracer's events.
Each line of STATES.jsonl is [nanoseconds since the trace began, name, state]. The name is a znode's path, a
replica of the configuration, "node-1 disk", or a replica or client of the causal protocol. The state of a
disk has the data of each file by its name.
"""

import json
import os
import sys
import time
from pathlib import Path

from lab.simulated import __main__ as simulation


def after(owner, name, observer):
    """Call `observer` with the same arguments after each call of a function."""
    original = getattr(owner, name)

    def observed(*arguments, **keywords):
        result = original(*arguments, **keywords)
        observer(*arguments)
        return result

    setattr(owner, name, observed)


def logger(states):
    """Log the znodes and the copies of the configuration. Return the function that logs a state."""
    from app.consistency.eventual import ConfigReplica
    from app.trace import hooks
    from lab.simulated.zookeeper_server import SimulatedEnsemble

    def log(name, state):
        if hooks.tracer is not None:
            at_ns = round(time.monotonic() * 1e9) - hooks.tracer.began_ns
            print(json.dumps([at_ns, name, state]), file=states, flush=True)

    def log_znodes(ensemble, entry):
        for change in entry.changes:
            node = ensemble.nodes.get(change.path)
            log(change.path, node and [node.data.decode(errors="replace"), node.version])

    after(SimulatedEnsemble, "_append", log_znodes)
    after(ConfigReplica, "_apply", lambda replica, *_: log(replica._name, replica.copy.value))
    log_causal_protocol(log)
    return log


def log_causal_protocol(log):
    from app.consistency.causal import Replica
    from app.harness.causal_client import RecordedClient

    def watch_replica(replica, *_):
        def log_replica():
            values = {key: write.value for key, write in replica.state.values.items()}
            held_back = [write.value for write in replica.held_back]
            log(f"{replica.store} replica {replica.index}", [replica.state.applied, values, held_back])

        after(replica, "_on_change", log_replica)

    def watch_client(recorded, *_):
        def log_client(*_):
            log(f"client {recorded.name}", [recorded.client.read_vector, recorded.client.write_vector])

        log_client()
        for operation in ("read", "write"):
            after(recorded.client, operation, log_client)

    after(Replica, "__init__", watch_replica)
    after(RecordedClient, "__init__", watch_client)


def log_disk(log, owner, files):
    copies = {name: data.decode(errors="replace") for name, data in files.items() if not name.startswith(".")}
    log(f"{owner} disk", copies)


def run_demo(states, trace_file, seed, script, operations):
    simulation.begin(seed)
    log = logger(states)

    def log_folder(path, *_):
        if (folder := Path(path).parent).name.startswith("node-"):
            log_disk(log, folder.name, {file.name: file.read_bytes() for file in folder.iterdir()})

    after(os, "rename", log_folder)
    after(os, "unlink", log_folder)
    simulation.play(seed, script, "--operations", str(operations), "--trace", trace_file)


def run_workload(states, trace_file, seed, workload, operations):
    from lab.simulated.disk import ProcessFiles, SimulatedDisk
    from proof.simulation.harness import RunSpec
    from proof.simulation.in_process import run_in_process
    from proof.simulation.workloads.primary_backup_participants import FOLDER, Members

    log, owners = logger(states), {}

    def log_files(disk):
        log_disk(log, owners[disk], disk.seen(FOLDER))

    after(
        Members, "__init__", lambda members, _: owners.update(zip(members.disks, members.names, strict=True))
    )
    for name in ("rename", "unlink"):
        after(ProcessFiles, name, lambda files, *_: log_files(files._disk))
    for name in ("replace", "lose_power"):
        after(SimulatedDisk, name, log_files)
    result = run_in_process(RunSpec(workload, seed, operations=operations, plain_values=True, traced=True))
    Path(trace_file).write_text("".join(result.trace.lines()), encoding="utf-8")
    os._exit(0)  # as the simulation's own processes do, because its green threads never end


def main(states_file, trace_file, seed, program, operations):
    run = run_demo if program.endswith(".py") else run_workload
    with Path(states_file).open("w", encoding="utf-8") as states:
        run(states, trace_file, int(seed), program, int(operations))


if __name__ == "__main__":
    main(*sys.argv[1:])
