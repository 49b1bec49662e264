"""Power-loss tests on recorded clusters: nodes keep their guarantees, and a missing sync is detected."""

import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.power_loss import guarantee_log, trials
from glassraft.evaluation.power_loss.disk_model import NODE_DIRECTORY, CreateFile, Sync
from glassraft.evaluation.power_loss.strace import Recording
from glassraft.evaluation.power_loss.trials import Recordings
from glassraft.simulation.world import sqlite_disks
from glassraft.storage import queue_store, raft_store


def may_trace() -> bool:
    """Return True if strace works. Some containers have it installed but forbid tracing."""
    strace = shutil.which("strace")
    return strace is not None and not subprocess.run([strace, "true"], capture_output=True).returncode


pytestmark = pytest.mark.skipif(not may_trace(), reason="needs strace, and the right to trace")


@pytest.fixture(scope="module")
def folder() -> Iterator[Path]:
    """A working directory, on an in-memory file system if there is one."""
    made = sqlite_disks.create_run_directory()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(raft_store, "CHECKPOINT_PAGES", guarantee_log.CHECKPOINT_PAGES)
        patch.setattr(queue_store, "CHECKPOINT_PAGES", guarantee_log.CHECKPOINT_PAGES)
        yield made
    sqlite_disks.remove_run_directory(made)


@pytest.fixture(scope="module")
def cluster(folder: Path) -> Recordings:
    """Recordings of a short run of a simulated cluster."""
    return trials.record_cluster(folder / "cluster", 1, 0.6)


def test_nodes_go_on_as_promised_wherever_the_power_fails(cluster: Recordings, folder: Path) -> None:
    tried = list(trials.run_trials(cluster, folder / "left", Random(1), 0.04))
    assert len(tried) > 100
    assert [str(trial) for trial in tried if trial.violation] == []


def without_syncs(recording: Recording, ending: str) -> Recording:
    """Drop the syncs of the files that were created with the suffix `ending`, or of the directory if it is empty."""
    lost = {
        step.operation.file
        for step in recording.steps
        if isinstance(step.operation, CreateFile) and ending and step.operation.name.endswith(ending)
    } or {NODE_DIRECTORY}
    steps = [step for step in recording.steps if not (isinstance(step.operation, Sync) and step.operation.file in lost)]
    return replace(recording, steps=steps)


@pytest.mark.parametrize(
    ("ending", "seen"),
    [
        ("raft.db-wal", "promised was"),
        pytest.param("queue.db-wal", "it is an older copy", marks=pytest.mark.thorough),
        pytest.param("raft.db.new", "does not start", marks=pytest.mark.thorough),
        pytest.param("", "is not there", marks=pytest.mark.thorough),
    ],
)
def test_a_missing_sync_is_noticed(cluster: Recordings, folder: Path, ending: str, seen: str) -> None:
    broken = {name: without_syncs(recording, ending) for name, recording in cluster.items()}
    tried = trials.run_trials(broken, folder / "left", Random(1), 0.2)
    assert any(seen in trial.violation for trial in tried)


@pytest.mark.lengthy
def test_what_a_node_finds_after_a_kill_is_there_after_a_power_failure(cluster: Recordings, folder: Path) -> None:
    """A killed process may leave unsynced writes, and the next process relies on them."""
    lives = trials.record_restarts(folder / "lives", cluster, Random(1))
    again = {name: life for name, life in lives.items() if name.startswith("starts again")}
    assert len(again) > 2
    for name, life in again.items():
        tried = trials.run_trials({name: life}, folder / "left", Random(1), 2.0)
        assert [str(trial) for trial in tried if trial.violation] == []


@pytest.mark.lengthy
def test_jobs_that_a_real_node_acknowledged_are_there_and_a_missing_sync_loses_them(folder: Path) -> None:
    node = trials.record_node(folder / "node")
    assert not [str(trial) for trial in trials.run_trials(node, folder / "left", Random(1), 0.5) if trial.violation]
    broken = {"n1": without_syncs(node["n1"], "raft.db-wal")}
    tried = trials.run_trials(broken, folder / "left", Random(1))
    assert any("acknowledged jobs are lost" in trial.violation for trial in tried)


@pytest.mark.lengthy
def test_the_command_records_a_run_and_tries_it(capsys: pytest.CaptureFixture[str]) -> None:
    """The run includes restarts after a power loss, forced recovery and a restore from a backup."""
    assert main(["power-loss", "--runs", "1", "--seconds", "0.1", "--ways", "0.05"]) == 0
    assert "power failures: each node went on as promised" in capsys.readouterr().out
