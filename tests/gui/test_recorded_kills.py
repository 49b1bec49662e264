"""A recorded simulation shows the kills that happened, and claims nothing false about the disks."""

import re
from collections import Counter

import pytest

from glassraft.simulation.scenario import Scenario, run_transcript
from glassraft.simulation.single_run import simulate
from tests.gui.recorded_runs import load_run


@pytest.mark.lengthy
@pytest.mark.parametrize("seed", [1, 2, 3, 99])
def test_recorded_seed_shows_no_kill_that_its_transcript_lacks(tmp_path, seed):
    """In seed 99, the simulator also restarts a node whose damage is harmless."""
    lines = []
    simulate(seed, record=tmp_path, listener=lambda at, text: lines.append(text))
    happened = Counter(map(int, re.findall(r"^n(\d+) (?:is killed|loses power)", "\n".join(lines), re.MULTILINE)))
    model = load_run(tmp_path)
    shown = Counter(id for id, each in model.timelines.items() for marker in each.markers if marker.kind == "killed")
    assert shown <= happened
    assert model.leader is not None


@pytest.mark.parametrize(
    ("commands", "expected"),
    [
        ("crash n2", "was killed; its log stays on disk"),
        ("empty n2", "is down: its disk was wiped"),
        ("damage n2 raft lost_file\ncrash n2", "was killed"),
    ],
)
def test_log_is_said_to_stay_only_on_an_intact_disk(tmp_path, commands, expected):
    run_transcript(f"cluster 3 leader=n1\n{commands}\n---\n", Scenario(tmp_path))
    assert [each.text for each in load_run(tmp_path).sentences if each.node == 2][-1] == expected
