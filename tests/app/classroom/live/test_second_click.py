"""These tests double-click every control of the lesson, and check that each has the effect of one click."""

import pytest

from tests.app.classroom.live.test_lesson_owner import vote

pytestmark = pytest.mark.slow


def double_click(tab, control, then):
    """Click a control, wait for the element ``then``, and send the second click to the same spot."""
    tab.page.hover(control)
    for count in (1, 2):
        tab.page.mouse.down(click_count=count)
        tab.page.mouse.up(click_count=count)
        tab.page.wait_for_selector(then)


def test_a_double_click_on_each_control_of_the_lesson_acts_once(tab, cluster):
    double_click(tab, "#lesson-open", "#lesson")
    double_click(tab, "#lesson-next", "#lesson-title:has-text('2 of 9')")
    double_click(tab, "#lesson-next", "#lesson-title:has-text('3 of 9')")
    double_click(tab, "#lesson-back", "#lesson-title:has-text('2 of 9')")
    with tab.page.expect_response(lambda response: '"step":0' in str(response.request.post_data)):
        tab.press("#lesson-back")
    assert vote(cluster, "0.1") == 200
    double_click(tab, "#votes-show", "#votes-again")
    double_click(tab, "#votes-again", "#votes-said:has-text('0 votes in round 2')")
    assert vote(cluster, "0.2") == 200
    double_click(tab, "#answers button:nth-child(2)", "#answers button:nth-child(2)[aria-checked=true]")
    double_click(tab, "#lesson-do", "#lesson[data-phase=result]")
    double_click(tab, "#lesson-do", "#lesson[data-phase=explanation]")
    assert tab.page.text_content("#answers .bar") == "1 → 1"
    double_click(tab, "#others", "#lesson:has(#answers[hidden])")
    assert sum(url.endswith("/upload") for url in tab.requests) == 1


@pytest.fixture
def with_address(tab):
    """A lesson that shows a voting address."""
    tab.page.set_viewport_size({"width": 1366, "height": 768})
    tab.page.route("**/vote/code.svg", lambda route: route.abort())
    add_address = """async () => {
        const { prototype } = (await import("./static/answers.js")).Answers;
        const { take } = prototype;
        const url = "http://192.168.100.200:8081";
        prototype.take = function (ballot) { take.call(this, { ...ballot, url }); };
    }"""
    tab.page.evaluate(add_address)
    tab.press("#lesson-open")
    tab.says("#votes-address", "http://192.168.100.200:8081/vote")
    return tab


def test_a_double_click_leaves_the_enlarged_address_open(with_address):
    double_click(with_address, "#votes-enlarge", "#join")


def test_the_voting_address_keeps_its_host_and_port_on_one_line(with_address):
    heights = "all => all.map((part) => part.offsetHeight)"
    scheme, host, path = with_address.page.eval_on_selector_all("#votes-address span", heights)
    assert scheme == host == path
