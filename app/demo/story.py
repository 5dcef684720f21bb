"""What the class sees: acts of a few lines, and at the end one verdict, with an exit status.

Nothing else of ``app`` prints.
"""

import contextlib
import json
import os
import stat
import sys
import textwrap
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import TextIO

import eventlet
from eventlet import hubs
from rich.console import Console, Group
from rich.live import Live
from rich.padding import Padding
from rich.table import Column, Table
from rich.text import Text

from app.checker.history import History
from app.checker.judges import harms
from app.checker.verdict import Verdict
from app.demo.options import Options
from app.demo.questions import LETTERS, question_for, reasons
from app.errors import BadSettingError
from app.place import command, is_clone, python
from app.system import forget_typed_ahead

# A projector's terminal; an act stays under twenty lines of this.
WIDTH, _NARROWEST = 80, 20
_GLUE = "\0"  # stands for a space at which no line breaks
_STYLE = {"held": "bold green", "violated": "bold red", "in doubt": "bold yellow"}


HELD, VIOLATED, USAGE, UNREACHABLE, IN_DOUBT, INTERRUPTED = 0, 1, 2, 3, 4, 130
_STATUS = {"held": HELD, "violated": VIOLATED, "in doubt": IN_DOUBT}


class Interrupted(Exception):
    """Ctrl-C or SIGTERM."""


class Story:
    """A run as a text: on a terminal, plainly into a pipe, or not at all (``--json``)."""

    def __init__(
        self, out: TextIO, *, silent: bool, color: bool, step: bool, simulated: bool = False
    ) -> None:
        self._out = out  # standard error if standard output carries the history
        self._silent = silent  # the one JSON object comes nevertheless
        # Ask before each act what will happen, and wait for Enter; again after it, and then say why.
        self._step = step and not silent
        self._simulated = simulated  # there is nothing to ``look`` at
        self._look: str | None = None
        self._why: list[str] = []
        self._width = WIDTH
        if out.isatty() and (columns := os.get_terminal_size(out.fileno()).columns):  # 0: it doesn't know
            self._width = min(WIDTH, max(columns, _NARROWEST))
        self._console = Console(
            file=out, width=self._width, highlight=False, no_color=not color, force_terminal=color
        )
        self._acts = 0
        self.act_function = ""  # the name of the function that performs the current act

    def begin(self) -> None:
        """The first line, where one is needed."""
        if self._simulated:
            self._fitted("simulated: no servers, one process, virtual time")

    def act(self, title: str, scene: str | None = None) -> None:
        """Begin an act; ends the one before. ``scene``: the question, for who steps through."""
        self.pause()
        self._acts += 1
        self._print("")
        self._fitted(f"Act {self._acts}: {title}", "bold")
        if scene is not None and self._step:
            if (asked := question_for(scene, title, self.act_function)) is None:
                raise BadSettingError(f"questions.toml has no [{scene}]")
            self.say(f"Predict: {asked['ask']}", "bold cyan")
            for letter, (answer, *_) in zip(LETTERS, asked["answers"], strict=False):
                self.say(f"  {letter}  {answer}", "cyan")
            self._wait()
            self._why = reasons(asked)

    def say(self, line: str, style: str = "") -> None:
        """One statement, wrapped to the width."""
        for part in self._wrapped(f"  {line}", "    "):
            self._print(part, style)

    def _wrapped(self, line: str, indent: str = "") -> list[str]:
        """Between words: what is longer than the width stays whole."""
        return textwrap.wrap(
            line, self._width - 1, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False
        )

    def _fitted(self, line: str, style: str = "") -> None:
        """One line; only a narrow terminal gets it in several."""
        for part in self._wrapped(line, "  ") if self._width < WIDTH else [line]:
            self._print(part.replace(_GLUE, " "), style)

    def verdict_of(self, verdict: Verdict) -> None:
        """What the checker says about one act; the evidence, if there is some, on lines of its own."""
        headline, evidence = in_two(verdict)
        self.say(f"checker: {verdict.outcome}: {headline}", _STYLE[verdict.outcome])
        if evidence:
            self.say(f"  {evidence}")

    def table(self, header: Sequence[str], rows: Sequence[Sequence[str]]) -> None:
        """Columns, aligned. Without rules: they would take the lines that an act's question needs."""
        widths = [max(len(line[column]) for line in [header, *rows]) for column in range(len(header))]
        if self._width < min(WIDTH, 2 + sum(2 + width for width in widths)) and not self._silent:
            # Too wide for a narrow terminal: its cells wrap, each in its own column.
            table = Table(*(Column(Text(name), overflow="fold") for name in header), box=None, pad_edge=False)
            for row in rows:
                table.add_row(*map(Text, row))
            self._console.print(Padding.indent(table, 4))
            return
        for style, line in [("bold", header), *(("", row) for row in rows)]:
            cells = (cell.ljust(width) for cell, width in zip(line, widths, strict=True))
            self._print(f"    {'  '.join(cells)}".rstrip(), style)

    @contextlib.contextmanager
    def moving_table(self, header: Sequence[str]) -> Iterator[Callable[[Sequence[Sequence[str]], str], None]]:
        """A table that is drawn again and again in its place, with a line below; what is said stands above.

        Yields the function that draws it. Into a pipe it is printed once, at the end.
        """
        if self._silent or not self._console.is_terminal:
            last: deque[Sequence[Sequence[str]]] = deque(maxlen=1)
            try:
                yield lambda rows, below: last.append(rows)
            finally:
                if last:
                    self.table(header, last[-1])
            return
        with Live(console=self._console, auto_refresh=False) as live:

            def draw(rows: Sequence[Sequence[str]], below: str) -> None:
                table = Table(*header, header_style="bold", padding=(0, 1))
                for row in rows:
                    table.add_row(*map(Text, row))
                live.update(Group(table, Text(below)), refresh=True)

            yield draw

    @contextlib.contextmanager
    def passing(self) -> Iterator[Callable[[str], None]]:
        """On a terminal, a line that says how far it is, and goes at the end. Yields what draws it."""
        if self._silent or not self._console.is_terminal:
            yield lambda line: None
            return
        with Live(console=self._console, auto_refresh=False, transient=True) as live:
            yield lambda line: live.update(Text(f"  {line}", "dim"), refresh=True)

    def look_with(self, path: str) -> None:
        """The znode that shows this act; how to look at it is printed with ``--step``."""
        self._look = path

    def pause(self) -> None:
        """With ``--step``, wait for Enter; the green threads go on meanwhile."""
        look, self._look = self._look, None
        if not self._step or self._acts == 0:
            return
        if look and not self._simulated:
            self._fitted(f"  look, in another terminal: {whole(look_at(look, os.environ))}")
        self._wait()
        for reason in self._why:
            self.say(reason, "cyan")
        self._why = []

    def _wait(self) -> None:
        forget_typed_ahead()
        self._print("  [Enter]", end="")
        # A terminal or a pipe can be waited for; a file or /dev/null is always ready: no hub takes it.
        with contextlib.suppress(OSError, ValueError):
            kind = os.fstat(sys.stdin.fileno()).st_mode
            if sys.stdin.isatty() or stat.S_ISFIFO(kind) or stat.S_ISSOCK(kind):
                hubs.trampoline(sys.stdin.fileno(), read=True)
            eventlet.sleep(0)  # in virtual time a second wait in a row would let some pass
        with contextlib.suppress(OSError, ValueError):  # letter by letter: the next line is the next wait's
            while os.read(sys.stdin.fileno(), 1) not in (b"\n", b""):
                pass
        if not sys.stdin.isatty():
            self._print("")  # no user's Enter has ended the line on screen

    def note(self, line: str, style: str = "") -> None:
        """A line before the verdict: about the notes' version, or the run's page."""
        self._print("")
        self._fitted(line, style)

    def verdict(self, verdict: Verdict, notes: Verdict | None = None) -> None:
        """The last lines. Each is one for a program; who reads on a terminal gets whole words."""
        where = "; simulated" if self._simulated else ""
        lines = [(f"VERDICT {verdict.outcome}: {verdict.sentence}{where}", _STYLE[verdict.outcome])]
        if notes is not None:
            caught = notes.outcome == "violated"
            found = f"violated: {in_two(notes)[0]}" if caught else "not caught this time"
            lines.insert(0, (f"NOTES {found}", _STYLE["violated"] if caught else ""))
            self._print("")
        for line, style in lines:
            if self._out.isatty():
                line = "\n".join(self._wrapped(line))
            self._print(line, style)

    def _print(self, text: str, style: str = "", end: str = "\n") -> None:
        if self._silent:
            return
        with heard_or_not(self._out):
            if self._console.is_terminal:
                self._console.print(Text(text, style), end=end, soft_wrap=True)
            else:
                print(text, end=end, file=self._out)
            self._out.flush()


