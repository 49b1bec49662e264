"""Tests of the manual on the website, and that the links and commands in docs/browser.md work."""

import re
import runpy
import shlex
import sys

import pytest

from glassraft.site.__main__ import create_parser
from glassraft.site.app import address, opened_files, script_limits
from tests.support.fake_page import FakePage
from tests.support.scripts import ROOT

MANUAL = (ROOT / "docs" / "browser.md").read_text(encoding="utf-8")


def test_commands_parse() -> None:
    commands = re.findall(r"^    python -m glassraft\.site (.+)", MANUAL, re.MULTILINE)
    assert [create_parser().parse_args(shlex.split(command)).command for command in commands] == ["build", "serve"]


@pytest.mark.thorough
@pytest.mark.sampled(2, others="lengthy")
@pytest.mark.parametrize("fragment", re.findall(r"^\| `#(.+?)` \|", MANUAL, re.MULTILINE))
def test_link_opens(fragment: str) -> None:
    page = FakePage()
    app = page.start()
    page.send("address", fragment=fragment)
    try:
        assert page.received("message") == page.received("failure") == []
        assert app.router.address.place == re.split("[=&]", fragment)[0]
    finally:
        app.router.close_window()


@pytest.mark.thorough
def test_sidebar_headings_get_a_level_and_wide_content_a_tab_stop(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "path", [*sys.path])
    context = {"furo_navigation_tree": '<p role="heading">', "body": '<pre>a</pre><div class="table-wrapper"><div>'}
    runpy.run_path(str(ROOT / "docs" / "conf.py"))["improve_accessibility"](None, "", "", context, None)
    assert context == {
        "furo_navigation_tree": '<p role="heading" aria-level="2">',
        "body": '<pre tabindex="0">a</pre><div tabindex="0" class="table-wrapper"><div>',
    }


def test_limits_are_current() -> None:
    assert f"{address.MAX_FRAGMENT_LENGTH:,} characters" in MANUAL
    limits = (
        f"{script_limits.MAX_LINES:,} lines, {script_limits.MAX_JOBS} jobs, {script_limits.MAX_WORKERS} workers and "
        f"{script_limits.MAX_NODES} nodes"
    )
    assert limits in " ".join(MANUAL.split())
    assert f"{opened_files.MAX_RUN_BYTES // 10**6} MB of events" in MANUAL
