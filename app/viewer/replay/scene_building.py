"""This module builds a scene for each act of a trace, and combines the scenes into the data of a replay."""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from functools import cache

from app.project.protocols import EVENTUAL, PRIMARY_BACKUP, PROTOCOLS, QUORUM
from app.trace.collector_pause import without_garbage_collection
from app.trace.format import Event, Trace
from app.trace.reader import parse_trace
from app.viewer.replay import captioned_view, causal_view, eventual_view, primary_backup_view, quorum_view
from app.viewer.replay.act_splitting import Act, split_acts
from app.viewer.replay.base_view import SETUP, Material, View
from app.viewer.replay.general_view import GeneralView
from app.viewer.replay.record_tables import Data
from app.viewer.replay.request_exchanges import exchanges_by_request
from app.viewer.replay.run_state import RunState, key_name
from app.viewer.replay.scene_alignment import align
from app.viewer.replay.scene_packing import PART_LENGTH, pack
from app.viewer.replay.storyboard import Storyboard
from app.viewer.replay.value_formatting import short_ids, shown, visible

FORMAT = 1
_VIEWS = {
    QUORUM.name: (quorum_view.fits, quorum_view.QuorumView),
    PRIMARY_BACKUP.name: (primary_backup_view.fits, primary_backup_view.PrimaryBackupView),
    EVENTUAL.name: (eventual_view.fits, eventual_view.EventualView),
}
# The workload of the traces that the fixture `zookeeper` records.
_TEST = "pytest"
# The client that writes a scenario's initial value, before the first act.
_SCENARIO_SETUP = "init"
_MOST_SOURCE_LINES = 4
_HARNESS_FILES = ("demo_", "app/demo/", "app/harness/", "proof/")
_CHECKER_TIME = re.compile(r" at \d+\.\d{3} s(?:,(?= before))?")
_REAL_SERVERS = (
    "This run used real servers. The replay shows what the participants observed: a value appears when a "
    "reply first reveals it, and “?” marks a request without a reply, whose effect nobody knows."
)


@dataclass(eq=False, slots=True)
class Scene:
    """One act as the viewer shows it.

    Attributes:
        act: The act.
        view: The name of the view that told it.
        board: Its lanes, steps and messages.
        code: The ``code`` events of its trace, by their numbers.
        failure: The message with which a test has failed, or "".
    """

    act: Act
    view: str
    board: Storyboard
    code: dict[int, Event]
    failure: str = ""


@without_garbage_collection()
def replay_data(trace: Trace | str, scenes: Collection[str | int] | None = None) -> Data:
    """Return the JSON data from which ``mountReplay`` shows a trace.

    Args:
        trace: A trace, or the text of a trace file.
        scenes: The acts to include, each by its key in ``questions.toml`` or by its number. The default is
            every act in which something happens.

    Raises:
        TraceError: The text is not a valid trace.
        LookupError: The trace has no such act, or nothing happens in that act.
    """
    trace = _parsed(trace)
    chosen = list(tell_scenes(trace, scenes))
    found = {name for scene in chosen for name in (scene.act.key, scene.act.number)}
    if missing := [name for name in scenes or () if name not in found]:
        raise LookupError(f"the trace has no act {missing[0]!r} in which something happens")
    return _replay(trace.header["title"], chosen, [trace])


def comparison_data(
    naive: Trace | str, correct: Trace | str, labels: tuple[str, str] = ("Naive version", "Correct version")
) -> Data:
    """Return the data of a replay that shows the last act of one run above the last act of another.

    Args:
        naive: The trace to show above, such as an exercise with its patch.
        correct: The trace to show below, such as the same exercise without the patch.
        labels: The headings of the two runs.

    Raises:
        TraceError: A text is not a valid trace.
        LookupError: Nothing happens in one of the traces.
    """
    traces = [_parsed(naive), _parsed(correct)]
    scenes = [list(tell_scenes(trace))[-1] for trace in traces]
    for scene, variant in zip(scenes, ("naive", "full"), strict=True):
        scene.act.key = scene.act.variant = variant
    data = _replay(traces[0].header["title"], scenes, traces)
    for scene_data, label in zip(data["scenes"], labels, strict=True):
        scene_data["label"] = visible(label)
    return data


def _parsed(trace: Trace | str) -> Trace:
    return parse_trace(trace) if isinstance(trace, str) else trace


