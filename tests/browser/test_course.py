"""These tests go through the course in Chromium as a student would: the first screen, and the chapters."""

import json
from contextlib import contextmanager

import pytest

from tests.browser.pages import accessibility_faults, block_python, layout_faults
from tests.commands import ROOT

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

WITHOUT_STACK_SWITCHING = "delete WebAssembly.Suspending;"
BLOCK_STORAGE = """Object.defineProperty(window, "localStorage", {
  get() { throw new DOMException("Access is denied.", "SecurityError"); },
});"""
STORAGE_13_0 = ROOT / "tests" / "released" / "13.0" / "site_storage.json"
STEP = "section.step:visible"
# This presses the scene's button until the scene ends or waits, and describes each step. One call is far
# cheaper than a click from Playwright for each step.
STEP_THROUGH = """async () => {
  const scene = document.querySelector("section:not([hidden]) .scene");
  const [picture, next] = [".scene-picture", ".scene-next"].map((selector) => scene.querySelector(selector));
  while (!picture.style.length) await new Promise(requestAnimationFrame);
  const seen = [];
  for (const last = scene.querySelectorAll(".scene-sentences p").length - 1; ; next.click()) {
    const [step, top, bottom] = [
      Number(scene.dataset.step), picture.getBoundingClientRect().top, next.getBoundingClientRect().bottom,
    ];
    const tabsBottom = document.querySelector(".step-links").getBoundingClientRect().bottom;
    seen.push({ step, bottom, tabsBottom, isInSight: top >= 0 && bottom <= innerHeight });
    if (step === last || next.ariaDisabled === "true") return seen;
  }
}"""


@contextmanager
def as_a_phone(page):
    """Give a page a phone's size and reduced motion. A JavaScript error fails the test."""
    errors = []
    page.set_viewport_size({"width": 390, "height": 700})
    page.emulate_media(reduced_motion="reduce")
    page.on("pageerror", lambda error: errors.append(str(error)))
    yield page
    assert errors == []


@pytest.fixture
def page(page, request):
    """A phone's page. Most tests need no Python, and downloading it would only cost time."""
    with as_a_phone(page if "with_python" in request.fixturenames else block_python(page)):
        yield page


@pytest.fixture
def page_with_clock(context):
    """A phone's page with a fake clock. The clock belongs to the whole profile, which is thus not shared."""
    with as_a_phone(block_python(context.new_page())) as page:
        page.clock.install()
        yield page


@pytest.fixture
def with_python():
    """Let the pages download Python."""


def steps_of(page):
    page.locator(".step-links [aria-current]").wait_for()
    return json.loads(page.locator("#steps-data").text_content())["steps"]


def choose(page, step, *, right):
    """Press the right answer of the step's question, or the first wrong one."""
    index = [len(answer) == 1 for answer in step["question"]["answers"]].index(right)
    page.locator(f"#{step['id']} .answer").nth(index).click()
    return step["question"]["answers"][index]


def step_through(page, step):
    """Go through the step's scene, up to its unanswered question or its end. Return what each step showed."""
    page.locator(f"#{step['id']} .scene[data-step]").wait_for()
    return page.evaluate(STEP_THROUGH)


def open_first_question(page, site):
    page.goto(f"{site}/quorum-predict.html")
    step = steps_of(page)[0]
    step_through(page, step)
    return step


def press_next(page):
    page.locator(f"{STEP} .scene-next").click()


def watch(page):
    steps = steps_of(page)
    for step in steps:
        assert page.locator("#chapter-bar a.done").count() == 0
        assert [one["step"] for one in step_through(page, step)] == [*range(len(step["scene"]["steps"]))]
        assert layout_faults(page) == []
        press_next(page)


def predict(page):
    """Answer the first question wrongly, and the others rightly. Return the score."""
    page.wait_for_url("**/*-predict.html*")
    steps = steps_of(page)
    for step in steps:
        pause, length = step["scene"]["pause"], len(step["scene"]["steps"])
        assert step_through(page, step)[-1]["step"] == pause
        choose(page, step, right=step is not steps[0])
        assert layout_faults(page) == []
        after = step_through(page, step)
        assert [one["step"] for one in after] == [*range(pause, length)]
        assert all(one["isInSight"] for one in after)
        assert step["question"]["why"] in page.locator(f"{STEP} .feedback:visible").text_content()
        press_next(page)
    score = f"{len(steps) - 1} of {len(steps)}"
    assert score in page.locator("#result-title:visible").text_content()
    return score


