"""These tests type key by key into the site's editor and into the checker's history, as a student does."""

import pytest

from tests.browser.pages import block_python, open_page, type_keys

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

CLEAR = "<ControlOrMeta+a><Delete>"
WRITE = "homework.html?assignment=quorum"


@pytest.fixture(scope="module", params=[WRITE, "break.html"])
def editor_page(request, opener, site):
    """Write or Break. All tests share the page."""
    with open_page(opener) as page:
        block_python(page).goto(f"{site}/{request.param}")
        yield page


@pytest.fixture
def editor(editor_page):
    """The page, with the cursor in an empty editor."""
    editor_page.locator(".cm-content").focus()
    type_keys(editor_page, CLEAR)
    return editor_page


def editor_text(page):
    return "\n".join(page.locator(".cm-line").all_text_contents())


def focused_text(page):
    return page.evaluate("document.activeElement.textContent")


@pytest.mark.parametrize("editor_page", [WRITE], indirect=True)  # both pages have the same editor
@pytest.mark.parametrize(
    ("keys", "typed"),
    [
        ("best = None<list><Enter>for a in answers:", "best = None\nfor a in answers:"),
        ("best = a<list><Enter>", "best = a\n"),
        ("isinstanc<list><ArrowDown><Enter>", "isinstance"),
        ("isinstanc<list><Tab>", "isinstance"),
        ("isinstanc<list><Escape><Tab>1", "isinstanc   1"),
        ("ret<list><Tab>", "return"),
        ("bre<list><Tab>", "break"),
        ("break<list><Tab>", "break"),
        ("continue<list><Tab>", "continue"),
        ("if 1:<Enter>ret<list><Tab>", "if 1:\n    return"),
        ("if 1: ret<list><Tab>", "if 1: return"),
        ("raise exce<list><Tab>", "raise Exception"),
        ("passed = 1<Enter>pa<list><Tab>", "passed = 1\npassed"),
        ("isinstan<list>c<Tab>", "isinstance"),
        ("<Tab>return 1", "    return 1"),
        ("x = 1<Tab># one", "x = 1   # one"),
        ("1<Enter>2<ControlOrMeta+a><Tab>", "    1\n    2"),
        ("<Tab><Tab>1<Shift+Tab>", "    1"),
    ],
)
def test_the_editor_holds_what_was_typed(keys, typed, editor):
    type_keys(editor, keys)
    assert editor_text(editor) == typed


@pytest.mark.parametrize("word", ["pass", "yield"])
def test_no_list_takes_the_arrow_keys_after_a_whole_statement(word, editor):
    type_keys(editor, f"<Enter>{word[:-1]}<list>{word[-1]}")
    editor.locator(".cm-tooltip-autocomplete").wait_for(state="detached", timeout=60_000)
    type_keys(editor, "<ArrowUp>1")
    assert editor_text(editor) == f"1\n{word}"


@pytest.mark.parametrize("keys", ["1", "1<ControlOrMeta+a>"])
def test_escape_and_then_tab_leaves_the_editor(keys, editor):
    type_keys(editor, f"{keys}<Escape><Tab>")
    assert (editor_text(editor), focused_text(editor)) in [("1", "Grade"), ("1", "Run")]


def test_a_line_stays_aligned_after_typing_over_a_selection(editor):
    type_keys(editor, "if 1:<Enter>assert 1<Enter>raise NotImplementedError<Shift+Home>return 1")
    assert editor_text(editor) == "if 1:\n    assert 1\n    return 1"
    assert len({word.bounding_box()["x"] for word in editor.locator(".tok-keyword").all()[1:]}) == 1


def test_a_visible_line_says_how_to_leave_the_editor(editor_page):
    assert "press Escape and then Tab" in editor_page.locator(".code").inner_text()


def test_tabbing_through_the_page_passes_the_editor_in_both_directions(editor):
    type_keys(editor, "    1")
    editor.locator("#file").click()
    type_keys(editor, "<Tab><Tab><Tab>")
    assert focused_text(editor) in ["Grade", "Run"]
    type_keys(editor, "<Shift+Tab><Shift+Tab>")
    assert editor.locator(".cm-content:focus").count() == 0
    assert editor_text(editor) == "    1"


def test_tab_types_again_after_a_click_into_the_editor(editor):
    editor.locator("#file").click()
    type_keys(editor, "<Tab><Tab>")
    editor.locator(".cm-line").click()
    type_keys(editor, "<Tab>")
    assert editor_text(editor) == "    "


@pytest.fixture(scope="module")
def checker(opener, site):
    with open_page(opener) as page:
        block_python(page).goto(f"{site}/judge.html")
        page.wait_for_function("() => document.getElementById('options').onsubmit")
        yield page


@pytest.fixture
def history(checker):
    """The checker's page, with the cursor in an empty history."""
    checker.locator("textarea").focus()
    type_keys(checker, CLEAR)
    return checker


@pytest.mark.parametrize(
    ("keys", "typed"),
    [
        ("P1: W(x)a<Enter>P2:<Tab><Tab>R(x)a R(x)NIL", "P1: W(x)a\nP2:     R(x)a R(x)NIL"),
        ("W(x)a<Shift+Home><Tab>", "    W(x)a"),
        ("P1:<ArrowLeft><Tab><ControlOrMeta+z>", "P1:"),
    ],
)
def test_tab_types_spaces_in_the_history(keys, typed, history):
    type_keys(history, keys)
    assert history.input_value("textarea") == typed


def test_escape_and_then_tab_leaves_the_history(history):
    assert "press Escape and then Tab" in history.locator("#options").inner_text()
    type_keys(history, "P1:<Escape><Tab>")
    assert (history.input_value("textarea"), focused_text(history)) == ("P1:", "Check")


def test_tabbing_through_the_page_passes_the_history(history):
    history.locator("h1").click()
    type_keys(history, "<Tab><Shift><Control><Tab>")
    assert (history.input_value("textarea"), focused_text(history)) == ("", "Check")
