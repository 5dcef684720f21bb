"""These helpers translate a page as a browser does, with the imitation in translation.js."""

from pathlib import Path

BROWSERS = ["chrome", "firefox"]
_SCRIPT = Path(__file__).with_suffix(".js")


def translate(page, browser="chrome"):
    """Translate the page now, and after each later change. Every word is written backwards."""
    page.evaluate(_SCRIPT.read_text(encoding="utf-8"), browser)


def changed_by_translation(page, selectors):
    """Translate the page, and return those of the selectors whose elements have another text afterwards."""

    def texts():
        return {selector: page.locator(selector).all_text_contents() for selector in selectors}

    for selector in selectors:
        page.locator(selector).first.wait_for(state="attached")
    before = texts()
    translate(page)
    return [selector for selector, text in texts().items() if text != before[selector]]
