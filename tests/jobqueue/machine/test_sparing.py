"""Dead jobs, and jobs that a dependency cancelled, last for their retention however many there are."""

import sqlite3
from contextlib import closing

import pytest

from glassraft import JobQueue
from glassraft.cli.exported_jobs import make_submittable
from glassraft.cli.format.jobs import format_job_details
from glassraft.jobqueue.commands import cluster_settings, commands
from glassraft.jobqueue.commands.cluster_settings import ClusterSettings
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.cluster_settings import encode_version_upgrade
from glassraft.jobqueue.machine.jobs import counts
from glassraft.jobqueue.machine.retention import sparing
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V11, STATE_MACHINE_V12
from glassraft.jobqueue.validators import DAY_MS, HOUR_MS
from glassraft.replica.disk_space_monitor import DiskSpace, DiskSpaceMonitor
from glassraft.replica.loop_inputs import CommandRequest, DeadlineReached
from tests.replica.fakes import FakeCompletion, ReplicaHarness
from tests.support.queue_driver import QueueDriver, all_rows, new_queue

LIMIT = 2


@pytest.fixture
def queue(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(cluster_settings, "DEFAULTS", ClusterSettings(kept_dead=LIMIT, kept_cancelled=LIMIT))
    monkeypatch.setattr(sparing, "MAX_WHOLE_DEAD_JOBS", LIMIT)
    monkeypatch.setattr(counts, "LARGE_QUEUE_MIN_JOBS", 1)
    with new_queue() as queue:
        yield queue


def kill(queue: QueueDriver, count: int, **options) -> list[str]:
    """Submit jobs one after another, and fail both attempts of each."""
    jobs = []
    for _ in range(count):
        jobs.append(queue.submit(max_attempts=2, backoff={"base_ms": 0}, **options))
        for error in ("OSError: first", "OSError: last"):
            queue.fail(*queue.take_one(), error=error, traceback="Traceback")
        queue.tick(1)
    return jobs


def wait(queue: QueueDriver, ms: int) -> None:
    queue.tick(ms)
    queue.run_due_timers()


def list_existing(queue: QueueDriver, jobs: list[str]) -> list[str]:
    return [job for job in jobs if queue.reader.get_job(job)]


def list_whole(queue: QueueDriver, jobs: list[str]) -> list[str]:
    return [job for job in list_existing(queue, jobs) if any("traceback" in row for row in queue.get(job)["history"])]


def choose_limit(queue: QueueDriver, name: str, value: int = LIMIT) -> None:
    queue.execute("SetCluster", f'{{"set":{{"{name}":{value}}}}}')  # The validator would reject so small a limit.


def test_oldest_dead_jobs_are_trimmed_at_once_and_last_for_their_retention(queue: QueueDriver) -> None:
    jobs = kill(queue, 5)
    assert list_whole(queue, jobs) == jobs[-LIMIT:]
    queue.restart()
    wait(queue, 29 * DAY_MS)
    assert list_existing(queue, jobs) == jobs
    assert list_whole(queue, jobs) == jobs[-LIMIT:]
    wait(queue, DAY_MS)
    assert list_existing(queue, jobs) == []
    assert all_rows(queue.connection)["spared"] == []


def test_trimmed_job_shows_its_last_error_and_is_found_by_it(queue: QueueDriver) -> None:
    job, *_ = jobs = kill(queue, 3, args=[7])
    details = queue.get(job)
    assert (details["args"], details["error"], details["failures"]) == ([7], "OSError: last", 2)
    assert [(row["n"], row["to"], row["error"]) for row in details["history"]] == [(5, "dead", "OSError: last")]
    assert "attempt 2" in format_job_details(details).splitlines()[-1]
    assert [each["id"] for each in queue.reader.list_jobs(error="last")["jobs"]] == jobs[::-1]


def test_export_of_trimmed_job_gives_the_same_copy_as_before(queue: QueueDriver) -> None:
    [job] = kill(queue, 1, args=[7], tags=["mail"])
    copy = make_submittable(queue.get(job))
    kill(queue, LIMIT)
    assert list_whole(queue, [job]) == []
    assert make_submittable(queue.get(job)) == copy


def test_repeated_fail_of_trimmed_job_gets_its_original_response(queue: QueueDriver) -> None:
    job, *_ = kill(queue, 3)
    [event] = queue.get(job)["history"]
    assert queue.fail(job, event["token"]) == {"job": job, "ok": True, "state": "dead"}


def test_retried_job_continues_its_trimmed_history_and_is_whole_if_it_dies_again(queue: QueueDriver) -> None:
    jobs = kill(queue, 4)
    queue.retry(jobs[0], attempts=1)
    queue.fail(*queue.take_one(), traceback="Traceback")
    queue.tick()
    assert queue.events(jobs[0]) == ["failed", "retried", "taken", "failed"]
    assert list_whole(queue, jobs) == [jobs[0], jobs[3]]


def test_retried_job_keeps_the_error_of_its_trimmed_history(queue: QueueDriver) -> None:
    job, *_ = kill(queue, 3)
    [event] = queue.get(job)["history"]
    queue.retry(job)
    assert queue.get(job)["history"][0] == event


def test_purged_jobs_leave_room_for_as_many_whole_ones_as_before(queue: QueueDriver) -> None:
    jobs = kill(queue, 4)
    queue.purge(jobs[0], jobs[3])
    jobs += kill(queue, 2)
    assert list_whole(queue, jobs) == jobs[-LIMIT:]


def test_jobs_that_a_dependency_cancelled_can_be_restored_but_other_cancelled_jobs_are_pruned(
    queue: QueueDriver,
) -> None:
    dependency, *_ = kill(queue, 3)
    dependents, others = [], []
    for _ in range(5):
        dependents.append(queue.submit(after=[dependency]))
        others.append(queue.submit())
        queue.cancel(others[-1])
        queue.tick(1)
    for _ in range(2):
        wait(queue, HOUR_MS)
        queue.restart()
    assert list_existing(queue, others) == others[-1:]
    queue.retry(dependency)
    queue.run_due_timers()
    assert [queue.state(job) for job in dependents] == ["waiting"] * 5
    assert all_rows(queue.connection)["spared"] == []


@pytest.mark.parametrize("restarts", [False, True])
def test_limits_that_an_operator_sets_also_delete_spared_jobs(queue: QueueDriver, restarts: bool) -> None:
    dead = kill(queue, 4)
    cancelled = [queue.submit(after=[dead[-1]]) for _ in range(4)]
    queue.tick()
    wait(queue, HOUR_MS)
    assert list_existing(queue, dead + cancelled) == dead + cancelled
    choose_limit(queue, "kept_dead", 1)
    choose_limit(queue, "kept_cancelled", 1)
    if restarts:
        queue.restart()
    wait(queue, HOUR_MS)
    assert list_existing(queue, dead + cancelled) == [dead[-1], cancelled[-1]]


def test_resetting_the_limit_spares_jobs_again(queue: QueueDriver) -> None:
    choose_limit(queue, "kept_dead")
    jobs = kill(queue, 4)
    assert list_whole(queue, jobs) == jobs
    queue.set_cluster(kept_dead=None)
    wait(queue, HOUR_MS)
    assert list_existing(queue, jobs) == jobs


def test_version_11_deletes_the_surplus_and_trims_nothing(queue: QueueDriver) -> None:
    queue.set_version(STATE_MACHINE_V11)
    dead = kill(queue, 4)
    cancelled = [queue.submit(after=[dead[-1]]) for _ in range(4)]
    queue.tick()
    assert list_whole(queue, dead) == dead
    wait(queue, HOUR_MS)
    assert list_existing(queue, dead + cancelled) == dead[-LIMIT:] + cancelled[-LIMIT:]


@pytest.mark.parametrize("is_chosen", [False, True])
def test_upgrade_spares_older_jobs_unless_the_limit_was_chosen(queue: QueueDriver, is_chosen: bool) -> None:
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as old_file:
        schema.create(old_file, f"{STATE_MACHINE_V11}-")
        old_file.backup(queue.connection)
    queue.restart()
    if is_chosen:
        choose_limit(queue, "kept_dead")
    jobs = kill(queue, 4)
    queue.execute("SetMachineVersion", encode_version_upgrade(STATE_MACHINE_V12))
    queue.restart()
    wait(queue, HOUR_MS)
    assert list_existing(queue, jobs) == (jobs[-LIMIT:] if is_chosen else jobs)
    assert list_whole(queue, jobs) == jobs[-LIMIT:]


def test_backlog_is_trimmed_in_bounded_steps_without_other_commands(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sparing, "TRIM_BATCH_SIZE", 3)
    jobs = queue.submit_many([{"task": "t"}] * 14)
    failures = [[job, token, "OSError", "Traceback", False] for job, token in queue.take(count=14)]
    queue.execute_items("Fail", commands.check_fail_jobs_command(failures))
    whole = []
    while queue.machine.needs_command_to_advance_time(queue.now_ms):
        queue.tick()
        whole.append(len(list_whole(queue, jobs)))
    assert whole == [10, 6, 2]  # A Tick counts as one item.


def test_leader_trims_more_jobs_once_the_database_is_nearly_full(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sparing, "MIN_WHOLE_DEAD_JOBS", 1)
    monkeypatch.setattr(counts, "LARGE_QUEUE_MIN_JOBS", 1)
    leader = ReplicaHarness(size=1)
    leader.become_leader()
    for _ in range(3):
        [job] = leader.submit().result.outcome.response["jobs"]
        leader.run_once(leader.make_take(wait_s=0)[0])
        token = leader.queue.reader_in_current_transaction().get_job(job)["token"]
        failure = commands.check_fail_jobs_command([[job, token, "OSError", "Traceback", False]])
        leader.run_once(CommandRequest("Fail", failure, FakeCompletion()))

    def count_tracebacks(share: float) -> int:
        used = int(share * cluster_settings.DEFAULTS.max_bytes)
        leader.replica.disk_monitor = DiskSpaceMonitor(lambda: DiskSpace(used, 1, 1))
        last_index = leader.server.log.last_index
        for _ in range(5):
            leader.run_once(DeadlineReached())
        assert leader.server.log.last_index <= last_index + 1
        return len(all_rows(leader.queue.connection)["tracebacks"])

    assert [count_tracebacks(0.7), count_tracebacks(0.8)] == [3, 1]


@pytest.mark.thorough
def test_large_tracebacks_do_not_fill_an_embedded_queue(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sparing, "MIN_WHOLE_DEAD_JOBS", 10)
    monkeypatch.setattr(counts, "LARGE_QUEUE_MIN_JOBS", 1)
    monkeypatch.setattr("glassraft.replica.disk_space_monitor.MEASURE_INTERVAL_S", 0.0)
    with JobQueue.embedded() as queue:
        queue.set_cluster(max_bytes=2 * 1024**2)
        for _ in range(30):
            queue.submit_many([{"task": "t", "max_attempts": 1}] * 10)
            queue.fail_many([(job["id"], job["token"], "no", "x" * 16_000, True) for job in queue.take("w", count=10)])
        assert queue.stats()["queues"]["default"]["dead"] == 300
