"""These tests check the format of a scenario file, and the rules of the moves."""

import pytest

from lab.scenarios import BadMove, Game, Scenario, ScenarioError, transcript
from lab.scenarios.scenario_file import MAX_MOVES
from tests.lab.scenarios.playing import played

TEXT = "quorum initial=green r=1\n> Voilà.\nA writes blue\nA <-> 1 2\nA -> 1\n"


@pytest.mark.parametrize(
    "data",
    [
        TEXT.encode("utf-8-sig"),
        TEXT.encode("utf-16"),
        TEXT.replace("\n", "\r\n").encode(),
        TEXT.replace("\n", "\r").encode(),
        TEXT.rstrip().encode(),
        TEXT.replace("\n", " \n\t").encode(),
        TEXT.replace(" ", "\N{NO-BREAK SPACE}").encode(),
        TEXT.replace(" <-> ", "<->").replace(" -> ", "\N{RIGHTWARDS ARROW}").encode(),
        TEXT.replace("initial=green r=1", "r = 1 full initial=green  # small").encode(),
        TEXT.replace("r=1", "N=3 W=2 R=1").encode(),
        TEXT.replace("r=1", "N = 3, W = 2, R = 1").encode(),
    ],
)
def test_another_spelling_of_a_file_gives_the_same_game(data, tmp_path):
    (tmp_path / "moves.txt").write_bytes(data)
    other, plain = Scenario.read(tmp_path / "moves.txt"), Scenario.parse(TEXT)
    assert played(other.first_line, *other.moves).steps == played(plain.first_line, *plain.moves).steps
    assert [line.text for line in other.lines if line.kind == "narration"] == ["Voilà."]


@pytest.mark.parametrize("encoding", ["cp1251", "koi8-r"])
def test_narration_in_a_code_page_is_refused_and_not_garbled(encoding, tmp_path):
    (tmp_path / "moves.txt").write_bytes(TEXT.replace("Voilà", "Привет").encode(encoding))
    with pytest.raises(ScenarioError, match=r"moves\.txt: line 2: .* save it as UTF-8"):
        Scenario.read(tmp_path / "moves.txt")


def test_recorded_output_does_not_change_a_scenario():
    recorded = transcript(Scenario.parse(TEXT))
    assert recorded != TEXT
    assert transcript(Scenario.parse(recorded)) == recorded


@pytest.mark.parametrize(
    "first_line",
    [
        "# only a comment",
        "paxos",
        "A writes blue",
        "quorum solution=mine.py",
        "quorum patch=../exercises/no_write_back",
        "quorum patch=ack_first",
        "quorum patch",
        "quorum patch=small_quorums",
        "quorum naive patch=no_write_back",
        "quorum naive=no",
        "quorum n=3 n=5",
        "quorum n=3 N=5",
        "quorum n=0",
        "quorum n=1000000",
        "quorum n",
        "quorum w=4",
        "quorum r=two",
        "quorum clients=AA",
        "quorum clients=ab",
        "quorum follower=Z",
        "quorum initial=nothing",
        "quorum members=PB",
        "pair members=P",
        "quorum \x1b[2J",
    ],
)
def test_an_invalid_first_line_is_refused(first_line):
    with pytest.raises(ScenarioError) as refusal:
        transcript(Scenario.parse(first_line, "moves.txt"))
    assert str(refusal.value).startswith("moves.txt ")
    assert "the code raised" not in str(refusal.value)


@pytest.mark.parametrize(
    "move",
    ["A flies", "Z reads", "1 reads", "A reads", "B writes blue", "B writes", "B -> 1", "1 -> A", "B <-> 1",
     "run A 7", "restart 1", "isolate A", "time out 1", "drop A B", "fail disk 1", "B writes <b>"],
)  # fmt: skip
def test_an_impossible_move_is_refused_with_its_line_and_the_possible_moves(move):
    with pytest.raises(BadMove, match=r"^moves\.txt line 4: ") as refusal:
        transcript(Scenario.parse(f"quorum\n\nA writes blue\n{move}", "moves.txt"))
    assert {"A -> 1", "B reads"} <= set(refusal.value.possible)