def tell_scenes(trace: Trace, wanted: Collection[str | int] | None = None) -> Iterator[Scene]:
    """Yield a scene for each wanted act in which something happens. The default is all acts."""
    state = RunState()
    exchanges = exchanges_by_request(trace.events)
    acts = split_acts(trace)
    for act in acts:
        witness = frozenset(act.verdict["witness"] if act.verdict else ())
        failure = _failure(trace, act)
        start = end = 0
        if wanted is None or act.key in wanted or act.number in wanted:
            if not failure and (len(acts) > 1 or _has_story(act)):
                start = _start(act, witness, is_preparation=act is acts[0] and len(acts) > 1)
            end = max(_end(act), start)
        state.apply_all(act.events[:start])
        material = Material(trace.header, act.events[start:end], exchanges, state, witness, failure)
        if (view := _view_for(material)) is None:
            end = start
        elif len((board := view.tell()).steps) > 1 or failure:
            if failure and act.verdict:
                board.tell("violated", act.verdict["at_ns"], "The test has failed").anchor = "end"
            elif act.verdict is None and captioned_view.fits(material):
                board.steps[-1].anchor = "end"  # the demo's last caption closes the act
            else:
                _add_ending(board, act, view.summary(), material.events[-1]["at_ns"])
            yield Scene(act, view.name, board, state.code, failure)
        state.apply_all(act.events[end:])


def _failure(trace: Trace, act: Act) -> str:
    """Return the message of a failed test, or "" if the trace is not that of a test."""
    if trace.header["workload"] != _TEST or act.verdict is None or act.verdict["outcome"] == "held":
        return ""
    message: str = act.verdict["sentence"]
    return _CHECKER_TIME.sub("", message) if act.verdict["witness"] else message


def _end(act: Act) -> int:
    """Return the index after the last event to tell. Restarting the hosts only prepares the next act."""
    end = len(act.events)
    for index in reversed(range(end)):
        event = act.events[index]
        if event["kind"] in ("invoke", "return", "observe", "disk", "limit", "gap"):
            return end
        if (
            event["kind"] == "fault"
            and event["fault"] == "restart"
            and event["participant"].startswith("host")
        ):
            end = index
    return len(act.events)


def _has_story(act: Act) -> bool:
    """Return whether operations or captions tell the preparation from the rest."""
    return any(event["kind"] in ("invoke", "observe", "caption") for event in act.events)


def _start(act: Act, witness: Collection[int], *, is_preparation: bool) -> int:
    """Return the index of the first event to tell. The events before it only set the scene."""
    preparing = {SETUP, _SCENARIO_SETUP} if is_preparation else {SETUP}
    clients = {event["participant"] for event in act.events if event["kind"] == "invoke"} - preparing
    for index, event in enumerate(act.events):
        kind = event["kind"]
        if (
            kind == "request"
            and event["op"] == "get"
            and event["participant"] in clients
            and "harness" not in event
        ):
            return index  # a client may read before the operation in which it uses the value
        if kind == "caption" or (kind in ("invoke", "observe") and event["operation"] in witness):
            return index
        if (kind == "invoke" and event["participant"] in clients) or (kind == "fault" and not event["ends"]):
            return index
    return len(act.events) if is_preparation else 0


def _view_for(material: Material) -> View | None:
    """Return the view that fits. An act that only starts the participants of a protocol may have none."""
    if not material.events:
        return None
    if material.failure:
        return GeneralView(material)
    if captioned_view.fits(material):
        return captioned_view.CaptionedView(material)
    if causal_view.fits(material):
        return causal_view.CausalView(material)
    workload = material.header["workload"]
    for name, (fits, view) in _VIEWS.items():
        if (workload == name or workload not in _VIEWS) and fits(material):
            return view(material)
    has_operations = bool(material.of_kind("invoke"))
    return GeneralView(material) if has_operations or workload not in PROTOCOLS else None


def _add_ending(board: Storyboard, act: Act, summary: str, at_ns: int) -> None:
    """Add the last step, which has the verdict if there is one."""
    if act.verdict is None:
        kind, text = "end", summary or "This is the end of the act."
    elif act.verdict["outcome"] == "held":
        kind, text = "held", f"{summary} The checker finds no violation.".strip()
    else:
        is_violated = act.verdict["outcome"] == "violated"
        kind = "violated" if is_violated else "end"
        opening = "The checker finds a violation" if is_violated else "The checker cannot decide"
        text = f"{opening}: {visible(_verdict_sentence(act).partition(' (')[0])}"
    board.tell(kind, at_ns, text).anchor = "end"


