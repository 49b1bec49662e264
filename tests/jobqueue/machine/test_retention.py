"""Tests for start deadlines, the retention and pruning of finished jobs, and the size limit of a Take."""

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import validators
from glassraft.jobqueue.commands import cluster_settings, commands
from glassraft.jobqueue.commands.cluster_settings import ClusterSettings
from glassraft.jobqueue.machine.jobs import counts
from glassraft.jobqueue.machine.retention import pruning
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V2, STATE_MACHINE_V3
from glassraft.jobqueue.validators import DAY_MS
from tests.support.queue_driver import QueueDriver

MINUTE_MS = 60_000


def make_succeeded_job(queue: QueueDriver, /, **options: object) -> str:
    job = queue.submit(**options)
    queue.complete(*queue.take_one(queues=[str(options.get("queue", "default"))]))
    return job


def prune_and_list_deleted(queue: QueueDriver, *jobs: str) -> list[str]:
    """Apply enough Ticks for one round of pruning, and return those of `jobs` that have been deleted."""
    for _ in range(pruning.PRUNE_EVERY_N_COMMANDS):
        queue.tick()
    return [job for job in jobs if queue.reader.get_job(job) is None]


def test_job_not_started_by_deadline_is_cancelled(queue: QueueDriver) -> None:
    by_instant = queue.submit(deadline_ms=queue.now_ms + 1_000)
    by_duration = queue.submit(start_within_ms=1_000, delay_ms=5_000)
    assert queue.machine.next_timer_due_ms() == queue.now_ms + 1_000
    queue.tick(999)
    assert [queue.state(job) for job in (by_instant, by_duration)] == ["ready", "scheduled"]
    queue.tick(1)
    assert [queue.state(job) for job in (by_instant, by_duration)] == ["cancelled", "cancelled"]
    assert queue.get(by_instant)["error"] == "its deadline passed before it could start"
    assert queue.machine.next_timer_due_ms() is None


def test_deadline_does_not_affect_running_job(queue: QueueDriver) -> None:
    job = queue.submit(start_within_ms=1_000)
    _, token = queue.take_one()
    queue.tick(5_000)
    assert queue.complete(job, token)["ok"]


def test_job_is_dead_if_retry_would_start_after_deadline(queue: QueueDriver) -> None:
    job = queue.submit(start_within_ms=1_000)
    _, token = queue.take_one()
    assert queue.fail(job, token, "ValueError: no")["state"] == "dead"
    assert queue.get(job)["error"] == "ValueError: no"


def test_retry_not_claimed_by_deadline_is_dead_with_last_error(queue: QueueDriver) -> None:
    job = queue.submit(start_within_ms=10_000, backoff={"base_ms": 100})
    queue.fail(*queue.take_one(), error="ValueError: no")
    queue.tick(10_000)
    assert (queue.state(job), queue.get(job)["error"]) == ("dead", "ValueError: no")
    assert queue.events(job)[-1] == "deadline_passed"


@pytest.mark.parametrize("how", ["release", "never started"])
def test_job_requeued_after_deadline_is_cancelled(queue: QueueDriver, how: str) -> None:
    job = queue.submit(start_within_ms=1_000)
    _, token = queue.take_one(lease_ms=2_000)
    queue.tick(1_500)
    if how == "release":
        assert queue.release(job, token)["state"] == "cancelled"
    else:
        queue.tick(500)
    assert queue.state(job) == "cancelled"
    assert queue.take() == []


def test_take_skips_jobs_past_their_deadline(queue: QueueDriver) -> None:
    """More timers are due than one command handles, so the deadline's timer has not run yet."""
    queue.submit_many([{"task": "t", "queue": "other", "delay_ms": 1}] * 300)
    queue.submit(start_within_ms=10)
    good = queue.submit()
    queue.pass_time(10)
    assert [job for job, _ in queue.take(count=5)] == [good]


def test_finished_job_leaves_no_deadline_timer(queue: QueueDriver) -> None:
    queue.submit(start_within_ms=DAY_MS)
    queue.complete(*queue.take_one())
    queue.cancel(queue.submit(start_within_ms=DAY_MS, delay_ms=5))
    assert queue.connection.execute("SELECT count(*) FROM due").fetchone() == (0,)


def test_manual_retry_clears_deadline_only_if_it_has_passed(queue: QueueDriver) -> None:
    passed, ahead = queue.submit(start_within_ms=1_000), queue.submit(start_within_ms=10_000)
    queue.cancel(ahead)
    queue.tick(1_000)
    queue.retry(passed, ahead)
    assert "deadline_ms" not in queue.get(passed)
    queue.tick(9_000)
    assert [queue.state(job) for job in (passed, ahead)] == ["ready", "cancelled"]


