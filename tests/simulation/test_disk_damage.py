"""Tests of simulated disk faults: each repair path, the limits on random faults, and the command line."""

import json
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from glassraft.raft.settings import Settings as RaftSettings
from glassraft.simulation import __main__ as command
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.coverage import COVERAGE_DESCRIPTIONS
from glassraft.simulation.faults.damage_kinds import CheckpointFromOutside, DamageFile, MoveRaftFile, RollBackDirectory
from glassraft.simulation.faults.fault_schedule import FaultSchedulePhase
from glassraft.simulation.faults.kinds import Fault
from glassraft.simulation.random_world import RandomWorld
from glassraft.simulation.scenario import Scenario, ScenarioError
from glassraft.simulation.settings import Settings
from glassraft.simulation.single_run import Result, draw_run_inputs, simulate
from glassraft.simulation.world.damageable_files import DAMAGE_TARGETS, DamageTarget
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS
from glassraft.simulation.world.world import make_node_in_memory
from glassraft.storage import raft_store

pytestmark = pytest.mark.thorough

IN_MEMORY, ON_FILES = 0, 99
COMPLETE_LOG = RaftSettings(heartbeat_s=0.1, election_shortest_s=0.3, election_longest_s=0.6)
SHORT_LOG = replace(COMPLETE_LOG, kept_entries=4, compact_entries=3)
LOCAL_REPAIRS_AND_WAITING = ("replay", "snapshot", "compact", "waiting")


def three_nodes(raft: RaftSettings = COMPLETE_LOG) -> Settings:
    return Settings(3, 0, raft, 0.0, (1,), 0.2, 0.0, 0.0, 5.0, 1)


def run_faults(*faults: Fault, seed: int = IN_MEMORY, raft: RaftSettings = COMPLETE_LOG) -> Result:
    result = simulate(seed, three_nodes(raft), schedule=(FaultSchedulePhase(3.5, faults),))
    assert result.failure is None
    return result


def repairs(result: Result) -> list[str]:
    return [stage for stage in LOCAL_REPAIRS_AND_WAITING for _ in range(result.coverage[f"repairs_{stage}"])]


@pytest.mark.sampled(3, others="lengthy")
@pytest.mark.parametrize("seed", [IN_MEMORY, ON_FILES])
@pytest.mark.parametrize(
    ("fault", "raft", "expected"),
    [
        (DamageFile(2.0, "n1", "queue", "rollback", delay_s=1.0), SHORT_LOG, "snapshot"),
        (DamageFile(2.0, "leader", "raft", "rollback", down_s=0.2, delay_s=0.5), COMPLETE_LOG, "waiting"),
        (DamageFile(2.0, "leader", "raft", "lost_side_files", down_s=0.2), COMPLETE_LOG, "waiting"),
        (DamageFile(2.0, "n1", "queue", "foreign_write"), SHORT_LOG, "snapshot"),
        (DamageFile(2.0, "n1", "queue", "vacuum", down_s=0.2), SHORT_LOG, "snapshot"),
    ],
)
def test_damaged_node_is_repaired(seed: int, fault: DamageFile, raft: RaftSettings, expected: str) -> None:
    result = run_faults(fault, seed=seed, raft=raft)
    assert repairs(result) == [expected]
    assert result.coverage["repairs_done"] == 1


@pytest.mark.lengthy
@pytest.mark.parametrize("seed", [IN_MEMORY, ON_FILES])
@pytest.mark.parametrize("target", DAMAGE_TARGETS)
def test_deleted_wal_is_noticed_and_needs_no_repair(seed: int, target: DamageTarget) -> None:
    result = run_faults(DamageFile(2.0, "leader", target, "lost_wal"), seed=seed)
    assert (result.coverage["damage_found_in_use"], repairs(result)) == (1, [])


