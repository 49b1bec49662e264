"""Tests of the places of the cards in the queue panel. tests/truth checks what they say."""

import pytest

from glassraft.events import decode_event
from glassraft.gui.drawing import layout
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.scene import RenderContext
from glassraft.gui.scene.simple import queue_panel
from glassraft.gui.view_state import ViewState
from tests.gui.cluster_models import build_model
from tests.gui.drawn_state import shapes_by_key
from tests.gui.event_streams import EventScript
from tests.gui.text_fit import find_text_problems, measure_widest_font

WIDTH = 620


def apply_changes(*changes):
    """Return a model that has just applied an entry with these changes, each of which is (job, before, after)."""
    script = EventScript(members=[1])
    script.start(1)
    script.apply(1, 1, 1, *changes)
    model = ClusterModel([1])
    model.load_recorded_events(map(decode_event, script.events), budget_s=float("inf"))
    return model


def draw(model, height=layout.PREFERRED_QUEUE_HEIGHT):
    return queue_panel.draw(RenderContext(model, ViewState(), LIGHT_THEME, measure_widest_font, WIDTH, height))


def find_columns(drawn):
    return {area.target[1]: int(3 * area.region.x0 / (WIDTH - 30)) for area in drawn.clickable_areas}


@pytest.mark.parametrize(("height", "rows"), [(layout.MIN_QUEUE_HEIGHT, 2), (240, 7)])
def test_burst_fills_each_column_with_its_own_jobs_and_all_are_counted(height, rows):
    states = ("ready", "running", "succeeded")
    submissions = [(f"{state} {number}", "", "ready") for state in states for number in range(100)]
    claims = [(job, "ready", "running") for job, _, _ in submissions[100:]]
    completions = [(job, "running", "succeeded") for job, _, _ in claims[100:]]
    drawn = draw(apply_changes(*submissions, *claims, *completions), height)
    columns = find_columns(drawn)
    assert len(columns) == 3 * rows
    assert all(job.startswith(states[column]) for job, column in columns.items())
    assert shapes_by_key(drawn.shapes)["column 0"].text == "waiting: 100"


@pytest.mark.parametrize("width", [358, WIDTH])
@pytest.mark.parametrize("has_applied", [False, True])
def test_queue_is_called_unreliable_only_once_nodes_have_applied_different_entries(has_applied, width):
    script = EventScript(members=[1, 2])
    script.start(1, 2)
    for node in (1, 2):
        script.set_term(node, node)
        script.append(node, 1)
        script.commit(node, 1, 0)
    script.apply(1, 1, 1, ("x", "", "ready"))
    if has_applied:
        script.apply(2, 1, 1, ("y", "", "ready"))
    height = layout.MIN_QUEUE_HEIGHT
    context = RenderContext(build_model(script), ViewState(), LIGHT_THEME, measure_widest_font, width, height)
    drawn = queue_panel.draw(context)
    assert any("unreliable" in getattr(shape, "text", "") for shape in drawn.shapes) == has_applied
    assert not list(find_text_problems(drawn, width, height))


def test_single_job_slides_in_from_the_previous_column():
    assert find_columns(draw(apply_changes(("a", "", "ready"), ("a", "ready", "running")))) == {"a": 0}


def test_failed_job_keeps_its_attempt_and_cause_among_newer_jobs():
    model = apply_changes(*((job, "", "ready") for job in "abcdef"))
    model.metrics.jobs["a"].attempt = 2
    model.metrics.jobs["a"].interruption = "failed"
    drawn = draw(model, layout.MIN_QUEUE_HEIGHT)
    lines = [shape for shape in drawn.shapes if shape.key.startswith("job a note")]
    assert " ".join(line.text for line in lines) == "attempt 2: its worker reported a failure"
    assert all(line.x + line.max_width < WIDTH / 3 for line in lines)
    assert not list(find_text_problems(drawn, WIDTH, layout.MIN_QUEUE_HEIGHT))


@pytest.mark.parametrize("height", [layout.MIN_QUEUE_HEIGHT, 137])
def test_notes_give_way_if_every_job_of_a_column_then_has_a_card(height):
    model = apply_changes(("a", "", "scheduled"), ("b", "", "scheduled"))
    model.metrics.jobs["a"].attempt = 2
    model.metrics.jobs["a"].interruption = "failed"
    drawn = draw(model, height)
    assert find_columns(drawn) == {"a": 0, "b": 0}
    assert not list(find_text_problems(drawn, WIDTH, height))
