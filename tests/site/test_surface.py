"""The Python half of the browser's surface, with a fake page."""

import base64
import json
import re
from pathlib import Path
from typing import get_args

import pytest

import glassraft.site
from glassraft.gui.drawing.layout import Box
from glassraft.gui.drawing.shapes import Circle, DisplayList, Shape, Text, ZOrder
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.surface import Closed, MenuItem, PointerPressed, Resized
from glassraft.site.app import surface
from glassraft.site.app.bridge import Bridge
from glassraft.site.app.surface import _ROW_GETTERS, TICK_BUDGET_S, BrowserSurface
from tests.support.fake_page import FakePage

BOX = Box(0, 0, 300, 200)


class Page(FakePage):
    """A page with an attached surface, two panels, and a clock that the test sets."""

    def __init__(self):
        super().__init__()
        self.now, self.events, self.bridge = 100.0, [], Bridge(self)
        self.surface = BrowserSurface(self.bridge, lambda: self.now)
        self.attach()

    def attach(self):
        self.surface.attach(self.events.append, LIGHT_THEME)
        for name in ("a", "b"):
            self.surface.place_panel(name, BOX, "#FFFFFF")

    def paint(self, **shapes):
        """Paint the panels, and return the "paint" message that results, or None."""
        self.messages.clear()
        for name, each in shapes.items():
            self.surface.paint_panel(name, DisplayList(tuple(each)))
        self.bridge.dispatch()
        return next(iter(self.received("paint")), None)


@pytest.fixture
def page():
    return Page()


def dot(x):
    return Circle("dot", x, 5, 3, "#000000")


def test_every_kind_of_shape_is_encoded_and_painted():
    script = (Path(glassraft.site.__file__).parent / "static" / "paint.js").read_text(encoding="utf-8")
    assert set(_ROW_GETTERS) == set(get_args(Shape))
    assert set(re.findall(r"^  ([A-Z]\w+)\(.*\{$", script, re.M)) == {kind.__name__ for kind in get_args(Shape)}


def test_only_changed_panels_are_sent(page):
    assert set(page.paint(a=[dot(1)], b=[dot(1)])["shapes"]) == {"a", "b"}
    assert set(page.paint(a=[dot(1)], b=[dot(2)])["shapes"]) == {"b"}
    assert page.paint(a=[dot(1)], b=[dot(2)]) is None


def test_shapes_are_sent_from_back_to_front_with_truncated_text(page):
    text = Text("text", 0, 0, "a long sentence", "#000000", max_width=40, layer=ZOrder.TOP)
    rows = page.paint(a=[text, dot(1)])["shapes"]["a"]
    assert [row[0] for row in rows] == ["Circle", "Text"]
    assert rows[1][3] == "a lo…"


def test_next_window_does_not_inherit_the_picture_of_a_panel_with_the_same_name(page):
    page.paint(a=[dot(1)])
    page.attach()
    assert page.paint()["shapes"] == {"a": [], "b": []}


def test_text_is_measured_once(page):
    measured = []
    page.measure = lambda text, font: measured.append(text) or 7
    surface = BrowserSurface(Bridge(page))
    assert [surface.measure_text_width("n1", "body") for _ in range(3)] == [7, 7, 7]
    assert measured == ["n1"]


def test_panels_that_are_too_wide_are_scaled_to_fit(page):
    page.send("resize", width=150, height=500)
    assert page.events == [Resized()]
    assert page.last("paint")["scale"] == 0.5


def test_hidden_surface_keeps_its_size(page):
    page.send("resize", width=0, height=0)
    assert page.events == []


def test_one_tick_runs_the_slices_of_a_frame_but_not_the_next_frame(page):
    ran = []

    def first_slice():
        page.surface.call_later(0, lambda: ran.append("second slice"))
        page.surface.call_later(0.001, lambda: ran.append("next frame"))

    page.surface.call_later(1, first_slice)
    page.send("tick")
    assert ran == []
    assert 900 < page.last("wake")["delay_ms"] <= 1000
    page.now += 1
    page.send("tick")
    assert ran == ["second slice"]
    assert page.last("wake")["delay_ms"] == 0


def test_idle_window_draws_at_once_after_input(page):
    page.surface.call_later(1 / 12, lambda: page.events.append("frame"))
    page.send("tick")
    assert page.events == []
    page.send("key", key="k")
    assert page.events[1:] == ["frame"]


def test_endless_chain_of_timers_lets_input_through(page, monkeypatch):
    monkeypatch.setattr(surface, "TICK_BUDGET_S", TICK_BUDGET_S)

    def again():
        page.now += 0.01
        page.surface.call_later(0, again)

    again()
    page.send("tick")
    assert page.last("wake")["delay_ms"] == 0


def test_closing_sends_closed_once_and_cancels_timers(page):
    page.surface.on_close = lambda: page.events.append("router")
    page.surface.call_later(0, lambda: page.events.append("timer"))
    page.surface.close()
    page.surface.close()
    page.send("tick")
    page.send("key", key="k")
    assert page.events == [Closed(), "router"]
    assert page.last("paint")["panels"] == []


def test_input_for_a_removed_panel_is_ignored(page):
    page.surface.remove_panel("a")
    for name in ("a", "b"):
        page.send("pointer", action="right_press", panel=name, x=1, y=2)
    assert page.events == [PointerPressed("b", 1, 2, "right")]


def test_only_an_enabled_item_of_the_latest_menu_can_be_chosen(page):
    def show():
        kill, restart = (lambda: page.events.append("kill")), (lambda: page.events.append("restart"))
        items = [MenuItem("left out"), MenuItem("Restart", restart, reason="it is running"), MenuItem("Kill", kill)]
        page.surface.show_menu(items, "a", BOX)
        return page.last("menu")["id"]

    earlier, latest = show(), show()
    page.send("answer", id=earlier, index=1)
    page.send("answer", id=latest, index=0)
    assert page.events == []
    latest = show()
    page.send("answer", id=latest, index=1)
    page.send("answer", id=latest, index=1)
    assert page.events == ["kill"]


def test_dialog_of_a_closed_window_is_not_answered(page):
    page.surface.ask_text("Name?", "", page.events.append)
    page.attach()
    page.send("answer", id=page.last("dialog")["id"], text="late")
    assert page.events == [Closed()]


def test_file_is_downloaded_only_if_it_was_written(page):
    page.surface.offer_file("failed.txt", lambda path: False, page.events.append)
    page.surface.offer_file("run.txt", lambda path: path.write_bytes(b"\0\xff") > 0, page.events.append)
    [download] = page.received("download")
    assert (download["name"], base64.b64decode(download["base64"])) == ("run.txt", b"\0\xff")
    assert page.events == [Path("run.txt")]


def test_exception_is_reported_and_the_rest_of_the_batch_is_handled(page):
    page.surface.call_later(0, lambda: 1 / 0)
    page.bridge.receive(json.dumps([{"kind": "tick"}, {"kind": "resize", "width": 5, "height": 5}]))
    assert page.last("failure")["summary"] == "ZeroDivisionError: division by zero"
    assert page.events == [Resized()]
