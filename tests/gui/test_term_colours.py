"""Tests of the colours of consecutive leaders."""

from contextlib import closing

import pytest

from glassraft.gui.drawing.theme import LIGHT_THEME, TERM_COLOURS, TERM_HUES, find_palette_index
from glassraft.gui.export.svg import measure_text
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.scene.cluster_diagram.cluster_panel import CANDIDATE_FILL_OPACITY
from glassraft.gui.view_state import ViewState
from glassraft.playground.playground import Playground
from tests.gui.drawn_state import shapes_by_key


@pytest.mark.sampled(2)
@pytest.mark.parametrize("elections", [1, 4, 5, 6, 12])
def test_new_term_never_has_the_hue_that_the_last_leader_keeps(elections):
    with closing(Playground(["cluster 3 leader=n1"])) as playground:
        for _ in range(elections):
            playground.run_without_delivering_messages("timeout n2")
        model = PlaygroundDisplayState(playground).model
    context = RenderContext(model, ViewState(), LIGHT_THEME, measure_text, 700, 600)
    shapes = shapes_by_key(draw_panel("cluster", context).shapes)
    assert model.node(2).term == 1 + elections
    assert shapes["n1 body"].outline == TERM_COLOURS[0]
    other_hues = [term for term, hue in enumerate(TERM_HUES, 1) if hue != TERM_HUES[0]]
    assert shapes["n2 body"].fill in [LIGHT_THEME.pale_term_colour(term, CANDIDATE_FILL_OPACITY) for term in other_hues]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("elections", [4, 1])
def test_term_that_deposes_a_leader_does_not_count_as_led(elections):
    script = ["cluster 3 leader=n1", "cut n3", *["timeout n3"] * elections, "heal", "heartbeat n1", "timeout n1"]
    with closing(Playground(script)) as playground:
        model = PlaygroundDisplayState(playground).model
    old, new = (TERM_HUES[find_palette_index(term, model.term_colours.skips)] for term in (1, model.leader.term))
    assert old != new
