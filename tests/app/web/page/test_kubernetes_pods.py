"""These tests check how the page shows the pods of a deployment, whose names are long and have no number."""

import pytest

from app.project.folders import TOP

pytestmark = pytest.mark.slow

WEB = TOP / "app" / "web"
NAMES = [f"zk-app-764f744cc7-{letter * 5}" for letter in "bcdfg"]
NEW = "zk-app-764f744cc7-zzjvk"


@pytest.fixture
def page(browser):
    """The web UI's panels without a cluster. A test gives them their data."""
    context = browser.new_context(viewport={"width": 1280, "height": 720})
    page = context.new_page()

    def serve(route):
        path = route.request.url.removeprefix("http://localhost/") or "static/page.html"
        if path == "static/start.js":
            route.fulfill(content_type="text/javascript", body="")
        else:
            route.fulfill(path=WEB / path)

    page.route("**/*", serve)
    page.goto("http://localhost/")
    page.evaluate("async () => { window.panel = new (await import('/static/pods.js')).Pods(); }")
    yield page
    context.close()


def show(page, slots):
    """Show live pods, given as a dictionary of each pod's replica. The first pod is the master."""
    pods = [{"pod": name, "slot": slot, "role": "worker", "doing": []} for name, slot in slots.items()]
    epoch = {"number": 1, "primary": pods[0]["pod"], "backup": pods[1]["pod"]}
    page.evaluate("(view) => panel.show(view)", {"pods": pods, "away": [], "epoch": epoch})


def five(names):
    return {name: slot for slot, name in enumerate(names, 1)}


def test_a_pod_is_named_by_its_last_five_characters(page):
    show(page, five(NAMES))

    assert page.locator(".card h3").all_text_contents() == [f"…{name[-5:]}" for name in NAMES]
    assert page.text_content("#leader") == "Epoch 1: …bbbbb is the master"


def test_a_new_pod_takes_the_number_and_the_place_of_the_pod_that_it_replaces(page):
    show(page, five(NAMES))
    show(page, five(NAMES) | {NEW: None})  # a rollout starts the new pod first
    show(page, five([NEW, *NAMES[1:]]))

    assert page.locator(".card .badge").all_text_contents() == list("12345")
    assert page.locator(".card h3").first.text_content() == "…zzjvk"


def test_the_work_of_a_replaced_pod_is_not_credited_to_its_successor(page):
    show(page, five(NAMES))
    script = (
        "async (pod) => document.getElementById('lanes').append((await import('/static/dom.js')).badge(pod))"
    )
    page.evaluate(script, NAMES[0])

    show(page, five([NEW, *NAMES[1:]]))

    assert page.text_content("#lanes .badge") == "–"


def test_a_jobs_value_is_readable_outside_a_classroom(page):
    text = '{"the":100,"or":69,"of":67,"and":46,"to":40,"license":35,"w'
    replicas = [{"counter": 1, "size": 4000, "text": f"={text}"}] * 5
    view = {"id": "994c15ca_matrix", "hosts": NAMES, "replicas": replicas}
    page.evaluate("async (view) => (await import('/static/quorum.js')).showObject(view)", view)

    value = page.locator("#replicas .value").first
    assert value.text_content() == f"{text}…"
    assert value.evaluate("(value) => value.scrollWidth <= value.clientWidth")
