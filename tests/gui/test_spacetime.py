"""Tests of the space-time diagram and of the causal past of an event."""

from typing import Any

import pytest

from glassraft.events import Event
from glassraft.gui.drawing.shapes import DisplayList, Line, Text
from glassraft.gui.drawing.theme import LIGHT
from glassraft.gui.scene import PANEL_RENDERERS, RenderContext
from glassraft.gui.scene.context import WindowFeatures
from glassraft.gui.state.causality import build_arrows, causal_past
from glassraft.gui.state.event_history import EventHistory, TimedItem
from glassraft.gui.state.model import Model
from glassraft.gui.state.playback import Playback
from glassraft.gui.state.view_state import ViewState
from tests.gui.conftest import OpenWindow, shown
from tests.gui.event_streams import MEMBERS, CalmCluster, Script
from tests.gui.test_window import needs_xdotool


def sent(node: int, clock: int, id: str, to: int) -> Event:
    return {"event": "send", "node": node, "clock": clock, "id": id, "to": to, "kind": "TimeoutNow"}


def received(node: int, clock: int, id: str, source: int, at: int) -> Event:
    common = {"event": "receive", "node": node, "clock": clock, "id": id, "kind": "TimeoutNow"}
    return {**common, "from": source, "sent": at, "sent_ts": float(at)}


def told(*events: Event) -> list[TimedItem]:
    """Return the events as timed items, using each logical clock value as the timestamp."""
    return [TimedItem(float(event["clock"]), event) for event in events]


def test_what_led_to_an_event_goes_back_along_the_messages_before_it() -> None:
    """n1 sends a to n2, which sends b to n3. n1 then sends c to n3, which sends d to n1 before c arrives."""
    run = told(
        sent(1, 1, "a", 2),
        received(2, 2, "a", 1, 1),
        sent(2, 3, "b", 3),
        sent(1, 4, "c", 3),
        received(3, 5, "b", 2, 3),
        sent(3, 6, "d", 1),
        received(3, 7, "c", 1, 4),
        received(1, 8, "d", 3, 6),
    )
    messages = build_arrows(run).values()
    assert causal_past(3, 5, messages) == {3: 5, 2: 3, 1: 1}
    assert causal_past(1, 8, messages) == {1: 8, 3: 6, 2: 3}
    assert causal_past(3, 7, messages) == {3: 7, 1: 4, 2: 3}
    assert causal_past(1, 4, messages) == {1: 4}


def test_a_message_arrives_or_is_lost_or_is_under_way() -> None:
    found = build_arrows(
        told(
            sent(1, 1, "arrives", 2),
            sent(1, 2, "lost", 2),
            sent(1, 3, "under way", 2),
            received(2, 4, "arrives", 1, 1),
            {"event": "lost", "node": 1, "clock": 5, "id": "lost", "to": 2, "kind": "TimeoutNow"},
            received(2, 9, "its sender was killed", 3, 7),
        )
    )
    assert {id: (each.sent_at, each.ended_at, each.is_lost) for id, each in found.items()} == {
        "arrives": (1, 4, False),
        "lost": (2, 5, True),
        "under way": (3, None, False),
        "its sender was killed": (7, 9, False),
    }


@pytest.fixture
def script() -> Script:
    """Return a script in which n1 replicates an entry to n2, commits it, and then replicates it to n3."""
    script = Script(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    script.at += 0.1
    script.append(1, 1)
    script.replicate(1, 2, 1)
    script.commit(1, 2, 1, [1, 2])
    script.replicate(1, 3, 1)
    return script


def draw(script: Script, **view: Any) -> DisplayList:
    history = EventHistory()
    model = Model(script.members, history)
    assert model.load_events(iter(script.events), budget_s=10)
    context = RenderContext(
        model,
        ViewState(tab="messages", **view),
        LIGHT,
        lambda text, font: 6.0 * len(text),
        600,
        270,
        features=WindowFeatures(is_live=False),
        playback=Playback(model, history, live=False),
    )
    return PANEL_RENDERERS["tabs"](context)


def test_all_that_led_to_a_commit_lights_up_and_nothing_else(script: Script) -> None:
    commit = next(event for event in script.events if event["event"] == "commit")
    lines = {
        shape.key.removeprefix("m "): shape.colour
        for shape in draw(script, highlighted_event=(1, commit["clock"])).shapes
        if isinstance(shape, Line) and shape.key.startswith("m ")
    }
    messages = {event["id"]: event["clock"] < commit["clock"] for event in script.events if event["event"] == "send"}
    assert len(lines) == len(messages) == 8
    assert {id: colour == LIGHT.term_colour(1) for id, colour in lines.items()} == messages


def test_pointing_at_a_message_says_what_it_is(script: Script) -> None:
    receipt = next(event for event in script.events if event["event"] == "receive" and event.get("count"))
    picture = draw(script, hovered=("cause", 2, receipt["clock"]))
    words = next(shape.text for shape in picture.shapes if isinstance(shape, Text) and shape.key == "words")
    assert words.startswith("n1 to n2 at 0.1")
    assert words.endswith("AppendEntries with 1 entries of term 1, took 0.5 ms")


@needs_xdotool
def test_a_message_is_chosen_by_a_click_and_let_go_by_a_key(open_window: OpenWindow) -> None:
    person = open_window(CalmCluster(), MEMBERS)
    window = person.window
    person.points(300, 300)
    person.presses("v")
    person.waits(lambda: window.view.tab == "messages" and window.view.messages_span_s is not None)
    person.presses("space")
    person.waits(lambda: not window.playback.is_present)
    shows_s = window.view.messages_span_s
    person.presses("Up")
    person.waits(lambda: window.view.messages_span_s == shows_s / 2)
    person.waits_for_frames(2)  # zooming may have moved some messages out of view
    person.waits(lambda: any(spot.target[0] == "cause" for spot in window.panels.hit_areas["tabs"]))
    what = next(spot.target for spot in window.panels.hit_areas["tabs"] if spot.target[0] == "cause")
    person.clicks("tabs", what)
    person.waits(lambda: window.view.highlighted_event is not None)
    person.waits_for_frames(2)
    assert not any("click a message" in text for text in shown(person, "tabs"))
    person.presses("Escape")
    person.waits(lambda: window.view.highlighted_event is None)
