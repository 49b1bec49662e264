"""Tests that history events derived from a job's row look the same as events stored in the history table."""

import sqlite3

import pytest

from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.cluster_settings import encode_version_upgrade
from glassraft.jobqueue.machine.jobs import history
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V2, STATE_MACHINE_V3
from tests.support import queue_driver
from tests.support.queue_driver import new_queue

LIFE_CYCLES = (
    "submit take complete again",
    "delay wait take extend complete again",
    "submit update take fail wait take release take wait take complete again",
    "submit take cancel complete again",
    "submit take cancel wait retry take complete",
    "submit cancel retry take fail cancel",
)


def make_released_schema():
    connection = sqlite3.connect(":memory:", isolation_level=None)
    schema.create(connection, "")
    return connection


def run_life_cycle(life_cycle, upgrade_at):
    """Return the response and history after each step. Upgrade to version 3 before step `upgrade_at`."""
    seen, job, token = [], "", 0
    with new_queue() as queue:
        for number, step in enumerate(life_cycle.split()):
            queue.pass_time(7)
            queue.execute(
                "SetMachineVersion",
                encode_version_upgrade(STATE_MACHINE_V3 if number == upgrade_at else STATE_MACHINE_V2),
            )
            response = None
            if step in ("submit", "delay"):
                job = queue.submit(delay_ms=1_000 if step == "delay" else 0)
            elif step == "take":
                job, token = queue.take_one(worker=f"w{number}")
            elif step == "wait":
                queue.tick(3_600_000)
            elif step == "update":
                queue.update(job, priority=1)
            elif step in ("cancel", "retry"):
                getattr(queue, step)(job)
            elif step == "again":
                response = [queue.complete(job, each) for each in (token, token - 1, token + 1)]
            else:
                response = getattr(queue, step)(job, token)
            seen.append((response, [list(row.items()) for row in queue.get(job)["history"]]))
    return seen


@pytest.mark.thorough
@pytest.mark.parametrize("kept", [50, 2])
@pytest.mark.parametrize("life", LIFE_CYCLES)
def test_history_is_unchanged_by_upgrade_to_v3_at_any_step(monkeypatch, life, kept):
    monkeypatch.setattr(queue_driver, "empty_queue", make_released_schema)
    monkeypatch.setattr(history, "MAX_JOB_HISTORY", kept)
    with_all_rows = run_life_cycle(life, upgrade_at=None)
    for step in range(len(life.split())):
        assert run_life_cycle(life, upgrade_at=step) == with_all_rows


def test_job_that_succeeds_on_first_attempt_has_no_history_rows(queue):
    job = queue.submit()
    queue.complete(*queue.take_one())
    assert queue.events(job) == ["submitted", "taken", "completed"]
    assert queue.connection.execute("SELECT count(*) FROM history").fetchone() == (0,)
