"""Tests of the built manual in Chromium: the ranking of its search, and its tables on a phone.

The tests build the manual, unless GLASSRAFT_TESTS_MANUAL names the directory of a built one. `.ci/run --release`
sets that variable after it has built the website.
"""

import os
import subprocess
import sys
import threading
from collections.abc import Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import urlencode, urlsplit

import pytest

from tests.support.browser import launch_chromium, open_page
from tests.support.scripts import ROOT

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page

pytestmark = pytest.mark.lengthy

PAGES_BY_QUERY = {
    "election timeout": "consensus",
    "split vote": "consensus",
    "packet loss": "tutorials/packet-loss",
    "key-value store": "tutorials/extending",
    "backup": "how-to/backup",
    "dead letter": "how-to/retries",
    "django": "how-to/django",
    "exponential backoff": "how-to/retries",
    "graceful shutdown": "how-to/workers",
    "periodic jobs": "how-to/periodic-jobs",
    "rate limit": "how-to/rate-limits",
    "retry": "how-to/retries",
    "rolling upgrade": "how-to/rolling-upgrade",
    "submit job": "how-to/submit-jobs",
}


@pytest.fixture(scope="module")
def manual_directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    if built := os.environ.get("GLASSRAFT_TESTS_MANUAL"):
        return ROOT / built
    directory = tmp_path_factory.mktemp("manual")
    subprocess.run([sys.executable, "-m", "docs", "--output", str(directory)], cwd=ROOT, check=True)
    return directory


@pytest.fixture(scope="module")
def chromium() -> Iterator["Browser"]:
    with launch_chromium() as browser:
        yield browser


@pytest.fixture
def phone(chromium: "Browser", manual_directory: Path) -> Iterator["Page"]:
    handler = partial(SimpleHTTPRequestHandler, directory=str(manual_directory))
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        server.daemon_threads = False  # Closing the server then waits for its threads.
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
        thread.start()
        try:
            url = f"http://127.0.0.1:{server.server_port}/"
            with open_page(chromium, url, viewport={"width": 390, "height": 844}) as page:
                yield page
        finally:
            server.shutdown()
            thread.join()


@pytest.mark.parametrize(("query", "expected"), PAGES_BY_QUERY.items())
def test_search_finds_the_page_about_its_subject_among_three_results(phone: "Page", query: str, expected: str) -> None:
    phone.goto(f"search.html?{urlencode({'q': query})}")
    phone.get_by_text("Search finished").wait_for()
    links = phone.locator("ul.search > li > a").all()[:3]
    assert f"docs/{expected}.html" in [urlsplit(link.get_attribute("href") or "").path for link in links]


@pytest.mark.parametrize("name", ["comparison", "config", "performance", "reference/options"])
def test_wide_tables_fit_on_a_phone(phone: "Page", name: str) -> None:
    phone.goto(f"docs/{name}.html")
    tables = phone.locator(".table-wrapper")
    hidden_widths_px = tables.evaluate_all("tables => tables.map(table => table.scrollWidth - table.clientWidth)")
    assert set(hidden_widths_px) == {0}
