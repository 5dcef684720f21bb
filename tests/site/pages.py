"""These helpers operate the site's pages in the tests."""

import mimetypes
from urllib.parse import urlsplit


def notice(page, topic):
    """Wait for the script's notice on this topic, and return its text."""
    return page.locator(f"#notice-{topic}:not(.delayed)").text_content()


def result(page):
    """Wait for the end of a run, and return its last line."""
    return page.locator("#verdict:not(:empty)").text_content()


def submit(page):
    """Press Play, Run, Grade or Judge, once the page's script handles the button."""
    page.wait_for_function("() => document.getElementById('options').onsubmit")
    page.locator("#options button:not([type])").click()


def serve_from_disk(context, address, folder):
    """Answer all requests below the address from the folder. No request leaves the browser."""

    def answer(route):
        file = folder / urlsplit(route.request.url.removeprefix(f"{address}/")).path
        route.fulfill(body=file.read_bytes(), content_type=mimetypes.guess_type(file)[0])

    context.route(f"{address}/**", answer)
