"""Tests of log compaction and snapshot installation in the Raft file: both are atomic and survive a restart."""

from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from glassraft.raft.configuration import Configuration
from glassraft.raft.messages import EMPTY_LOG_POSITION, Entry, LogPosition, SnapshotMeta
from glassraft.raft.ready import HardState, SnapshotInstallation
from glassraft.storage.node_identity import DamagedFile, DamagedQueueFile, StatementFailed
from glassraft.storage.raft_store import RaftStore
from glassraft.storage.snapshot_file import SnapshotPaths
from tests.storage.conftest import NodeDirectory
from tests.storage.samples import IDENTITY, save_entries, submit_entries

CONFIGURATION = IDENTITY.encode_initial_configuration()


def make_installation(index: int, term: int, *, keeps_log: bool) -> SnapshotInstallation:
    snapshot = SnapshotMeta(LogPosition(term, index), "s", 1, "", Configuration((1, 2, 3)), 0)
    return SnapshotInstallation(snapshot, keeps_log)


def test_compacted_log_starts_after_its_base(new_node: NodeDirectory) -> None:
    store = new_node.open_raft()
    save_entries(store, submit_entries(1, 10))
    save_entries(store, submit_entries(11, 20, term=2))
    store.compact(LogPosition(1, 7))
    store.close()
    reopened = new_node.open_raft()
    log = reopened.load_log()
    assert (log.base, log.last) == (LogPosition(1, 7), LogPosition(2, 20))
    assert log.index_ranges_by_term == [(8, 10, 1), (11, 20, 2)]
    assert reopened.read_entries(1, 100) == submit_entries(8, 10) + submit_entries(11, 20, term=2)


def test_fully_compacted_log_keeps_its_last_position(new_node: NodeDirectory) -> None:
    store = new_node.open_raft()
    save_entries(store, submit_entries(1, 10, term=3))
    store.compact(LogPosition(3, 10))
    log = store.load_log()
    assert (log.base, log.last, log.index_ranges_by_term) == (LogPosition(3, 10), LogPosition(3, 10), [])
    save_entries(store, submit_entries(11, 12, term=3))
    assert store.load_log().index_ranges_by_term == [(11, 12, 3)]


def test_compaction_does_not_zero_deleted_entries(new_node: NodeDirectory) -> None:
    """By default some builds of SQLite zero deleted data, which takes longer than writing the entries did."""
    store = new_node.open_raft()
    for index in range(1, 31):
        save_entries(store, [Entry(index, 1, "command", "x" * 1_000_000)])
    store.compact(LogPosition(1, 29))
    assert new_node.raft.with_name(new_node.raft.name + "-wal").stat().st_size < 12_000_000


def test_log_with_gap_after_base_is_rejected(new_node: NodeDirectory) -> None:
    store = new_node.open_raft()
    save_entries(store, submit_entries(1, 10))
    store.connection.execute("DELETE FROM log WHERE idx <= 4")
    store.close()
    with pytest.raises(DamagedFile, match="its log starts at index 5"):
        new_node.open_raft()


steps = st.lists(st.tuples(st.integers(0, 3), st.integers(0, 4), st.integers(0, 2)), min_size=1, max_size=10)


@pytest.mark.lengthy
@settings(max_examples=60, deadline=None)
@given(steps=steps)
def test_compaction_and_append_match_list_model(steps: list[tuple[int, int, int]]) -> None:
    """Each step gives the number of entries to append, the number to compact and the term increment."""
    with TemporaryDirectory() as directory:
        path = Path(directory) / "node-1.raft.db"
        RaftStore.create(path, IDENTITY, "node-1.queue.db")
        store = RaftStore(path, IDENTITY)
        store.connection.execute("PRAGMA synchronous = OFF")
        model: list[Entry] = []
        base, term = 0, 1
        try:
            for count, compacted, increment in steps:
                term += increment
                new = [Entry(len(model) + 1 + at, term, "command", "x") for at in range(count)]
                model += new
                store.save_hard_state_and_log(None, None, new)
                to = min(len(model), base + compacted)
                if to > base:
                    base = to
                    store.compact(LogPosition(model[base - 1].term, base))
                log = store.load_log()
                assert log.base.index == base
                assert [log.term_at(entry.index) for entry in model[base:]] == [entry.term for entry in model[base:]]
                assert store.read_entries(1, 1000) == model[base:]
        finally:
            store.close()


