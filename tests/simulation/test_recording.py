"""Tests that a simulation's event files match the schema and the nodes' state, and that its transcript is complete."""

from pathlib import Path

import pytest

from glassraft.events import Fold, read_all, validate_event
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.single_run import simulate
from glassraft.simulation.world.node import Node


@pytest.mark.sampled(2)
@pytest.mark.parametrize("seed", [5, 11])
def test_event_files_match_schema_and_replay_to_final_state(
    tmp_path: Path, seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    final_states: dict[int, tuple[int, int, int, str]] = {}

    def record_state(world: RandomWorld, node: Node) -> None:
        server = node.server
        final_states[node.id] = (server.current_term, server.commit_index, server.log.last_index, server.role)

    monkeypatch.setattr(RandomWorld, "on_raft_loop_finished", record_state)
    simulate(seed, record=tmp_path)
    fold = Fold()
    for event in read_all(tmp_path):
        assert validate_event(event) == []
        fold.apply(event)
    replayed = {id: (node.term, node.commit_index, node.last_index, node.role) for id, node in fold.nodes.items()}
    assert replayed == final_states


def test_transcript_lists_every_fault_and_election() -> None:
    lines: list[str] = []
    result = simulate(5, listener=lambda at, text: lines.append(text))
    assert sum(line.startswith("fault: ") for line in lines) == sum(len(phase.faults) for phase in result.schedule)
    assert sum(" becomes leader in term " in line for line in lines) == result.coverage["elections"]
