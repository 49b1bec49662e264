"""Tests that a mistake in SQL or a changed schema is distinguished from damage."""

import hashlib
import sqlite3
from contextlib import closing

import pytest

from glassraft.jobqueue import backup_file
from glassraft.jobqueue.machine import schema, state_machine
from glassraft.storage import queue_file
from glassraft.storage.backup_restore import PendingBackupRestore
from glassraft.storage.checksum_file import checksum_file_path
from glassraft.storage.expected_tables import InvalidSchema, TablesDiffer, check_write_statements
from glassraft.storage.node_identity import DamagedQueueFile, DamagedRaftFile, StatementFailed, write_database_header
from glassraft.storage.repair import list_damaged_copies, open_and_repair
from tests.storage.samples import IDENTITY, flip_bit_in_text, read_files, restore_files, save_entries, submit_entries
from tests.support.queue_driver import remove_checksum_columns

MISTAKES = [
    "SELEKT 1",
    "SELECT * FROM kv",
    "SELECT colour FROM jobs",
    "INSERT INTO tags VALUES (NULL, NULL)",
    "INSERT INTO results (job, result) VALUES ('text', '')",
]


@pytest.fixture
def used_node(new_node):
    with closing(new_node.open()) as files:
        save_entries(files.raft, submit_entries(1, 3))
        files.queue.apply_entries(submit_entries(1, 3))
    return new_node


@pytest.fixture(params=["small", "large"])
def any_size(request, monkeypatch):
    if request.param == "large":
        monkeypatch.setattr(queue_file, "MAX_BYTES_VERIFIED_AT_STARTUP", 0)


def add_table(monkeypatch, statement="CREATE TABLE kv (key TEXT, value TEXT)"):
    monkeypatch.setattr(schema, "CREATE_TABLES_SQL", f"{schema.CREATE_TABLES_SQL}\n{statement};\n")


def list_repairs(node):
    with closing(open_and_repair(node.raft, IDENTITY)) as files:
        return [repair.kind for repair in files.repairs]


@pytest.mark.parametrize("statement", MISTAKES)
def test_mistake_in_a_command_is_not_damage(used_node, monkeypatch, statement):
    queue, damage = used_node.open().queue, []
    queue.on_damage = damage.append
    monkeypatch.setattr(queue.machine, "apply_all", lambda entries: queue.connection.execute(statement))
    with pytest.raises(StatementFailed):
        queue.apply_entries(submit_entries(4, 4))
    assert damage == []


def test_mistake_in_a_read_is_not_damage(used_node):
    with pytest.raises(StatementFailed, match="no such table"), used_node.open().queue.open_reader() as reader:
        reader._connection.execute("SELECT * FROM kv")


def test_mistake_in_loading_the_state_starts_no_repair(used_node, monkeypatch):
    with monkeypatch.context() as patched:
        patched.setattr(state_machine.StateMachine, "reload", lambda self: self._open_store().read("SELECT * FROM kv"))
        with pytest.raises(StatementFailed):
            list_repairs(used_node)
    assert list_repairs(used_node) == []


def test_entry_that_is_saved_twice_is_not_damage(used_node):
    with pytest.raises(StatementFailed):
        save_entries(used_node.open_raft(), submit_entries(3, 3))


@pytest.mark.parametrize(
    ("statement", "missing"),
    [("CREATE TABLE kv (key)", "the table kv"), ("ALTER TABLE jobs ADD colour", "the column jobs.colour")],
)
def test_intact_file_with_other_tables_is_not_repaired(used_node, any_size, monkeypatch, statement, missing):
    with monkeypatch.context() as patched:
        add_table(patched, statement)
        with pytest.raises(TablesDiffer, match=f"is intact, but lacks {missing}, .* disposable.*--fresh"):
            list_repairs(used_node)
    assert list_repairs(used_node) == []
    assert list_damaged_copies(used_node.raft) == []


def test_file_of_a_killed_node_with_other_tables_is_not_repaired(used_node, monkeypatch):
    with closing(used_node.open()) as files:
        save_entries(files.raft, submit_entries(4, 5))
        files.queue.apply_entries(submit_entries(4, 5))
        files.queue.commit_transaction()
        killed = read_files(used_node.raft.parent)
    restore_files(used_node.raft.parent, killed)
    add_table(monkeypatch)
    with pytest.raises(TablesDiffer):
        list_repairs(used_node)


