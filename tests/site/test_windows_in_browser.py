"""The playground, the quiz, the broken rules and the challenges in Chromium, with Python running on Pyodide."""

import time

import pytest

from glassraft.gui.windows.playground import PlaygroundWindow
from tests.site.browsing import go_to, locate, state, texts, wait_for
from tests.site.visitor import PAUSED_PLAYGROUND
from tests.support.browser import open_page

pytestmark = pytest.mark.thorough


@pytest.fixture(scope="module")
def page(chromium, site_url):
    """One page for all tests, which fail together if Python raises an exception."""
    with open_page(chromium, site_url, viewport={"width": 1360, "height": 900}, reduced_motion="reduce") as opened:
        yield opened


def double_click(page, point):
    """Click twice with the same timestamp, because a slow computer could take too long between two clicks."""
    session, now = page.context.new_cdp_session(page), time.time()
    for count in (1, 2):
        for kind in ("mousePressed", "mouseReleased"):
            event = {"type": kind, "button": "left", "clickCount": count, "timestamp": now}
            session.send("Input.dispatchMouseEvent", event | point)
    session.detach()


def elect(page, node):
    page.mouse.click(**locate(page, "node", node))
    page.get_by_role("menuitem", name="election timer expires").click()
    page.keyboard.press("f")
    wait_for(lambda: "leader" in state(page)["nodes"][node - 1])


def test_playground_explains_an_entry_names_a_branch_and_saves_files(page):
    go_to(page, PAUSED_PLAYGROUND)
    elect(page, 2)
    page.mouse.click(**locate(page, "cell", 2, 1))
    page.wait_for_selector("canvas[data-panel=overlay]")
    assert "committed" in texts(page, "overlay")

    double_click(page, locate(page, "step", 1))
    page.get_by_role("dialog").get_by_role("textbox").fill("my election")
    page.keyboard.press("Enter")
    page.keyboard.press(".")
    wait_for(lambda: "my election" in texts(page))

    for key, content in (("w", b"n2"), ("i", b"<svg")):
        with page.expect_download() as download:
            page.keyboard.press(key)
        data = download.value.path().read_bytes()
        assert content in data or data.startswith(b"\x89PNG")


@pytest.mark.lengthy
def test_no_key_of_the_playground_raises_an_exception(page):
    go_to(page, PAUSED_PLAYGROUND)
    elect(page, 1)
    names = {"Left": "ArrowLeft", "Right": "ArrowRight", "Up": "ArrowUp", "Down": "ArrowDown"}
    names |= {"Prior": "PageUp", "Next": "PageDown"}
    keys = [key for binding in PlaygroundWindow.key_bindings for key in binding.handlers or [binding.label.lower()]]
    for key in [*(key for key in keys if key not in "nmi"), *["Right"] * 6, "m"]:
        page.keyboard.press("3")
        page.keyboard.press(names.get(key, key))
        state(page)
    page.wait_for_selector("#contents:not([hidden])")
    assert page.locator("#failure").count() == 0


def test_broken_rule_is_compared_with_correct_raft(page):
    go_to(page, "rule=newer-terms-ignored")
    page.get_by_role("button", name="Run this step").click()
    wait_for(lambda: sum("leader" in line for line in state(page)["nodes"]) == 1)


@pytest.mark.lengthy
def test_quiz_question_is_answered(page):
    go_to(page, "quiz")
    page.get_by_role("button", name="Continue").click()
    page.wait_for_url("**/#quiz&step=2")
    state(page)
    page.locator("#lesson button.answer").first.click()
    page.get_by_role("button", name="Run this step").click()
    page.wait_for_selector('#lesson button.answer[aria-pressed="true"]:not([data-mark=""])')


def test_double_click_on_continue_advances_one_step(page):
    go_to(page, "lesson=1&step=1")
    box = page.locator("#lesson-next").bounding_box()
    double_click(page, {"x": box["x"] + box["width"] - 10, "y": box["y"] + 10})
    page.wait_for_selector("#lesson[data-step='2']")
    state(page)
    assert page.locator("#lesson-next").inner_text() == "Run this step"


def test_challenge_counts_moves(page):
    go_to(page, "game=1")
    wait_for(lambda: "12 of 12 moves left" in texts(page))
    page.keyboard.press("1")
    page.keyboard.press("k")
    wait_for(lambda: "11 of 12 moves left" in texts(page))
