"""Tests of the repairs that a node makes when it opens damaged files."""

import errno
import itertools
import shutil
from contextlib import closing, suppress
from pathlib import Path

import pytest

from glassraft.raft.messages import LogPosition
from glassraft.raft.ready import HardState
from glassraft.storage import repair
from glassraft.storage.node_identity import DamagedRaftFile, DiskFailed
from glassraft.storage.queue_store import QueueStore
from glassraft.storage.raft_store import RaftStore
from glassraft.storage.repair import RepairRefused, list_damaged_copies, salvage_cluster, set_aside_files
from tests.storage.samples import IDENTITY, flip_bit_in_text, identity_with, read_files, restore_files, submit_entry

ENTRIES = [submit_entry(index, text=f"order-{index}.") for index in range(1, 10)]
ALONE = identity_with(members={1: "127.0.0.1:7401"})


def fill(node_dir, *, compacted, identity=IDENTITY):
    """Create a node that has voted, stored nine entries and applied six."""
    node_dir.create(identity)
    with closing(node_dir.open(identity)) as files:
        files.raft.save_hard_state_and_log(HardState(1, 1), None, ENTRIES)
        files.queue.apply_entries(ENTRIES[:6])
        if compacted:
            files.raft.compact(LogPosition(1, 2))


def reopen(node_dir, identity=IDENTITY):
    return closing(repair.open_and_repair(node_dir.raft, identity))


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("compacted", "kind"), [(False, "replay"), (True, "snapshot")])
@pytest.mark.parametrize("damage", ["flip", "lost"])
def test_damaged_queue_is_replaced_and_vote_and_log_remain(node_dir, compacted, kind, damage):
    fill(node_dir, compacted=compacted)
    flip_bit_in_text(node_dir.queue, b"order-3.") if damage == "flip" else node_dir.queue.unlink()
    damaged = read_files(node_dir.raft.parent).get(node_dir.queue.name)
    with reopen(node_dir) as files:
        [made] = files.repairs
        assert (made.kind, files.needs_snapshot, files.queue.machine.applied_index) == (kind, compacted, 0)
        assert (files.raft.hard_state, files.log.last_index) == (HardState(1, 1), 9)
        assert files.suspect_queue == (node_dir.queue if compacted else None)
    assert read_files(node_dir.queue.parent if compacted else made.kept_in).get(node_dir.queue.name) == damaged
    with reopen(node_dir) as files:
        assert (len(files.repairs), files.needs_snapshot) == (compacted, compacted)
    assert len(list_damaged_copies(node_dir.raft)) == (not compacted)


def test_suspect_queue_is_used_again_once_it_is_intact(node_dir):
    fill(node_dir, compacted=True)
    intact = node_dir.queue.read_bytes()
    flip_bit_in_text(node_dir.queue, b"order-3.")
    with reopen(node_dir) as files:
        assert files.needs_snapshot
    node_dir.queue.write_bytes(intact)
    with reopen(node_dir) as files:
        assert (files.repairs, files.queue.machine.applied_index) == ((), 6)
    assert list(node_dir.queue.parent.glob("*.queue.*db")) == [node_dir.queue]


@pytest.mark.parametrize("identity", [IDENTITY, ALONE], ids=["cluster", "single node"])
def test_damaged_entry_that_was_applied_is_compacted_away(node_dir, identity):
    fill(node_dir, compacted=False, identity=identity)
    flip_bit_in_text(node_dir.raft, b"order-6.")
    with reopen(node_dir, identity) as files:
        [made] = files.repairs
        assert (made.kind, files.log.base, files.raft.read_entries(1, 9)) == ("compact", (1, 6), ENTRIES[6:])
    assert b"order-6/" in (made.kept_in / node_dir.raft.name).read_bytes()


@pytest.mark.parametrize("damaged", [[("raft", 7)], [("raft", 3), ("raft", 9)], [("raft", 3), ("queue", 3)]], ids=str)
def test_entry_without_intact_applied_copy_needs_rejoin(node_dir, damaged):
    fill(node_dir, compacted=False)
    for file, index in damaged:
        flip_bit_in_text(getattr(node_dir, file), f"order-{index}.".encode())
    before = node_dir.raft.read_bytes()
    with pytest.raises(DamagedRaftFile, match="log entry"):
        reopen(node_dir)
    assert (node_dir.raft.read_bytes(), list_damaged_copies(node_dir.raft)) == (before, [])


@pytest.mark.parametrize(("file", "text"), [("raft", b"order-8."), ("queue", b"order-3.")])
def test_single_node_stops_and_keeps_its_files(node_dir, file, text):
    fill(node_dir, compacted=True, identity=ALONE)
    flip_bit_in_text(getattr(node_dir, file), text)
    with pytest.raises(RepairRefused, match="no other node has a copy"):
        reopen(node_dir, ALONE)
    assert node_dir.raft.exists()
    assert node_dir.queue.exists()


