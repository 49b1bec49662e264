"""The commands of named maps and the due times of periodic jobs, before and after the upgrade to version 12."""

import json
import sqlite3

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.jobqueue.canonical_json import canonical
from glassraft.jobqueue.commands import commands, schedule_options
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.cluster_settings import encode_version_upgrade
from glassraft.jobqueue.machine.state_machine_versions import (
    LATEST_STATE_MACHINE_VERSION,
    STATE_MACHINE_V11,
    STATE_MACHINE_V12,
)
from glassraft.jobqueue.machine.workflows.job_batches import BATCH_RETENTION_MS
from tests.support import queue_driver
from tests.support.queue_driver import START_MS, QueueDriver, all_rows


@pytest.fixture
def queue(monkeypatch):
    """A queue that was created at version 11."""
    connection = sqlite3.connect(":memory:", isolation_level=None)
    schema.create(connection, f"{STATE_MACHINE_V11}-")
    with monkeypatch.context() as patch:
        patch.setattr(queue_driver, "empty_queue", lambda: connection)
        queue = QueueDriver()
    yield queue
    queue.close()


def upgrade(queue):
    queue.execute("SetMachineVersion", encode_version_upgrade(STATE_MACHINE_V12))


def open_map(queue):
    return queue.execute("OpenBatch", commands.check_open_map_command("night", "", "sum"))["batch"]


def submit_part(queue, batch, position, items):
    return queue.command("Submit", commands.check_submit_to_map_command(items, batch, "", "sum", position))


def fire_and_claim(queue, due_ms):
    schedule = json.loads(schedule_options.check_set_schedule_command("s", {"every_ms": 1_000, "job": {"task": "t"}}))
    name = f"due at {due_ms}"
    version = queue.execute("SetSchedule", canonical({**schedule, "name": name, "due_ms": due_ms}))["version"]
    queue.execute("FireSchedule", schedule_options.encode_fire_schedule(name, version, due_ms, None, due_ms))
    job, _ = queue.take_one()
    return queue.reader.get_claimed_jobs([ids.parse_job_id(job)])[0]


def test_upgrade_gives_the_tables_of_a_new_queue(queue):
    queue.execute("SetMachineVersion", canonical({"version": LATEST_STATE_MACHINE_VERSION}))
    new = QueueDriver()
    tables = "SELECT name, sql FROM sqlite_master ORDER BY name"
    assert queue.connection.execute(tables).fetchall() == new.connection.execute(tables).fetchall()
    new.close()


def test_periodic_job_has_its_due_time_from_version_12(queue):
    older = fire_and_claim(queue, START_MS - 2)
    details = queue.get(older["id"])
    upgrade(queue)
    assert "due_ms" not in older
    assert queue.get(older["id"]) == details
    assert fire_and_claim(queue, START_MS - 1)["due_ms"] == START_MS - 1


def test_version_11_ignores_the_fields_of_a_map(queue):
    batch = open_map(queue)
    first, second = (submit_part(queue, batch, 0, [{"task": "t"}]).response for _ in range(2))
    assert first != second
    queue.execute("CloseBatch", commands.check_close_job_batch_command("night"))
    queue.tick(BATCH_RETENTION_MS)
    assert queue.reader.get_batch("night") is None


def test_repeat_returns_the_holders_of_keys_that_were_held(queue):
    upgrade(queue)
    holder = queue.submit("t", key="k")
    batch, items = open_map(queue), [{"task": "t"}, {"task": "t", "key": "k"}, {"task": "t"}]
    first = submit_part(queue, batch, 0, items).response["jobs"]
    queue.cancel(holder)
    assert first[1] == holder
    assert submit_part(queue, batch, 1, items[1:]).response == {"jobs": first[1:], "how": ["existing"] * 2}


def test_part_is_rejected_without_its_map_or_after_a_gap(queue):
    upgrade(queue)
    assert submit_part(queue, queue.submit(), 0, [{"task": "t"}]).rejection.code_name == "not_found"
    batch = open_map(queue)
    assert submit_part(queue, batch, 1, [{"task": "t"}]).rejection.code_name == "bad_argument"
    with pytest.raises(BadArgument, match="by position"):
        submit_part(queue, batch, 0, [{"task": "t"}, {"task": "t", "after": [0]}])


def test_map_has_one_row_per_command_until_its_batch_is_deleted(queue):
    upgrade(queue)
    submit_part(queue, open_map(queue), 0, [{"task": "t"}] * 50)
    queue.execute("CloseBatch", commands.check_close_job_batch_command("night"))
    assert [len(all_rows(queue.connection)[table]) for table in ("maps", "map_parts")] == [1, 1]
    queue.tick(BATCH_RETENTION_MS)
    assert [all_rows(queue.connection)[table] for table in ("maps", "map_parts")] == [[], []]
