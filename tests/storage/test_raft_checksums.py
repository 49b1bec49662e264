"""Tests that damage to a Raft file and the loss of its synced writes are detected, but a torn write is not."""

import sqlite3
import sys
from contextlib import closing
from random import Random

import pytest

from glassraft.errors import StorageError
from glassraft.raft.messages import LogPosition
from glassraft.raft.ready import HardState
from glassraft.storage import raft_checksums, raft_store
from glassraft.storage.node_files import open_files
from glassraft.storage.node_identity import DamagedFile, DamagedRaftFile
from glassraft.storage.raft_checksums import DamagedLogEntry
from glassraft.storage.raft_store import RaftStore
from glassraft.storage.sqlite_pages import wal_path
from glassraft.storage.transaction_count import count_file_path, read_transaction_count
from tests.storage.samples import (
    IDENTITY,
    flip_bit,
    flip_bit_in_text,
    read_files,
    restore_files,
    save_entries,
    submit_entries,
    submit_entry,
)

ENTRIES = [submit_entry(index, 1 + index // 4, f"order-{index}.") for index in range(1, 10)]


@pytest.fixture
def killed(new_node):
    """The files of a node after each of its transactions, as a kill would leave them. The last are in place."""
    images = []
    with closing(open_files(new_node.raft, IDENTITY)) as files:
        for entry in ENTRIES:
            files.raft.save_hard_state_and_log(
                HardState(entry.term, 2) if entry.index % 4 == 0 else None, None, [entry]
            )
            images.append(read_files(new_node.raft.parent))
    restore_files(new_node.raft.parent, images[-1])
    return images


@pytest.fixture
def path(new_node, killed):
    """A Raft file that was closed normally."""
    RaftStore(new_node.raft, IDENTITY).close()
    return new_node.raft


def read_state(path):
    with closing(open_files(path, IDENTITY)) as files:
        raft = files.raft
        return raft.hard_state, raft.read_entries(1, 99), files.log.index_ranges_by_term, raft.load_addresses()


@pytest.mark.lengthy
def test_flipped_bit_is_detected_or_changes_nothing(path):
    intact, files, random = read_state(path), read_files(path.parent), Random(1)
    used = [offset for offset, byte in enumerate(files[path.name]) if byte]
    detected = 0
    for offset in random.sample(used, 300):
        restore_files(path.parent, files)
        flip_bit(path, offset, 1 << random.randrange(8))
        try:
            assert read_state(path) == intact
        except DamagedRaftFile:
            detected += 1
    assert detected > 270


def test_entry_is_verified_whenever_it_is_read(path):
    with closing(RaftStore(path, IDENTITY)) as store:
        assert sum(store.scrub())
        flip_bit_in_text(path, b"order-5.")
        with pytest.raises(DamagedLogEntry, match="log entry 5 does not match its checksum"):
            sum(store.scrub())
        assert store.read_entries(1, 4) == ENTRIES[:4]
        with pytest.raises(DamagedLogEntry):
            store.read_entries_up_to_size(1, 9)


@pytest.mark.skipif(sys.platform == "win32", reason="an open file cannot be deleted")
def test_scrub_detects_that_open_file_was_deleted(path):
    with closing(RaftStore(path, IDENTITY)) as store:
        path.unlink()
        with pytest.raises(DamagedRaftFile, match="deleted"):
            sum(store.scrub())
    with pytest.raises(DamagedRaftFile, match="does not exist"):
        open_files(path, IDENTITY)


def test_damage_that_sqlite_reports_is_attributed_to_raft_file(path):
    with closing(RaftStore(path, IDENTITY)) as store:
        [(page,)] = store.connection.execute("SELECT rootpage FROM sqlite_master WHERE name = 'log'")
        flip_bit(path, (page - 1) * raft_store.PAGE_BYTES)
        with pytest.raises(DamagedRaftFile, match="malformed"):
            sum(store.scrub())


def test_scrub_follows_log_that_changes_between_its_steps(path, monkeypatch):
    monkeypatch.setattr(raft_store, "SCRUB_SLICE_ENTRIES", 1)
    with closing(RaftStore(path, IDENTITY)) as store:
        steps = filter(None, store.scrub())
        next(steps), next(steps)
        store.compact(LogPosition(2, 4))
        save_entries(store, [], truncate_from=8)
        assert len(list(steps)) == 3


def test_damaged_vote_is_not_hidden_by_next_checksum(path):
    with closing(RaftStore(path, IDENTITY)) as store:
        store.connection.execute("UPDATE hard_state SET voted_for = 3")
        with pytest.raises(DamagedFile, match="term, vote or membership"):
            store.compact(LogPosition(1, 1))


def test_synced_transactions_dropped_with_damaged_wal_frame_are_missed(new_node, killed):
    flip_bit_in_text(wal_path(new_node.raft), b"order-7.")
    wal = wal_path(new_node.raft).read_bytes()
    for _ in range(2):
        with pytest.raises(DamagedRaftFile, match="has lost 3 synced transactions"):
            new_node.open()
    assert wal_path(new_node.raft).read_bytes() == wal, "the dropped entries may exist nowhere else"


def test_older_copy_of_raft_file_is_detected(new_node, killed):
    name = count_file_path(new_node.raft).name
    restore_files(new_node.raft.parent, killed[-2] | {name: killed[-1][name]})
    with pytest.raises(DamagedRaftFile, match="has lost 1 synced transaction"):
        new_node.open()


def test_lost_raft_file_is_damage(path, new_node):
    path.unlink()
    with pytest.raises(DamagedRaftFile, match="does not exist"):
        new_node.open()


def test_torn_last_write_is_not_damage(new_node, killed):
    name = wal_path(new_node.raft).name
    before, after = killed[-2][name], killed[-1][name]
    for written in range(len(before), len(after), 1_500):
        restore_files(new_node.raft.parent, killed[-2] | {name: after[:written]})
        assert read_state(new_node.raft)[1] == ENTRIES[:-1]


@pytest.mark.parametrize("content", [None, b"", b"\xff" * 16, "outdated"])
def test_missing_invalid_or_outdated_count_is_not_damage(new_node, killed, content):
    count = count_file_path(new_node.raft)
    count.unlink()
    if content is not None:
        count.write_bytes(killed[0][count.name] if content == "outdated" else content)
    assert read_state(new_node.raft)[1] == ENTRIES
    assert read_transaction_count(new_node.raft).transactions > len(ENTRIES)


def downgrade_to_format_1(path):
    count_file_path(path).unlink()
    with closing(sqlite3.connect(path)) as connection:
        connection.executescript("DROP TABLE joined")
        connection.executescript("DROP TABLE seal; ALTER TABLE log DROP COLUMN checksum; PRAGMA user_version = 1")


def test_interrupted_migration_leaves_format_1_and_is_repeated(path, monkeypatch):
    intact = read_state(path)
    downgrade_to_format_1(path)

    def fail(connection, path):
        raise StorageError("killed")

    with monkeypatch.context() as patched:
        patched.setattr(raft_checksums, "add_seal", fail)
        with pytest.raises(StorageError, match="killed"):
            RaftStore(path, IDENTITY)
    with closing(sqlite3.connect(path)) as connection:
        assert connection.execute("PRAGMA user_version").fetchone() == (1,)
        assert len(connection.execute("SELECT * FROM log").fetchone()) == 4
    assert read_state(path) == intact
    with closing(RaftStore(path, IDENTITY)) as store:
        save_entries(store, submit_entries(10, 12, term=3))
    assert len(read_state(path)[1]) == 12
