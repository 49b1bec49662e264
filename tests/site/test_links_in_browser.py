"""Links, the history, frames, progress, recorded runs and the landing cluster in Chromium."""

import json
import re
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from glassraft.gui.scenario_files import record_scenario
from glassraft.playground.playground import Playground
from glassraft.site.app.playground_links import encode_steps
from tests.site.browsing import REPLACE_PYTHON, go_to, locate, state, texts, wait_for
from tests.site.visitor import PAUSED_PLAYGROUND
from tests.support.browser import TIMEOUT_MS, open_page

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Frame, Page

pytestmark = pytest.mark.thorough

VIEWPORT = {"width": 1360, "height": 860}
PROGRESS_KEY = "glassraft.progress"

REMEMBER_NEXT_LABEL = """(button) =>
  new MutationObserver(() => (window.nextLabel ??= button.textContent)).observe(button, { childList: true })"""
REMEMBER_STORAGE_EVENT = """() =>
  addEventListener("storage", ({ newValue }) => (window.storedByOtherTab = newValue))"""
BLOCK_STORAGE = """
Object.defineProperty(window, "localStorage", { get() { throw new DOMException("blocked", "SecurityError"); } });
"""


@pytest.fixture(scope="module")
def page(chromium: "Browser", site_url: str) -> Iterator["Page"]:
    """One page for most tests, because loading Python takes seconds."""
    permissions = ["clipboard-read", "clipboard-write"]
    with open_page(chromium, site_url, viewport=VIEWPORT, permissions=permissions, has_touch=True) as page:
        go_to(page, "lessons")
        yield page


def wait_for_fragment(page: "Page | Frame", pattern: str) -> None:
    wait_for(lambda: re.fullmatch(pattern, page.evaluate("location.hash.slice(1)")))


def go(page: "Page", fragment: str, view: str) -> None:
    go_to(page, fragment)
    assert page.locator("body").get_attribute("data-view") == view


class PlaygroundUser:
    """Clicks in the page's playground. A local playground takes the same steps, to know each message's position."""

    def __init__(self, page: "Page", mirror: Playground) -> None:
        self.page, self.mirror = page, mirror

    def _click(self, target: tuple[object, ...], command: str, menu_item: str = "") -> None:
        self.page.mouse.click(**locate(self.page, *target))
        if target[0] == "message":
            self.page.mouse.click(**locate(self.page, "answer", 0))  # The card's first button delivers it.
        elif menu_item:
            self.page.get_by_role("menuitem", name=re.compile(f"^{menu_item}")).first.click()
        self.mirror.run_step(command)
        drawn = [each["target"] for each in state(self.page)["panels"]["time"]["elements"]]
        assert ["step", self.mirror.current.serial] in drawn

    def fire_timer(self, id: int, command: str = "timeout") -> None:
        self._click(("timer", id), f"{command} n{id}")

    def kill(self, id: int) -> None:
        self._click(("node", id), f"crash n{id}", "Kill")

    def restart(self, id: int) -> None:
        self._click(("node", id), f"restart n{id}", "Restart")

    def deliver_all(self) -> None:
        self._click(("key", "f"), "flow")

    def drop_all(self) -> None:
        self._click(("key", "g"), "drop")

    def exchange(self, sender: int, *receivers: int) -> None:
        """Deliver the sender's oldest message to each receiver, and the reply."""
        for ends in (pair for receiver in receivers for pair in ((sender, receiver), (receiver, sender))):
            held = self.mirror.current.held_messages
            index = [(each.sender, each.receiver) for each in held].index(ends)
            self._click(("message", index), f"release {held[index].as_scenario_command_args}")

    def logs(self) -> list[str]:
        """Return the terms of each node's log entries, as the page describes them."""
        logs = []
        for line in state(self.page)["nodes"]:
            runs = re.findall(r"entr(?:y|ies) (\d+)(?: to (\d+))? of term (\d+)", line)
            logs.append("".join(term * (int(last or first) - int(first) + 1) for first, last, term in runs))
        return logs


def build_figure_8(user: PlaygroundUser) -> None:
    """Play (a) to (d) of the figure. Each leader's no-op entry is the entry of its term."""
    user.fire_timer(1)
    user.deliver_all()
    user.kill(1)
    user.restart(1)
    user.fire_timer(1)
    user.exchange(1, 2, 3)
    user.exchange(1, 2)
    user.drop_all()
    assert user.logs() == ["12", "12", "1", "1", "1"]  # (a)
    user.kill(1)
    user.fire_timer(5)
    user.drop_all()
    user.fire_timer(5)
    user.exchange(5, 3, 4)
    user.drop_all()
    assert user.logs() == ["12", "12", "1", "1", "13"]  # (b)
    user.kill(5)
    user.restart(1)
    user.fire_timer(1)
    user.drop_all()
    user.fire_timer(1)
    user.exchange(1, 2, 3)
    user.exchange(1, 3, 3)
    user.drop_all()
    assert user.logs() == ["124", "12", "12", "1", "13"]  # (c): the entry of term 2 is on a majority.
    user.kill(1)
    user.restart(5)
    user.fire_timer(5)
    user.drop_all()
    user.fire_timer(5)
    user.deliver_all()
    assert user.logs() == ["124", "135", "135", "135", "135"]  # (d): it has been overwritten.


