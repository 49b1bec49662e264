"""Tests that the state machine replays old log entries exactly as release ef30842 applied them."""

import gzip
import json
import sqlite3
from pathlib import Path

from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.state_machine import StateMachine
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V2

COMMANDS = Path(__file__).with_name("commands.jsonl.gz")
"""600 random commands, each with a prefix of the digest that ef30842's state machine had after applying it."""


def test_digest_matches_release_after_each_command() -> None:
    connection = sqlite3.connect(":memory:", isolation_level=None)
    schema.create(connection, "")
    machine = StateMachine(connection)
    assert machine.active_machine_version == STATE_MACHINE_V2
    with gzip.open(COMMANDS, "rt", encoding="utf-8") as lines:
        for index, line in enumerate(lines, start=1):
            kind, text, digest = json.loads(line)
            machine.apply(index, 1, kind, text)
            machine.flush()
            assert machine.state_digest.startswith(digest), f"after entry {index}: {text}"
    connection.close()
    assert index == 600
