"""These tests check the scenes of Watch and Predict against their runs, without a browser."""

import json
import re
from itertools import pairwise

import pytest

from app.lesson.questions import read_questions
from browser.build import chapters, steps
from browser.build.locations import COURSE
from browser.build.output_folder import BuildError
from browser.build.scene_recording import record_scene
from lab.scenarios.frames import note

COLOUR = re.compile(r"\b(?:blue|green|orange|red)\b", re.I)
VERSION = re.compile(r"\(\d[^)]*\)")
REPLICA = re.compile(r"\b[Rr]eplicas? (\d)(?: and (\d))?")
ALL_REPLICAS = re.compile(r"\b(?:[Tt]he|All) replicas\b")
UNDER_WAY = re.compile(r"on (?:its|their) way|(?:is|are) slow|has sent")
MESSAGE = re.compile(r"\b(?:ACK|commit|abort|publish)\b")
MOVEMENT = re.compile(r"\b(?:arrives|reaches|receives|sends|notifies|fetches)\b")
EPOCH = re.compile(r"epoch \d+")
NOTATION = re.compile(r"\b[WR]\(\w+\)\w*")
# docs/teaching/chapters-and-levels.md has the words that the course uses instead.
OTHER_WORDS = re.compile(
    r"\b(?:master|publisher|user|server|pod|worker|node|host|Ada|Bob|InDoubt|(?:naive|full) version)s?\b",
    re.I,
)
QUESTION = {"answers": [["Green", "It is stale."], ["Blue"]]}
ASKING = "quorum initial=green\n> A writes.\nA writes blue via 1 2\n# question\n> B reads.\nB reads via 1 2\n"

# The steps of release 13.0 by chapter and part, each with the right answer as a browser has stored it.
RELEASED_STEPS = {
    ("eventual", "watch"): {"copies-that-lag-behind": None, "the-bug-a-lost-update": None},
    ("eventual", "predict"): {
        "write-only-if-nothing-has-changed": "One publisher retries, and both changes are kept",
        "a-replica-loses-its-connection": "The old value, until its network works again",
        "a-value-that-is-not-a-configuration": "They keep the previous configuration",
    },
    ("primary-backup", "watch"): {"two-disks-before-the-response": None, "the-bug-failed-but-stored": None},
    ("primary-backup", "predict"): {
        "record-the-decision": "It does not store the request",
        "the-same-request-twice": "Once, and the user gets the first outcome",
        "the-primary-is-lost": "The backup takes over after a few seconds",
    },
    ("quorum", "watch"): {
        "three-of-five-are-enough": None,
        "the-first-bug-you-wrote-blue-you-read-green": None,
    },
    ("quorum", "predict"): {
        "let-the-writer-choose-the-version": "Blue, which replicas 2 and 3 have",
        "a-write-that-stops-halfway": "“In doubt”, because it may still take effect",
        "the-second-bug-two-readers": "Ada gets the new value, and Bob gets the old value",
        "the-write-back": "No, because the first read spread the value",
        "two-writers-at-once": "No, all reads return the same value",
        "too-few-replicas": "“Not stored”, because no replica received it",
    },
}


def recorded(folder):
    """Write the recordings of the built-in chapters. Return their steps."""
    (folder / "tab").mkdir()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(chapters, "lessons", dict)
        steps.write_recordings(folder)
    listing = folder / steps.STEPS_FILE
    return json.loads(listing.read_bytes())


@pytest.fixture(scope="module")
def course(tmp_path_factory):
    """The steps. Recording them checks the claims in all scenes, and each right answer."""
    return recorded(tmp_path_factory.mktemp("site"))


@pytest.fixture(scope="module")
def scenes(course):
    return [step["scene"] for parts in course.values() for part in parts.values() for step in part]


@pytest.fixture
def record(tmp_path):
    def record_text(text, question=None):
        (tmp_path / "scene.txt").write_text(text, encoding="utf-8")
        return record_scene(tmp_path / "scene.txt", question)

    return record_text


