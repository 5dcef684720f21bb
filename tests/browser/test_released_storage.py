"""These tests open the progress, drafts and game addresses from the sites of release 14.0 and later."""

import json
from itertools import takewhile

import pytest

from tests.browser.pages import block_python
from tests.released import HERE, RELEASES, files_of

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

# By release, the parts that are finished now because they lacked only a level that has been merged.
NEWLY_FINISHED = {"14.0": 3}


def since(first):
    """Return the releases from this one on, except those that share an earlier release's sample."""
    return [one for one in RELEASES[RELEASES.index(first) :] if (HERE / one / "site_storage.json").exists()]


def sample_of(release):
    """Return what a release's site has stored and shown, and how many more parts are finished now."""
    sample = json.loads(files_of(release)["site_storage.json"].read_bytes())
    del sample["commit"]  # it only says where the sample comes from
    return sample | {"newly_finished": NEWLY_FINISHED.get(release, 0)}


@pytest.fixture(params=since("14.0"))
def recorded(request):
    return sample_of(request.param)


@pytest.fixture
def visit(page, site, recorded):
    """A function that opens an address in a browser with the recorded storage."""
    block_python(page).goto(f"{site}/licences.txt")
    page.evaluate("items => Object.assign(localStorage, items)", recorded["local_storage"])

    def open_address(address):
        page.goto(f"{site}/{address}")
        return page

    return open_address


def test_finished_parts_stay_finished(visit, recorded):
    done, _, rest = recorded["shown"]["progress"].partition(" ")
    shown = visit("index.html").locator("#progress-text:visible").text_content()
    assert shown == f"{int(done) + recorded['newly_finished']} {rest}"


def test_the_answers_keep_their_scores(visit, recorded):
    for chapter, score in recorded["shown"]["predict_scores"].items():
        title = visit(f"{chapter}-predict.html").locator("#result-title:visible")
        assert title.text_content() == f"{score} right"


def test_a_right_answer_about_the_models_stays_right(visit, recorded):
    (example,) = recorded["shown"]["right_examples"]
    assert visit(f"models.html#{example}").locator("#score").text_content().startswith("✓ Right")


def test_the_drafts_are_unchanged(visit, recorded):
    for name, draft in recorded["shown"]["drafts"].items():
        page = visit(f"homework.html?assignment={name}")
        page.locator(".cm-content").wait_for()
        with page.expect_download() as download:
            page.locator("#save").click()
        assert download.value.path().read_text(encoding="utf-8") == draft


def test_each_address_of_a_game_shows_the_same_game(visit, recorded):
    """Of the games that an earlier sample has too, only one is opened again."""
    earlier = takewhile(lambda sample: sample != recorded, map(sample_of, since("14.0")))
    seen = [game for sample in earlier for game in sample["games"]]
    first, *others = recorded["games"]
    for game in (first, *(game for game in others if game not in seen)):
        page = visit(game["address"])
        assert page.locator("#game[data-status]").get_attribute("data-status") == game["status"], game
        assert page.locator("#game .operation").all_text_contents() == game["history"]


@pytest.mark.parametrize("recorded", since("19.0"), indirect=True)
def test_the_typed_histories_are_unchanged(visit, recorded):
    for address, history in recorded["shown"]["histories"].items():
        visit("licences.txt")  # a new fragment alone would not load the page
        assert visit(address).locator("textarea").input_value() == history


@pytest.mark.parametrize("recorded", since("19.1"), indirect=True)
def test_the_options_of_the_checker_are_unchanged(visit, recorded):
    for address, options in recorded["shown"]["checker_options"].items():
        visit("licences.txt")
        page = visit(address)
        assert {name: page.locator(f"[name={name}]").input_value() for name in options} == options
