"""This module clicks as a person does: at a fixed position, with a real browser's click counts and times.

Playwright's ``click`` aims again and always counts as a first click. Here the events carry their own times,
so no result depends on the machine's speed.
"""

_SYSTEM_DOUBLE_CLICK_MS = 500
_TIMES = "[performance.timeOrigin, Date.now() / 1000]"


class Pointer:
    """A mouse, or a finger if ``touch`` is true."""

    def __init__(self, page, *, touch=False):
        self._page, self._touch = page, touch
        self._session = page.context.new_cdp_session(page)
        self._loaded_at, self._time_s = page.evaluate(_TIMES)
        self._count = 0
        self.spot = {"x": 0, "y": 0}

    def aim(self, selector, across=0.5):
        """Move to the first element that matches, at half its height and this share of its width."""
        control = self._page.locator(selector).first
        control.scroll_into_view_if_needed()
        box = control.bounding_box()
        self.spot = {"x": box["x"] + box["width"] * across, "y": box["y"] + box["height"] / 2}
        self._count = 0
        loaded_at, now_s = self._page.evaluate(_TIMES)
        if loaded_at != self._loaded_at:  # Chromium crashes at a click that is older than its page
            self._loaded_at, self._time_s = loaded_at, max(self._time_s, now_s)
        return self

    def click(self, after_ms=1000):
        """Click without moving, so long after the previous click."""
        self._time_s += after_ms / 1000
        self._count = self._count + 1 if after_ms < _SYSTEM_DOUBLE_CLICK_MS else 1
        if self._touch:
            for kind, points in (("touchStart", [self.spot]), ("touchEnd", [])):
                self._send("Input.dispatchTouchEvent", type=kind, touchPoints=points)
        else:
            for kind in ("mousePressed", "mouseReleased"):
                self._send(
                    "Input.dispatchMouseEvent", type=kind, button="left", clickCount=self._count, **self.spot
                )
        return self

    def is_over(self, selector):
        """Return whether a click would now hit an element that matches."""
        script = "([{x, y}, selector]) => Boolean(document.elementFromPoint(x, y)?.closest(selector))"
        return self._page.evaluate(script, [self.spot, selector])

    def _send(self, method, **event):
        self._session.send(method, {**event, "timestamp": self._time_s})
