"""Checks the nodes' captions in a state that random activity seldom reaches."""

from contextlib import closing

import pytest

from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.export.svg import measure_text
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene import RenderContext
from glassraft.gui.view_state import ViewState
from glassraft.playground.playground import Playground
from tests.truth.cluster_panel_checks import check_captions_and_fault_summary
from tests.truth.recording import Recorder
from tests.truth.state import History

CONTESTED_ELECTION = """cluster 5
cut n1 n2 | n3 n4 n5
timeout n1
timeout n3
heal
heartbeat n3"""


def test_caption_is_true_if_a_follower_voted_for_the_losing_candidate(monkeypatch: pytest.MonkeyPatch) -> None:
    history = History("playground")
    Recorder(history, monkeypatch)
    with closing(Playground.from_script(CONTESTED_ELECTION)) as playground:
        model = PlaygroundDisplayState(playground).model
    truth = history.shown_in(RenderContext(model, ViewState(), LIGHT_THEME, measure_text, 700, 650))
    assert (truth.nodes[2].voted_for, truth.nodes[2].leader_id) == (1, 3)
    check_captions_and_fault_summary(truth)