@contextlib.contextmanager
def heard_or_not(out: TextIO) -> Iterator[None]:
    """`head` may have what it wants: the run goes on, for its status and its files."""
    try:
        yield
    except BrokenPipeError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), out.fileno())


def whole(words: str) -> str:
    """For a note: a command or a path, which is copied, and so stays on one line."""
    return words.replace(" ", _GLUE)


def in_two(verdict: Verdict) -> tuple[str, str]:
    """What is wrong, and the evidence that the checker puts in brackets behind it; "" if there is none."""
    if verdict.outcome != "violated" or not verdict.sentence.endswith(")"):
        return verdict.sentence, ""
    headline, _, evidence = verdict.sentence[:-1].partition(" (")
    return headline, evidence


def look_at(path: str, environ: Mapping[str, str]) -> str:
    """A command that shows this znode, to be pasted where this process was started from."""
    if "KUBERNETES_SERVICE_HOST" in environ:
        return f"kubectl exec {environ.get('POD_NAME', '<pod>')} -- python3 -m app.look {path}"
    look = f"{python()} -m app.look {path}" if is_clone() else command("look", path)
    return f"ZK_HOSTS={environ.get('ZK_HOSTS', '').partition(',')[0]} {look}"


# --- the end of a run ---


def conclude(
    story: Story,
    options: Options,
    demo: tuple[str, str],  # its name, and what it guarantees
    verdicts: tuple[Verdict, Verdict | None],  # on the protocol that it is about, and on the notes' beside it
    judged: History,
    participants: Sequence[str],
    **more: object,  # of the JSON object
) -> int:
    """Print the verdict, as the last line or as one JSON object; returns the exit status."""
    verdict, notes = verdicts
    if options.json:
        witness = [json.loads(operation.to_json()) for operation in verdict.witness]
        plain = {
            "demo": demo[0],
            "protocol": options.protocol,
            "verdict": verdict.outcome,
            "guarantee": demo[1],
            "operations": len(judged.operations),
            "faults": len(harms(judged)),
            "witness": witness or verdict.sentence,
            "seed": options.seed,
            "simulated": options.simulated,
            "participants": list(participants),
            "notes_verdict": notes.outcome if notes else None,
        }
        with heard_or_not(sys.stdout):
            print(json.dumps(plain | more), flush=True)
    else:
        story.verdict(verdict, notes)
    return _STATUS[verdict.outcome]