def _replay(title: str, scenes: Sequence[Scene], traces: Sequence[Trace]) -> Data:
    sources: dict[tuple[str, int, str, str], int] = {}
    ids = _ids(scenes)
    packed = {scene: _scene_data(scene, ids[scene], sources) for scene in scenes}
    for naive, correct in _pairs(scenes):
        packed[naive]["partner"], packed[correct]["partner"] = ids[correct], ids[naive]
        packed[naive]["alignment"] = [list(pair) for pair in align(naive.board.steps, correct.board.steps)]
    return {
        "format": FORMAT,
        "title": visible(title),
        "notes": [] if all(trace.header["simulated"] for trace in traces) else [_REAL_SERVERS],
        "scenes": list(packed.values()),
        "sources": [
            {"file": visible(file), "line": line, "function": visible(function), "code": visible(text, 300)}
            for file, line, function, text in sources
        ],
    }


def _ids(scenes: Sequence[Scene]) -> dict[Scene, str]:
    """Name each scene by its act's key. An act without a key, or a repeated act, is named by its number."""
    ids: dict[str, Scene] = {}
    for scene in scenes:
        name = scene.act.key or f"act-{scene.act.number}"
        while name in ids:
            name += f"-{scene.act.number}"
        ids[name] = scene
    return {scene: name for name, scene in ids.items()}


def _pairs(scenes: Sequence[Scene]) -> Iterator[tuple[Scene, Scene]]:
    """Pair the first naive scene with the first full scene, and later ones if they have the same faults."""
    naive, correct = (
        [scene for scene in scenes if scene.act.variant == variant] for variant in ("naive", "full")
    )
    for index, pair in enumerate(zip(naive, correct, strict=False)):
        first, second = (
            [step.anchor for step in scene.board.steps if step.kind == "fault"] for scene in pair
        )
        if (index == 0 or first == second) and all(len(scene.board.steps) <= PART_LENGTH for scene in pair):
            yield pair


def _scene_data(scene: Scene, name: str, sources: dict[tuple[str, int, str, str], int]) -> Data:
    @cache
    def sources_of(code: int | None) -> list[int]:
        if code not in scene.code:
            return []
        lines = _source_lines(scene.code[code])
        keys = [(line["file"], line["line"], line["function"], line["text"]) for line in lines]
        return [sources.setdefault(key, len(sources)) for key in keys]

    act, verdict = scene.act, scene.act.verdict
    failure = [visible(line, 2000) for line in scene.failure.splitlines()]
    return {
        "id": name,
        "act": act.number,
        "title": visible(act.title),
        "label": {"naive": "Naive version", "full": "Correct version"}.get(act.variant or "")
        or visible(act.title),
        "variant": act.variant,
        "view": scene.view,
        "partner": None,
        "alignment": None,
        "verdict": verdict and {"outcome": verdict["outcome"], "sentence": _verdict_sentence(act)},
        **({"failure": failure} if failure else {}),
        **({"isOpening": True} if act.is_opening else {}),
    } | pack(scene.board, frozenset(verdict["witness"] if verdict else ()), sources_of)


def _source_lines(code: Event) -> list[Event]:
    """Return the most telling lines of a call chain, innermost first: those of the protocol itself."""
    lines = [
        line
        for line in code["stack"]
        if not line["file"].startswith(_HARNESS_FILES) and not line["function"].endswith(">")
    ]
    if len(lines) > _MOST_SOURCE_LINES:
        lines = [*lines[:2], *lines[2 - _MOST_SOURCE_LINES :]]
    return lines or [code]


def _verdict_sentence(act: Act) -> str:
    """Return the sentence of an act's verdict in the replay's terms.

    A request is named by its payload and not by its id. Times are left out, because the checker counts them
    from another starting point.
    """
    assert act.verdict is not None
    sentence = _CHECKER_TIME.sub("", act.verdict["sentence"]).replace("\n", "; ")
    sentence = sentence.replace("notes-backup", "the backup")  # the naive backup's lane is called "backup"
    for event in act.events:
        if (
            event["kind"] == "invoke"
            and event["op"] == "write"
            and event["operation"] in act.verdict["witness"]
        ):
            key = key_name(event["key"])
            if short_ids(key) != key:
                sentence = sentence.replace(key, shown(event["value"]))
    return visible(short_ids(sentence), 2000)
