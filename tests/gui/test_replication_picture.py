"""Tests of how the live window plays a submission, and of the messages that it draws outside slow motion."""

from itertools import groupby

import pytest

from glassraft.gui.drawing import layout
from glassraft.gui.drawing.routes import find_route
from glassraft.gui.event_sources.base import NodeConnectionStatus
from tests.gui.drawn_state import shapes_by_key
from tests.gui.event_streams import MEMBERS, EventScript
from tests.gui.simulated_viewing import FAULTY_NETWORK_RECORDING, JOB_DURATION_S, SimulatedViewing, watch_submission

FRAME_S = 0.05
PANELS = ("header", "cluster", "tabs", "queue", "logs")


def draw(viewing, panel):
    viewing.view.shows_details = False
    boxes = layout.simplify_layout(viewing.panel_boxes(), 5, shown=PANELS, is_lesson=False)
    return shapes_by_key(viewing.draw(panel, boxes[panel], lambda text, font: 6.0 * len(text)).shapes)


def find_job_column(viewing):
    shapes = draw(viewing, "queue")
    left = next((shape.x0 for key, shape in shapes.items() if key.startswith("job ") and key.count(" ") == 1), None)
    return next((column for column in range(3) if left == round(shapes[f"column {column}"].x)), None)


def without_repeats(values):
    return [value for value, _ in groupby(values)]


@pytest.mark.thorough
def test_submission_plays_in_causal_order_with_a_count_up_to_the_majority():
    viewing = watch_submission(0.5)
    leader_id = viewing.present.leader.id
    first_frames = {}
    for number, _ in enumerate(viewing.frames(8.0, FRAME_S)):
        model, cluster, headline = viewing.playback.model, draw(viewing, "cluster"), draw(viewing, "tabs")["headline"]
        leader, followers = model.node(leader_id), [model.node(id) for id in MEMBERS if id != leader_id]
        stages = {
            "request": "client client message" in cluster,
            "leader's entry": leader.last_index >= 2,
            "AppendEntries": any(key.endswith(" text") and key.startswith("m ") for key in cluster),
            "copies": all(each.last_index >= 2 for each in followers),
            "two confirmed": headline.text == "2 of 5 copies confirmed",
            "commit": headline.text == "Committed: 3 of 5 copies confirmed" and leader.commit_index >= 2,
            "response": any(getattr(shape, "text", "") == "response: committed" for shape in cluster.values()),
            "followers learn": all(each.commit_index >= 2 for each in followers),
        }
        first_frames |= {stage: number for stage, is_shown in stages.items() if is_shown and stage not in first_frames}
    assert list(first_frames) == list(stages)
    assert len(set(first_frames.values())) == len(stages), first_frames


def test_small_log_cell_shows_its_command_instead_of_a_bare_job_number():
    viewing = watch_submission(0.0)
    viewing.wait(2.0)
    drawn = viewing.draw("logs", layout.Box(0, 0, 324, 190), lambda text, font: 6.0 * len(text))
    assert shapes_by_key(drawn.shapes)[f"row {viewing.present.leader.id} 1 command"].text == "submit"


def test_request_stays_inside_the_panel_from_the_first_frame():
    viewing = watch_submission(0.0)
    dots = [dot for _ in viewing.frames(1.0) if (dot := draw(viewing, "cluster").get("client client message"))]
    assert dots
    assert all(0 < dot.x < 700 and 0 < dot.y < 800 for dot in dots)


@pytest.mark.thorough
def test_picture_returns_to_the_present_within_seconds():
    viewing = watch_submission(0.0)
    viewing.wait(8.5)
    assert viewing.playback.model is viewing.present


@pytest.mark.thorough
def test_job_moves_through_the_queue_and_the_hints_lead_through_the_kill():
    viewing = watch_submission(0.5)
    columns, hints = [], []
    for _ in viewing.frames(JOB_DURATION_S + 7, 0.1):
        columns.append(find_job_column(viewing))
        hints.append(draw(viewing, "tabs")["hint 0"].text)
        assert columns[-1] is None or viewing.playback.model.commit_index >= 2, "only a committed job is in the queue"
    assert without_repeats(column for column in columns if column is not None) == [0, 1, 2]
    assert [hint.split(",")[0].rstrip(".") for hint in without_repeats(hints)][:6] == [
        "Click “Submit a job”",
        "Watch the entry reach a majority",
        "Watch the commit take effect",
        "Click the leader to kill it before job 2 finishes",
        "Watch the election",
        "Watch job 2 finish anyway",
    ]


@pytest.mark.thorough
def test_burst_of_submissions_is_not_slowed():
    viewing = watch_submission(0.0, FAULTY_NETWORK_RECORDING)
    viewing.wait(viewing.events[-1]["ts"] - viewing.now - 4)
    viewing.playback.go_to_present()
    for _ in viewing.frames(1.5, FRAME_S):
        assert viewing.playback.model is viewing.present
    assert "too often" in draw(viewing, "tabs")["explanation 0"].text


