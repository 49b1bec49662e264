"""Tests of what a node concludes if files are missing, or if another program has used them."""

import os
import sqlite3
import sys
from contextlib import closing
from itertools import combinations

import pytest

from glassraft.raft.configuration import Configuration, encode_configuration
from glassraft.raft.messages import Entry, LogPosition
from glassraft.raft.ready import HardState
from glassraft.storage import node_identity, page_checksums, queue_store, repair, sqlite_pages
from glassraft.storage.node_files import open_files
from glassraft.storage.node_identity import DamagedQueueFile, DamagedRaftFile
from glassraft.storage.page_checksums import PageChecksums
from glassraft.storage.sqlite_pages import wal_path
from glassraft.storage.transaction_count import count_file_path
from tests.storage.samples import IDENTITY, identity_with, read_files, restore_files, submit_entries

deletes_open_file = pytest.mark.skipif(sys.platform == "win32", reason="an open file cannot be deleted")

MAINTENANCE = ["VACUUM", "ANALYZE", "PRAGMA journal_mode = DELETE"]
FOREIGN_WRITE = "UPDATE jobs SET priority = 9"


def write(files, count=5):
    first = files.queue.machine.applied_index + 1
    entries = submit_entries(first, first + count - 1)
    files.raft.save_hard_state_and_log(HardState(1, 1), None, entries)
    files.queue.apply_entries(entries)
    files.queue.commit_transaction()


def end(files, how):
    """Close the files, and leave them as a clean stop or a kill would."""
    directory = files.raft.path.parent
    image = read_files(directory)
    files.close()
    if how == "killed":
        restore_files(directory, image)


def sql(path, *statements):
    with closing(sqlite3.connect(path, isolation_level=None)) as connection:
        for statement in statements:
            connection.execute(statement).fetchall()


def last_index(node):
    with closing(open_files(node.raft, IDENTITY, thorough=True)) as files:
        return files.log.last_index


@pytest.fixture
def files(new_node):
    opened = new_node.open()
    write(opened)
    return opened


@pytest.mark.sampled(2)
@pytest.mark.parametrize("how", ["stopped", "killed"])
def test_node_has_its_whole_log_or_knows_otherwise_whichever_side_files_are_lost(new_node, files, how):
    end(files, how)
    image = read_files(new_node.raft.parent)
    side_files = [name for name in image if ".db-" in name]
    for lost in (each for count in range(len(side_files) + 1) for each in combinations(side_files, count)):
        restore_files(new_node.raft.parent, {name: data for name, data in image.items() if name not in lost})
        if wal_path(new_node.raft).name in lost:
            for _ in range(2):  # The first attempt must not destroy the evidence.
                with pytest.raises(DamagedRaftFile, match="lost"):
                    last_index(new_node)
        else:
            assert last_index(new_node) == 5


def test_suspicion_ends_only_if_the_lost_writes_are_back(new_node, files):
    end(files, "killed")
    wal = wal_path(new_node.raft).read_bytes()
    wal_path(new_node.raft).write_bytes(wal[: sqlite_pages.WAL_HEADER_BYTES])
    needed = repair.count_needed_transactions(new_node.raft)
    image = read_files(new_node.raft.parent)
    assert not repair.is_raft_file_back(new_node.raft, IDENTITY, needed)
    for path in (count_file_path(new_node.raft), *new_node.raft.parent.glob("*.queue.*")):
        path.unlink()
    assert not repair.is_raft_file_back(new_node.raft, IDENTITY, needed)
    restore_files(new_node.raft.parent, image | {wal_path(new_node.raft).name: wal})
    assert not repair.is_raft_file_back(new_node.raft, IDENTITY, None)
    assert repair.is_raft_file_back(new_node.raft, IDENTITY, needed)