@pytest.mark.slow
class TestTheCourse:
    def test_no_scene_has_more_than_twelve_steps(self, scenes):
        assert max(len(scene["steps"]) for scene in scenes) <= 12

    def test_every_scene_file_is_shown_once(self, scenes):
        """Only a chapters.toml with the table `opening` shows opening.txt."""
        assert len(scenes) == len([file for file in steps.SCENES.iterdir() if file.name != "opening.txt"])

    def test_every_sentence_is_short(self, scenes):
        sentences = [step["sentence"] for scene in scenes for step in scene["steps"]]
        assert [sentence for sentence in sentences if len(sentence.split()) > 25] == []

    def test_a_sentence_names_only_what_the_picture_has_shown(self, scenes):
        for scene in scenes:
            shown = ""
            for step in scene["steps"]:
                sentence, cards = step["sentence"], step["frame"]["cards"]
                now = json.dumps([cards, step["frame"]["waiting"], step["frame"]["delivered"]])
                shown += now
                replicas = {name for pair in REPLICA.findall(sentence) for name in pair if name}
                assert replicas <= {card["name"] for card in cards}, sentence
                assert all(colour.lower() in shown for colour in COLOUR.findall(sentence)), sentence
                assert all(version in now for version in VERSION.findall(sentence)), sentence

    def test_a_sentence_names_each_replica_whose_value_or_role_changes(self, scenes):
        unexplained = []
        for before, step in (pair for scene in scenes for pair in pairwise(scene["steps"])):
            earlier = {card["name"]: (card["title"], card["holds"]) for card in before["frame"]["cards"]}
            sentence = step["sentence"]
            unexplained += [
                (card["name"], sentence)
                for card in step["frame"]["cards"]
                if card["role"] == "replica" and earlier[card["name"]] != (card["title"], card["holds"])
                if not re.search(rf"\b{card['name']}\b", VERSION.sub("", sentence))
                if not ALL_REPLICAS.search(sentence)
            ]
        assert unexplained == []

    def test_a_message_that_a_sentence_calls_under_way_is_in_the_picture_at_rest(self, scenes):
        for step in (step for scene in scenes for step in scene["steps"]):
            waiting = " ".join(message["text"] for message in step["frame"]["waiting"])
            for clause in filter(UNDER_WAY.search, step["sentence"].split(". ")):
                assert waiting, clause
                assert all(name in waiting for name in MESSAGE.findall(clause)), clause

    def test_no_sentence_tells_of_a_delivery_as_if_it_were_still_moving(self, scenes):
        sentences = [step["sentence"] for scene in scenes for step in scene["steps"]]
        assert list(filter(MOVEMENT.search, sentences)) == []

    def test_a_partition_is_drawn_until_it_has_ended(self, scenes):
        for step in (step for scene in scenes for step in scene["steps"] if "partition" in step["sentence"]):
            is_drawn = any(note("cut off") in card["notes"] for card in step["frame"]["cards"])
            assert is_drawn != ("has ended" in step["sentence"]), step["sentence"]

    def test_a_sentence_names_each_new_epoch(self, scenes):
        for before, step in (pair for scene in scenes for pair in pairwise(scene["steps"])):
            old, new = (set(EPOCH.findall(json.dumps(one["frame"]["cards"]))) for one in (before, step))
            assert new - old <= set(EPOCH.findall(step["sentence"])), step["sentence"]

    def test_each_watch_explains_the_notation_with_its_own_history(self, course):
        for chapter in ("eventual", "primary-backup", "quorum", "causal"):
            named = [
                (text, [operation["text"] for operation in step["frame"]["history"]])
                for watched in course[chapter]["watch"]
                for step in watched["scene"]["steps"]
                for text in NOTATION.findall(step["sentence"])
            ]
            assert named, chapter
            assert all(text in history for text, history in named), named

    def test_the_texts_use_one_word_for_each_thing(self, scenes):
        texts = [step["sentence"] for scene in scenes for step in scene["steps"]]
        texts.append(json.dumps(read_questions(COURSE / "questions.toml")))
        for table in chapters.course_settings()["chapter"]:
            texts += [table["summary"], table.get("takeaways", ""), *table["objectives"]]
            texts += [step["title"] for part in chapters.RECORDED_PARTS for step in table.get(part, [])]
        assert OTHER_WORDS.findall(" ".join(texts)) == []

    @pytest.mark.parametrize(("chapter", "part"), RELEASED_STEPS)
    def test_each_step_of_13_0_keeps_its_address_and_its_right_answer(self, chapter, part, course):
        (table,) = [table for table in chapters.course_settings()["chapter"] if table["id"] == chapter]
        moved = [step for step in table["moved"] if step["part"] == part]
        known = {steps.step_id(step["title"]): step.get("right_answer") for step in moved}
        for step in course[chapter][part]:
            pairs = zip(step["earlier_answers"], (step["question"] or {}).get("answers", []), strict=False)
            known[step["id"]] = next((earlier for earlier, answer in pairs if len(answer) == 1), None)
        released = {f"step-{name}": answer for name, answer in RELEASED_STEPS[chapter, part].items()}
        assert released.items() <= known.items()