@pytest.fixture
def script():
    """Return the script of a cluster that has been idle under n1 for a while."""
    script = EventScript()
    script.start(*MEMBERS)
    script.elect(1, 2, 3, 4, 5)
    for follower in (2, 3, 4, 5):
        script.replicate(1, follower, 1, "noop")
    script.commit(1, 1, 0)
    script.elapsed_s = 5.0
    return script


def watch(script, *statuses):
    viewing = SimulatedViewing(script.events, script.start_time + 3, statuses)
    viewing.wait(2.1)
    return viewing


def test_only_first_and_last_of_several_waiting_submissions_are_slowed(script):
    for index in range(2, 6):
        script.append(1, 1)
        script.commit(1, index, index - 1)
        script.elapsed_s += 0.1
    viewing = watch(script)
    calls = [viewing.playback.client_call for _ in viewing.frames(10.0)]
    assert without_repeats(call.round.entry_index for call in calls if call) == [2, 5]


def test_waiting_submission_is_not_slowed_if_a_burst_follows_it(script):
    for index in range(2, 20):
        script.append(1, 1)
        for follower in (2, 3):
            script.replicate(1, follower, 1)
        script.commit(1, index, index - 1)
        script.elapsed_s += 3.01 if index == 2 else 0.01
    viewing = watch(script)
    calls = [viewing.playback.client_call for _ in viewing.frames(10.0)]
    assert without_repeats(call.round.entry_index for call in calls if call) == [2]


def test_heartbeat_resets_the_drawn_timer_on_arrival_and_its_reply_leaves_then(script):
    script.elapsed_s = 4.9
    script.reset_timer(2)
    script.elapsed_s = 5.0
    script.replicate(1, 2)
    viewing = watch(script)
    viewing.wait(0.6)
    request, reply = viewing.present.traffic.animations.values()
    assert reply.start == pytest.approx(request.start + request.duration_s)
    before = draw(viewing, "cluster")["n2 timer"].fraction
    assert before == pytest.approx(1 - (viewing.present.now - script.start_time - 4.9), abs=0.01)
    viewing.wait(0.2)
    after = draw(viewing, "cluster")["n2 timer"].fraction
    assert after == pytest.approx(1 - (viewing.present.now - script.start_time - 5.0), abs=0.01)


def test_clock_entries_are_neither_slowed_nor_drawn(script):
    script.append(1, 1, "Tick")
    script.replicate(1, 2, 1, "Tick")
    viewing = watch(script)
    for _ in viewing.frames(1.0):
        assert viewing.playback.model is viewing.present
        assert not viewing.present.traffic.animations


@pytest.mark.parametrize(("fault", "reach"), [("cut", 0.44), ("killed", 0.82), ("lossy", 0.44)])
def test_lost_heartbeat_is_marked_where_it_was_lost(script, fault, reach):
    if fault == "cut":
        script.write(1, "links", cut=[2])
    script.replicate(1, 2, lost="no answer")
    viewing = watch(script, *[NodeConnectionStatus(2, "refusing", script.start_time + 4)] * (fault == "killed"))
    fractions, is_marked = [], False
    for _ in viewing.frames(1.5):
        fractions += [
            each.travelled_fraction(viewing.present.now) for each in viewing.present.traffic.animations.values()
        ]
        is_marked |= any(key.startswith("m ") and key.endswith(" ring") for key in draw(viewing, "cluster"))
    assert max(fractions) == pytest.approx(reach)
    assert is_marked


@pytest.mark.sampled(7)
@pytest.mark.parametrize("count", [1, 3, 4, 5, 7, 9])
@pytest.mark.parametrize("corner", [(120, 78), (580, 52)])
@pytest.mark.parametrize("height", [470, 650, 790])
def test_line_of_a_client_crosses_no_other_node(count, corner, height):
    ring = layout.layout_node_ring(700, height, tuple(range(1, count + 1)))
    for id in ring.centres:
        route = find_route(ring, corner, id)
        legs = [layout.ClickableSegment(*route[i], *route[i + 1], ring.node_radius) for i in range(len(route) - 1)]
        assert [other for other, centre in ring.centres.items() if any(leg.contains(*centre) for leg in legs)] == [id]


@pytest.mark.thorough
def test_card_in_a_narrow_panel_does_not_grow_into_the_ring_with_the_response():
    viewing = watch_submission(0.0)
    box = layout.Box(0, 0, 330, 295)
    heights = {}
    for _ in viewing.frames(8.0, frame_s=0.2):
        shapes = shapes_by_key(viewing.draw("cluster", box, lambda text, font: 6.0 * len(text)).shapes)
        if card := shapes.get("client client"):
            texts = [shape.text for key, shape in shapes.items() if key.startswith("client client text")]
            heights[" ".join(texts).split()[-1]] = card.y1 - card.y0
    assert heights["committed"] <= heights["yet"]
