"""Tests for restoring a backup's queue into a new cluster, which starts paused."""

import pytest

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.initial_state import initial_version, job_id_offset, new_cluster_id, restored_cluster_id
from glassraft.jobqueue.machine.restoring import RestoreParameters, adopt_backup_queue, restored_start_index
from glassraft.jobqueue.machine.versions import VERSION
from glassraft.jobqueue.validators import DAY_MS
from tests.jobqueue.machine.test_wait_reasons import ask, reason
from tests.support.queue_driver import SESSION, START_MS, QueueDriver

MINUTE_MS = 60_000


def restore(queue: QueueDriver, after_ms: int) -> None:
    """Restore the queue into a new cluster `after_ms` after the backup, and start a leader's term."""
    queue.pass_time(after_ms)
    old = queue.connection.execute("SELECT cluster_id FROM applied").fetchone()[0]
    beginning = RestoreParameters(restored_cluster_id(old, "", "5eed"), "{}", queue.now_ms)
    queue.connection.execute("BEGIN")
    adopt_backup_queue(queue.connection, beginning, node_id=2)
    queue.connection.execute("COMMIT")
    queue.restart()
    queue.new_leader(0)


def test_the_log_begins_far_behind_all_that_was() -> None:
    second = 1_700_000_000
    assert restored_start_index(1_000, second * 1_000 + 999) == 1_782_579_200_000_000  # 1.7e9 * 2^20
    assert restored_start_index(1_782_579_200_000_000, second * 1_000) == 1_782_583_494_967_296  # 2^32 more
    assert restored_start_index(5, 0) == 4_294_967_301


@pytest.mark.parametrize("old", [new_cluster_id("orders"), "c0ffee"], ids=["of today", "of ef30842"])
def test_ids_count_on_over_any_number_of_restores(old: str) -> None:
    once = restored_cluster_id(old, "", "5eed")
    twice = restored_cluster_id(once, "a-drill", "5eed2")
    assert job_id_offset(old) == job_id_offset(once) == job_id_offset(twice)
    assert initial_version(twice) == VERSION
    assert len({old, once, twice}) == 3
    assert job_id_offset(old) + restored_start_index(0, 4_000_000_000_000) <= ids.MAX_INDEX  # in the year 2096


def test_what_ran_was_lost_with_its_worker(queue: QueueDriver) -> None:
    options: list[dict[str, int]] = [{}, {}, {"timeout_ms": 1_000}, {"max_attempts": 1}, {}]
    jobs = queue.submit_many([{"task": "t", **each} for each in options])
    began, silent, timed, last, told = jobs
    tokens = dict(queue.take(count=5))
    for job in (began, timed, last, told):
        queue.extend(job, tokens[job])
    queue.cancel(told)
    restore(queue, DAY_MS)
    queue.resolve()
    assert [queue.events(job)[-1] for job in jobs] == [
        *("lease_expired", "never_started", "lease_expired", "lease_expired", "cancelled")
    ]
    assert [queue.state(job) for job in jobs] == [*("scheduled", "ready", "scheduled", "dead", "cancelled")]
    assert queue.complete(began, tokens[began])["why"] == "stale_token"
    queue.set_cluster(paused=0)
    job, token = queue.take_one()
    assert job == silent
    assert token > restored_start_index(0, START_MS) > max(tokens.values())


def test_sessions_are_over_and_clients_learn_of_it(queue: QueueDriver) -> None:
    submit = commands.check_submit([{"task": "t"}])
    queue.command("Submit", submit, SESSION, 1, 1)
    restore(queue, 0)
    refusal = queue.command("Submit", submit, SESSION, 2, 2).rejection
    assert refusal is not None
    assert refusal.code_name == "session_expired"


def test_retention_does_not_count_the_time_between(queue: QueueDriver) -> None:
    """A succeeded job is retained for seven days. One had elapsed at the time of the backup, so six remain."""
    job = queue.submit()
    queue.complete(*queue.take_one())
    queue.tick(DAY_MS)
    restore(queue, 100 * DAY_MS)
    queue.tick(6 * DAY_MS - 1)
    assert queue.state(job) == "succeeded"
    queue.tick(1)
    assert queue.reader.get(job) is None


def test_a_task_that_nobody_knew_is_not_given_up_for_the_time_between(queue: QueueDriver) -> None:
    job = queue.submit()
    queue.release(*queue.take_one(), task_is_unknown=True)
    restore(queue, 10 * DAY_MS)
    queue.set_cluster(paused=0)
    queue.release(*queue.take_one(), task_is_unknown=True)
    assert queue.state(job) == "ready"


def test_until_it_is_resumed_nothing_starts(queue: QueueDriver) -> None:
    job = queue.submit()
    fair = queue.submit(queue="fair", partition="ada")
    queue.set_queue("fair", fair=True)
    restore(queue, 0)
    assert queue.take(count=9, queues=("default", "fair")) == []
    assert queue.machine.ready_count(["default", "fair"]) == 0
    words, _, said = reason(ask(queue, job))
    assert (words, said) == (
        "the cluster is not paused",
        "The whole cluster is paused: nothing is taken until somebody resumes it.",
    )
    assert queue.submit() > fair  # other commands still work
    queue.set_cluster(paused=0)
    assert queue.machine.ready_count(["default", "fair"]) == 3


def test_a_pause_passes_over_a_schedule(queue: QueueDriver) -> None:
    queue.set_schedule(due_ms=queue.now_ms + MINUTE_MS)
    restore(queue, 5 * MINUTE_MS)
    assert queue.fire(for_ms=None, next_ms=queue.now_ms + MINUTE_MS)["reason"] == "the cluster was paused"
    assert queue.reader.get_schedule("s")["due_ms"] == START_MS + 6 * MINUTE_MS