def win_the_level_by_its_hints(page):
    hint = page.get_by_role("button", name="Hint", include_hidden=True)  # a win hides it on a phone
    hint.click()  # the first hint marks no move
    for _ in range(20):
        if hint.get_attribute("aria-disabled") == "true":
            break
        hint.click()
        page.locator(".hinted").click()
    page.locator("#solved").wait_for()


def test_a_whole_chapter_without_stack_switching(page, site):
    page.add_init_script(WITHOUT_STACK_SWITCHING)
    page.goto(f"{site}/index.html?utm_source=mail")
    page.locator("#first-level .hinted").wait_for()
    start = page.locator("#start").bounding_box()
    assert start["y"] + start["height"] <= page.viewport_size["height"]
    assert page.locator("#no-python").is_visible()
    assert layout_faults(page) == []
    page.locator("#parts-quorum a").first.click()
    watch(page)
    score = predict(page)
    page.locator("#next-part [rel=next]").click()
    page.locator("#level-list a[href$='=write-back']").click()
    page.wait_for_url("**/game.html?level=write-back*")
    win_the_level_by_its_hints(page)
    page.goto(f"{site}/index.html")
    links = page.locator("#parts-quorum a")
    links.first.wait_for()
    watched, predicted, broken, _ = links.all_text_contents()
    assert ("✓ done" in watched, f"✓ {score}" in predicted, "1 of " in broken) == (True, True, True)
    links.last.click()
    assert "def " in page.locator(".cm-content").text_content()


@pytest.mark.parametrize("chapter", ["eventual", "primary-backup", "quorum", "causal"])
def test_picture_sentence_button_and_tabs_stay_in_sight_on_a_phone(chapter, page, site):
    page.goto(f"{site}/{chapter}-watch.html")
    for step in steps_of(page):
        page.evaluate("id => location.hash = id", step["id"])
        seen = step_through(page, step)
        assert all(one["isInSight"] for one in seen), (step["title"], seen)
        assert seen[-1]["tabsBottom"] <= 700, step["title"]
        assert len({round(one["bottom"]) for one in seen}) == 1, step["title"]
        assert layout_faults(page) == []


def test_a_scene_does_not_play_by_itself(page_with_clock, site):
    page = page_with_clock
    page.emulate_media(reduced_motion="no-preference")
    page.goto(f"{site}/quorum-watch.html#step-three-of-five-are-enough")
    scene = page.locator(".scene[data-step]")
    first = scene.get_attribute("data-step")
    page.clock.fast_forward(30_000)
    assert scene.get_attribute("data-step") == first


def test_the_keyboard_alone_steps_answers_and_goes_back(page, site):
    page.goto(f"{site}/quorum-predict.html")
    pause = steps_of(page)[0]["scene"]["pause"]
    scene, reached = page.locator(".scene[data-step]"), []
    for keys in (["ArrowRight"] * (pause + 2), ["Tab", "Enter", "ArrowRight"], ["Enter"], ["ArrowLeft"]):
        for key in keys:
            page.keyboard.press(key)
        reached.append(int(scene.get_attribute("data-step")))
    assert reached == [pause, pause + 1, pause + 2, pause + 1]


def test_a_demo_address_offers_the_recording_without_stack_switching(page, site):
    page.add_init_script(WITHOUT_STACK_SWITCHING)
    page.goto(f"{site}/index.html?demo=medium&seed=7")
    page.locator("#recorded-link").click()
    page.wait_for_url("**/primary-backup-watch.html*")


