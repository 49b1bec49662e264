"""Power-loss tests on recorded clusters: nodes keep their guarantees, and a missing sync is detected."""

import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

from glassraft.evaluation.__main__ import main
from glassraft.evaluation.power_loss import expected_state, trials
from glassraft.evaluation.power_loss.disk_model import NODE_DIR_INODE, CreateFile, Fsync
from glassraft.evaluation.power_loss.strace import DiskRecording
from glassraft.evaluation.power_loss.trials import RecordingsByNode
from glassraft.simulation.world import sqlite_disks
from glassraft.storage import queue_store, raft_store


def can_use_strace() -> bool:
    """Return True if strace works. Some containers have it installed but forbid tracing."""
    strace = shutil.which("strace")
    return strace is not None and not subprocess.run([strace, "true"], capture_output=True).returncode


pytestmark = pytest.mark.skipif(not can_use_strace(), reason="needs strace, and the right to trace")


@pytest.fixture(scope="module")
def work_dir() -> Iterator[Path]:
    """A working directory, on an in-memory file system if there is one."""
    directory = sqlite_disks.create_run_directory()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(raft_store, "WAL_CHECKPOINT_THRESHOLD_PAGES", expected_state.WAL_CHECKPOINT_PAGES)
        patch.setattr(queue_store, "CHECKPOINT_PAGES", expected_state.WAL_CHECKPOINT_PAGES)
        yield directory
    sqlite_disks.remove_run_directory(directory)


@pytest.fixture(scope="module")
def recordings(work_dir: Path) -> RecordingsByNode:
    """Recordings of a short run of a simulated cluster."""
    return trials.record_simulated_cluster_io(work_dir / "cluster", 1, 0.6)


@pytest.mark.lengthy
def test_nodes_keep_guarantees_after_power_loss_at_any_step(recordings: RecordingsByNode, work_dir: Path) -> None:
    results = list(trials.run_trials(recordings, work_dir / "left", Random(1), 0.04))
    assert len(results) > 100
    assert [str(trial) for trial in results if trial.violation] == []


def without_syncs(recording: DiskRecording, ending: str) -> DiskRecording:
    """Drop the syncs of the files that were created with the suffix `ending`, or of the directory if it is empty."""
    lost = {
        step.operation.file
        for step in recording.steps
        if isinstance(step.operation, CreateFile) and ending and step.operation.name.endswith(ending)
    } or {NODE_DIR_INODE}
    steps = [
        step for step in recording.steps if not (isinstance(step.operation, Fsync) and step.operation.file in lost)
    ]
    return replace(recording, steps=steps)


@pytest.mark.lengthy
@pytest.mark.parametrize(
    ("ending", "seen"),
    [
        ("raft.db-wal", "expected the synced state"),
        ("queue.db-wal", "is an older copy: it has applied"),
        ("raft.db.new", "does not start"),
        ("", "does not exist"),
    ],
)
def test_missing_sync_is_detected(recordings: RecordingsByNode, work_dir: Path, ending: str, seen: str) -> None:
    broken = {name: without_syncs(recording, ending) for name, recording in recordings.items()}
    results = trials.run_trials(broken, work_dir / "left", Random(1), 0.2)
    assert any(seen in trial.violation for trial in results)


@pytest.mark.lengthy
def test_state_recovered_after_kill_survives_power_loss(recordings: RecordingsByNode, work_dir: Path) -> None:
    """A killed process may leave unsynced writes, and the next process relies on them."""
    incarnations = trials.record_node_restart_io(work_dir / "lives", recordings, Random(1))
    restarts = {name: recording for name, recording in incarnations.items() if name.startswith("starts again")}
    assert len(restarts) > 2
    for name, recording in restarts.items():
        results = trials.run_trials({name: recording}, work_dir / "left", Random(1), 2.0)
        assert [str(trial) for trial in results if trial.violation] == []


@pytest.mark.lengthy
def test_real_node_loses_acknowledged_jobs_only_without_wal_sync(work_dir: Path) -> None:
    node = trials.record_real_node_io(work_dir / "node")
    assert not [str(trial) for trial in trials.run_trials(node, work_dir / "left", Random(1), 0.5) if trial.violation]
    broken = {"n1": without_syncs(node["n1"], "raft.db-wal")}
    results = trials.run_trials(broken, work_dir / "left", Random(1))
    assert any("acknowledged jobs are lost" in trial.violation for trial in results)


@pytest.mark.lengthy
def test_power_loss_command_records_and_checks_run(capsys: pytest.CaptureFixture[str]) -> None:
    """The run includes restarts after a power loss, forced recovery and a restore from a backup."""
    assert main(["power-loss", "--runs", "1", "--seconds", "0.1", "--ways", "0.05"]) == 0
    assert "power failures: every node recovered correctly" in capsys.readouterr().out
