"""These tests check the chapter on consistency models, and the page on which students type a history."""

import json
import re
from urllib.parse import urlsplit

import pytest

from app.checker.file_verdict import assess
from app.checker.formats import read_recording
from app.project.toml_files import TomlError
from browser.build import model_examples
from browser.build.model_examples import examples
from browser.build.output_folder import BuildError
from browser.runtime.textbook_report import textbook_report
from tests.browser.pages import accessibility_faults, layout_faults, submit, type_keys

# The models that each example violates, worked out from their definitions. The lessons rely on them.
VIOLATED = {
    "level-overlap": ["linearizable"],
    "level-write-back": ["linearizable", "sequential", "causal"],
    "level-own-write": ["linearizable", "sequential", "causal"],
    "writer-and-reader": [],
    "late-update": ["strict"],
    "two-writers": ["strict", "sequential", "eventually convergent"],
    "question-and-reply": ["strict", "sequential", "causal"],
    "two-variables": ["strict", "sequential"],
    "slow-write": [],
    "password": ["read your writes"],
    "document": ["monotonic writes"],
    "mailbox": ["monotonic reads"],
    "comment": ["writes follow reads"],
    "protocol-eventual": ["linearizable", "causal convergence"],
    "protocol-quorum": [],
    "protocol-causal": ["linearizable"],
}


@pytest.fixture(scope="module")
def built_examples(built_site):
    """The examples as the build has checked them. Exporting their levels again would be slow."""
    return {one["id"]: one for one in json.loads((built_site / "tab" / "models.json").read_bytes())}


@pytest.mark.slow
def test_the_checker_agrees_with_the_lessons_however_a_level_is_won(built_examples):
    assert list(built_examples) == list(VIOLATED)
    for name, example in built_examples.items():
        for report in (example["report"], *example.get("wins", {}).values()):
            violated = [
                model for model in example["models"] if report["findings"][model]["verdict"] != "held"
            ]
            assert violated == VIOLATED[name], name


@pytest.mark.slow
def test_the_chapter_begins_with_the_history_that_the_student_has_produced(page, site):
    page.goto(f"{site}/models.html#level-write-back")
    assert "shortest win" in page.locator("#origin:visible").text_content()
    page.locator("#origin a").click()
    page.locator(".game-goal", has_text="Goal").wait_for()
    while page.locator(".game").get_attribute("data-status") != "won":
        marked = page.locator(".hinted")
        (marked if marked.count() else page.get_by_role("button", name="Hint")).click()
    page.goto(f"{site}/models.html")
    assert "You produced this history" in page.locator("#origin:visible").text_content()


@pytest.mark.slow
def test_an_answer_of_release_13_is_still_right(page, site):
    key = f"progress:{urlsplit(site).path}/:answer/models/late-update"
    page.add_init_script(f"localStorage.setItem({key!r}, 'sequential,causal,eventually convergent')")
    page.goto(f"{site}/models.html#late-update")
    assert "good" in page.locator("#score").get_attribute("class")


def file_with(folder, *sources):
    """Write a models.toml whose examples have these lines in addition to the id "mine"."""
    lines = ["[[group]]", "title = 'Group'", "introduction = ''", "models = ['strict']"]
    for source in sources:
        lines += ["[[group.example]]", "id = 'mine'", "title = 'Mine'", "lesson = ''", source]
    (folder / "models.toml").write_text("\n".join(lines), encoding="utf-8")
    return folder / "models.toml"


@pytest.mark.parametrize("history", ["P1: W(x)a\\nP2: R(x)a", "P1: W(x)"], ids=["undecided", "invalid"])
def test_the_build_refuses_an_example_without_an_answer(history, tmp_path):
    with pytest.raises(BuildError, match="example mine"):
        examples(file_with(tmp_path, f'history = "{history}"'))


@pytest.mark.parametrize(
    ("sources", "cause"),
    [
        (["level = 'overlapp'"], "unknown level 'overlapp'"),
        (["levle = 'overlap'"], "'levle' is unknown"),
        ([""], "either a history or a level"),
        (["history = 'P1: W(x)a R(x)a'"] * 2, "two examples have the id mine"),
    ],
)
def test_a_mistake_in_the_file_is_named(sources, cause, tmp_path, monkeypatch):
    monkeypatch.setattr(model_examples, "winning_histories", dict)
    with pytest.raises(TomlError, match=rf"models\.toml: .*{cause}"):
        examples(file_with(tmp_path, *sources))


