"""Recognising the files that a failed first start leaves behind."""

from contextlib import closing, suppress
from pathlib import Path

from glassraft.errors import StorageError
from glassraft.storage.node_identity import open_read_only, read_last_log_position, translate_storage_errors
from glassraft.storage.raft_checksums import read_verified_seal
from glassraft.storage.transaction_count import read_transaction_count


def is_unchanged_since_creation(raft_file: Path) -> bool:
    """Return True if a node has never saved a term, a vote or an entry. Return False if that is not certain."""
    with suppress(StorageError), translate_storage_errors(raft_file), closing(open_read_only(raft_file)) as connection:
        counted = read_transaction_count(raft_file)
        has_counted_writes = counted is not None and counted.transactions > 1
        return read_verified_seal(connection, raft_file).transactions == 1 and not has_counted_writes
    return False


def is_unused(raft_file: Path) -> bool:
    """Return True if a node's files are as they were created, and were created without jobs from a backup."""
    return is_unchanged_since_creation(raft_file) and read_last_log_position(raft_file) == (0, 0)
