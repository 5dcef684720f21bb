"""These tests print generated histories in each accepted notation, and check that the same history is read.

A generated history is a list of events. An event lasts from its first step to its last.
"""

import random
from collections import namedtuple
from itertools import permutations

import pytest

from app.checker.formats import read_recording
from app.checker.typed_histories.printing import printed

Event = namedtuple("Event", "process op key value first last")
SPELLINGS = [
    ("W({k}){v}", "R({k}){v}"), ("w({k}, {v})", "r({k}) -> {v}"), ("W({k})={v}", "R({k})={v}"),
    ("w[{k}={v}]", "r[{k}={v}]"), ("W{k}{v}", "R{k}{v}"), ("{k}.write({v})", "{k}.read():{v}"),
    ("put({k},{v}) → OK", "get({k}) → returns {v}"), ("{k} := {v}", "{v} = R({k})"),
    ("write({k}, {v}) ── ok", "read({k}) ── {v}"), ("write {v} to {k}", "read {v} from {k}"),
]  # fmt: skip
WIDTH = 32


def generated(chance, longest=1, one_at_a_time=False):
    """Return events in the order of their starts. P1 writes and begins, and P2 begins later and reads."""
    events, free, step = [], dict.fromkeys(("P1", "P2", "P3"), 0), 0
    for number, process in enumerate(["P1", "P2", "P1", *chance.choices(list(free), k=chance.randint(0, 4))]):
        step = max(free[process], step + (number == 1 or (number and one_at_a_time) or chance.random() < 0.5))
        free[process] = step + chance.randint(1, longest)
        op = ("write", "read")[number] if number < 2 else chance.choice(("read", "write"))
        key = "x" if number < 2 else chance.choice("xy")
        events.append(Event(process, op, key, chance.randint(1, 9), step, free[process] - 1))
    return events


def by_process(events):
    return {
        name: [one for one in events if one.process == name]
        for name in sorted({one.process for one in events})
    }


def grid(events, spell):
    """Return each process's name and a cell for each step."""
    steps = range(min(one.first for one in events), max(one.last for one in events) + 1)
    return [
        [name, *(next((spell(one) for one in own if one.first == step), "") for step in steps)]
        for name, own in by_process(events).items()
    ]


def in_columns(rows):
    return "\n".join("".join(cell.ljust(WIDTH) for cell in row) for row in rows)


def in_markdown(rows):
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def in_latex(rows):
    body = "\n".join(" & ".join(cell and f"${cell}$" for cell in row) + r" \\ \hline" for row in rows)
    return f"\\begin{{tabular}}{{l|l}}\n{body}\n\\end{{tabular}}"