def test_fourth_repair_within_a_day_is_refused(node_dir, monkeypatch):
    fill(node_dir, compacted=False)
    for _ in range(3):
        node_dir.queue.unlink()
        with reopen(node_dir) as files:
            assert files.repairs
    node_dir.queue.unlink()
    with pytest.raises(RepairRefused, match="after 3 repairs within a day: the disk keeps failing"):
        reopen(node_dir)
    monkeypatch.setattr(repair, "DAY_S", 0)
    with reopen(node_dir):
        assert len(list_damaged_copies(node_dir.raft)) == 4


@pytest.mark.parametrize(
    ("file", "compacted", "owner", "step"),
    [("queue", False, QueueStore, "create"), ("raft", False, RaftStore, "compact")],
)
def test_repair_that_fails_on_full_disk_counts_once(node_dir, monkeypatch, file, compacted, owner, step):
    def fail(*arguments):
        raise DiskFailed("the disk is full")

    fill(node_dir, compacted=compacted)
    path = getattr(node_dir, file)
    flip_bit_in_text(path, b"order-3.")
    with monkeypatch.context() as patched:
        patched.setattr(owner, step, fail)
        for _ in range(repair.MAX_REPAIRS_PER_DAY + 1):  # A service manager restarts the node again and again.
            with pytest.raises(DiskFailed):
                reopen(node_dir)
    with reopen(node_dir):
        [kept_in] = list_damaged_copies(node_dir.raft)
    assert b"order-3/" in (kept_in / path.name).read_bytes()


def test_copy_that_fills_disk_is_deleted(node_dir, monkeypatch):
    def copy_until_full(path, target):
        target.write_bytes(b"part")
        raise OSError(errno.ENOSPC, "No space left on device")

    fill(node_dir, compacted=False)
    flip_bit_in_text(node_dir.raft, b"order-3.")
    monkeypatch.setattr(shutil, "copyfile", copy_until_full)
    with pytest.raises(DiskFailed, match="No space left"):
        reopen(node_dir)
    assert list(node_dir.raft.parent.glob("damaged/*/*")) == []


@pytest.mark.thorough
@pytest.mark.parametrize(("file", "compacted"), [("queue", False), ("raft", False)])
def test_local_repair_can_be_killed_at_any_step(node_dir, monkeypatch, file, compacted):
    fill(node_dir, compacted=compacted)
    path, directory = getattr(node_dir, file), node_dir.raft.parent
    flip_bit_in_text(path, b"order-3.")
    files = read_files(directory)
    for steps in itertools.count():
        restore_files(directory, files)
        shutil.rmtree(directory / "damaged", ignore_errors=True)
        calls = itertools.count()

        def run_or_die(function, calls=calls, steps=steps):
            def step(*arguments):
                if next(calls) == steps:
                    raise KeyboardInterrupt
                return function(*arguments)

            return step

        with monkeypatch.context() as patched, suppress(KeyboardInterrupt):
            for owner, name in ((Path, "replace"), (Path, "rename"), (shutil, "copyfile"), (repair, "sync_directory")):
                patched.setattr(owner, name, run_or_die(getattr(owner, name)))
            with reopen(node_dir):
                break
        with reopen(node_dir) as opened:
            assert (opened.raft.hard_state, opened.log.last_index) == (HardState(1, 1), 9)
        [kept_in] = list_damaged_copies(node_dir.raft)
        assert b"order-3/" in (kept_in / path.name).read_bytes()
    assert steps > 3


def test_setting_files_aside_can_be_killed_at_any_step(node_dir, monkeypatch):
    fill(node_dir, compacted=False)
    directory, replace = node_dir.raft.parent, Path.replace
    files = read_files(directory)
    for steps in range(len(files)):
        restore_files(directory, files)
        calls = itertools.count()

        def replace_or_die(path, target, calls=calls, steps=steps):
            if next(calls) == steps:
                raise KeyboardInterrupt
            return replace(path, target)

        with monkeypatch.context() as patched:
            patched.setattr(Path, "replace", replace_or_die)
            with pytest.raises(KeyboardInterrupt):
                set_aside_files(node_dir.raft)
        kept_in = set_aside_files(node_dir.raft)
        assert (read_files(kept_in), read_files(directory)) == (files, {})
        assert set_aside_files(node_dir.raft) == kept_in
        assert len(list_damaged_copies(node_dir.raft)) == steps + 1


@pytest.mark.parametrize("text", [b"c0ffee", b"7402", b"SQLite format 3"])
@pytest.mark.parametrize("file", ["raft", "queue"])
def test_cluster_is_salvaged_from_intact_file(node_dir, file, text):
    fill(node_dir, compacted=False)
    flip_bit_in_text(getattr(node_dir, file), text)
    assert salvage_cluster(node_dir.raft) == ("c0ffee", {id: ("127.0.0.1", 7400 + id) for id in (1, 2, 3)}, (1, 2, 3))
