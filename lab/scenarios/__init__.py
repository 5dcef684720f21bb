"""This package plays scenarios: lists of moves that decide the order of messages in the real protocol code.

:class:`Game` makes moves, :class:`Scenario` is a file of moves, and a subclass of :class:`Protocol` makes a
protocol playable. ``python -m lab play`` is the command line. docs/guides/scenarios.md describes all four.
The course site also uses :class:`LevelGame`, which plays a :class:`Level`, and :func:`frame`.

errors            The errors of a scenario and of a move.
hub               An event loop in which time stands still, with one clock for each process.
sandbox           Installs that loop, the clocks and the randomness while a move runs.
links             Connections that hold their messages.
facts             The lines of the output, with the data behind them.
world             The processes, links, servers and history of one game, as a protocol sees them.
protocol          What a protocol must provide so that it can be played.
notations         How a verdict gives times: in moves, or not at all.
game_world        Joins a world to its protocol: delivers messages, begins operations and checks the history.
shared_moves      The moves that all protocols share.
protocols         One module for each built-in protocol: its participants, its messages and its checker.
protocol_loading  Loads a protocol with a patch or with a student's solution.
solution          What a game needs from a student's solution. The grader provides it.
first_line        The line that chooses the protocol.
scenario_file     Scenario files.
game              Moves, undo and the verdict.
frames            A position as the data that the course site's board draws.
levels            Games with a goal, in which only certain moves are offered.
transcripts       The output of a scenario, and the comparison of two variants.
screen            Prints a game to a terminal or a pipe.
command           The command line.
interactive       The prompt.

``exercise_command`` is the command line of ``python -m docs.exercises.NAME``.
"""

from lab.scenarios.errors import BadMove, ScenarioError
from lab.scenarios.frames import Frame, frame, textbook_text
from lab.scenarios.game import Game, Step
from lab.scenarios.levels import Level, LevelGame, Position
from lab.scenarios.links import Message
from lab.scenarios.protocol import Card, Protocol
from lab.scenarios.protocol_loading import protocol_files
from lab.scenarios.scenario_file import Line, Scenario
from lab.scenarios.shared_moves import Move
from lab.scenarios.transcripts import transcript
from lab.scenarios.world import World

__all__ = [
    "BadMove",
    "Card",
    "Frame",
    "Game",
    "Level",
    "LevelGame",
    "Line",
    "Message",
    "Move",
    "Position",
    "Protocol",
    "Scenario",
    "ScenarioError",
    "Step",
    "World",
    "frame",
    "protocol_files",
    "textbook_text",
    "transcript",
]
