"""This module runs ``python -m docs.exercises.NAME``, which plays NAME.txt with a demo's options.

The command runs the code as it is in the files, and ignores the ``patch=`` in the scenario's first line. It
therefore ends with ``VERDICT held`` until the exercise's patch, or another bug, has been put into the files.
"""

import sys
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import NoReturn

from app.checker.verdict import Verdict
from app.demo.console_output import Story
from app.demo.demo_run import exit_process
from app.demo.options import STANDARD_OUTPUT, Options, parse
from app.demo.result_report import report_verdict
from app.demo.timeline_option import require_writable
from app.errors import AppError
from app.exit_statuses import INTERRUPTED, USAGE
from app.project.folders import EXERCISES
from lab.scenarios import BadMove, Game, Scenario
from lab.scenarios.command import write_recordings
from lab.scenarios.screen import Screen
from lab.scenarios.transcripts import final_verdict, play_lines, start_game


def run(name: str) -> NoReturn:
    """Play the scenario of the exercise ``name``, print the verdict, and exit the process."""
    program = f"docs.exercises.{name}"
    claim = (
        f"Play the scenario of the exercise {name} on the code in this folder. A scenario always runs on "
        "simulated servers and has no workload, so only the options for output and --step have an effect."
    )
    # A scenario has its own N, W and R. The code's would be refused here after the patch small_quorums.
    given = parse(sys.argv[1:], program=program, claim=claim, sizes=(1, 1, 1))
    options = replace(given, simulated=True, protocol="full")
    files = {"--timeline": options.timeline, "--trace": options.trace, "--history": options.history}
    try:
        for option, file in files.items():
            with require_writable(None if file == STANDARD_OUTPUT else file, option):
                pass
        status = _play(name, options)
    except AppError as error:
        sys.stderr.write(f"{program}: {error}\n")
        status = USAGE
    except KeyboardInterrupt:
        status = INTERRUPTED
    exit_process(status)


def _play(name: str, options: Options) -> int:
    out = sys.stderr if STANDARD_OUTPUT in (options.history, options.trace) else sys.stdout
    screen = Screen(None if options.json else out)
    scenario = Scenario.read(EXERCISES / f"{name}.txt")
    game = start_game(scenario, variant="full")
    verdict = _play_lines(game, scenario, screen, waits=options.step and not options.json)
    history = game.history()
    if options.history is not None:
        text = "".join(f"{line}\n" for line in history.lines())
        if options.history == STANDARD_OUTPUT:
            sys.stdout.write(text)
        else:
            options.history.write_text(text, encoding="utf-8")
    timeline = options.timeline or (Path(f"replay-{name}.html") if verdict.outcome == "violated" else None)
    screen.say("", *write_recordings(game, name, timeline, options.trace))
    story = Story(out, silent=options.json, color=options.color, step=False, simulated=True)
    participants = list(game.position.state)
    return report_verdict(story, options, (name, game.guarantee), (verdict, None), history, participants)


def _play_lines(game: Game, scenario: Scenario, screen: Screen, *, waits: bool) -> Verdict:
    try:
        for line, output in play_lines(game, scenario):
            screen.line(game, line, output)
            if waits and line.kind == "narration":
                screen.say("  [Enter]")
                with suppress(OSError):
                    sys.stdin.readline()
    except BadMove as refusal:  # changed code may send other messages
        if game.position.verdict.outcome != "violated":
            return Verdict("in doubt", f"the scenario does not fit this code: {refusal}")
    return final_verdict(game)
