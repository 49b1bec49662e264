"""Tests of how `--play` shows a recorded scenario: the final node states and the order of events."""

import math
from pathlib import Path

import pytest

from glassraft.gui.event_sources.base import RecordedSource
from glassraft.gui.state.model import Model
from glassraft.simulation.scenario import Scenario, run_transcript


def after(folder: Path, *lines: str, size: int = 5) -> Model:
    """Run the commands on a cluster of `size` nodes, and return the model at the end of the run."""
    run_transcript("\n".join([f"cluster {size}", *lines]), Scenario(folder))
    source = RecordedSource(folder)
    model = Model(source.ids)
    assert model.load_events(source.events(), budget_s=math.inf)
    return model


@pytest.mark.parametrize(
    "lines",
    [
        ("timeout n1", "crash n1", "timeout n4"),
        ("timeout n4", "crash n1"),
        ("timeout n4", "crash n1", "restart n1", "crash n1"),
        ("crash n1",),
    ],
)
def test_a_node_that_a_scenario_crashed_is_killed_however_short_the_run(lines: tuple[str, ...], tmp_path: Path) -> None:
    model = after(tmp_path, *lines)
    assert [model.node_state(id) for id in model.ids] == ["killed", *["running"] * 4]
    assert (model.leader.id if model.leader else None) == (4 if len(lines) > 1 else None)
    assert (1, "was killed; its log stays on disk") in [(each.node, each.text) for each in model.sentences]


def test_also_where_it_crashed_all_of_them(tmp_path: Path) -> None:
    model = after(tmp_path, "crash n1 n2 n3 n4 n5")
    assert {model.node_state(id) for id in model.ids} == {"killed"}


def test_a_node_that_came_back_runs_and_so_does_one_of_which_nobody_heard(tmp_path: Path) -> None:
    model = after(tmp_path, "crash n1", "restart n1", "pause n2", "timeout n4")
    assert {model.node_state(id) for id in model.ids} == {"running"}


def test_votes_are_told_before_the_lead_that_they_bring(tmp_path: Path) -> None:
    """A scenario's clocks are frozen, so a vote request can have a later timestamp than its effects."""
    told = [each.text for each in after(tmp_path, "timeout n1", size=3).sentences]
    votes = [at for at, text in enumerate(told) if text.startswith("votes for n1")]
    assert len(votes) == 2
    assert votes[1] < next(at for at, text in enumerate(told) if "leads term 1" in text)
    assert told[-1].endswith("so 1 is committed")