def with_tabs(rows, width):
    return "\n".join("".join(cell + "\t" * -((len(cell) - WIDTH) // width) for cell in row) for row in rows)


def turned(rows):
    return list(zip(*rows, strict=True))


def with_bars(events, spell):
    lines = []
    for name, own in by_process(events).items():
        line = f"{name}:"
        for one in own:
            length = (one.last - one.first + 1) * WIDTH - 4
            line = f"{line.ljust(4 + one.first * WIDTH)}|{f' {spell(one)} ':-^{length}}|"
        lines.append(line)
    return "\n".join(lines)


def as_calls(events, invocation, response):
    lines = [(one.first, 0, invocation(one)) for one in events] + [
        (one.last, 1, response(one)) for one in events
    ]
    return "\n".join(line for *_, line in sorted(lines))


def argument(one, op):
    return one.value if one.op == op else ""


def listed(events, spell, between):
    return [f"{name}:{between}{between.join(map(spell, own))}" for name, own in by_process(events).items()]


def as_program(events, _):
    registers = {one: f"r{number}" for number, one in enumerate(events) if one.op == "read"}
    lines = listed(
        events,
        lambda one: f"{registers[one]} = {one.key};" if one in registers else f"{one.key} = {one.value};",
        " ",
    )
    return "\n".join(
        [*lines, "Outcome: " + ", ".join(f"{name} = {one.value}" for one, name in registers.items())]
    )


IN_STEPS = {
    "rows": lambda events, spell: in_columns(grid(events, spell)),
    "rows in a comment": lambda events, spell: in_columns(
        [f"// {name}:", *cells] for name, *cells in grid(events, spell)
    ),
    "rows in Markdown": lambda events, spell: in_markdown(grid(events, spell)),
    "rows in LaTeX": lambda events, spell: in_latex(grid(events, spell)),
    "columns": lambda events, spell: in_columns(turned(grid(events, spell))),
    "columns in Markdown": lambda events, spell: in_markdown(turned(grid(events, spell))),
    "columns with tabs of 4": lambda events, spell: with_tabs(turned(grid(events, spell)), 4),
    "columns with tabs of 8": lambda events, spell: with_tabs(turned(grid(events, spell)), 8),
    "times": lambda events, spell: "\n".join(f"t={one.first}: {one.process}: {spell(one)}" for one in events),
}
LONG = {
    "bars": with_bars,
    "intervals": lambda events, spell: "\n".join(
        listed(events, lambda one: f"{spell(one)} [{2 * one.first},{2 * one.last + 1}]", " ")
    ),
    "invocations": lambda events, _: as_calls(
        events,
        lambda one: f"{one.process}: {one.key}.{one.op}({argument(one, 'write')})",
        lambda one: f"{one.process}: {argument(one, 'read') or 'void'}",
    ),
    "Herlihy and Wing": lambda events, _: as_calls(
        events,
        lambda one: f"{one.key} {one.op.title()}({argument(one, 'write')}) {one.process}",
        lambda one: f"{one.key} Ok({argument(one, 'read')}) {one.process}",
    ),
}
ONE_AT_A_TIME = {
    "list": lambda events, spell: "\n".join(f"{one.process}: {spell(one)}" for one in events),
    "numbered": lambda events, spell: "\n".join(
        f"{at}. {one.process}: {spell(one)}" for at, one in enumerate(events, start=1)
    ),
    "staircase": lambda events, spell: "\n".join(
        f"{one.process}: {' ' * WIDTH * at}{spell(one)}" for at, one in enumerate(events)
    ),
    "schedule": lambda events, _: " ".join(
        f"{one.op[0]}{one.process[1]}[{one.key}={one.value}]" for one in events
    ),
}
UNTIMED = {
    "left-aligned": lambda events, spell: "\n".join(listed(events, spell, " ")),
    "one line": lambda events, spell: "; ".join(listed(events, spell, " ")),
    "side by side": lambda events, spell: "\n".join(listed(events, spell, " ")).replace("\n", "      ", 1),
    "blocks": lambda events, spell: "\n\n".join(listed(events, spell, "\n  ")),
    "program": as_program,
}
NOTATIONS = IN_STEPS | LONG | ONE_AT_A_TIME | UNTIMED


def meaning(operations, precedes):
    """Return each process's operations, and the pairs of operations in real-time order."""
    ordered = [one for own in by_process(operations).values() for one in own]
    pairs = {
        (a, b)
        for a, b in permutations(range(len(ordered)), 2)
        if precedes and precedes(ordered[a], ordered[b])
    }
    return [(one.process, one.op, one.key, one.value) for one in ordered], pairs


def meaning_of(recording):
    return meaning(recording.history.operations, recording.has_real_time and (lambda a, b: a.precedes(b)))


@pytest.mark.parametrize("notation", NOTATIONS)
def test_a_history_is_read_back_from_each_notation_and_from_the_report(notation):
    chance = random.Random(notation)
    for write, read in SPELLINGS * 2:
        if "─" in write and notation in (*ONE_AT_A_TIME, "rows in Markdown", "rows in LaTeX"):
            continue  # dashes draw a duration, which a list or a cell cannot have

        def spell(one, write=write, read=read):
            return (write if one.op == "write" else read).format(k=one.key, v=one.value)

        events = generated(chance, 3 if notation in LONG else 1, notation in ONE_AT_A_TIME)
        right = meaning(events, notation not in UNTIMED and (lambda a, b: a.last < b.first))
        text = NOTATIONS[notation](events, spell)
        recording = read_recording(text)
        assert meaning_of(recording) == right, text
        shown = "\n".join(printed(recording.history, has_real_time=recording.has_real_time))
        assert meaning_of(read_recording(shown)) == right, shown
