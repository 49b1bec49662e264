"""Tests for restoring a backup's queue into a new cluster, which starts paused."""

from random import Random

import pytest

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.backup_restore import (
    RestoreParameters,
    choose_log_index_after_restore,
    prepare_queue_from_backup,
)
from glassraft.jobqueue.machine.cluster_ids import (
    derive_log_index_to_job_id_offset,
    initial_state_machine_version,
    make_new_cluster_id_for_restore,
    new_cluster_id,
)
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from glassraft.jobqueue.validators import DAY_MS
from tests.jobqueue.machine.wait_explanations import blocking_reason, explain_waiting
from tests.support.queue_driver import SESSION, START_MS, QueueDriver

MINUTE_MS = 60_000


def restore(queue: QueueDriver, after_ms: int) -> None:
    """Restore the queue into a new cluster `after_ms` after the backup, and start a leader's term."""
    queue.pass_time(after_ms)
    old = queue.connection.execute("SELECT cluster_id FROM applied").fetchone()[0]
    parameters = RestoreParameters(make_new_cluster_id_for_restore(old, "", "5eed"), "{}", queue.now_ms)
    queue.connection.execute("BEGIN")
    prepare_queue_from_backup(queue.connection, parameters, node_id=2)
    queue.connection.execute("COMMIT")
    queue.restart()
    queue.new_leader(0)


def test_restored_log_starts_far_beyond_old_log() -> None:
    second = 1_700_000_000
    assert choose_log_index_after_restore(1_000, second * 1_000 + 999) == 1_782_579_200_000_000  # 1.7e9 * 2^20
    assert choose_log_index_after_restore(1_782_579_200_000_000, second * 1_000) == 1_782_583_494_967_296  # 2^32 more
    assert choose_log_index_after_restore(5, 0) == 4_294_967_301


@pytest.mark.parametrize("seed", range(5))
def test_log_index_increases_however_often_backups_are_restored(seed: int) -> None:
    random = Random(seed)
    now_ms, last_index = START_MS, 1_000
    backups = [last_index]
    for _ in range(200):
        now_ms += random.choice([1_000, MINUTE_MS, 30 * MINUTE_MS, DAY_MS])
        first_index = choose_log_index_after_restore(random.choice(backups[-3:]), now_ms)
        assert first_index > last_index
        backups.append(first_index + random.randrange(1_000))
        last_index = backups[-1] + random.randrange(1_000)


@pytest.mark.parametrize("old", [new_cluster_id("orders"), "c0ffee"], ids=["current version", "release ef30842"])
def test_job_id_offset_is_preserved_across_repeated_restores(old: str) -> None:
    once = make_new_cluster_id_for_restore(old, "", "5eed")
    twice = make_new_cluster_id_for_restore(once, "a-drill", "5eed2")
    assert (
        derive_log_index_to_job_id_offset(old)
        == derive_log_index_to_job_id_offset(once)
        == derive_log_index_to_job_id_offset(twice)
    )
    assert initial_state_machine_version(twice) == LATEST_STATE_MACHINE_VERSION
    assert len({old, once, twice}) == 3
    assert (
        derive_log_index_to_job_id_offset(old) + choose_log_index_after_restore(0, 4_000_000_000_000)
        <= ids.MAX_LOG_INDEX
    )  # in the year 2096


def test_restore_expires_leases_of_running_jobs(queue: QueueDriver) -> None:
    options: list[dict[str, int]] = [{}, {}, {"timeout_ms": 1_000}, {"max_attempts": 1}, {}]
    jobs = queue.submit_many([{"task": "t", **each} for each in options])
    started, not_started, timed, last, cancel_requested = jobs
    tokens = dict(queue.take(count=5))
    for job in (started, timed, last, cancel_requested):
        queue.extend(job, tokens[job])
    queue.cancel(cancel_requested)
    restore(queue, DAY_MS)
    queue.run_due_timers()
    assert [queue.events(job)[-1] for job in jobs] == [
        *("lease_expired", "never_started", "lease_expired", "lease_expired", "cancelled")
    ]
    assert [queue.state(job) for job in jobs] == [*("scheduled", "ready", "scheduled", "dead", "cancelled")]
    assert queue.complete(started, tokens[started])["why"] == "stale_token"
    queue.set_cluster(paused=0)
    job, token = queue.take_one()
    assert job == not_started
    assert token > choose_log_index_after_restore(0, START_MS) > max(tokens.values())


def test_restore_expires_sessions(queue: QueueDriver) -> None:
    submit = commands.check_submit_jobs_command([{"task": "t"}])
    queue.command("Submit", submit, SESSION, 1, 1)
    restore(queue, 0)
    rejection = queue.command("Submit", submit, SESSION, 2, 2).rejection
    assert rejection is not None
    assert rejection.code_name == "session_expired"


def test_retention_excludes_time_between_backup_and_restore(queue: QueueDriver) -> None:
    """A succeeded job is retained for seven days. One had elapsed at the time of the backup, so six remain."""
    job = queue.submit()
    queue.complete(*queue.take_one())
    queue.tick(DAY_MS)
    restore(queue, 100 * DAY_MS)
    queue.tick(6 * DAY_MS - 1)
    assert queue.state(job) == "succeeded"
    queue.tick(1)
    assert queue.reader.get_job(job) is None


def test_unknown_task_timeout_excludes_time_between_backup_and_restore(queue: QueueDriver) -> None:
    job = queue.submit()
    queue.release(*queue.take_one(), task_is_unknown=True)
    restore(queue, 10 * DAY_MS)
    queue.set_cluster(paused=0)
    queue.release(*queue.take_one(), task_is_unknown=True)
    assert queue.state(job) == "ready"


def test_restored_cluster_starts_no_jobs_until_resumed(queue: QueueDriver) -> None:
    job = queue.submit()
    fair = queue.submit(queue="fair", partition="ada")
    queue.set_queue("fair", fair=True)
    restore(queue, 0)
    assert queue.take(count=9, queues=("default", "fair")) == []
    assert queue.machine.count_claimable_jobs(["default", "fair"]) == 0
    condition, _, conclusion = blocking_reason(explain_waiting(queue, job))
    assert (condition, conclusion) == (
        "the cluster is not paused",
        "The cluster is paused: no job can start until it is resumed.",
    )
    assert queue.submit() > fair  # other commands still work
    queue.set_cluster(paused=0)
    assert queue.machine.count_claimable_jobs(["default", "fair"]) == 3


def test_schedule_is_skipped_while_restored_cluster_is_paused(queue: QueueDriver) -> None:
    queue.set_schedule(due_ms=queue.now_ms + MINUTE_MS)
    restore(queue, 5 * MINUTE_MS)
    assert queue.fire(for_ms=None, next_ms=queue.now_ms + MINUTE_MS)["reason"] == "the cluster was paused"
    assert queue.reader.get_schedule("s")["due_ms"] == START_MS + 6 * MINUTE_MS