def test_installed_snapshot_replaces_entire_log(new_node: NodeDirectory) -> None:
    store = new_node.open_raft()
    save_entries(store, submit_entries(1, 10))
    store.install_snapshot(
        HardState(5, 2), None, [], make_installation(50, 4, keeps_log=False), "node-1.queue.50.db", CONFIGURATION
    )
    store.close()
    reopened = new_node.open_raft()
    assert reopened.hard_state == HardState(5, 2)
    assert reopened.queue_file == "node-1.queue.50.db"
    log = reopened.load_log()
    assert (log.base, log.last) == (LogPosition(4, 50), LogPosition(4, 50))
    assert reopened.load_configurations() == [(0, Configuration((1, 2, 3)))]


def test_install_that_keeps_log_also_truncates_and_appends(new_node: NodeDirectory) -> None:
    store = new_node.open_raft()
    save_entries(store, submit_entries(1, 10))
    store.install_snapshot(
        None,
        8,
        submit_entries(8, 9, term=2),
        make_installation(5, 1, keeps_log=True),
        "node-1.queue.5.db",
        CONFIGURATION,
    )
    assert store.read_entries(1, 100) == submit_entries(6, 7) + submit_entries(8, 9, term=2)
    assert store.load_log().index_ranges_by_term == [(6, 7, 1), (8, 9, 2)]


def test_failed_installation_changes_nothing(new_node: NodeDirectory) -> None:
    store = new_node.open_raft()
    save_entries(store, submit_entries(1, 10))
    duplicate_entry = submit_entries(10, 10)
    with pytest.raises(StatementFailed, match="UNIQUE"):
        store.install_snapshot(
            HardState(5, 2), None, duplicate_entry, make_installation(5, 1, keeps_log=True), "new.db", CONFIGURATION
        )
    assert store.last_compacted_position == EMPTY_LOG_POSITION
    assert store.read_entries(1, 10) == submit_entries(1, 10)
    store.close()
    reopened = new_node.open_raft()
    assert (reopened.hard_state, reopened.queue_file) == (HardState(), "node-1.queue.db")


def test_compacted_node_without_queue_file_is_rejected(new_node: NodeDirectory) -> None:
    files = new_node.open()
    save_entries(files.raft, submit_entries(1, 10))
    files.queue.apply_entries(submit_entries(1, 10))
    files.queue.commit_transaction()
    files.raft.compact(LogPosition(1, 5))
    new_node.close()
    new_node.queue.unlink()
    with pytest.raises(DamagedQueueFile, match="does not exist"):
        new_node.open()


def test_queue_file_older_than_log_base_is_rejected(new_node: NodeDirectory) -> None:
    files = new_node.open()
    save_entries(files.raft, submit_entries(1, 10))
    files.queue.apply_entries(submit_entries(1, 4))
    files.queue.commit_transaction()
    files.raft.compact(LogPosition(1, 5))
    new_node.close()
    with pytest.raises(DamagedQueueFile, match="is an older copy: it has applied"):
        new_node.open()


def test_startup_removes_leftover_snapshot_files(new_node: NodeDirectory) -> None:
    leftovers = ["snapshot.db", "snapshot.db-journal", "incoming.3.db", "queue.7.db", "queue.7.db-wal"]
    for name in leftovers:
        (new_node.raft.parent / f"node-1.{name}").write_bytes(b"x")
    other_node_file = new_node.raft.parent / "node-11.snapshot.db"
    other_node_file.write_bytes(b"x")
    new_node.open()
    names = {path.name for path in new_node.raft.parent.iterdir()}
    assert not names & {f"node-1.{name}" for name in leftovers}
    assert other_node_file.exists()
    assert new_node.queue.exists()
    assert SnapshotPaths(new_node.raft).installed_snapshot_path(7).name == "node-1.queue.7.db"