def test_table_that_the_code_no_longer_creates_is_accepted(node_dir, monkeypatch):
    with monkeypatch.context() as patched:
        add_table(patched)
        node_dir.create()
    assert list_repairs(node_dir) == []


@pytest.mark.parametrize("has_checksums", [True, False])
def test_damaged_schema_page_is_repaired(used_node, any_size, has_checksums):
    flip_bit_in_text(used_node.queue, b"backoff_cap_ms")
    if not has_checksums:
        checksum_file_path(used_node.queue).unlink()
    assert list_repairs(used_node) == ["replay"]


def test_damaged_schema_without_checksums_is_not_called_intact_at_the_next_start(used_node):
    flip_bit_in_text(used_node.queue, b"backoff_cap_ms")
    checksum_file_path(used_node.queue).unlink()
    used_node.queue.with_name(f"{used_node.queue.name}-count").unlink(missing_ok=True)
    for _ in range(2):
        with pytest.raises(DamagedQueueFile):
            used_node.open()


def test_missing_index_without_checksums_is_repaired(used_node):
    with closing(sqlite3.connect(used_node.queue)) as connection:
        connection.execute("DROP INDEX jobs_leased")
    checksum_file_path(used_node.queue).unlink()
    assert list_repairs(used_node) == ["replay"]


def test_damaged_index_condition_without_checksums_is_repaired(used_node):
    flip_bit_in_text(used_node.queue, b"(lease_until_ms, id) WHERE state = 'running")
    checksum_file_path(used_node.queue).unlink()
    assert list_repairs(used_node) == ["replay"]


def test_intact_file_is_accepted_after_an_index_was_added_to_the_code(used_node, monkeypatch):
    add_table(monkeypatch, "CREATE INDEX by_size ON jobs (size)")
    assert list_repairs(used_node) == []


def test_additional_index_without_checksums_is_accepted(used_node):
    with closing(sqlite3.connect(used_node.queue)) as connection:
        connection.execute("CREATE INDEX by_size ON jobs (size)")
    checksum_file_path(used_node.queue).unlink()
    assert list_repairs(used_node) == []


def test_damaged_column_name_in_the_raft_file_is_found_when_it_is_opened(used_node):
    flip_bit_in_text(used_node.raft, b"NOT NULL, command")
    with pytest.raises(DamagedRaftFile):
        used_node.open_raft()


def test_mistake_in_the_schema_names_its_statement(used_node, monkeypatch):
    add_table(monkeypatch, "CREATE INDEX by_colour ON jobs (colour)")
    with pytest.raises(InvalidSchema, match=r'schema\.py.*"CREATE INDEX by_colour.*no such column: colour'):
        list_repairs(used_node)


@pytest.mark.parametrize(
    ("statement", "missing"),
    [("CREATE TABLE kv (key)", "the table kv"), ("CREATE INDEX by_size ON jobs (size)", "the index by_size")],
)
def test_backup_with_other_tables_is_rejected_but_one_without_checksums_is_not(
    node_dir, tmp_path, monkeypatch, statement, missing
):
    with closing(sqlite3.connect(tmp_path / "old.db", isolation_level=None)) as connection:
        schema.create(connection)
        remove_checksum_columns(connection)
        write_database_header(connection)
    content = (tmp_path / "old.db").read_bytes()
    backup = backup_file.write(tmp_path / "backup", [content], hashlib.sha256(content).hexdigest(), 0, "0.1.0")
    PendingBackupRestore(backup.path, node_dir.raft, node_dir.queue)
    add_table(monkeypatch, statement)
    with pytest.raises(TablesDiffer, match=f"lacks {missing}, .* without this backup"):
        PendingBackupRestore(backup.path, node_dir.raft, node_dir.queue)


def test_write_statement_with_a_wrong_column_is_reported_with_its_line(monkeypatch):
    monkeypatch.setattr(schema, "CREATE_TABLES_SQL", schema.CREATE_TABLES_SQL.replace("free_ms", "freed_ms"))
    with pytest.raises(InvalidSchema, match=r"schema\.py:\d+: the statement .* fails: .*free_ms"):
        check_write_statements()