def test_a_short_spelling_is_drawn_wide_enough_and_keeps_its_overlaps():
    report = textbook_report(read_recording("Initially x = 0\nP1: Wx1\nP2:   Rx0 Rx1").history)
    (write,), (overlapping, later) = (process["operations"] for process in report["processes"])
    assert write["last"] - write["first"] + 1 >= len(write["text"])
    assert overlapping["first"] <= write["last"] < later["first"]
    assert report["initial"] == ["x = 0"]


def check_answer(page):
    page.locator("#guess button").click()
    page.locator("#score").wait_for()


@pytest.mark.slow
def test_the_first_history_and_its_question_fit_a_phone(page, site):
    page.set_viewport_size({"width": 390, "height": 700})
    page.goto(f"{site}/models.html")
    choice = page.locator(".choice").last.bounding_box()
    button = page.locator("#guess button").bounding_box()
    assert choice["y"] + choice["height"] <= button["y"] <= 700 - button["height"]


@pytest.mark.slow
@pytest.mark.parametrize(("example", "overlaps"), [("late-update", False), ("slow-write", True)])
def test_a_screen_reader_is_told_whether_a_read_overlaps_the_write(example, overlaps, page, site):
    page.goto(f"{site}/models.html#{example}")
    page.locator(".lane").first.wait_for()
    (_, write_ends), (read_starts, _), _ = re.findall(r"(\d+) to (\d+)", page.text_content(".drawing"))
    assert (int(read_starts) < int(write_ends)) == overlaps


@pytest.mark.slow
def test_a_violation_is_explained_under_the_weakest_model(page, site):
    page.goto(f"{site}/models.html#question-and-reply")
    check_answer(page)
    assert page.locator("[data-model]:has(button)").get_attribute("data-model") == "causal"
    assert "weaker model “Causal”" in page.locator("[data-model=strict]").text_content()


@pytest.mark.slow
def test_a_colour_says_whether_the_choice_was_right_whatever_the_verdict(page, site):
    page.goto(f"{site}/models.html#two-writers")  # it violates all models but "causal"
    page.locator("[value=strict]").check()
    check_answer(page)
    colours = [badge.get_attribute("class").split()[-1] for badge in page.locator("li .badge").all()]
    assert colours == ["bad", "good", "bad", "good"]


@pytest.mark.slow
def test_the_chapter_can_be_finished_without_python(page, site):
    requested = []
    page.on("request", lambda request: requested.append(request.url))
    page.set_viewport_size({"width": 390, "height": 844})
    page.goto(f"{site}/models.html")
    for number, violated in enumerate(VIOLATED.values(), 1):
        page.locator("#example-group", has_text=f"Example {number} of").wait_for()
        for model in page.locator("#choices input").evaluate_all("boxes => boxes.map(({value}) => value)"):
            if model not in violated:
                page.locator(f"#choices [value='{model}']").click()
        assert page.locator(".history-scroller").evaluate("box => box.scrollWidth <= box.clientWidth")
        check_answer(page)
        assert page.locator("#score.good").count() == 1
        if number < len(VIOLATED):
            page.locator("#next-example").click()
    assert f"{len(VIOLATED)} of {len(VIOLATED)}" in page.locator("#chapter-bar a.done").text_content()
    assert not [url for url in requested if url.endswith(".pack")]


@pytest.mark.slow
@pytest.mark.parametrize("width", [390, 1366])
def test_the_chapter_is_accessible_before_and_after_an_answer(width, page, site, axe):
    page.set_viewport_size({"width": width, "height": 844})
    page.goto(f"{site}/models.html#two-writers")
    page.locator("[value=strict]").check()
    assert accessibility_faults(page, axe) + layout_faults(page) == []
    check_answer(page)
    page.locator("[data-model=sequential] button").click()
    assert accessibility_faults(page, axe) + layout_faults(page) == []