@pytest.mark.parametrize(("right", "label"), [(True, "✓ Right"), (False, "✗ Not right")])
def test_the_chosen_answer_says_whether_it_is_right_and_nothing_more(right, label, page, site):
    choose(page, open_first_question(page, site), right=right)
    labels = page.locator(f"{STEP} .answer").evaluate_all(
        """(answers) => answers.map((answer) => getComputedStyle(answer, "::after"))
          .filter(({ display, content }) => display !== "none" && content !== "none")
          .map(({ content }) => content)"""
    )
    assert labels == [f'"{label}"']
    assert not page.locator(f"{STEP} .feedback").is_visible()


# Steps through a scene. Returns the sentences that can be seen just before a card of their step changes.
EARLY_SENTENCES = """() => {
  const scene = document.querySelector("section:not([hidden]) .scene");
  return [...scene.querySelectorAll(".scene-sentences p")].slice(1).flatMap((sentence) => {
    scene.querySelector(".scene-next").click();
    const covers = [...scene.querySelectorAll(".overlay > .node")].flatMap((cover) => cover.getAnimations());
    const changeMs = Math.max(...covers.map(({ effect }) => effect.getTiming().delay));
    if (!covers.length) return [];
    for (const animation of sentence.getAnimations()) animation.currentTime = changeMs - 1;
    return getComputedStyle(sentence).opacity === "0" ? [] : [sentence.textContent];
  });
}"""


@pytest.mark.parametrize("chapter", ["eventual", "primary-backup", "quorum", "causal"])
def test_a_sentence_waits_until_the_picture_shows_it(chapter, page, site):
    page.emulate_media(reduced_motion="no-preference")
    page.goto(f"{site}/{chapter}-watch.html")
    for step in steps_of(page):
        page.evaluate("id => location.hash = id", step["id"])
        page.locator(f"#{step['id']} .scene-picture[style]").wait_for()
        assert page.evaluate(EARLY_SENTENCES) == []


@pytest.mark.parametrize("chapter", ["eventual", "primary-backup", "quorum", "causal"])
def test_picture_and_next_stay_in_sight_through_a_wrong_answer_on_a_phone(chapter, page, site):
    page.goto(f"{site}/{chapter}-predict.html")
    for step in steps_of(page):
        seen = step_through(page, step)
        choose(page, step, right=False)
        seen += step_through(page, step)
        assert [one["step"] for one in seen if not one["isInSight"]] == [], step["title"]
        press_next(page)


def test_an_explanation_names_answers_by_their_words(page, site):
    choose(page, open_first_question(page, site), right=False)
    feedback = page.locator(f"{STEP} .feedback").text_content()
    assert "The right answer is: Blue, which" in feedback
    assert "You chose: Green, which" in feedback


def test_a_wrong_answer_is_explained_is_final_and_survives_a_reload(page, site):
    step = open_first_question(page, site)
    _, reason = choose(page, step, right=False)
    page.locator(f"{STEP} .answer.right").dispatch_event("click")
    page.reload()
    feedback = page.locator(f"{STEP} .feedback .bad:visible").text_content()
    assert reason in feedback
    assert step["question"]["why"] in feedback


def test_start_continues_where_another_tab_has_stopped_until_progress_is_reset(page, site):
    page.goto(f"{site}/index.html")
    first_address = page.locator("#start").get_attribute("href")
    other = page.context.new_page()
    choose(other, open_first_question(other, site), right=True)
    page.locator("#start[href='quorum-predict.html']").wait_for()
    page.locator("#reset").click()
    page.get_by_role("dialog").get_by_role("button", name="Reset").click()
    assert page.locator("#start").get_attribute("href") == first_address


def test_a_quiz_works_with_blocked_storage(page, site):
    page.add_init_script(BLOCK_STORAGE)
    choose(page, open_first_question(page, site), right=True)
    page.locator("#result-link").click()
    assert page.locator("#result-title:visible").text_content().startswith("1 of ")


def test_the_answers_that_13_0_has_stored_keep_their_results(page, site):
    released = json.loads(STORAGE_13_0.read_bytes())
    page.add_init_script(f"Object.assign(localStorage, {json.dumps(released['local_storage'])})")
    page.goto(f"{site}/quorum-predict.html")
    score = released["shown"]["quorum_predict_score"]
    assert page.locator("#result-title:visible").text_content() == f"{score} right"
    assert page.locator("#chapter-bar a.done").all_text_contents() == ["Watch ✓ done", f"Predict ✓ {score}"]
    page.locator("#result-list a:has(.bad)").click()
    assert "Green, which replica 1" in page.locator(f"{STEP} .answer.wrong").text_content()