@pytest.mark.parametrize("seed", [IN_MEMORY, ON_FILES])
@pytest.mark.parametrize(("away_s", "removals"), [(0.0, 0), (1.2, 1)])
def test_node_resumes_only_if_raft_file_is_back_before_it_requests_removal(
    seed: int, away_s: float, removals: int
) -> None:
    coverage = run_faults(MoveRaftFile(2.0, "n1", away_s), seed=seed).coverage
    assert (coverage["repairs_removed"], coverage["suspicions_dropped"]) == (removals, 1 - removals)


def test_foreign_checkpoints_cause_no_repair() -> None:
    ways = [(1.0, 0.0, False), (1.5, 0.1, False), (2.5, 0.1, True)]
    result = run_faults(*(CheckpointFromOutside(at, "n1", *way) for at, *way in ways), seed=ON_FILES, raft=SHORT_LOG)
    assert (result.coverage["foreign_checkpoints"], repairs(result)) == (3, [])


def test_real_store_that_trusts_file_without_side_files_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(raft_store, "describe_lost_writes", lambda *arguments: "")
    schedule = (FaultSchedulePhase(3.5, (DamageFile(2.0, "leader", "raft", "lost_side_files", down_s=0.2),)),)
    failure = simulate(ON_FILES, three_nodes(), schedule=schedule).failure
    assert "Persisted state is on disk" in str(failure)


def test_queue_is_replayed_if_log_is_complete() -> None:
    assert repairs(run_faults(DamageFile(2.0, "leader", "queue", "bit_flip"))) == ["replay"]


def test_rolled_back_follower_is_notified_and_rejoins() -> None:
    results = (run_faults(RollBackDirectory(2.0, name, 0.05)) for name in ("n1", "n2"))  # One is a follower.
    assert repairs(next(result for result in results if result.coverage["lost_entries_reported"])) == ["waiting"]


def test_random_faults_never_damage_two_of_three_nodes_at_once() -> None:
    result = run_faults(*(DamageFile(2.0, f"n{id}", "raft", "lost_file") for id in (1, 2)))
    assert result.coverage["damaged_raft_files"] == 1


@pytest.mark.lengthy
def test_every_property_holds_with_forced_disk_faults() -> None:
    coverage: Counter[str] = Counter()
    for seed in range(100, 106):
        plan = draw_run_inputs(seed, force_disk_faults=True)
        result = simulate(seed, plan.settings, schedule=plan.schedule)
        assert result.failure is None, f"seed {seed} fails {result.failure}"
        coverage.update(result.coverage)
    assert set(coverage) <= set(COVERAGE_DESCRIPTIONS)
    assert coverage["runs_with_damage"] >= 5


def test_some_seeds_have_disk_faults_without_being_forced() -> None:
    schedules = [draw_run_inputs(seed).schedule for seed in range(200)]
    count = sum(any(isinstance(fault, DamageFile) for phase in each for fault in phase.faults) for each in schedules)
    assert 25 <= count <= 70


def test_option_forces_disk_faults_on_one_seed(capsys: pytest.CaptureFixture[str]) -> None:
    assert command.main(["--seed", "100", "--disk-faults"]) == 0
    assert "has a disk fault" in capsys.readouterr().out


def test_repair_of_intact_node_is_a_violation() -> None:
    world = RandomWorld(0, three_nodes(), UNMUTATED_NODE_COMPONENTS, make_node_in_memory)
    with pytest.raises(PropertyViolation, match="Only a damaged node is repaired"):
        world.on_repair_stage(world.nodes[1], "waiting", "a false alarm")
    for node in world.nodes.values():
        node.close()


@pytest.fixture
def scenario(tmp_path: Path) -> Iterator[Scenario]:
    scenario = Scenario(tmp_path)
    yield scenario
    scenario.close()


def play(scenario: Scenario, *lines: str) -> None:
    for line in lines:
        scenario.run(line)


def stage(scenario: Scenario, id: int) -> str:
    return scenario.world.disk_damage.repair_stage(scenario.world.nodes[id])


