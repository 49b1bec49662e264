"""Tests of how `--play` shows a recorded scenario: the final node states and the order of events."""

import math
from pathlib import Path

import pytest

from glassraft.gui.event_sources.base import RecordedEventSource
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.simulation.scenario import Scenario, run_transcript


def run_and_load(directory: Path, *lines: str, size: int = 5) -> ClusterModel:
    """Run the commands on a cluster of `size` nodes, and return the model at the end of the run."""
    run_transcript("\n".join([f"cluster {size}", *lines]), Scenario(directory))
    source = RecordedEventSource(directory)
    model = ClusterModel(source.ids)
    assert model.load_recorded_events(source.events(), budget_s=math.inf)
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
def test_crashed_node_is_shown_as_killed_even_in_short_run(lines: tuple[str, ...], tmp_path: Path) -> None:
    model = run_and_load(tmp_path, *lines)
    assert [model.node_availability(id) for id in model.node_ids] == ["killed", *["running"] * 4]
    assert (model.leader.id if model.leader else None) == (4 if len(lines) > 1 else None)
    assert (1, "was killed; its log stays on disk") in [(each.node, each.text) for each in model.sentences]


def test_all_nodes_are_shown_as_killed_if_all_crashed(tmp_path: Path) -> None:
    model = run_and_load(tmp_path, "crash n1 n2 n3 n4 n5")
    assert {model.node_availability(id) for id in model.node_ids} == {"killed"}


def test_restarted_and_silent_nodes_are_shown_as_running_and_a_paused_node_as_paused(tmp_path: Path) -> None:
    model = run_and_load(tmp_path, "crash n1", "restart n1", "pause n2", "timeout n4")
    assert [model.node_availability(id) for id in model.node_ids] == ["running", "paused", *["running"] * 3]


def test_votes_are_narrated_before_election_win(tmp_path: Path) -> None:
    """A scenario's clocks are frozen, so a vote request can have a later timestamp than its effects."""
    texts = [each.text for each in run_and_load(tmp_path, "timeout n1", size=3).sentences]
    votes = [index for index, text in enumerate(texts) if text.startswith("votes for n1")]
    assert len(votes) == 2
    assert votes[1] < next(index for index, text in enumerate(texts) if "becomes leader of term 1" in text)
    assert texts[-1].startswith("commits entry 1,")
