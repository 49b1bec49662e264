"""Fixtures that put a node's Raft file and queue file in a temporary directory."""

import sqlite3
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from glassraft.storage import node_files
from glassraft.storage.identity import Identity
from glassraft.storage.node_files import NodeFiles
from glassraft.storage.raft_store import RaftStore
from tests.storage.samples import IDENTITY


class Place:
    """A node's data directory. Files that are opened through this class are closed after the test."""

    def __init__(self, folder: Path) -> None:
        self.raft = folder / "node-1.raft.db"
        self.queue = folder / "node-1.queue.db"
        self._opened: list[RaftStore | NodeFiles] = []

    def create(self, identity: Identity = IDENTITY) -> None:
        node_files.create(self.raft, self.queue, identity)

    def open(self, identity: Identity = IDENTITY) -> NodeFiles:
        files = node_files.open_files(self.raft, identity)
        self._opened.append(files)
        return files

    def open_raft(self, identity: Identity = IDENTITY) -> RaftStore:
        store = RaftStore(self.raft, identity)
        self._opened.append(store)
        return store

    def close(self) -> None:
        for opened in self._opened:
            with suppress(sqlite3.ProgrammingError):  # The test has already closed the file.
                opened.close()


@pytest.fixture(autouse=True)
def short_wal(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Skip preallocating the 16 MiB write-ahead log, unless the test requests `full_length_wal`."""
    if "full_length_wal" not in request.fixturenames:
        monkeypatch.setattr(RaftStore, "_preallocate_wal", lambda store: None)


@pytest.fixture
def full_length_wal() -> None:
    """Keep the preallocation of the write-ahead log enabled for the requesting test."""


@pytest.fixture
def place(tmp_path: Path) -> Iterator[Place]:
    """An empty data directory."""
    made = Place(tmp_path)
    yield made
    made.close()


@pytest.fixture
def made(place: Place) -> Place:
    """A data directory that contains the files of a new node."""
    place.create()
    return place
