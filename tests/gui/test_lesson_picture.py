"""Tests of what a lesson's picture shows: commands in log cells, matchIndex, clients and the step's highlights."""

from contextlib import closing

import pytest

from glassraft.gui.drawing import layout
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.export import svg
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.scene.client_requests import find_client_requests, find_job_names
from glassraft.gui.scene.lessons.lesson_queue_facts import find_queue_copies
from glassraft.gui.scene.render_context import WindowCapabilities
from glassraft.gui.view_state import ViewState
from glassraft.learning.lesson import parse_lesson_part
from glassraft.learning.playground_runner import PlaygroundLessonRunner
from glassraft.playground.playground import Playground

LESSON = """\
# Lesson 90: A picture
cluster 3 leader=n1
propose n1 a
cut n3
propose n1 x
# n3 lacks x, and a client reads. What does it get?
read n2 r
# = A follower rejects reads.
"""


@pytest.fixture
def runner():
    with closing(PlaygroundLessonRunner([parse_lesson_part(LESSON.splitlines())])) as runner:
        yield runner


def draw_shapes(runner, panel, size=layout.MIN_WINDOW_SIZE, measure=svg.measure_text, **view):
    """Return a lesson panel's shapes by key."""
    box, model = layout.layout_lesson_panels(*size, 3)[panel], PlaygroundDisplayState(runner.playground).model
    context = RenderContext(
        model,
        ViewState(**view),
        LIGHT_THEME,
        measure,
        box.width,
        box.height,
        features=WindowCapabilities(is_live=False),
        playground_step=runner.playground.current,
        lesson_runner=runner,
    )
    return {shape.key: shape for shape in draw_panel(panel, context).shapes}


@pytest.mark.parametrize("size", [layout.MIN_WINDOW_SIZE, layout.DEFAULT_WINDOW_SIZE])
def test_cells_of_a_lesson_that_only_submits_jobs_show_their_names(runner, size):
    shapes = draw_shapes(runner, "logs", size, lambda text, font: 7 * len(text))
    keys = [f"row 1 {column} {line}" for column in range(3) for line in ("command", "job")]
    assert [shapes[key].text for key in keys if key in shapes] == ["no-op", "a", "x"]


def test_lesson_shows_a_long_log_in_full(runner):
    runner.playground.run_without_delivering_messages("propose n1 b c d e f g h i j")
    shapes = draw_shapes(runner, "logs")
    assert [shapes[f"index {column}"].text for column in (0, 11)] == ["1", "12"]
    assert shapes["row 1 11 term"].text == "1"


@pytest.mark.parametrize("last_index", range(40))
def test_whole_log_leaves_a_column_for_next_index_or_else_cells_stay_wide(last_index):
    grid = layout.layout_log_grid(459, 185, 5, last_index)
    assert grid.column_x(grid.columns) <= 459
    assert grid.columns > last_index or grid == layout.layout_log_grid(459, 185, 5)


def test_match_index_is_marked_inside_the_last_replicated_entry(runner):
    shapes = draw_shapes(runner, "logs")
    for follower, column in ((2, 2), (3, 1)):
        cell = shapes[f"row {follower} {column}"]
        assert cell.x0 < shapes[f"match {follower}"].x < cell.x1
        assert cell.y0 < shapes[f"match {follower}"].y < cell.y1
        assert cell.y0 < shapes[f"next {follower}"].y < cell.y1


def test_nodes_and_jobs_that_a_step_mentions_are_highlighted(runner):
    assert {key for key in draw_shapes(runner, "cluster") if key.endswith(" halo")} == {"n3 halo"}
    # The article "a" does not highlight the job a.
    assert {key for key in draw_shapes(runner, "logs") if key.endswith(" ring")} == {"row 1 2 ring", "row 2 2 ring"}


def test_membership_entry_is_highlighted_only_if_the_step_is_about_members():
    lines = ["# Removal", "cluster 3 leader=n1", "# n3 is removed.", "remove n1 n3", "# = So.", "# n3 is idle.", "logs"]
    with closing(PlaygroundLessonRunner([parse_lesson_part(lines)])) as runner:
        runner.run_step_or_go_to_next()
        assert "row 1 1 ring" in draw_shapes(runner, "logs")
        runner.run_step_or_go_to_next()
        assert "row 1 1 ring" not in draw_shapes(runner, "logs")


def read_card(shapes, client):
    return " ".join(shape.text for key, shape in shapes.items() if key.startswith(f"client {client} text"))


def test_client_shows_its_request_before_the_step_and_the_response_after_it(runner):
    shapes = draw_shapes(runner, "cluster")
    assert read_card(shapes, "reader").replace(":", "") == "reader → n2 read the jobs not sent yet"
    runner.run_step_or_go_to_next()
    assert read_card(draw_shapes(runner, "cluster"), "reader").endswith("n2 rejects the read, not the leader; try n1")


@pytest.mark.parametrize(
    ("output", "is_observed"), [("show", True), ("show n1", True), ("show n2", False), ("quiet", False)]
)
def test_missing_response_counts_only_if_the_transcript_would_show_it(output, is_observed):
    with closing(Playground(["cluster 3 leader=n1", "cut n1", output, "submit c1 n1 pay"])) as playground:
        [request] = find_client_requests(playground.current)
    assert (request.client, request.response, request.is_observed) == ("c1", None, is_observed)


def test_response_to_a_claim_names_the_claimed_job():
    with closing(Playground(["cluster 3 leader=n1", "propose n1 pay ship"])) as playground:
        playground.run_step("take w1 n1\ntake w2 n1\ntake w3 n1")
        claims = find_client_requests(playground.current)[2:]
    assert [each.response.claimed_jobs for each in claims] == [("pay",), ("ship",), ()]


def test_job_names_follow_the_entries_of_each_term():
    script = ["cluster 3 leader=n1", "quiet", "cut n1", "propose n1 a b", "propose n2 rejected", "timeout n2"]
    with closing(Playground([*script, "submit c1 n2 c"])) as playground:
        assert find_job_names(playground.current) == {(2, 1): "a", (3, 1): "b", (3, 2): "c"}


@pytest.mark.parametrize(("character_width", "progress"), [(1, "step 1 of 1 · 1 min left"), (20, "1/1")])
def test_progress_is_abbreviated_if_the_title_needs_the_space(runner, character_width, progress):
    shapes = draw_shapes(runner, "tabs", measure=lambda text, font: character_width * len(text), tab="lesson")
    assert shapes["lesson place"].text == progress
    assert shapes["lesson title"].max_width >= character_width * len("A picture")


@pytest.mark.parametrize(
    "script",
    [
        "crash n2; propose n1 c; restart n2",
        "cut n2; take w1 n1; heartbeat n1",
        "crash n2; take w1 n1; propose n1 c d e f; run 1; restart n2; run 1",
    ],
)
def test_picture_of_queues_agrees_with_the_database_of_each_node(script):
    lines = ["cluster 3 leader=n1 kept=2 compact=1", "propose n1 a b", "heartbeat n1", *script.split("; "), "jobs"]
    with closing(Playground(lines)) as playground:
        assert not any(step.error for step in playground.steps)
        for copy in find_queue_copies(PlaygroundDisplayState(playground).model, playground.current):
            jobs = ", ".join(f"{job.name} {job.phase}" for job in copy.jobs)
            assert f"n{copy.node} holds {jobs.replace('waiting', 'ready') or 'no job'}" in playground.current.transcript
