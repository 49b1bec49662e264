"""Tests in Chromium of how `static/load_python.js` downloads and caches Python."""

import shutil
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.support.browser import TIMEOUT_MS, open_page
from tests.support.site import serve_site

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page

pytestmark = pytest.mark.lengthy

ARCHIVES = {"python_stdlib.zip", "glassraft.pack"}

DOWNLOAD = """async (app) => {
  const { downloadAll } = await import(`../${app}/downloads.js`);
  const { sizes } = (await import(`../${app}/python_files.js`)).default;
  const locate = (path) => new URL(`../${app}/${path}`, location).href;
  const progress = [];
  const files = new Map(Object.entries(sizes).map(([path, size]) => [locate(path), size]));
  return downloadAll(files, (fraction) => progress.push(fraction)).then(() => progress, (error) => error.message);
}"""

STORED_FILES = """async () => {
  const cache = await caches.open((await caches.keys())[0]);
  return (await cache.keys()).map((request) => request.url);
}"""


@pytest.fixture
def app(site_directory: Path, tmp_path: Path) -> Path:
    """The app's directory in a copy of the site that a test may change."""
    [app] = shutil.copytree(site_directory, tmp_path / "site").glob("app-*")
    return app


def download(page: "Page", app: Path) -> Any:
    """Download the large files without starting Python, and return the progress reports or the error message."""
    page.goto("docs/")
    return page.evaluate(DOWNLOAD, app.name)


def test_archives_are_downloaded_once_per_build(chromium: "Browser", app: Path) -> None:
    """`open_page` disables the HTTP cache, so this does not depend on the host's headers."""
    with serve_site(app.parent) as server, open_page(chromium, server.url) as page:

        def take_downloads() -> set[str]:
            names = {name for name, _ in server.sent} & ARCHIVES
            server.sent.clear()
            return names

        progress = download(page, app)
        assert take_downloads() == ARCHIVES
        assert (progress[0], progress[-1]) == (0, 1)
        assert progress == sorted(progress)

        assert download(page, app)[-1] == 1
        assert take_downloads() == set()

        new_app = app.rename(app.with_name("app-" + "0" * 16))
        assert download(page, new_app)[-1] == 1
        assert take_downloads() == {"glassraft.pack"}
        stored = page.evaluate(STORED_FILES)
        assert len(stored) == len(ARCHIVES)
        assert not any(app.name in url for url in stored)


def test_download_works_without_cache_storage(chromium: "Browser", app: Path) -> None:
    with serve_site(app.parent) as server, open_page(chromium, server.url) as page:
        page.add_init_script("Object.defineProperty(window, 'caches', { value: undefined })")
        assert download(page, app)[-1] == 1


def test_incomplete_file_is_reported_and_not_stored(chromium: "Browser", app: Path) -> None:
    (app / "glassraft.pack").write_bytes(b"<p>Sign in to use this network")
    with serve_site(app.parent) as server, open_page(chromium, server.url) as page:
        assert download(page, app).startswith("Could not download glassraft.pack: it has 30 bytes instead of")
        assert not any(url.endswith(".pack") for url in page.evaluate(STORED_FILES))


def test_missing_file_is_reported_on_the_page_next_to_the_first_picture(chromium: "Browser", app: Path) -> None:
    (app / "glassraft.pack").unlink()
    with serve_site(app.parent) as server, chromium.new_context() as context:
        page = context.new_page()  # `open_page` would reject the error in the console.
        page.goto(server.url)
        page.get_by_text("status 404. Check the connection and reload the page.").first.wait_for(timeout=TIMEOUT_MS)
        assert page.locator("#first-picture img").evaluate("image => image.decode().then(() => image.naturalWidth)")
