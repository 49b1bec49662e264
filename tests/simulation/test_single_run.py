"""Tests of whole simulation runs: all properties hold, runs are deterministic, and broken rules are detected."""

import os
import subprocess
import sys
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

from glassraft.raft.assertions import NoAssertions
from glassraft.raft.log import Log
from glassraft.raft.messages import LogPosition
from glassraft.raft.rules import Rules
from glassraft.simulation import __main__ as program
from glassraft.simulation import single_run
from glassraft.simulation.coverage import COVERAGE_DESCRIPTIONS
from glassraft.simulation.faults.fault_schedule import FaultSchedulePhase
from glassraft.simulation.faults.kinds import (
    AddServer,
    CrashNode,
    CutPowerToMajority,
    MakeNetworkUnreliable,
    RemoveServer,
)
from glassraft.simulation.scenario import Scenario
from glassraft.simulation.single_run import draw_run_inputs, simulate
from glassraft.simulation.world.network import NetworkConditions
from glassraft.simulation.world.swappable_node_classes import NodeComponents
from tests.support.scripts import ROOT

pytestmark = pytest.mark.thorough

FIRST_SEED = 20
"""tests/raft/test_trace_events.py checks every property on the seeds below this one."""
SEEDS = int(os.environ.get("GLASSRAFT_SEEDS", "20"))
SEEDS_PER_CASE = 5


@pytest.mark.lengthy
@pytest.mark.parametrize("first", range(FIRST_SEED, FIRST_SEED + SEEDS, SEEDS_PER_CASE))
def test_every_property_holds_and_coverage_reports_only_known_probes(first: int) -> None:
    counts: Counter[str] = Counter()
    for seed in range(first, first + SEEDS_PER_CASE):
        result = simulate(seed)
        assert result.failure is None, f"seed {seed} fails {result.failure}"
        assert result.simulated_s >= 8.0
        counts.update(result.coverage)
    assert set(counts) <= set(COVERAGE_DESCRIPTIONS)
    assert counts["elections"] > SEEDS_PER_CASE
    assert counts["operations"] > SEEDS_PER_CASE * 40


@pytest.mark.parametrize(
    ("seed", "seen"),
    [
        (99, "crashes"),
        (299, "strides_compacted"),
        (399, "power_failures"),
        (1099, "snapshots_installed"),
        (1199, "snapshots_installed"),
    ],
)
def test_every_property_holds_on_sqlite_files(seed: int, seen: str) -> None:
    assert draw_run_inputs(seed).uses_files
    result = simulate(seed)
    assert result.failure is None, f"seed {seed} fails {result.failure}"
    assert result.coverage[seen]


@pytest.mark.lengthy
def test_pipelined_batches_are_reordered_duplicated_and_lost() -> None:
    settings = draw_run_inputs(17).settings
    raft = replace(settings.raft, pipeline_batches=8, pipeline_bytes=32 * 1024, slow_link_s=0.008)
    settings = replace(settings, raft=raft, nodes=5, client_interval_s=0.05, client_concurrency=(3,))
    faults = (MakeNetworkUnreliable(1.0, 5.0, NetworkConditions(loss_rate=0.05, duplicate_rate=0.2)),)
    result = simulate(17, settings, schedule=(FaultSchedulePhase(6.0, faults),))
    assert result.failure is None
    assert all(result.coverage[f"pipelined_batches_{fate}"] for fate in ("rejected", "doubled", "lost"))


