"""The JavaScript half of the surface in Chromium. A fake worker takes Python's place, so each page loads quickly."""

import json
from contextlib import contextmanager

import pytest

from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Arc, Circle, DisplayList, Line, Polygon, Rect, Text
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.surface import KeyPressed, MenuItem, PointerMoved, PointerPressed, PointerReleased, Resized, Scrolled
from glassraft.site.app.bridge import Bridge
from glassraft.site.app.surface import BrowserSurface
from tests.support.browser import open_page
from tests.support.fake_page import FakePage

pytestmark = pytest.mark.thorough

FAKE_WORKER = """
window.batches = [];
window.Worker = class {
  constructor() { window.worker = this; }
  postMessage(batch) { batches.push(...JSON.parse(batch)); }
};
"""
# Timeouts expire only in `expireTimeouts`. Otherwise a tap would become a long press on a slow machine.
FAKE_TIMEOUTS = """
const timeouts = [];
window.setTimeout = (callback) => timeouts.push(callback);
window.clearTimeout = (id) => delete timeouts[id - 1];
window.expireTimeouts = () => timeouts.forEach((callback, index) => delete timeouts[index] && callback());
"""
# A ResizeObserver runs after the animation callbacks of a frame, so only the second frame is sure to follow it.
EXCHANGE = """async (messages) => {
  await new Promise(requestAnimationFrame);
  await new Promise(requestAnimationFrame);
  worker.onmessage({ data: [...messages, '{"kind": "idle"}'] });
  return batches.splice(0);
}"""
READ_PIXELS = """(points) => {
  const canvas = document.querySelector("canvas");
  const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  const toPixel = (value) => Math.floor(value * devicePixelRatio);
  const indices = points.map(([x, y]) => 4 * (toPixel(y) * canvas.width + toPixel(x)));
  return indices.map((index) => [...data.slice(index, index + 4)]);
}"""
RED, BLUE = "#FF0000", "#0000FF"


class Rig:
    """A real page connected to a `BrowserSurface` in this process. Python counts as busy between exchanges."""

    def __init__(self, page, tabs_top):
        self.page, self.events, self._host = page, [], FakePage()
        self.bridge = Bridge(self._host)
        self.surface = BrowserSurface(self.bridge)
        page.add_init_script(FAKE_WORKER + FAKE_TIMEOUTS)
        page.goto("")
        page.evaluate("document.body.dataset.view = 'playground'")
        self.surface.attach(self.events.append, LIGHT_THEME)
        self.surface.place_panel("cluster", Box(0, 0, 300, 300), "#FFFFFF")
        self.surface.place_panel("tabs", Box(0, tabs_top, 300, tabs_top + 200), "#FFFFFF")
        self.exchange()
        self.top = page.locator("canvas").first.bounding_box()["y"]

    def exchange(self):
        """Pass the waiting messages in both directions, and return the input events that resulted."""
        self.events.clear()
        self.bridge.dispatch()
        outgoing = [json.dumps(message) for message in self._host.messages]
        self._host.messages.clear()
        self.bridge.dispatch(*self.page.evaluate(EXCHANGE, outgoing))
        return list(self.events)

    def exchange_after_timeouts(self):
        self.page.evaluate("expireTimeouts()")
        return self.exchange()

    def touch(self, *points, release=True):
        session = self.page.context.new_cdp_session(self.page)
        for index, (x, y) in enumerate(points):
            event = {"type": "touchMove" if index else "touchStart", "touchPoints": [{"x": x, "y": self.top + y}]}
            session.send("Input.dispatchTouchEvent", event)
        if release:
            session.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})

    def show_menu(self):
        chosen = []
        items = [MenuItem("<b>Restart</b>", reason="it runs"), MenuItem("Kill", lambda: chosen.append("kill"), "K")]
        self.surface.show_menu(items, "cluster", Box(250, 250, 290, 290))
        self.exchange()
        return chosen


@contextmanager
def open_rig(browser, site_url, tabs_top=300, **options):
    with open_page(browser, site_url, **options) as page:
        yield Rig(page, tabs_top)


@pytest.fixture
def rig(chromium, site_url):
    with open_rig(chromium, site_url, device_scale_factor=2) as opened:
        yield opened


