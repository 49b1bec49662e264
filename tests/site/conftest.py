"""One built site and one browser for all tests of the website."""

import math
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from glassraft.site.app import surface
from tests.support.browser import launch_chromium
from tests.support.scripts import ROOT
from tests.support.site import build_or_skip

if TYPE_CHECKING:
    from playwright.sync_api import Browser

OPTIMISE_ONLY_HOT_CODE = "--js-flags=--wasm-tiering-budget=1000000000"
"""Most pages close before V8's optimisation of Pyodide has paid off."""


@pytest.fixture(autouse=True)
def _uninterrupted_ticks(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make a tick of a `FakePage` run all its timers, however slow the computer is."""
    monkeypatch.setattr(surface, "TICK_BUDGET_S", math.inf)


@pytest.fixture(scope="package")
def chromium() -> Iterator["Browser"]:
    """A browser that ends with this directory's tests, because Playwright's event loop would disturb others."""
    with launch_chromium(OPTIMISE_ONLY_HOT_CODE) as browser:
        yield browser


@pytest.fixture(scope="session")
def site_directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A site without the documentation. Tests must not change it."""
    return build_or_skip(tmp_path_factory.mktemp("site"))


@pytest.fixture(scope="session")
def site_url(site_directory: Path) -> Iterator[str]:
    """The address of the landing page, which has a prefix and ends with a slash.

    The server has its own process. A page that several tests share may open a connection at any time and keep it, and
    the thread for that connection would count as a leak of whichever test is running.
    """
    arguments = ["serve", str(site_directory), "--port", "0", "--prefix", "/courses/raft/"]
    command = [sys.executable, "-m", "glassraft.site", *arguments]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            yield server.stdout.readline().split()[1]
        finally:
            server.terminate()