def test_older_copy_does_not_end_the_suspicion_of_a_file_without_side_files(new_node, files):
    files.close()
    older, files = read_files(new_node.raft.parent), new_node.open()
    write(files)
    end(files, "killed")
    restore_files(new_node.raft.parent, {new_node.raft.name: new_node.raft.read_bytes()})
    needed = repair.count_needed_transactions(new_node.raft)
    restore_files(new_node.raft.parent, older)
    assert not repair.is_raft_file_back(new_node.raft, IDENTITY, needed)


@pytest.mark.parametrize("suffix", ["", "-wal"])
@pytest.mark.parametrize("is_replaced", [False, True])
@deletes_open_file
def test_nothing_is_saved_into_a_raft_file_that_is_not_in_place(new_node, files, suffix, is_replaced):
    path = new_node.raft.with_name(new_node.raft.name + suffix)
    data = path.read_bytes()
    path.unlink()
    if is_replaced:
        path.write_bytes(data)
    with pytest.raises(DamagedRaftFile, match="deleted or replaced"):
        write(files)


@pytest.mark.parametrize("file", ["raft", "queue"])
@deletes_open_file
def test_closing_saves_the_contents_of_a_deleted_wal(new_node, files, file):
    files.raft.compact(LogPosition(1, 5))
    wal_path(getattr(new_node, file)).unlink()
    with pytest.raises((DamagedRaftFile, DamagedQueueFile), match="deleted or replaced"):
        sum(getattr(files, file).scrub())
    files.close()
    assert last_index(new_node) == 5


@pytest.mark.parametrize("survivor", ["raft", "queue"])
def test_either_main_file_names_the_newest_members(node_dir, survivor):
    alone = identity_with(members={1: "127.0.0.1:7401"})
    node_dir.create(alone)
    files = node_dir.open(alone)
    addresses = {id: ("127.0.0.1", 7400 + id) for id in (1, 2, 3)}
    entries = [Entry(1, 1, "configuration", encode_configuration(Configuration((1, 2, 3)), addresses, 0))]
    files.raft.save_hard_state_and_log(HardState(1, 1), None, entries)
    files.queue.apply_entries(entries)
    files.queue.commit_transaction()
    end(files, "killed")
    path = getattr(node_dir, survivor)
    restore_files(path.parent, {path.name: path.read_bytes()})
    assert repair.salvage_cluster(node_dir.raft).voters == (1, 2, 3)


# Other programs


@pytest.mark.sampled(5)
@pytest.mark.parametrize("how", ["stopped", "killed"])
@pytest.mark.parametrize("statement", [*MAINTENANCE, "PRAGMA wal_checkpoint(TRUNCATE)"])
def test_maintenance_of_raft_file_changes_nothing(new_node, files, how, statement):
    end(files, how)
    sql(new_node.raft, statement)
    assert last_index(new_node) == 5


@pytest.mark.sampled(3)
@pytest.mark.parametrize("statement", MAINTENANCE)
def test_maintenance_of_stopped_queue_file_changes_nothing(new_node, files, statement):
    for expected in (5, 10):
        files.close()
        sql(new_node.queue, statement)
        files = new_node.open()
        assert files.queue.machine.applied_index == expected
        write(files)


@pytest.mark.sampled(5)
@pytest.mark.parametrize("statement", MAINTENANCE)
@pytest.mark.parametrize("how", ["killed", "large"])
def test_maintenance_that_cannot_be_verified_is_named(new_node, files, monkeypatch, how, statement):
    monkeypatch.setattr(queue_store, "MAX_BYTES_WITH_CONTENT_CHECKSUM", 0)
    end(files, how)
    sql(new_node.queue, statement)
    with pytest.raises(DamagedQueueFile, match="VACUUM, ANALYZE or a change of the journal mode"):
        last_index(new_node)