@pytest.mark.lengthy
def test_figure_8_is_built_by_clicks_and_its_link_opens_in_a_new_profile(page, chromium, site_url):
    go(page, PAUSED_PLAYGROUND, "playground")
    entries = page.evaluate("history.length")
    with closing(Playground(["cluster 5 batch=1 heartbeat=0.25", "hold * -> *"])) as mirror:
        build_figure_8(PlaygroundUser(page, mirror))
    page.locator("#copy-link").evaluate(REMEMBER_NEXT_LABEL)
    page.get_by_role("button", name="Copy link").click()
    assert wait_for(lambda: page.evaluate("window.nextLabel")) == "Copied"
    link = page.evaluate("navigator.clipboard.readText()")
    wait_for(lambda: page.evaluate("location.href") == link)
    assert page.evaluate("history.length") == entries
    assert len(link.partition("#")[2]) < 400
    with open_page(chromium, site_url, viewport=VIEWPORT, has_touch=True) as other:
        other.goto(link)
        assert state(other)["nodes"] == state(page)["nodes"]
        assert texts(other, "logs", "tabs") == texts(page, "logs", "tabs")
        assert other.evaluate("location.href") == link


@pytest.mark.lengthy
def test_back_and_forward_return_to_pages_as_they_were_left(page):
    go(page, "lessons", "lessons")
    page.locator("#contents a[href='#lesson=2']").first.click()
    wait_for_fragment(page, "lesson=2&step=1")
    state(page)
    entries = page.evaluate("history.length")
    page.locator("#lesson-next").click()
    page.locator("#lesson .answer[data-choice='1']").click()
    wait_for_fragment(page, "lesson=2&step=2&answer=b")
    assert page.evaluate("history.length") == entries
    page.get_by_role("navigation").get_by_role("link", name="Playground").click()
    page.wait_for_selector("body[data-view=playground]")
    page.go_back()
    page.wait_for_selector("#lesson[data-step='2'] .answer[data-choice='1'][aria-pressed=true]")
    page.go_back()
    page.wait_for_selector("body[data-view=lessons]")
    page.go_forward()
    page.wait_for_selector("#lesson[data-step='2']")
    wait_for_fragment(page, "lesson=2&step=2&answer=b")


@pytest.mark.lengthy
def test_back_returns_to_a_node_that_does_not_fit_in_the_link(page):
    go(page, "playground=" + encode_steps(["cluster 9 leader=n1"]), "playground")
    page.locator("#surface").press("a")
    assert "n10 is a follower" in " ".join(state(page)["nodes"])
    page.get_by_role("navigation").get_by_role("link", name="Lessons").click()
    page.wait_for_selector("body[data-view=lessons]")
    page.go_back()
    page.wait_for_selector("body[data-view=playground]")
    assert "n10 is a follower" in " ".join(state(page)["nodes"])


@pytest.mark.lengthy
@pytest.mark.parametrize(("focus", "key"), [("#lesson-title", "Space"), ("#lesson-next", "Enter")])
def test_held_key_does_not_reveal_the_next_question(page, focus, key):
    go(page, "lesson=1&step=1", "lesson")
    page.locator(focus).focus()
    for _ in range(4):
        page.keyboard.down(key)
        state(page)
    page.keyboard.up(key)
    state(page)
    assert page.locator("#lesson").get_attribute("data-step") == "2"
    assert page.locator("#lesson-verdict").text_content() == ""


@pytest.mark.lengthy
def test_damaged_link_gets_a_message_that_is_only_text(page):
    truncated = "playground=" + encode_steps(["cluster 3", "timeout n1"])[:-5]
    go(page, truncated, "landing")
    assert "its script is cut off" in page.locator("#message").inner_text()
    assert page.evaluate("location.hash") == f"#{truncated}"
    go(page, "playground=" + encode_steps(["cluster 3", "<img/src=x>"]), "landing")
    assert "<img/src=x>" in page.locator("#message").inner_text()
    go(page, "playground=1." + "A" * 100_000, "landing")
    assert "too long" in page.locator("#message").inner_text()
    go(page, "playground", "playground")
    assert page.locator("#message").is_hidden()


def test_click_kills_a_node_of_the_landing_cluster_and_a_tap_restarts_it(page):
    go(page, "", "landing")
    leader = int(wait_for(lambda: re.search(r"n(\d) is the leader", texts(page, "tabs")))[1])
    page.mouse.click(**locate(page, "node", leader))
    wait_for(lambda: f"Tap n{leader} to restart it" in texts(page, "tabs"))
    page.touchscreen.tap(**locate(page, "node", leader))
    wait_for(lambda: "Tap “Submit a job”" in texts(page, "tabs"))


