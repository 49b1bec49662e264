"""The first lesson draws queues and workers instead of Raft, and describes them to screen readers."""

import re

import pytest

from glassraft.gui.drawing.shapes import Text
from glassraft.gui.surface import PointerMoved
from glassraft.site.app import surface
from tests.site.lesson_steps import play
from tests.site.visitor import visit

RAFT_DETAILS = re.compile(r"term|vote|token|commit|index|entr[yi]|follower|candidate|violated|quorum", re.IGNORECASE)
RAFT_IDEAS = re.compile(r"\b(logs?|leader|majority)\b", re.IGNORECASE)
STEP_THAT_INTRODUCES_RAFT = 5


@pytest.fixture(autouse=True)
def _every_tick_draws(monkeypatch):
    monkeypatch.setattr(surface, "EARLY_S", 60.0)


def read_aloud(visitor):
    return visitor.page.last("picture_text")["lines"]


def find_shapes(visitor):
    visitor.wait_for_frame()
    return [shape for panel in visitor.app.surface.panels.values() for shape in panel.display_list.shapes]


def read_everything(visitor):
    return "\n".join([*(each.text for each in find_shapes(visitor) if isinstance(each, Text)), *read_aloud(visitor)])


@pytest.mark.thorough
def test_no_step_shows_raft_before_introducing_it():
    for visitor, step in play("lesson=86"):
        text = read_everything(visitor)
        assert not RAFT_DETAILS.search(text), step
        assert bool(RAFT_IDEAS.search(text)) == (visitor.window.guide.step_index >= STEP_THAT_INTRODUCES_RAFT), step


def test_double_payment_is_read_aloud():
    with visit("lesson=86&step=5&result") as visitor:
        assert read_aloud(visitor) == [
            "n1's queue: pay (on w1), ship (waiting). n1 has a crown. n1 is cut off from n2, n3.",
            "n2's queue: pay (on w2), ship (waiting). n2 is cut off from n1.",
            "n3's queue: pay (on w2), ship (waiting). n3 has a crown. n3 is cut off from n1.",
            "Worker w1: runs pay.",
            "Worker w2: runs pay.",
            "pay runs 2 times",
        ]


def test_lost_jobs_are_read_aloud_in_the_language_of_the_lesson():
    with visit("lesson=86&step=2&result&lang=Deutsch") as visitor:
        assert read_aloud(visitor)[0] == "Queue von n1: pay (verloren), ship (verloren)."
        assert visitor.page.last("picture_text")["language"] == "de"


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("step", "colours"), [(5, ["violation_colour"] * 2), (8, ["success"])])
def test_disagreement_and_consensus_differ_in_the_number_and_colour_of_busy_workers(step, colours):
    with visit(f"lesson=86&step={step}&result") as visitor:
        fills = [each.fill for each in find_shapes(visitor) if re.fullmatch(r"caller w\d \d", each.key)]
        assert fills == [getattr(visitor.window.theme, name) for name in colours]


@pytest.mark.thorough
def test_animation_of_the_double_payment_never_claims_that_the_job_runs_once():
    with visit("lesson=86&step=5") as visitor:
        window = visitor.window
        window.next_step()
        last_lines = set()
        for event in map(vars, window.playground.current.events):
            window.playback.seek(event["ts"])
            last_lines.add(window.describe_queues()[-1])
        assert "Worker w2: asks n3." in last_lines
        assert "pay runs once" not in last_lines


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("leave", "come_back"), [("z", "z"), ("2k", " ")], ids=["details", "experiment"])
def test_usual_picture_is_shown_while_the_learner_explores(leave, come_back):
    with visit("lesson=86&step=3") as visitor:
        visitor.press(*leave)
        assert "term 1" in read_everything(visitor)
        visitor.press(come_back)
        assert not RAFT_DETAILS.search(read_everything(visitor))


def test_notice_is_drawn_in_the_picture():
    with visit("lesson=86") as visitor:
        visitor.press("k")
        assert "select a node first" in read_everything(visitor)


def test_drag_in_the_picture_does_not_partition_the_hidden_ring():
    with visit("lesson=86&step=3") as visitor:
        window = visitor.window
        window.view.lasso = [(1, 1)]
        window._on_input(PointerMoved("cluster", 200, 200, is_dragging=True))
        assert window.view.lasso == [(1, 1)]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("step", [5, 8])
def test_partition_is_shown_before_the_question_about_it(step):
    with visit(f"lesson=86&step={step}") as visitor:
        assert "n1 is cut off from n2, n3." in read_aloud(visitor)[0]


def test_hover_over_an_answer_does_not_outlast_its_question():
    with visit("lesson=86&step=5&result") as visitor:
        visitor.window.view.hovered = ("choice", 1)
        visitor.press(" ")
        assert visitor.window.view.hovered is None