@pytest.mark.sampled(5)
@pytest.mark.parametrize("then", ["SELECT 1", "VACUUM", "PRAGMA wal_checkpoint(TRUNCATE)"])
@pytest.mark.parametrize("how", ["running", "stopped", "killed", "killed afterwards"])
def test_foreign_write_reaches_no_snapshot(new_node, files, tmp_path, how, then):
    if how in ("stopped", "killed"):
        end(files, how)
    sql(new_node.queue, FOREIGN_WRITE, then)
    if how == "killed afterwards":
        end(files, "killed")

    def create_snapshot():
        (files if how == "running" else new_node.open()).queue.create_snapshot(tmp_path / "snapshot")

    for _ in range(2):
        with pytest.raises(DamagedQueueFile):
            create_snapshot()
    assert not (tmp_path / "snapshot").exists()


def test_foreign_write_before_the_first_commit_is_noticed_after_a_kill(new_node, files):
    files.close()
    files = new_node.open()
    sql(new_node.queue, FOREIGN_WRITE)
    end(files, "killed")
    with pytest.raises(DamagedQueueFile, match="has changed since its last commit"):
        last_index(new_node)


def test_foreign_write_is_not_adopted_by_the_next_commit(new_node, files):
    sql(new_node.queue, FOREIGN_WRITE)
    with pytest.raises(DamagedQueueFile, match="another program has written"):
        write(files)


@pytest.mark.sampled(4)
@pytest.mark.parametrize("mode", ["PASSIVE", "FULL", "RESTART", "TRUNCATE"])
def test_checkpoint_between_commit_and_its_verification_is_not_damage(new_node, files, monkeypatch, mode):
    read_new_frames = PageChecksums.read_new_frames

    def checkpoint_first(pages):
        sql(new_node.queue, "PRAGMA busy_timeout = 0", f"PRAGMA wal_checkpoint({mode})")
        read_new_frames(pages)

    monkeypatch.setattr(PageChecksums, "read_new_frames", checkpoint_first)
    for _ in range(3):
        write(files, 50)
        assert sum(files.queue.scrub())
    end(files, "killed")
    assert last_index(new_node) == 155


def test_kill_just_after_the_commit_that_follows_a_foreign_checkpoint_is_not_damage(new_node, files):
    write(files, 300)
    sql(new_node.queue, "PRAGMA wal_checkpoint(RESTART)")
    before = read_files(new_node.raft.parent)
    write(files, 1)
    end(files, "killed")
    for suffix in ("-checksums", "-count"):
        (new_node.queue.parent / (new_node.queue.name + suffix)).write_bytes(before[new_node.queue.name + suffix])
    assert last_index(new_node) == 306


# Platforms


@pytest.mark.skipif(not hasattr(os, "posix_fadvise"), reason="needs posix_fadvise")
def test_scrub_evicts_each_aligned_block_of_the_queue_file_once(new_node, files, monkeypatch):
    write(files, 1_000)
    files.queue.checkpoint()
    block, evicted = 64 * 1024, []
    monkeypatch.setattr(sqlite_pages, "CACHE_BLOCK_BYTES", block)
    monkeypatch.setattr(page_checksums, "SLICE_PAGES", 7)
    monkeypatch.setattr(os, "posix_fadvise", lambda file, start, size, advice: evicted.append((start, size)))
    sum(files.queue.scrub())
    expected = [(start, block) for start in range(0, new_node.queue.stat().st_size, block)]
    assert evicted[: len(expected)] == expected


@pytest.mark.parametrize("suffix", ["apl", "123"])
def test_commit_is_synced_again_only_with_apples_sqlite(new_node, files, monkeypatch, suffix):
    synced = []
    files.raft.connection.create_function("sqlite_source_id", 0, lambda: f"2024-01-30 e876e51a{suffix}")
    monkeypatch.setattr(node_identity, "sync_file", synced.append)
    monkeypatch.setattr(sys, "platform", "darwin")
    files.raft.save_hard_state_and_log(HardState(2, 1), None, [])
    monkeypatch.undo()
    assert synced == [wal_path(new_node.raft)] * (suffix == "apl")