def test_landing_cluster_is_paused_and_resumed_with_a_button(page):
    go(page, "", "landing")
    page.get_by_role("button", name="Pause").click()
    page.get_by_role("button", name="Resume").wait_for()
    picture = state(page)["panels"]
    assert state(page)["panels"] == picture
    page.get_by_role("button", name="Resume").click()
    wait_for(lambda: state(page)["panels"] != picture)


def test_recorded_run_opens_by_button_and_by_drop(page, tmp_path):
    record_scenario("cluster 3\ntimeout n2", tmp_path)
    files = sorted(tmp_path.iterdir())
    go(page, "playground", "playground")
    with page.expect_file_chooser() as chooser:
        page.get_by_role("button", name="Open a run").click()
    chooser.value.set_files(files)
    wait_for(lambda: "n2 is a leader" in " ".join(state(page)["nodes"]))
    page.get_by_role("button", name="Copy link").click()
    assert "cannot hold a recorded run" in page.locator("#message").inner_text()
    page.go_back()
    page.wait_for_selector("body[data-view=playground]")
    transfer = page.evaluate_handle(
        """(files) => {
          const transfer = new DataTransfer();
          for (const [name, text] of files) transfer.items.add(new File([text], name));
          return transfer;
        }""",
        [[file.name, file.read_text()] for file in files],
    )
    page.dispatch_event("#surface", "drop", {"dataTransfer": transfer})
    wait_for(lambda: "n2 is a leader" in " ".join(state(page)["nodes"]))


@pytest.mark.lengthy
def test_progress_survives_damage_another_tab_and_a_reload(page):
    def stored() -> Any:
        return json.loads(page.evaluate("(key) => localStorage[key]", PROGRESS_KEY).replace("{torn", "{}"))

    page.evaluate("(key) => { localStorage[key] = '{torn'; }", PROGRESS_KEY)
    go(page, "lesson=3&step=1", "lesson")
    page.locator("#lesson-next").click()
    wait_for(lambda: stored().get("lesson 3", {}).get("step") == 1)
    with closing(page.context.new_page()) as other:
        page.evaluate(REMEMBER_STORAGE_EVENT)
        other.add_init_script(REPLACE_PYTHON)
        other.goto("")
        other.evaluate("receive({ kind: 'save_progress', changes: { 'lesson 4': { step: 1 } } })")
        page.wait_for_function("() => window.storedByOtherTab?.includes('lesson 4')")
    go(page, "lesson=4", "lesson")
    wait_for_fragment(page, "lesson=4&step=2")
    go(page, "lesson=5", "lesson")
    page.locator("#lesson-next").click()
    wait_for(lambda: "lesson 5" in stored())
    assert [stored()[f"lesson {number}"]["step"] for number in (3, 4, 5)] == [1, 1, 1]
    go(page, "lessons", "lessons")
    page.reload()
    go(page, "lesson=3", "lesson")
    wait_for_fragment(page, "lesson=3&step=2")


@contextmanager
def serve_directory(directory: Path) -> Iterator[str]:
    """Serve files on another port of the loopback interface, which is another origin."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=str(directory))) as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.02})
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/"
        finally:
            server.shutdown()
            thread.join()


@pytest.mark.lengthy
def test_embedded_page_works_in_a_frame_of_another_origin_without_storage(page, chromium, site_url, tmp_path):
    go(page, "lessons", "lessons")  # This page must not keep the processor busy.
    frame_tag = f'<iframe src="{site_url}#lesson=6&amp;step=1&amp;embed" width="1000" height="640"></iframe>'
    (tmp_path / "index.html").write_text(f"<!doctype html><title>Slides</title>{frame_tag}")
    with serve_directory(tmp_path) as slides_url, closing(chromium.new_context(viewport=VIEWPORT)) as context:
        context.set_default_timeout(TIMEOUT_MS)
        context.add_init_script(BLOCK_STORAGE)
        outer, errors = context.new_page(), []
        outer.on("pageerror", lambda error: errors.append(error))
        outer.goto(slides_url)
        frame, entries = outer.frames[1], outer.evaluate("history.length")
        state(frame)
        frame.locator("#lesson-next").click()
        wait_for_fragment(frame, "lesson=6&step=2&embed")
        assert frame.get_by_role("navigation", name="Site").is_hidden()
        assert (
            frame.get_by_role("link", name="Open in a new tab").get_attribute("href") == f"{site_url}#lesson=6&step=2"
        )
        frame.locator(".brand").click()
        frame.wait_for_selector("body[data-view=landing][data-embed]")
        assert (outer.evaluate("history.length"), errors) == (entries, [])
