"""Headless Chromium for the dashboard's tests, driven by Playwright, and a server for the application under test.

The tests use the Chromium of the operating system, so Playwright downloads no browser.
"""

import logging
import shutil
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from tests.support.requirements import skip_or_fail

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page, Route

CHROMIUM_NAMES = ("chromium", "chromium-browser", "google-chrome")
CHROMIUM_OPTIONS = (
    "--disable-background-networking",
    "--disable-component-update",
    "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
)
TIMEOUT_MS = 60_000
"""Time to wait for a page or an element. This is generous, because a test may share two cores with others."""


def expect(subject: Any) -> Any:
    """Call Playwright's `expect`, which is imported here so that the tests can be skipped without Playwright."""
    from playwright.sync_api import expect

    return expect(subject)


@contextmanager
def launch_chromium(*options: str) -> Iterator["Browser"]:
    """Start Chromium with additional command-line options, or skip the test if it or Playwright is missing."""
    try:
        from playwright.sync_api import expect, sync_playwright
    except ImportError:
        skip_or_fail("Playwright is missing: pip install playwright")
    executable = next(filter(None, map(shutil.which, CHROMIUM_NAMES)), None)
    if executable is None:
        skip_or_fail("Chromium is missing: apt-get install chromium")
    expect.set_options(timeout=TIMEOUT_MS)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=executable, args=[*CHROMIUM_OPTIONS, *options])
        try:
            yield browser
        finally:
            browser.close()


@contextmanager
def serve(app: Any, port: int) -> Iterator[str]:
    """Serve a WSGI application on the loopback interface, and yield its URL."""
    from werkzeug.serving import make_server

    logging.getLogger("werkzeug").setLevel(logging.WARNING)
    server = make_server("127.0.0.1", port, app, threaded=True)
    thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
    thread.start()
    try:
        yield f"http://127.0.0.1:{port}"
    finally:
        server.shutdown()
        thread.join()


@contextmanager
def open_page(
    browser: "Browser", url: str, *, expects_failed_requests: bool = False, **options: Any
) -> Iterator["Page"]:
    """Yield a new page whose relative addresses begin at `url`. `options` are those of `Browser.new_context`.

    The test fails if a page opens a dialog, requests anything from another host, throws an exception or writes an
    error to the console, as Chromium does for a violation of the Content-Security-Policy.
    """
    problems: list[str] = []

    def block(route: "Route") -> None:
        problems.append(f"request to another host: {route.request.url}")
        route.abort()

    def check_console(message: Any) -> None:
        is_expected = expects_failed_requests and message.text.startswith("Failed to load resource")
        if message.type in ("error", "warning") and not is_expected:
            problems.append(f"console: {message.text}")

    def dismiss(dialog: Any) -> None:
        problems.append(f"dialog: {dialog.message}")
        dialog.dismiss()

    context = browser.new_context(base_url=url, **options)
    try:
        context.set_default_timeout(TIMEOUT_MS)
        context.route(lambda address: urlsplit(address).netloc != urlsplit(url).netloc, block)
        page = context.new_page()
        page.on("console", check_console)
        page.on("dialog", dismiss)
        page.on("pageerror", lambda error: problems.append(f"exception: {error}"))
        yield page
    finally:
        context.close()
    assert problems == []