@pytest.mark.slow
def test_a_wrong_answer_is_explained_and_kept_until_the_student_tries_again(page, site):
    page.goto(f"{site}/models.html#late-update")
    page.locator("#choices input").first.wait_for()
    for box in page.locator("#choices input").all():
        box.check()
    check_answer(page)
    page.reload()
    assert page.locator("li:has(.badge.bad)").get_attribute("data-model") == "strict"
    page.locator("[data-model=strict] button").click()
    assert [text.split()[0] for text in page.locator(".witness").all_text_contents()] == ["W(x)a", "R(x)NIL"]
    page.locator("#again").click()
    assert page.locator("#guess").is_visible()


@pytest.mark.slow
def test_a_student_edits_an_example_and_corrects_a_mistake(page, site, axe):
    page.set_viewport_size({"width": 390, "height": 844})
    page.goto(f"{site}/models.html#two-variables")
    check_answer(page)
    page.locator("#edit").click()
    page.wait_for_function("() => document.getElementById('options')?.onsubmit")
    history = page.input_value("textarea")
    page.fill("textarea", f"{history}P3: <b>")
    assert page.locator("#text-changed").is_hidden()
    submit(page)
    assert 'Line 3: "<b>"' in page.locator("#summary.bad").text_content()
    page.fill("textarea", f"{history}P3: R(x)NIL")
    submit(page)
    assert page.locator("[data-model=sequential]").get_attribute("data-verdict") == "violated"
    assert page.locator("[data-model=causal]").get_attribute("data-verdict") == "held"
    assert page.locator(".lane").count() == 3
    assert page.locator(".model-rule").count() == page.locator("[data-model]").count()
    assert page.locator(".explaining-order", has_text="Order for P3").count() == 1
    page.locator("textarea").press("a")
    assert page.locator("#text-changed").is_visible()
    assert accessibility_faults(page, axe) + layout_faults(page) == []
    type_keys(page, "<Backspace>")
    assert page.locator("#text-changed").is_hidden()
    page.set_input_files("[name=file]", {"name": "a.txt", "mimeType": "text/plain", "buffer": b"P1: W(x)a"})
    page.get_by_role("button", name="Replace my history").click()
    page.locator("#text-changed").wait_for()


@pytest.mark.slow
def test_the_page_decides_only_the_models_on_which_all_widths_of_a_tab_agree(page, site):
    page.goto(f"{site}/judge.html")
    page.fill("textarea", "P1:\tW(x)1\nP2:       R(x)1")
    submit(page)
    page.locator(".lane").first.wait_for()
    assert "width of a tab" in page.locator("#results .callout").inner_text()
    assert page.locator("[data-model=strict]").get_attribute("data-verdict") == "undecided"
    assert page.locator("[data-model=linearizable]").get_attribute("data-verdict") == "held"


def test_the_report_says_if_a_history_shows_no_real_time():
    recording = read_recording("P1: W(x)a; P2: R(x)a")
    assert textbook_report(recording.history, has_real_time=recording.has_real_time)["untimed"]


def test_an_ignored_read_of_nil_is_not_drawn():
    history = assess(read_recording("P1: W(x)a\nP2:       R(x)NIL R(x)a"), nil_reads="ignore").history
    lanes = textbook_report(history)["processes"]
    assert [operation["text"] for lane in lanes for operation in lane["operations"]] == ["W(x)a", "R(x)a"]


@pytest.mark.slow
def test_an_empty_history_gets_a_request_for_input_and_no_results(page, site):
    page.goto(f"{site}/judge.html")
    page.locator("textarea").fill(" \n")
    submit(page)
    assert "Type a line" in page.locator("#summary:not(:empty)").text_content()
    assert not page.locator("#results *, #timeline:visible").count()


@pytest.mark.slow
@pytest.mark.parametrize(("process", "start"), [("process 1", ". Process 1 read"), ("ada", ": ada read")])
def test_no_sentence_of_the_summary_begins_in_lower_case(process, start, page, site):
    read = {"op": "read", "key": "x", "value": "unwritten", "invoked_ns": 1, "returned_ns": 2}
    page.goto(f"{site}/judge.html")
    page.locator("textarea").fill(json.dumps({"process": process, "outcome": "ok", **read}))
    submit(page)
    assert page.locator("#summary:not(:empty)").text_content().startswith(f"✗ Not linearizable{start}")
