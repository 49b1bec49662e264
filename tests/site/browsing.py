"""Helpers with which a test visits the site in Chromium, without depending on how fast the page is.

Python runs in a worker, learns of a new size a frame late, and draws later still. `go_to`, `state` and `locate` wait
for all of that. Call one of them before clicking on anything that may have moved, and before reading without a retry.
"""

import time
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from tests.support.browser import TIMEOUT_MS

if TYPE_CHECKING:
    from playwright.sync_api import Frame, Locator, LocatorAssertions, Page

REPLACE_PYTHON = """window.Worker = class {
  constructor() { window.receive = (message) => this.onmessage({ data: [JSON.stringify(message)] }); }
  postMessage() {}
};"""
"""An initial script that keeps Python from loading. The page then gets its messages from `receive`."""

_CHANGE_FRAGMENT = """(fragment) => new Promise((resolve) => {
  addEventListener("popstate", () => resolve(), { once: true });
  location.assign(`#${fragment}`);
})"""


def expect(locator: "Locator") -> "LocatorAssertions":
    """Call Playwright's `expect`, which is imported late so that the tests can be collected without it."""
    from playwright.sync_api import expect

    return expect(locator)


def wait_for(get: Callable[[], Any]) -> Any:
    """Call `get` until its result is true, and return that."""
    deadline = time.monotonic() + TIMEOUT_MS / 1000
    while not (result := get()):
        assert time.monotonic() < deadline, "the page did not reach the expected state"
        time.sleep(0.02)
    return result


def state(page: "Page | Frame") -> Any:
    """Wait until the window has handled all input and has been drawn at its final size, and describe it."""
    page.wait_for_selector("body[data-python=ready]", state="attached")
    return page.evaluate("glassraft.settledState()")


def texts(page: "Page | Frame", *panels: str) -> str:
    """Return the texts of the given panels, or of all panels, one per line."""
    shown = state(page)["panels"]
    return "\n".join(text for name in panels or shown for text in shown[name]["texts"])


def go_to(page: "Page", fragment: str) -> None:
    """Open an address and wait until it is drawn. Python is loaded only once for each page."""
    if page.url == "about:blank":
        page.goto(f"#{fragment}")
    else:  # `Page.goto` could mistake the page's delayed update of its previous address for this navigation.
        page.evaluate(_CHANGE_FRAGMENT, fragment)
    state(page)


def locate(page: "Page", *target: object) -> dict[str, float]:
    """Wait for a drawn element whose name begins with `target`, and return its `x` and `y` in the viewport."""
    return dict(wait_for(lambda: page.evaluate("(target) => glassraft.locate(...target)", list(target))))