@pytest.fixture
def phone(chromium, site_url):
    with open_rig(chromium, site_url, 900, has_touch=True, viewport={"width": 390, "height": 700}) as opened:
        yield opened


def of_type(events, *kinds):
    return [event for event in events if isinstance(event, kinds)]


@pytest.mark.lengthy
def test_shapes_are_painted_at_the_resolution_of_the_screen(rig):
    shapes = (
        Rect("rect", 10, 10, 50, 50, RED, BLUE, 2),
        Arc("arc", 100, 30, 20, 0.25, RED, 4),
        Line("line", ((150, 30), (250, 30)), RED, 2, (10, 10)),
        Polygon("polygon", 10, 100, ((0, 0), (40, 0), (40, 40), (0, 40)), RED, BLUE, 2),
        Circle("circle", 100, 120, 20, RED, BLUE, 4),
        Circle("hatched", 200, 120, 20, RED, hatch=BLUE),
        Text("text", 100, 200, "██", RED, "title", "e"),
    )
    red, blue, clear = [255, 0, 0, 255], [0, 0, 255, 255], [0, 0, 0, 0]
    expected = {
        **{(9.5, 30): clear, (10, 30): blue, (12, 30): red, (49.5, 30): blue, (50, 30): clear},
        **{(114, 16): red, (86, 16): clear, (114, 44): clear},
        **{(155, 30): red, (165, 30): clear},
        **{(9, 120): clear, (11, 120): blue, (13, 120): red},
        **{(100, 120): red, (120, 120): blue, (123, 120): clear},
        **{(200, 120): red, (204.5, 120): blue},
        **{(93, 200): red, (105, 200): clear},
    }
    rig.surface.paint_panel("cluster", DisplayList(shapes))
    rig.exchange()
    assert rig.page.locator("canvas").first.evaluate("canvas => canvas.width") == 600
    assert dict(zip(expected, rig.page.evaluate(READ_PIXELS, list(map(list, expected))), strict=True)) == expected


@pytest.mark.lengthy
def test_mouse_wheel_and_resizing_reach_the_window(rig):
    mouse = rig.page.mouse
    mouse.move(10, rig.top + 20)
    mouse.down()
    mouse.move(30, rig.top + 400)
    mouse.up()
    assert rig.exchange()[:4] == [
        PointerMoved("cluster", 10, 20),
        PointerPressed("cluster", 10, 20),
        PointerMoved("cluster", 30, 400, is_dragging=True),
        PointerReleased("cluster", 30, 400),
    ]
    mouse.click(50, rig.top + 50, button="right")
    assert of_type(rig.exchange(), PointerPressed) == [PointerPressed("cluster", 50, 50, "right")]
    for panel in ("cluster", "tabs"):
        rig.page.locator(f"[data-panel={panel}]").dispatch_event("wheel", {"deltaY": 120, "bubbles": True})
    assert rig.exchange() == [Scrolled("tabs", -2)]
    rig.page.set_viewport_size({"width": 800, "height": 600})
    assert Resized() in rig.exchange() + rig.exchange()
    assert rig.surface.size[0] == 800


@pytest.mark.lengthy
def test_keys_of_the_browser_and_of_html_controls_are_not_forwarded(rig):
    keyboard = rig.page.keyboard
    for key in ("k", "Shift+?", "ArrowLeft", "Control+k", "Meta+k", "Alt+k", "F2", "Tab"):
        keyboard.press(key)
    assert rig.exchange() == [KeyPressed("k"), KeyPressed("?", shift=True), KeyPressed("Left")]
    assert rig.page.evaluate("document.activeElement !== document.body")
    rig.page.locator("#site-header a").first.focus()
    keyboard.press("Space")
    keyboard.press("k")
    assert rig.exchange() == [KeyPressed("k")]

    answers = []
    rig.surface.ask_text("Name of the branch", "old", answers.append)
    rig.exchange()
    keyboard.type("k 1\n")
    assert (rig.exchange(), answers) == ([], ["k 1"])
    rig.surface.ask_text("Name of the branch", "old", answers.append)
    rig.exchange()
    keyboard.press("Escape")
    assert (rig.exchange(), answers) == ([], ["k 1"])