def test_log_is_compacted_past_damaged_entry_that_is_applied(scenario: Scenario) -> None:
    play(scenario, "cluster 3 leader=n1", "propose n1 a", "run 0.3", "damage n2 raft bit_flip 2", "scrub n2")
    assert scenario.world.nodes[2].server.log.base.index == 2
    assert stage(scenario, 2) == ""


def test_damaged_node_waits_until_the_others_form_a_majority(scenario: Scenario, tmp_path: Path) -> None:
    play(scenario, "cluster 3 leader=n1", "crash n3", "damage n2 raft bit_flip vote", "scrub n2", "run 3")
    assert stage(scenario, 2) == "waiting"
    play(scenario, "restart n3", "run 3")
    assert stage(scenario, 2) == ""
    assert scenario.world.leaders[0].server.configuration.voters == (1, 2, 3)
    events = [json.loads(line) for line in (tmp_path / "node-2.jsonl").read_text().splitlines()]
    stages = list(dict.fromkeys(event["stage"] for event in events if "stage" in event))
    assert stages[:3] == ["waiting", "removed", "rejoining"]


def test_only_voter_stops_instead_of_rejoining(scenario: Scenario) -> None:
    play(scenario, "cluster 1 leader=n1", "damage n1 raft lost_file", "scrub n1")
    assert stage(scenario, 1) == "refused"


def test_removed_node_does_not_add_itself(scenario: Scenario) -> None:
    play(scenario, "cluster 3 leader=n1", "remove n1 n3", "damage n3 raft lost_file", "scrub n3", "run 1")
    assert stage(scenario, 3) == "refused"


def test_transcript_of_damage_to_real_files_is_reproducible() -> None:
    schedule = (FaultSchedulePhase(2.0, (DamageFile(1.0, "n1", "raft", "rollback", down_s=0.1, delay_s=0.5),)),)
    lines: list[str] = []
    simulate(ON_FILES, three_nodes(), schedule=schedule, listener=lambda at, text: lines.append(text))
    assert any("finds damage: node-2.raft.db is damaged" in line for line in lines)


def test_fourth_repair_is_refused(scenario: Scenario) -> None:
    play(scenario, "cluster 3 leader=n1", *3 * ("damage n2 queue lost_file", "scrub n2"))
    assert stage(scenario, 2) == ""
    play(scenario, "damage n2 queue lost_file", "scrub n2")
    assert stage(scenario, 2) == "refused"


def test_rejoining_nodes_with_partial_logs_do_not_elect_lagging_voter(scenario: Scenario) -> None:
    """Regression test: an old configuration listed both as voters, so n5 won without the committed jobs."""
    play(scenario, "cluster 5 leader=n1 batch=1", "damage n4 raft lost_file", "scrub n4", "run 2")
    saves = scenario.world.nodes[5].disk.last_index
    play(scenario, "cut n5", "propose n1 a b")
    for name in ("n2", "n3"):
        play(scenario, f"damage {name} raft lost_file", f"scrub {name}", f"remove n1 {name}", "run 0.05")
        play(scenario, f"crash {name} before save {saves + 1}", "run 0.6")
    play(scenario, "heal", "cut n1 n4 | n2 n3 n5", "restart n2 n3", "timeout n5")
    assert all(id in scenario.world.nodes[id].server.configuration.voters for id in (2, 3))
    assert scenario.world.nodes[5].server.role == "candidate"
    assert not [line for line in scenario.lines if line.startswith("BROKEN")]


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("damage n2 raft bit_flip 9", "has no entry 9"),
        ("damage n2 queue bit_flip 1", "has a place"),
        ("damage n2 log bit_flip", "choose from raft, queue"),
        ("damage n2 raft rollback", "`copy n2`"),
        ("restore n2", "`crash n2`"),
    ],
)
def test_invalid_damage_command_names_the_problem(scenario: Scenario, line: str, problem: str) -> None:
    play(scenario, "cluster 3 leader=n1")
    with pytest.raises(ScenarioError, match=problem):
        scenario.run(line)