def test_a_file_cannot_have_more_than_the_stated_number_of_moves():
    assert len(Scenario.parse("quorum\n" + "run\n" * MAX_MOVES).moves) == MAX_MOVES
    with pytest.raises(ScenarioError, match=f"line {MAX_MOVES + 2}"):
        Scenario.parse("quorum\n" + "run\n" * (MAX_MOVES + 1))


def test_a_game_cannot_have_more_moves_than_a_file():
    with pytest.raises(BadMove):
        played("eventual", *["run"] * (MAX_MOVES + 1))


def waiting_after(*moves):
    with Game("quorum initial=green") as game:
        for move in moves:
            game.play(move)
        return game.waiting()


def test_a_question_disappears_when_its_phase_has_ended():
    assert waiting_after("B reads via 1 2") == {}


def test_a_replica_that_was_not_asked_gets_one_store_message():
    assert waiting_after("A writes blue via 1 2") == {"A -> 3": ["store blue (2, A)"]}


def test_a_store_waits_for_its_move_even_if_the_replica_has_the_value():
    moves = ("A writes blue", "A <-> 1 2", "A <-> 1 3", "B reads", "B <-> 1 2")
    assert waiting_after(*moves) == {
        "B -> 2": ["store blue (2, A)"],
        "B -> 3": ["store blue (2, A)"],
        "A -> 2": ["store blue (2, A)"],
    }


def test_a_message_does_not_overtake_an_older_one_on_its_connection():
    game = played("quorum initial=green", "A writes blue via 1 2", "A reads", "A -> 3")
    assert game.position.events == ("A -> 3: store blue (2, A)",)


def test_the_news_of_an_expired_session_can_be_held_back():
    assert played("pair", "expire P", "P writes blue").running() == ["P writes blue"]


def test_a_backup_that_acknowledges_first_can_crash_before_its_copy():
    moves = ("P writes blue via zk", "zk -> B", "B -> zk", "crash B", "run")
    verdicts = [played(line, *moves).position.verdict.outcome for line in ("pair patch=ack_first", "pair")]
    assert verdicts == ["violated", "held"]


def test_replicas_that_have_not_heard_yet_are_no_violation():
    assert played("eventual", "A sets colour=blue via zk", "zk -> 1").position.verdict.outcome == "in doubt"


@pytest.mark.parametrize(
    ("first_line", "move", "key"),
    [("causal initial=1", "A writes {}=1 at 1", "x"), ("eventual initial=1", "A sets {}=1 via zk", "colour")],
)
def test_a_value_can_be_used_once_for_each_key(first_line, move, key):
    assert played(first_line, move.format("y"), "run").position.verdict.outcome == "held"
    with pytest.raises(BadMove, match="used before"):
        played(first_line, move.format(key))


@pytest.mark.parametrize(
    ("moves", "line"),
    [
        ("quorum naive w=1 r=1; B reads via 2", "B has not finished; waiting: B -> 1"),
        ("quorum; B reads; A writes blue via 1", "A has not finished; waiting: A -> 2, A -> 3"),
        ("pair; P writes blue via zk", "P has not finished; waiting: zk -> B"),
        ("pair; P writes blue via zk; time out P", "P has not finished; waiting: P -> zk"),
        ("pair naive; crash B; P writes blue via zk", "no message waits, so try `time out P`"),
        ("quorum follower=B; isolate B; B reads via all", "its ZooKeeper server is cut off"),
        ("eventual; A sets colour=blue", "A has not finished; waiting: A -> zk"),
        ("causal; A writes blue at 1; A reads at 2", "it waits until replica 2 has (1,0,0)"),
    ],
)
def test_an_unfinished_operation_says_what_it_waits_for(moves, line):
    assert transcript(Scenario.parse(moves.replace("; ", "\n"))).splitlines()[-2].endswith(line)


def test_via_says_so_if_its_process_has_no_link():
    assert "`via` delivers nothing" in played("causal", "A writes blue at 1 via all").position.events[-1]


@pytest.mark.parametrize("first_line", ["quorum", "quorum clients=XY n=1", "pair", "eventual", "causal"])
def test_the_help_shows_moves_on_the_links_of_this_game(first_line):
    with Game(first_line) as game:
        game.play(game.legal_moves()[0].text)
        examples = [move for move in game.help() if "->" in move or move.startswith("drop")]
        assert len(examples) >= 2
        for move in examples:
            assert game.play(move).events
            game.undo()
