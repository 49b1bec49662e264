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
from glassraft.simulation import run
from glassraft.simulation.coverage import PROBES
from glassraft.simulation.faults.kinds import AddServer, Crash, MajorityDown, RemoveServer
from glassraft.simulation.faults.plan import FaultPhase
from glassraft.simulation.run import plan_run, simulate
from glassraft.simulation.scenario import Scenario
from glassraft.simulation.world.components import Components
from tests.support.scripts import ROOT

CHUNKS = 8
SEEDS = int(os.environ.get("GLASSRAFT_SEEDS", "40"))


@pytest.mark.parametrize("chunk", range(CHUNKS))
def test_every_property_holds(chunk: int) -> None:
    for seed in range(chunk, SEEDS, CHUNKS):
        result = simulate(seed)
        assert result.failure is None, f"seed {seed} fails {result.failure}"
        assert result.simulated_s >= 8.0


@pytest.mark.thorough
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
def test_every_property_holds_on_real_files(seed: int, seen: str) -> None:
    assert plan_run(seed).uses_files
    result = simulate(seed)
    assert result.failure is None, f"seed {seed} fails {result.failure}"
    assert result.coverage[seen]


def test_who_asks_for_votes_may_hear_in_the_same_turn_of_a_voter_s_removal() -> None:
    """Regression test: the simulator must drop a vote request to a voter that has just been removed."""
    assert simulate(7644005).failure is None


def test_a_job_that_is_read_by_many_submissions_at_once_is_checked_quickly() -> None:
    """Regression test: the checker tried every order of twelve identical reads and never finished."""
    assert simulate(7666350).failure is None


def test_what_seeds_pass_through_has_a_name() -> None:
    counts: Counter[str] = Counter()
    for seed in range(5):
        counts.update(simulate(seed).coverage)
    assert set(counts) <= set(PROBES)
    assert counts["elections"] > 5
    assert counts["operations"] > 5 * 40


def test_same_seed_same_run() -> None:
    first, second = simulate(3), simulate(3)
    assert (first.steps, first.simulated_s, first.coverage) == (second.steps, second.simulated_s, second.coverage)
    assert first.history == second.history


def record(seed: int, folder: Path, hash_seed: str) -> dict[str, bytes]:
    """Simulate a seed in a subprocess and return its event files, by name."""
    subprocess.run(
        [sys.executable, "-m", "glassraft.simulation", "--seed", str(seed), "--record", str(folder)],
        check=True,
        cwd=ROOT,
        env={**os.environ, "PYTHONHASHSEED": hash_seed},
        stdout=subprocess.DEVNULL,
    )
    return {path.name: path.read_bytes() for path in sorted(folder.iterdir())}


def test_event_files_are_the_same_to_the_byte(tmp_path: Path) -> None:
    first = record(5, tmp_path / "first", "1")
    second = record(5, tmp_path / "second", "2")
    settings = plan_run(5).settings
    assert len(first) == settings.nodes + settings.standby_hosts
    assert first == second


def test_a_seed_is_told_with_its_broken_rule(capsys: pytest.CaptureFixture[str]) -> None:
    assert program.main(["--seed", "2000", "--broken", "votes-twice"]) == 1
    assert "One vote a term" in capsys.readouterr().out


@pytest.mark.parametrize(
    "options", ["--shrink", "--record here", "--seed 1 --shrink --record here", "--seed 1 --broken all"]
)
def test_options_that_would_do_nothing_are_refused(options: str, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit):
        program.main(options.split())
    assert "--seed" in capsys.readouterr().err


def test_a_file_is_no_folder_to_record_in(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "file").write_text("mine")
    assert program.main(["--seed", "5", "--record", str(tmp_path / "file")]) == 2
    assert "no folder" in capsys.readouterr().err


def test_recording_changes_nothing(tmp_path: Path) -> None:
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


@pytest.mark.parametrize("rules", [NoLogCheckOnVotes(), PreviousEntryUnchecked()], ids=lambda r: type(r).__name__)
def test_a_broken_rule_is_seen_from_outside(rules: Rules) -> None:
    parts = Components(rules=rules, assertions=NoAssertions())
    failures = (simulate(seed, parts=parts).failure for seed in range(200))
    assert next(failure for failure in failures if failure is not None).from_outside


def test_a_cluster_without_a_majority_is_noticed_and_served_again() -> None:
    down = MajorityDown(0.5, 1.0)
    result = simulate(8, schedule=(FaultPhase(3.0, (down,)),))
    assert result.failure is None
    assert result.coverage["clusters_without_quorum"] == 1
    assert result.coverage["power_failures"] >= 2


def test_the_cluster_changes_its_members_and_the_leader_leaves() -> None:
    plans = ((seed, plan_run(seed).settings) for seed in range(100))
    seed = next(seed for seed, settings in plans if settings.standby_hosts and settings.raft.check_quorum)
    changes = (AddServer(1.5), RemoveServer(3.0, "leader"))
    result = simulate(seed, schedule=(FaultPhase(5.0, changes),))
    assert result.failure is None
    assert result.coverage["servers_added"] == 1
    assert result.coverage["leaders_removed"] == 1


def test_a_node_that_was_away_comes_back_by_a_snapshot() -> None:
    settings = plan_run(4).settings
    short_log = replace(settings.raft, kept_entries=4, kept_for_snapshot=30, compact_entries=3)
    away = Crash(1.0, "n2", 4.0, power=True)
    result = simulate(4, replace(settings, raft=short_log), schedule=(FaultPhase(5.0, (away,)),))
    assert result.failure is None
    assert result.coverage["strides_compacted"]
    assert result.coverage["snapshots_installed"] == 1


def test_a_schedule_without_faults_loses_nothing() -> None:
    result = simulate(9, schedule=(FaultPhase(2.0),))
    assert result.failure is None
    assert result.coverage["crashes"] == 0
    assert result.coverage["messages_lost"] == 0


def test_a_run_does_not_end_while_a_job_may_still_be_committed() -> None:
    """This holds even if the job's client has given up and no node has applied the entry."""
    scenario = Scenario()
    for line in ("cluster 3 leader=n1", "cut n1 | n2 n3", "propose n1 a"):
        scenario.run(line)
    world = scenario.world
    assert not world.queue_checks.unfinished_count
    assert not run._all_jobs_finished(world)
    for line in ("crash n1", "heal"):
        scenario.run(line)
    assert not run._all_jobs_finished(world)  # n1 may be elected again.
    scenario.run("timeout n2")  # n2 commits another entry at that index.
    assert run._all_jobs_finished(world)
    scenario.close()


def test_a_job_that_is_removed_in_the_last_moment_is_removed_everywhere_before_the_end() -> None:
    result = simulate(5014885)
    assert result.failure is None


def test_an_answer_to_a_leader_that_was_seen_to_end_meanwhile_binds_nobody() -> None:
    """Regression test: the checker counted this reply as contact with a live leader."""
    result = simulate(7100002)
    assert result.failure is None


def test_who_hears_a_leader_and_its_end_at_once_is_free() -> None:
    """Regression test: the checker learned of the leader's exit before the node had processed its last message."""
    result = simulate(5001247)
    assert result.failure is None


def test_who_stood_before_its_disk_was_emptied_may_vote_for_another_in_that_term() -> None:
    result = simulate(7201250)
    assert result.failure is None
    assert result.coverage["emptied_nodes_back"]
