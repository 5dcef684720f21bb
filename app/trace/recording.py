"""This module starts and stops the recording of a process, and builds the trace from what was recorded."""

import json
from typing import Any

from eventlet import hubs
from greenlet import greenlet

from app.trace import hooks
from app.trace.assembly import assemble
from app.trace.collector_pause import without_garbage_collection
from app.trace.format import MAX_EVENTS, VERSION, Event, Trace
from app.trace.reader import read_trace
from app.trace.rules import without_malformed_events
from app.trace.tracer import RawTrace, Tracer


def start_recording(max_events: int = MAX_EVENTS) -> Tracer:
    """Record everything that this process does until :func:`stop_recording`, and return the tracer.

    In a simulation, call this after virtual time has begun.
    """
    stop_recording()
    tracer = hooks.tracer = Tracer(max_events)
    hub = hubs.get_hub()
    schedule = hub.schedule_call_global

    # eventlet has no callback for a new green thread, but every kind of spawn schedules the first switch.
    def schedule_and_inherit(seconds: float, function: Any, *arguments: Any, **keywords: Any) -> Any:
        thread = getattr(function, "__self__", None)
        if isinstance(thread, greenlet) and not thread and not thread.dead:
            tracer.spawned(thread)
        return schedule(seconds, function, *arguments, **keywords)

    hub.schedule_call_global = schedule_and_inherit
    return tracer


def stop_recording() -> None:
    """Stop the recording of this process, if there is one."""
    if hooks.tracer is not None:
        hooks.tracer = None
        vars(hubs.get_hub()).pop("schedule_call_global", None)


@without_garbage_collection()
def build_trace(
    tracer: Tracer,
    *,
    title: str,
    simulated: bool,
    seed: int,
    guarantee: str = "",
    workload: str = "",
    quorum: tuple[int, int, int] | None = None,
    root: str = "",
) -> Trace:
    """Return the trace of everything that a tracer has recorded or received from other processes.

    Args:
        tracer: The tracer.
        title: The name of the run, such as the demo's file name.
        simulated: Whether the servers were simulated.
        seed: The run's seed.
        guarantee: The property that the verdicts are about.
        workload: The name by which the viewer chooses its view.
        quorum: N, W and R, if the run has a quorum register.
        root: The absolute path of the run's root znode, if it has one.
    """
    header: Event = {
        "kind": "trace",
        "version": VERSION,
        "title": str(title),
        "simulated": simulated,
        "seed": seed,
        "guarantee": str(guarantee),
        "workload": str(workload),
        "max_events": tracer.max_events,
    }
    if quorum is not None:
        header["quorum"] = dict(zip("nwr", quorum, strict=True))
    return without_malformed_events(assemble(header, tracer, root))


def export_events(tracer: Tracer) -> bytes:
    """Return what a tracer has recorded, for :func:`import_events` in another process."""
    return json.dumps(tracer.raw(), separators=(",", ":")).encode()


def import_events(tracer: Tracer, name: str, exported: bytes, offset_ns: int = 0) -> None:
    """Add the events of another process to a recording. If they are malformed, record a gap instead.

    Args:
        tracer: The tracer of this process.
        name: The name of the other process.
        exported: What :func:`export_events` returned there.
        offset_ns: What to add to its times, if it has another clock.
    """
    try:
        raw: RawTrace = json.loads(exported)
        for event in raw["events"]:
            event["at_ns"] += offset_ns
        # The events may come from a znode that anybody can write, so they must make a valid trace alone.
        alone = Tracer()
        alone.others.append(raw)
        header = build_trace(Tracer(), title=name, simulated=False, seed=0).header
        read_trace(assemble(header, alone, "").lines())
    except AttributeError, LookupError, RecursionError, TypeError, ValueError:
        tracer.add("gap", name=name, reason="its events could not be read")
    else:
        tracer.others.append(raw)