def test_the_address_of_a_question_that_became_a_level_opens_that_level(page, site):
    page.goto(f"{site}/quorum-predict.html#step-the-second-bug-two-readers", wait_until="commit")
    page.locator("#level:visible").wait_for()
    assert "level=write-back" in page.url


def test_a_course_module_is_watched_only_when_its_replay_has_ended(page, site):
    page.route("**/recordings/*", lambda route: route.fulfill(status=503), times=1)
    page.goto(f"{site}/commit-watch.html")
    page.get_by_role("button", name="Try again").click()
    replay = page.locator(".replay[data-step='0']")
    replay.wait_for()
    assert page.locator("#chapter-bar a.done").count() == 0
    replay.locator("input[type=range]").press("End")
    page.locator("#chapter-bar a.done").wait_for()


def test_the_replay_of_a_course_module_waits_for_the_answer_and_continues_from_there(page, site):
    page.goto(f"{site}/commit-predict.html")
    step = steps_of(page)[0]
    replay = page.locator(f"{STEP} .replay[data-step='{step['pause']['step']}']")
    replay.wait_for()
    assert replay.locator("button:visible, input:visible").count() == 0
    choose(page, step, right=True)
    replay.locator("input[type=range]").wait_for()


def test_a_refused_setting_of_a_tour_is_named_by_its_field(page, site, with_python):
    page.goto(f"{site}/demos.html?demo=hard&r=1&w=1")
    message = page.locator("#verdict", has_text="“Allow R + W ≤ N”").text_content()
    assert "--" not in message


def test_a_tour_with_small_quorums_is_not_called_correct(page, site, with_python):
    page.goto(f"{site}/demos.html?demo=hard&r=1&w=1&weak=on&protocol=full&operations=4&step=off")
    assert "R + W ≤ N" in page.locator("#verdict[data-label]").get_attribute("data-label")


def test_a_result_is_marked_as_old_when_another_tour_is_chosen(page, site):
    page.goto(f"{site}/demos.html?demo=hard")
    page.locator("[name=demo]").select_option("easy")
    assert page.locator("#text-changed").is_visible()


def test_after_back_the_form_shows_the_tour_of_the_address(page, site):
    block_python(page).goto(f"{site}/demos.html?demo=hard&n=7")
    page.locator("[name=demo]").select_option("medium")
    page.goto(f"{site}/licences.txt")
    page.go_back()
    assert page.input_value("[name=demo]") == "hard"


def test_a_live_demo_asks_with_buttons_and_keeps_its_act_over_a_reload(page, site, with_python):
    page.goto(f"{site}/demos.html?demo=hard&seed=7&protocol=notes&operations=4&step=on")
    page.locator("#enter").click()
    question = page.locator("#question .question-text").text_content()
    page.reload()
    assert page.locator("#question .question-text").text_content() == question
    page.locator("#question .answer").first.click()
    page.locator("#question .feedback .callout").wait_for()


@pytest.mark.parametrize(
    ("address", "ready"),
    [
        ("index.html", "#first-level .hinted"),
        ("demos.html", "#options"),
        ("judge.html", "#options"),
        ("causal-watch.html#objectives", "#objectives"),
        ("quorum-predict.html#result", "#result"),
        ("commit-predict.html", ".replay"),
    ],
)
def test_axe_finds_nothing(address, ready, page, site, axe):
    page.goto(f"{site}/{address}")
    page.locator(ready).wait_for()
    assert accessibility_faults(page, axe) == []


def test_axe_finds_nothing_before_and_after_a_wrong_answer(page, site, axe):
    step = open_first_question(page, site)
    assert accessibility_faults(page, axe) == []
    choose(page, step, right=False)
    assert accessibility_faults(page, axe) == []
    step_through(page, step)
    assert accessibility_faults(page, axe) == []