def test_finished_job_is_pruned_after_its_retention_period(queue: QueueDriver) -> None:
    by_default, own = make_succeeded_job(queue), make_succeeded_job(queue, retention_ms=10 * MINUTE_MS)
    dead, cancelled = queue.submit_many([{"task": "t"}] * 2)
    queue.fail(*queue.take_one(), retry=False)
    queue.cancel(cancelled)
    everything = (by_default, own, dead, cancelled)
    queue.pass_time(10 * MINUTE_MS)
    assert prune_and_list_deleted(queue, *everything) == [own]
    queue.pass_time(7 * DAY_MS)
    assert prune_and_list_deleted(queue, *everything) == [by_default, own]
    queue.pass_time(23 * DAY_MS)
    assert prune_and_list_deleted(queue, *everything) == list(everything)
    assert queue.machine.job_counts_by_state() == dict.fromkeys(queue.machine.job_counts_by_state(), 0)
    assert queue.machine.next_timer_due_ms() is None


def test_oldest_surplus_jobs_are_pruned_per_queue(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cluster_settings, "DEFAULTS", ClusterSettings(kept_succeeded=3))
    monkeypatch.setattr(counts, "LARGE_QUEUE_MIN_JOBS", 2)
    queue.restart()
    jobs = []
    for _ in range(5):
        jobs.append(make_succeeded_job(queue))
        queue.pass_time(1_000)
    others = [make_succeeded_job(queue, queue="other") for _ in range(3)]
    assert prune_and_list_deleted(queue, *jobs, *others) == []  # recently finished jobs are retained
    queue.restart()
    queue.pass_time(10 * MINUTE_MS)
    assert prune_and_list_deleted(queue, *jobs, *others) == jobs[:2]


@pytest.mark.thorough
def test_command_prunes_bounded_number_of_jobs(queue: QueueDriver) -> None:

    def cancel_2_000() -> None:
        for _ in range(2):
            queue.cancel(*queue.submit_many([{"task": "t", "retention_ms": 10 * MINUTE_MS}] * 1_000))
        queue.pass_time(10 * MINUTE_MS)

    cancel_2_000()
    while queue.machine.applied_index % pruning.PRUNE_EVERY_N_COMMANDS != pruning.PRUNE_EVERY_N_COMMANDS - 1:
        queue.pass_time(-1)
        queue.tick()
        queue.pass_time(1)
    before = queue.machine.job_counts_by_state()["cancelled"]
    outcome = queue.tick()
    assert [(state, len(jobs)) for state, jobs in outcome.removed] == [("cancelled", pruning.PRUNE_BATCH_SIZE)]
    assert queue.machine.job_counts_by_state()["cancelled"] == before - pruning.PRUNE_BATCH_SIZE
    cancel_2_000()
    outcome = queue.command("Submit", commands.check_submit_jobs_command([{"task": "t"}] * 600))
    assert sum(len(jobs) for _, jobs in outcome.removed) == 1_200


@pytest.mark.parametrize("version", [STATE_MACHINE_V2, STATE_MACHINE_V3])
def test_surplus_jobs_are_pruned_in_groups_from_v3(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch, version: int
) -> None:
    """In version 3, the oldest job that is still in the tables determines when the group is pruned."""
    monkeypatch.setattr(cluster_settings, "DEFAULTS", ClusterSettings(kept_succeeded=1))
    monkeypatch.setattr(counts, "LARGE_QUEUE_MIN_JOBS", 1)
    queue.connection.execute("UPDATE applied SET machine_version = ?", (version,))
    queue.restart()
    first = make_succeeded_job(queue)
    queue.tick(400)
    second, third, last = (make_succeeded_job(queue) for _ in range(3))
    queue.pass_time(10 * MINUTE_MS - 1)
    assert prune_and_list_deleted(queue, second, third) == []
    queue.purge(first)
    queue.pass_time(101)
    assert prune_and_list_deleted(queue, second, third, last) == (
        [] if version == STATE_MACHINE_V3 else [second, third]
    )
    queue.pass_time(400)
    assert prune_and_list_deleted(queue, second, third, last) == [second, third]


