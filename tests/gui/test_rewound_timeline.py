"""The timeline of a running cluster, rewound so far that the present is out of view."""

import pytest

from glassraft.gui.drawing.shapes import Text
from glassraft.gui.scene.history.timeline import VISIBLE_TIME_SPAN_S
from tests.gui.frame_renderer import measure_text
from tests.gui.simulated_viewing import watch_leader_kill


@pytest.fixture
def viewing():
    viewing = watch_leader_kill(1.0)
    viewing.wait(5)
    return viewing


def draw_time_from(viewing, start):
    viewing.playback.seek(viewing.events[0]["ts"])
    viewing.view.timeline_viewport.start = start
    return viewing.draw("time", viewing.panel_boxes()["time"], measure_text).shapes


@pytest.mark.parametrize(("margin_s", "is_drawn"), [(-0.01, False), (0.01, True)])
def test_election_is_drawn_only_if_it_is_within_the_visible_time(viewing, margin_s, is_drawn):
    markers = [(each, id) for id, lane in viewing.present.timelines.items() for each in lane.markers]
    election, id = max((each for each in markers if each[0].kind == "candidate"), key=lambda each: each[0].ts)
    shapes = draw_time_from(viewing, election.ts + margin_s - VISIBLE_TIME_SPAN_S)
    assert (f"mark {id} {election.serial}" in {shape.key for shape in shapes}) == is_drawn


def test_name_of_a_node_is_not_dimmed_for_a_later_kill(viewing):
    markers = (each for lane in viewing.present.timelines.values() for each in lane.markers)
    killed_at = next(each.ts for each in markers if each.kind == "killed")
    shapes = draw_time_from(viewing, killed_at - 0.01 - VISIBLE_TIME_SPAN_S)
    assert len({shape.colour for shape in shapes if isinstance(shape, Text) and shape.key.startswith("lane")}) == 1