@pytest.mark.slow
def test_a_chapter_in_the_format_of_13_0_replays_the_acts_of_its_demo(tmp_path, monkeypatch):
    predict = {"title": "Ask", "text": "", "question": "conditional", "acts": ["blind", "conditional"]}
    chapter = {"id": "mine", "title": "Mine", "demo": "easy", "predict": [predict]}
    chapter["watch"] = [{"title": "Look", "text": "A text.", "acts": ["update"]}]
    settings = {"opening": {"demo": "easy", "act": "blind"}, "chapter": [chapter]}
    for module in (chapters, steps):
        monkeypatch.setattr(module, "course_settings", lambda: settings)
    listed = recorded(tmp_path)
    opening = json.loads((tmp_path / steps.STEPS_FILE).with_name("opening.json").read_bytes())
    (step,) = listed["mine"]["predict"]
    replay = json.loads((tmp_path / steps.STEPS_FILE).with_name(step["recording"]).read_bytes())
    assert [scene["id"] for scene in (*opening["scenes"], *replay["scenes"])] == ["blind", *predict["acts"]]
    assert step["pause"]["scene"] == 1


def test_a_step_moves_only_its_own_messages(record):
    scene = record("quorum\nA writes green via 1 2\n> First.\n> Second.\nB reads\nB <-> 1\n")
    delivered = [[message["from"] for message in step["frame"]["delivered"]] for step in scene["steps"]]
    assert delivered == [[], ["B", "1"]]


def test_a_partition_lasts_until_a_comment_ends_it(record):
    scene = record("causal\n> Before.\n> Cut.\n# partition: 3\n> Still.\n> After.\n# partition: none")
    assert [step["frame"].get("partition") for step in scene["steps"]] == [None, "3", "3", None]


def test_a_choice_of_numbers_lasts_until_the_next_one(record):
    scene = record("causal\n# numbers: none\n> One.\n> Two.\n# numbers: 3 vector, counter\n> Three.")
    assert [step["numbers"] for step in scene["steps"]] == [[], *[["3 vector", "counter"]] * 2]


def test_a_client_stands_at_its_first_replica_from_the_start(record):
    scene = record("causal clients=A\n> One.\n> Two.\nA reads at 3\n> Three.\nA reads at 1")
    assert [step["frame"]["cards"][0]["at"] for step in scene["steps"]] == ["3", "3", "1"]


def test_a_question_is_asked_at_the_marked_step(record):
    assert record(f"{ASKING}# answer B: B has read blue", QUESTION)["pause"] == 0


@pytest.mark.parametrize(
    ("text", "question", "cause"),
    [
        ("quorum\n" + "> A sentence.\n" * 13, None, "13 lines"),
        ("quorum\nA reads", None, "0 lines"),
        ("quorum\n> A sentence.\nA -> 1", None, "line 3"),
        ("quorum initial=green\n> A sentence.\n# check: 1 holds blue", None, "line 3"),
        ("causal\n> A sentence.\n# numbers: vectors", None, "line 3"),
        ("causal\n> A sentence.\n# partition: 4", None, "line 3"),
        ("quorum\n> A sentence.\n# partition: 3", None, "line 3"),
        ("causal\n> A sentence.\n# partition: 3\nA writes blue at 1\nrun", None, "1 -> 3 crosses"),
        ("quorum\n> Without a pause.", QUESTION, "# question"),
        (ASKING, QUESTION, "# answer B"),
        (f"{ASKING}# answer B: B has read green", QUESTION, "line 7"),
        (f"{ASKING}# answer B: 1 holds blue\n# answer A: B has read blue", QUESTION, "line 8"),
    ],
)
def test_a_scene_that_is_too_long_impossible_or_untrue_is_refused(text, question, cause, record):
    with pytest.raises(BuildError, match=rf"scene\.txt .*{cause}"):
        record(text, question)