def test_cached_oldest_finish_time_matches_value_after_restart(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The cache must follow when a dependent frees the oldest job, or nodes would prune at different commands."""
    monkeypatch.setattr(cluster_settings, "DEFAULTS", ClusterSettings(kept_succeeded=1))
    monkeypatch.setattr(counts, "LARGE_QUEUE_MIN_JOBS", 1)
    queue.restart()

    def oldest_ms() -> int | None:
        return pruning._oldest_job_finish_time_ms(queue.machine._store, ("default", "succeeded"))

    oldest = make_succeeded_job(queue)
    queue.submit(after=[oldest], queue="later")
    queue.tick(1_000)
    others = [make_succeeded_job(queue) for _ in range(2)]
    queue.pass_time(10 * MINUTE_MS)
    assert prune_and_list_deleted(queue, oldest, *others) == others[:1]
    before = oldest_ms()
    monkeypatch.setattr(pruning, "PRUNE_EVERY_N_COMMANDS", 1_000)  # prevent pruning from here on
    queue.complete(*queue.take_one(queues=["later"]))
    queue.submit()
    cached = oldest_ms()
    queue.restart()
    assert cached == oldest_ms() != before


def test_retried_job_is_not_pruned(queue: QueueDriver) -> None:
    job = queue.submit()
    queue.cancel(job)
    queue.retry(job)
    queue.pass_time(100 * DAY_MS)
    assert prune_and_list_deleted(queue, job) == []


def test_take_respects_response_size_limit(queue: QueueDriver) -> None:
    large = [{"task": "t", "args": ["x" * 260_000]}] * 15
    jobs = [job for _ in range(3) for job in queue.submit_many(large)]
    taken = [job for job, _ in queue.take(count=100)]
    assert taken == jobs[:32]  # 8 MiB
    assert len(queue.take(count=100)) == 13


def test_take_returns_one_job_even_if_it_exceeds_size_limit(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("glassraft.jobqueue.machine.jobs.attempts.MAX_CLAIM_RESPONSE_BYTES", 10)
    first, second = queue.submit_many([{"task": "t", "args": ["x" * 100]}, {"task": "t"}])
    assert [job for job, _ in queue.take(count=2)] == [first]
    assert [job for job, _ in queue.take(count=2)] == [second]


def test_conflicting_deadlines_and_short_retention_are_rejected() -> None:
    with pytest.raises(BadArgument, match="deadline_ms or start_within_ms, but not both"):
        commands.check_submit_jobs_command([{"task": "t", "deadline_ms": 5, "start_within_ms": 5}])
    with pytest.raises(BadArgument, match="retention_ms must be an integer from 600000"):
        commands.check_submit_jobs_command([{"task": "t", "retention_ms": 599_999}])


def test_idle_queue_requests_tick_to_prune_expired_jobs(queue: QueueDriver) -> None:
    """A full disk causes submissions to be rejected, and without commands nothing else would trigger pruning."""
    job = queue.submit(retention_ms=600_000)
    queue.complete(*queue.take_one())
    assert queue.machine.next_time_advance_due_ms() == queue.now_ms + 600_000 + pruning.MAX_PRUNE_DELAY_MS
    queue.pass_time(600_000 + pruning.MAX_PRUNE_DELAY_MS)
    while queue.machine.needs_command_to_advance_time(queue.now_ms):
        queue.tick()
    assert queue.reader.get_job(job) is None
    assert queue.machine.next_time_advance_due_ms() is None


def test_idle_queue_requests_tick_to_prune_surplus_jobs(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(counts, "LARGE_QUEUE_MIN_JOBS", 1)
    for _ in range(2):
        queue.submit_many([{"task": "t"}] * 505)
        ended = [[job, token, None] for job, token in queue.take(count=1_000)]
        queue.execute_items("Complete", commands.check_complete_jobs_command(ended))
    queue.set_cluster(kept_succeeded=1_000)
    wanted_ms = queue.machine.next_time_advance_due_ms()
    assert wanted_ms == queue.now_ms + validators.MIN_RETENTION_MS + pruning.MAX_PRUNE_DELAY_MS
    queue.pass_time(wanted_ms - queue.now_ms)
    while queue.machine.needs_command_to_advance_time(queue.now_ms):
        queue.tick()
    assert queue.machine.job_counts_by_state()["succeeded"] == 1_000


def test_purging_dependent_before_its_cascade_lets_dependency_be_pruned(queue: QueueDriver) -> None:
    """The dependent is purged while its cascade timer is still queued behind other due timers."""
    earlier = queue.submit(retention_ms=600_000)
    queue.complete(*queue.take_one())
    later = queue.submit(after=[earlier], retention_ms=600_000)
    queue.tick(700_000)
    assert prune_and_list_deleted(queue, earlier) == [], "an unfinished job depends on it"
    queue.submit_many([{"task": "t", "delay_ms": 1_000, "queue": "other"}] * 600)
    job, token = queue.take_one()
    assert job == later
    queue.pass_time(1_000)
    queue.complete(job, token)
    assert queue.purge(later)[0]["ok"]
    for _ in range(4):
        queue.tick()
    assert prune_and_list_deleted(queue, earlier) == [earlier]
    assert queue.connection.execute("SELECT count(*) FROM dependencies").fetchone() == (0,)