@pytest.mark.lengthy
def test_input_is_bounded_while_python_is_busy(rig):
    repeat = (
        "([type, options]) => { for (let i = 0; i < 1000; i++) document.querySelector('canvas').dispatchEvent(%s) }"
    )
    key, pointer = (
        repeat % f"new {kind}Event(type, {{...options, bubbles: true}})" for kind in ("Keyboard", "Pointer")
    )
    rig.page.evaluate(pointer, ["pointermove", {}])
    assert len(rig.exchange()) == 1
    rig.page.evaluate(key, ["keydown", {"key": " ", "repeat": True}])
    assert len(rig.exchange()) == 1
    rig.page.evaluate(key, ["keydown", {"key": " "}])
    assert len(rig.exchange()) == 64


@pytest.mark.lengthy
def test_timers_wait_while_the_tab_is_hidden(rig):
    set_hidden = """(value) => {
      Object.defineProperty(document, "hidden", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
    }"""
    rig.page.evaluate(set_hidden, True)
    rig.surface.call_later(0, lambda: rig.events.append("timer"))
    assert rig.exchange() + rig.exchange_after_timeouts() + rig.exchange() == []
    rig.page.evaluate(set_hidden, False)
    assert rig.exchange() + rig.exchange() == ["timer"]


@pytest.mark.lengthy
def test_menu_works_by_keyboard(rig):
    chosen, keyboard = rig.show_menu(), rig.page.keyboard
    assert rig.page.get_by_role("menuitem", name="<b>Restart</b>: it runs").is_disabled()
    for key in ("ArrowDown", "Enter", "ArrowDown", "Enter"):
        keyboard.press(key)
    assert (rig.exchange(), chosen) == ([], ["kill"])
    for key, events in (("Escape", []), ("k", [KeyPressed("k")])):
        rig.show_menu()
        keyboard.press(key)
        assert rig.exchange() == events
        assert rig.page.get_by_role("menu").count() == 0


def test_tap_clicks_and_long_press_is_a_right_click(phone):
    phone.touch((50, 50))
    events = of_type(phone.exchange(), PointerPressed, PointerReleased)
    assert events == [PointerPressed("cluster", 50, 50), PointerReleased("cluster", 50, 50)]

    chosen = phone.show_menu()
    box = phone.page.get_by_role("menu").bounding_box()
    assert 0 <= box["x"] <= 390 - box["width"]
    phone.page.get_by_role("menuitem", name="Kill").tap()
    phone.exchange()
    assert chosen == ["kill"]

    phone.touch((100, 100), release=False)
    assert of_type(phone.exchange(), PointerPressed) == []
    assert of_type(phone.exchange_after_timeouts(), PointerPressed) == [PointerPressed("cluster", 100, 100, "right")]


def test_sideways_touch_drags_and_vertical_touch_scrolls_the_page(phone):
    phone.touch((50, 50), (90, 50), (130, 50))
    events = of_type(phone.exchange(), PointerPressed, PointerReleased)
    assert events == [PointerPressed("cluster", 50, 50), PointerReleased("cluster", 130, 50)]
    phone.touch((50, 250), (50, 200), (50, 100))
    phone.page.wait_for_function("() => document.getElementById('surface').scrollTop > 0")
    assert of_type(phone.exchange(), PointerPressed) == []


@pytest.mark.lengthy
def test_tooltip_and_download(rig):
    rig.surface.show_tooltip("the <i>whole</i> text", "cluster", 10, 10)
    with rig.page.expect_download() as download:
        rig.surface.offer_file("run.txt", lambda path: path.write_bytes("é".encode()) > 0, lambda path: None)
        rig.exchange()
    assert (download.value.suggested_filename, download.value.path().read_bytes()) == ("run.txt", "é".encode())
    assert rig.page.get_by_role("tooltip").inner_text() == "the <i>whole</i> text"
    rig.surface.show_tooltip("", "cluster", 0, 0)
    rig.exchange()
    assert rig.page.get_by_role("tooltip").count() == 0


@pytest.mark.lengthy
def test_exception_that_recurs_is_reported_once(rig):
    rig.page.evaluate("console.error = () => {}")
    for expected in (1, 0):
        rig.bridge.send("failure", summary="KeyError: 3", details="Traceback")
        rig.exchange()
        assert rig.page.locator("#failure", has_text="KeyError: 3").count() == expected
        if expected:
            rig.page.locator("#failure").get_by_role("button", name="Close").click()
