"""A simulated fault damages a database's bytes, so they must not depend on the options that SQLite was built with."""

import sqlite3
from contextlib import closing

from glassraft.playground.playground import Playground
from glassraft.simulation.world import queue_disk

SCRIPT = """
cluster 3 leader=n1 kept=2 compact=1
crash n3
propose n1 a b c d e
heartbeat n1
heartbeat n1
restart n3
heartbeat n1
"""


def simulate_snapshot_ids(monkeypatch, *, secure_delete: str) -> list[str]:
    """Run `SCRIPT` with the given default for `secure_delete`. A snapshot's ID contains the hash of its bytes."""

    class OtherBuild(sqlite3.Connection):
        def __init__(self, *arguments, **options):
            super().__init__(*arguments, **options)
            self.execute(f"PRAGMA secure_delete = {secure_delete}")

        def deserialize(self, data):
            super().deserialize(data)
            self.execute(f"PRAGMA secure_delete = {secure_delete}")

    monkeypatch.setattr(sqlite3, "connect", OtherBuild)
    monkeypatch.setattr(queue_disk, "serialize_empty_queue", queue_disk.serialize_empty_queue.__wrapped__)
    with closing(Playground.from_script(SCRIPT)) as playground:
        ids = [event["id"] for event in map(vars, playground.events) if event["event"] == "snapshot"]
    monkeypatch.undo()
    return ids


def test_snapshot_ids_do_not_depend_on_the_build_of_sqlite(monkeypatch):
    debian = simulate_snapshot_ids(monkeypatch, secure_delete="ON")
    assert debian
    assert simulate_snapshot_ids(monkeypatch, secure_delete="OFF") == debian