@pytest.fixture
def without_prefetch(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep the workload of a regression seed whose workers would otherwise prefetch."""
    monkeypatch.setattr(single_run, "PREFETCH_PROBABILITY", 0.0)


@pytest.fixture
def without_disk_faults(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep the schedule of a regression seed that would otherwise draw disk faults."""
    monkeypatch.setattr(single_run, "DISK_FAULTS_PROBABILITY", 0.0)


@pytest.mark.usefixtures("without_disk_faults")
@pytest.mark.usefixtures("without_prefetch")
def test_candidate_may_learn_of_voter_removal_in_iteration_that_requests_votes() -> None:
    """Regression test: the simulator must drop a vote request to a voter that has just been removed."""
    assert simulate(7644005).failure is None


@pytest.mark.lengthy
@pytest.mark.usefixtures("without_prefetch")
def test_history_with_many_identical_concurrent_reads_is_checked_quickly() -> None:
    """Regression test: the checker tried every order of twelve identical reads and never finished."""
    assert simulate(7666350).failure is None


def test_same_seed_gives_same_run() -> None:
    first, second = simulate(3), simulate(3)
    assert (first.steps, first.simulated_s, first.coverage) == (second.steps, second.simulated_s, second.coverage)
    assert first.history == second.history


def record_in_subprocess(seed: int, directory: Path, hash_seed: str) -> dict[str, bytes]:
    """Simulate a seed in a subprocess and return its event files, by name."""
    subprocess.run(
        [sys.executable, "-m", "glassraft.simulation", "--seed", str(seed), "--record", str(directory)],
        check=True,
        cwd=ROOT,
        env={**os.environ, "PYTHONHASHSEED": hash_seed},
        stdout=subprocess.DEVNULL,
    )
    return {path.name: path.read_bytes() for path in sorted(directory.iterdir())}


@pytest.mark.lengthy
def test_event_files_are_byte_identical_across_hash_seeds(tmp_path: Path) -> None:
    first = record_in_subprocess(5, tmp_path / "first", "1")
    second = record_in_subprocess(5, tmp_path / "second", "2")
    settings = draw_run_inputs(5).settings
    assert len(first) == settings.nodes + settings.standby_hosts
    assert first == second


def test_seed_with_broken_rule_reports_violated_property(capsys: pytest.CaptureFixture[str]) -> None:
    assert program.main(["--seed", "2000", "--broken", "votes-twice"]) == 1
    assert "One vote per term" in capsys.readouterr().out


@pytest.mark.parametrize(
    "options", ["--shrink", "--record here", "--seed 1 --shrink --record here", "--seed 1 --broken all"]
)
def test_ineffective_option_combinations_are_rejected(options: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        program.main(options.split())
    assert "--seed" in capsys.readouterr().err


def test_recording_into_regular_file_is_rejected(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "file").write_text("mine")
    assert program.main(["--seed", "5", "--record", str(tmp_path / "file")]) == 2
    assert "not a writable directory" in capsys.readouterr().err


@pytest.mark.lengthy
def test_recording_does_not_change_run(tmp_path: Path) -> None:
    silent, recorded = simulate(6), simulate(6, record=tmp_path)
    assert (silent.steps, silent.history) == (recorded.steps, recorded.history)


class NoLogCheckOnVotes(Rules):
    """Grants votes without checking that the candidate's log is up to date."""

    def candidate_log_is_up_to_date(self, last: LogPosition, candidate: LogPosition) -> bool:
        return True


class PreviousEntryUnchecked(Rules):
    """Accepts entries without checking the term of the previous entry."""

    def log_holds_previous_entry(self, log: Log, prev_log: LogPosition) -> bool:
        return prev_log.index <= log.last_index


@pytest.mark.parametrize(("rules", "first_seed"), [(NoLogCheckOnVotes, 21), (PreviousEntryUnchecked, 0)])
def test_broken_rule_is_caught_by_external_check(rules: type[Rules], first_seed: int) -> None:
    """The first seed once caught the rule. It only saves time."""
    components = NodeComponents(rules=rules(), assertions=NoAssertions())
    failures = (simulate(seed, parts=components).failure for seed in range(first_seed, first_seed + 200))
    assert next(failure for failure in failures if failure is not None).from_outside


def test_cluster_recovers_after_losing_majority() -> None:
    down = CutPowerToMajority(0.5, 1.0)
    result = simulate(8, schedule=(FaultSchedulePhase(3.0, (down,)),))
    assert result.failure is None
    assert result.coverage["clusters_without_quorum"] == 1
    assert result.coverage["power_failures"] >= 2


def test_run_adds_server_and_removes_leader() -> None:
    plans = ((seed, draw_run_inputs(seed).settings) for seed in range(100))
    seed = next(seed for seed, settings in plans if settings.standby_hosts and settings.raft.check_quorum)
    changes = (AddServer(1.5), RemoveServer(3.0, "leader"))
    result = simulate(seed, schedule=(FaultSchedulePhase(5.0, changes),))
    assert result.failure is None
    assert result.coverage["servers_added"] == 1
    assert result.coverage["leaders_removed"] == 1


def test_node_catches_up_by_snapshot_after_long_downtime() -> None:
    settings = draw_run_inputs(4).settings
    short_log = replace(settings.raft, kept_entries=4, kept_for_snapshot=30, compact_entries=3)
    crash = CrashNode(1.0, "n2", 4.0, power=True)
    result = simulate(4, replace(settings, raft=short_log), schedule=(FaultSchedulePhase(5.0, (crash,)),))
    assert result.failure is None
    assert result.coverage["strides_compacted"]
    assert result.coverage["snapshots_installed"] == 1


def test_run_without_faults_has_no_crashes_or_lost_messages() -> None:
    result = simulate(9, schedule=(FaultSchedulePhase(2.0),))
    assert result.failure is None
    assert result.coverage["crashes"] == 0
    assert result.coverage["messages_lost"] == 0


def test_run_does_not_end_while_job_may_still_be_committed() -> None:
    """This holds even if the job's client has given up and no node has applied the entry."""
    scenario = Scenario()
    for line in ("cluster 3 leader=n1", "cut n1 | n2 n3", "propose n1 a"):
        scenario.run(line)
    world = scenario.world
    assert not world.queue_checks.unfinished_count
    assert single_run._has_uncommitted_entries(world)
    for line in ("crash n1", "heal"):
        scenario.run(line)
    assert single_run._has_uncommitted_entries(world)  # n1 may be elected again.
    scenario.run("timeout n2")  # n2 commits another entry at that index.
    assert not single_run._has_uncommitted_entries(world)
    scenario.close()


@pytest.mark.usefixtures("without_prefetch")
def test_job_pruned_during_last_read_is_removed_on_all_nodes_before_final_check() -> None:
    result = simulate(5014885)
    assert result.failure is None


@pytest.mark.usefixtures("without_disk_faults")
@pytest.mark.usefixtures("without_prefetch")
def test_reply_to_leader_known_to_have_exited_does_not_forbid_voting() -> None:
    """Regression test: the checker counted this reply as contact with a live leader."""
    result = simulate(7100002)
    assert result.failure is None


@pytest.mark.usefixtures("without_prefetch")
def test_node_may_vote_if_leader_message_and_leader_exit_arrive_together() -> None:
    """Regression test: the checker learned of the leader's exit before the node had processed its last message."""
    result = simulate(5001247)
    assert result.failure is None


@pytest.mark.lengthy
@pytest.mark.usefixtures("without_prefetch")
def test_former_candidate_with_wiped_disk_may_vote_for_another_in_same_term() -> None:
    result = simulate(7201250)
    assert result.failure is None
    assert result.coverage["emptied_nodes_back"]
