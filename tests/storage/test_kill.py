"""Tests that kill a writing process: every completed save survives, and the queue stays consistent with the log."""

import signal
import subprocess
import sys
from itertools import pairwise
from pathlib import Path
from random import Random

import pytest

from glassraft.raft.messages import EMPTY_LOG_POSITION, LogPosition
from glassraft.storage.node_files import NodeFiles
from glassraft.storage.queue_store import QueueStore
from tests.storage.conftest import NodeDirectory
from tests.storage.install_loop import STEPS
from tests.storage.samples import identity_with
from tests.support.scripts import ROOT

MAX_SAVES = 60


def lines_until_killed(module: str, directory: Path, seed: str, kill_after: int) -> list[str]:
    """Run a module, kill it once it has printed `kill_after` lines, and return all the lines that it printed."""
    command = [sys.executable, "-m", f"tests.storage.{module}", str(directory), seed]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == "ready\n"
        lines = [process.stdout.readline() for _ in range(kill_after)]
        process.kill()
        lines += [line for line in process.stdout if line.endswith("\n")]
    assert len(lines) >= kill_after
    return lines


def saves_until_killed(directory: Path, seed: str, kill_after: int) -> list[tuple[int, int, int]]:
    """Return (term, vote, last index) for each save that completed before the process was killed."""
    saves = [tuple(map(int, line.split())) for line in lines_until_killed("save_loop", directory, seed, kill_after)]
    return [(term, vote, last) for term, vote, last in saves]


@pytest.mark.lengthy
@pytest.mark.parametrize("seed", ["a", "b", "c"])
def test_completed_saves_survive_kill(new_node: NodeDirectory, tmp_path: Path, seed: str) -> None:
    random = Random(seed)
    for incarnation in range(3):
        term, vote, last = saves_until_killed(tmp_path, f"{seed} {incarnation}", random.randrange(1, MAX_SAVES))[-1]
        files = new_node.open()
        hard_state, log = files.raft.hard_state, files.log
        if (hard_state.term, hard_state.voted_for or 0, log.last_index) != (term, vote, last):
            # The next save reached the disk, but the process had not printed it yet.
            assert hard_state.term >= term
            assert log.last.term == hard_state.term
        else:
            assert log.last == LogPosition(term, last)
        assert_log_is_intact(files.raft.read_entries(1, log.last_index), log.last)
        machine = files.queue.machine
        assert log.has_matching_entry(LogPosition(machine.applied_term, machine.applied_index))
        files.queue.apply_entries(files.raft.read_entries(machine.applied_index + 1, log.last_index))
        files.queue.connection.rollback()
        new_node.close()


def assert_log_is_intact(entries: list, end: LogPosition) -> None:  # type: ignore[type-arg]
    """Assert that indexes are contiguous, that terms never decrease and that the last entry is at `end`."""
    assert [entry.index for entry in entries] == list(range(1, len(entries) + 1))
    assert all(before.term <= after.term for before, after in pairwise(entries))
    last = entries[-1] if entries else None
    assert end == (LogPosition(last.term, last.index) if last else EMPTY_LOG_POSITION)


def assert_snapshot_installed(files: NodeFiles, directory: Path, expected: int) -> None:
    """Assert that the node has exactly the snapshot that ends at index `expected`, and no leftover files."""
    assert files.log.base.index == expected
    assert files.queue.machine.applied_index == expected, "the queue is what the raft file says"
    assert files.queue.connection.execute("PRAGMA integrity_check").fetchone() == ("ok",)
    assert files.queue.connection.execute("SELECT count(*) FROM jobs").fetchone() == (expected,)
    names = {path.name for path in directory.glob("node-1.*.db")}
    assert names == {"node-1.raft.db", files.raft.queue_file}, "what the kill left is removed"


@pytest.mark.thorough
@pytest.mark.skipif(sys.platform == "win32", reason="there is no SIGKILL")
@pytest.mark.parametrize("step", STEPS)
def test_installation_is_atomic_if_killed_after_any_step(new_node: NodeDirectory, tmp_path: Path, step: str) -> None:
    """A second connection keeps the old queue file open."""
    QueueStore.create(tmp_path / "node-2.queue.db", identity_with(node_id=2))
    command = [sys.executable, "-m", "tests.storage.install_loop", str(tmp_path), "seed", step]
    killed = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False)
    assert killed.returncode == -signal.SIGKILL
    started = [int(line.split()[1]) for line in killed.stdout.splitlines() if line.startswith("begins")]
    assert len(started) == 2
    is_done = STEPS.index(step) > STEPS.index("committing")
    assert_snapshot_installed(new_node.open(), tmp_path, started[1] if is_done else started[0])


@pytest.mark.thorough
@pytest.mark.parametrize("seed", ["a", "b"])
def test_installation_is_atomic_if_killed_at_random_time(new_node: NodeDirectory, tmp_path: Path, seed: str) -> None:
    """The kill may come at any time, not only between two steps."""
    QueueStore.create(tmp_path / "node-2.queue.db", identity_with(node_id=2))
    random = Random(seed)
    before = 0
    for incarnation in range(2):
        lines = lines_until_killed("install_loop", tmp_path, f"{seed} {incarnation}", random.randrange(1, 9))
        installed = [int(line.split()[1]) for line in lines if line.startswith("has")]
        started = int(lines[-1].split()[1])
        files = new_node.open()
        assert files.log.base.index in {started, installed[-1] if installed else before}
        before = files.log.base.index
        assert_snapshot_installed(files, tmp_path, before)
        new_node.close()
