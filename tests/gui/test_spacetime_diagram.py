"""Tests of the space-time diagram and of the causal past of an event."""

from typing import Any

import pytest

from glassraft.events import Event, decode_event
from glassraft.gui.drawing.shapes import DisplayList, Line, Text
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.model.causality import build_message_arrows, causal_past
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.event_history import EventHistory, TimestampedHistoryRecord
from glassraft.gui.playback.playback import Playback
from glassraft.gui.scene import DRAW_FUNCTIONS_BY_PANEL, RenderContext
from glassraft.gui.scene.render_context import WindowCapabilities
from glassraft.gui.view_state import ViewState
from tests.gui.conftest import OpenWindow
from tests.gui.drivers import panel_texts
from tests.gui.event_streams import MEMBERS, EventScript, FakeClusterSource


def send_event(node: int, clock: int, id: str, to: int) -> Event:
    return {"event": "send", "node": node, "clock": clock, "id": id, "to": to, "kind": "TimeoutNow"}


def receive_event(node: int, clock: int, id: str, source: int, send_clock: int) -> Event:
    common = {"event": "receive", "node": node, "clock": clock, "id": id, "kind": "TimeoutNow"}
    return {**common, "from": source, "sent": send_clock, "sent_ts": float(send_clock)}


def to_timed_items(*events: Event) -> list[TimestampedHistoryRecord]:
    """Return the events as timed items, using each logical clock value as the timestamp."""
    return [TimestampedHistoryRecord(float(event["clock"]), decode_event(event)) for event in events]


def test_causal_past_follows_earlier_messages() -> None:
    """n1 sends a to n2, which sends b to n3. n1 then sends c to n3, which sends d to n1 before c arrives."""
    run = to_timed_items(
        send_event(1, 1, "a", 2),
        receive_event(2, 2, "a", 1, 1),
        send_event(2, 3, "b", 3),
        send_event(1, 4, "c", 3),
        receive_event(3, 5, "b", 2, 3),
        send_event(3, 6, "d", 1),
        receive_event(3, 7, "c", 1, 4),
        receive_event(1, 8, "d", 3, 6),
    )
    messages = build_message_arrows(run).values()
    assert causal_past(3, 5, messages) == {3: 5, 2: 3, 1: 1}
    assert causal_past(1, 8, messages) == {1: 8, 3: 6, 2: 3}
    assert causal_past(3, 7, messages) == {3: 7, 1: 4, 2: 3}
    assert causal_past(1, 4, messages) == {1: 4}


def test_arrows_distinguish_delivered_lost_and_in_flight_messages() -> None:
    found = build_message_arrows(
        to_timed_items(
            send_event(1, 1, "arrives", 2),
            send_event(1, 2, "lost", 2),
            send_event(1, 3, "under way", 2),
            receive_event(2, 4, "arrives", 1, 1),
            {"event": "lost", "node": 1, "clock": 5, "id": "lost", "to": 2, "kind": "TimeoutNow"},
            receive_event(2, 9, "its sender was killed", 3, 7),
        )
    )
    assert {id: (each.sent_at, each.ended_at, each.is_lost) for id, each in found.items()} == {
        "arrives": (1, 4, False),
        "lost": (2, 5, True),
        "under way": (3, None, False),
        "its sender was killed": (7, 9, False),
    }


@pytest.fixture
def script() -> EventScript:
    """Return a script in which n1 replicates an entry to n2, commits it, and then replicates it to n3."""
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    script.elapsed_s += 0.1
    script.append(1, 1)
    script.replicate(1, 2, 1)
    script.commit(1, 2, 1, [1, 2])
    script.replicate(1, 3, 1)
    return script


def draw(script: EventScript, **view: Any) -> DisplayList:
    history = EventHistory()
    model = ClusterModel(script.members, history)
    assert model.load_recorded_events(map(decode_event, script.events), budget_s=10)
    context = RenderContext(
        model,
        ViewState(tab="messages", **view),
        LIGHT_THEME,
        lambda text, font: 6.0 * len(text),
        600,
        270,
        features=WindowCapabilities(is_live=False),
        playback=Playback(model, history, live=False),
    )
    return DRAW_FUNCTIONS_BY_PANEL["tabs"](context)


def test_only_causal_past_of_commit_is_highlighted(script: EventScript) -> None:
    commit = next(event for event in script.events if event["event"] == "commit")
    lines = {
        shape.key.removeprefix("m "): shape.colour
        for shape in draw(script, highlighted_event=(1, commit["clock"])).shapes
        if isinstance(shape, Line) and shape.key.startswith("m ")
    }
    messages = {event["id"]: event["clock"] < commit["clock"] for event in script.events if event["event"] == "send"}
    assert len(lines) == len(messages) == 8
    assert {id: colour == LIGHT_THEME.term_colour(1) for id, colour in lines.items()} == messages


def test_hovering_message_shows_its_details(script: EventScript) -> None:
    receipt = next(event for event in script.events if event["event"] == "receive" and event.get("count"))
    display_list = draw(script, hovered=("cause", 2, receipt["clock"]))
    caption = next(shape.text for shape in display_list.shapes if isinstance(shape, Text) and shape.key == "words")
    assert caption.startswith("n1 to n2 at 0.1")
    assert caption.endswith("AppendEntries with 1 entry in term 1, took 0.5 ms")


@pytest.mark.lengthy
def test_click_highlights_message_and_escape_clears_it(open_window: OpenWindow) -> None:
    driver = open_window(FakeClusterSource(), MEMBERS)
    window = driver.window
    driver.press("v")
    driver.wait_until(lambda: window.view.tab == "messages" and window.view.messages_span_s is not None)
    driver.press(" ")
    driver.wait_until(lambda: not window.playback.is_showing_present)
    span_s = window.view.messages_span_s
    driver.press("Up")
    driver.wait_until(lambda: window.view.messages_span_s == span_s / 2)
    driver.wait_for_frames(2)  # zooming may have moved some messages out of view
    driver.wait_until(lambda: any(area.target[0] == "cause" for area in window.panels.clickable_areas["tabs"]))
    target = next(area.target for area in window.panels.clickable_areas["tabs"] if area.target[0] == "cause")
    driver.click("tabs", target)
    driver.wait_until(lambda: window.view.highlighted_event is not None)
    driver.wait_for_frames(2)
    assert not any("click a message" in text for text in panel_texts(driver, "tabs"))
    driver.press("Escape")
    driver.wait_until(lambda: window.view.highlighted_event is None)
