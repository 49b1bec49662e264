"""Tests for reading jobs, job lists and statistics, and checks that no query scans a table."""

from typing import Any

import pytest

from glassraft.errors import BadArgument
from glassraft.jobqueue import ids, payload_checksums
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import schema, sessions, store, timers
from glassraft.jobqueue.machine.dispatch import queue_partition_cache, queue_partition_selection, queue_partitions
from glassraft.jobqueue.machine.jobs import attempts, queue_moves, unique_keys
from glassraft.jobqueue.machine.retention import pruning, sparing
from glassraft.jobqueue.machine.workflows import dependencies, outcome_propagation
from glassraft.jobqueue.queries import losses, queues, reader
from tests.support.queue_driver import QueueDriver, new_queue


def job_ids(page: dict[str, Any]) -> list[str]:
    return [job["id"] for job in page["jobs"]]


def test_get_returns_none_for_unknown_job(queue: QueueDriver) -> None:
    assert queue.reader.get_job("c16j00") is None
    assert queue.reader.get_job_outcome("c16j00") is None
    with pytest.raises(BadArgument):
        queue.reader.get_job("no id")


def test_get_returns_job_options_and_history(queue: QueueDriver) -> None:
    job = queue.submit("primes", args=[1], kwargs={"to": 9}, priority=3, timeout_ms=5_000)
    _, token = queue.take_one(worker="w7")
    queue.pass_time(50)
    queue.fail(job, token, "ValueError: no", "Traceback ...")
    details = queue.get(job)
    assert (details["id"], details["task"], details["args"], details["kwargs"]) == (job, "primes", [1], {"to": 9})
    assert (details["priority"], details["timeout_ms"], details["state"]) == (3, 5_000, "scheduled")
    assert details["history"][2] == {
        "n": 3,
        "ms": queue.now_ms,
        "event": "failed",
        "from": "running",
        "to": "scheduled",
        "attempt": 1,
        "token": token,
        "worker": "w7",
        "error": "ValueError: no",
        "traceback": "Traceback ...",
    }


def test_running_job_reports_lease_in_cluster_time(queue: QueueDriver) -> None:
    job = queue.submit()
    queue.new_leader(5_000)
    _, token = queue.take_one(lease_ms=30_000)
    assert (queue.get(job)["token"], queue.get(job)["lease_until_ms"]) == (token, queue.now_ms + 30_000)
    queue.complete(job, token)
    assert "lease_until_ms" not in queue.get(job)
    assert "token" not in queue.get(job)


def test_lease_expiry_is_correct_before_transaction_commits(queue: QueueDriver) -> None:
    job = queue.submit()
    queue.connection.execute("BEGIN")
    queue.now_ms += 5_000
    index = queue.machine.applied_index
    queue.machine.apply(index + 1, 2, "noop", commands.encode_noop(queue.now_ms))
    take = commands.encode_command("Take", commands.check_claim_jobs_command("w", ["default"], 1, 30_000), queue.now_ms)
    queue.machine.apply(index + 2, 2, "command", take)
    [details] = queue.reader.get_claimed_jobs([ids.parse_job_id(job)])
    assert details["lease_until_ms"] == queue.now_ms + 30_000
    queue.machine.flush()
    queue.connection.execute("COMMIT")


def test_get_outcome_returns_state_with_result_or_error(queue: QueueDriver) -> None:
    good, bad, waiting = queue.submit_many([{"task": "t"}] * 3)
    [[_, token], _] = queue.take(count=2)
    queue.complete(good, token, {"n": 1})
    queue.fail(bad, token, "no", retry=False)
    assert queue.reader.get_job_outcome(good) == {"id": good, "state": "succeeded", "result": {"n": 1}, "task": "t"}
    assert queue.reader.get_job_outcome(bad) == {"id": bad, "state": "dead", "error": "no"}
    assert queue.reader.get_job_outcome(waiting) == {"id": waiting, "state": "ready"}


def test_succeeded_job_omits_earlier_error(queue: QueueDriver) -> None:
    job = queue.submit(backoff={"base_ms": 0})
    queue.fail(*queue.take_one())
    assert queue.get(job)["error"] == "ValueError: no"
    queue.complete(*queue.take_one(), result=5)
    assert "error" not in queue.get(job)
    assert "error" not in queue.reader.list_jobs()["jobs"][0]


def test_claimed_job_includes_task_arguments_token_and_lease(queue: QueueDriver) -> None:
    job = queue.submit("t", args=[1, "x"], kwargs={"k": None})
    _, token = queue.take_one()
    [details] = queue.reader.get_claimed_jobs([ids.parse_job_id(job), ids.parse_job_id("c16j00")])
    assert (details["id"], details["token"], details["task"]) == (job, token, "t")
    assert (details["args"], details["kwargs"], details["attempt"]) == ([1, "x"], {"k": None}, 1)
    assert details["lease_until_ms"] == queue.now_ms + 30_000


def test_list_is_paginated_newest_first(queue: QueueDriver) -> None:
    jobs = queue.submit_many([{"task": "t"}] * 7)[::-1]
    first = queue.reader.list_jobs(limit=3)
    second = queue.reader.list_jobs(limit=3, after=first["next"])
    third = queue.reader.list_jobs(limit=3, after=second["next"])
    assert [job_ids(page) for page in (first, second, third)] == [jobs[:3], jobs[3:6], jobs[6:]]
    assert third["next"] == ""


def test_list_filters_by_state_queue_and_task(queue: QueueDriver) -> None:
    everything = [(task, name, delay) for task in "tu" for name in "abc" for delay in (0, 1_000)]
    jobs = queue.submit_many([{"task": t, "queue": q, "delay_ms": d} for t, q, d in everything])
    for task in (None, "t", "u", "none"):
        for name in (None, "a", "c", "none"):
            for state in (None, "ready", "scheduled", "dead"):
                expected = [
                    job
                    for job, (t, q, d) in zip(jobs, everything, strict=True)
                    if task in (None, t) and name in (None, q) and state in (None, "scheduled" if d else "ready")
                ]
                page = queue.reader.list_jobs(state=state, queue=name, task=task)
                assert job_ids(page) == expected[::-1]
                assert page["next"] == ""


def test_list_page_scans_bounded_number_of_rows(queue: QueueDriver, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reader, "MAX_ROWS_SCANNED_PER_PAGE", 10)
    wanted = queue.submit("wanted", queue="a")
    for _ in range(3):
        queue.submit_many([{"task": "other", "queue": "a"}] * 8)
    assert queue.reader.list_jobs(queue="a", task="wanted")["next"] == ""  # the task index needs only one page
    queue.submit_many([{"task": "wanted", "queue": "b"}] * 12)
    pages = [queue.reader.list_jobs(queue="a", task="wanted")]
    while pages[-1]["next"]:
        pages.append(queue.reader.list_jobs(queue="a", task="wanted", after=pages[-1]["next"]))
    assert [job_ids(page) for page in pages] == [[], [wanted]]


@pytest.mark.parametrize("wrong", [{"state": "gone"}, {"limit": 0}, {"limit": 1_001}, {"after": "x"}, {"queue": ""}])
def test_invalid_list_filter_is_rejected(queue: QueueDriver, wrong: dict[str, Any]) -> None:
    with pytest.raises(BadArgument):
        queue.reader.list_jobs(**wrong)


def test_list_truncates_arguments(queue: QueueDriver) -> None:
    queue.submit(args=[1, "x"], kwargs={"k": 2})
    queue.submit(args=["y" * 1_000])
    queue.submit()
    details = [job["arguments"] for job in queue.reader.list_jobs()["jobs"]]
    assert details[0] == ""
    assert details[1] == '"' + "y" * 199
    assert details[2] == '1,"x","k":2'


def test_stats_count_jobs_by_queue_and_state(queue: QueueDriver) -> None:
    queue.submit_many([{"task": "t"}] * 3 + [{"task": "t", "queue": "q", "delay_ms": 5}])
    queue.pass_time(40)
    job, token = queue.take_one()
    queue.complete(job, token)
    queue.fail(*queue.take_one(), retry=False)
    stats = queue.reader.stats()
    assert stats["queues"] == {
        "default": {"ready": 1, "succeeded": 1, "dead": 1, "submitted": 3, "completed": 1, "failed": 1},
        "q": {"ready": 1, "submitted": 1},
    }
    assert stats["states"]["ready"] == 2
    assert stats["oldest_ready_ms"] == {"default": 40, "q": 35}  # measured from when the job became ready
    assert stats["applied_index"] == queue.machine.applied_index


def test_ready_count_tracks_claims_and_survives_restart(queue: QueueDriver) -> None:
    queue.submit_many([{"task": "t", "queue": "a"}] * 2 + [{"task": "t", "queue": "b"}])
    assert queue.machine.count_claimable_jobs(["a", "b", "c"]) == 3
    queue.take(queues=["a"])
    assert queue.machine.count_claimable_jobs(["a", "b", "c"]) == 2
    queue.restart()
    assert queue.machine.count_claimable_jobs(["a", "b", "c"]) == 2


MODULES = (
    *(
        store,
        outcome_propagation,
        payload_checksums,
        dependencies,
        timers,
        unique_keys,
        queue_partition_cache,
        queue_partitions,
        pruning,
        queue_moves,
        sparing,
    ),
    *(losses, queues, reader, attempts, queue_partition_selection, sessions),
)
QUERIES = {
    name: value
    for module in MODULES
    for name, value in vars(module).items()
    if isinstance(value, str) and value.startswith("SELECT")
}
INTENDED_FULL_SCANS = {"_DECLARATIONS_SQL", "_SPARED_JOBS_SQL", "JOB_COUNTS_SQL", "QUEUE_SETTINGS_SQL"}
"""Queries that deliberately read a whole table. The counts and settings tables have only a few rows per queue."""

SUBQUERY = "CORRELATED SCALAR SUBQUERY"
"""A heading in a query plan. The subquery's own steps follow it."""


def query_plan(driver: QueueDriver, sql: str) -> list[str]:
    sql = sql.replace("{}", "?,?")  # the ID placeholder of job_row_lookup.py
    values = [1] * sql.count("?")
    return [row[3] for row in driver.connection.execute(f"EXPLAIN QUERY PLAN {sql}", values)]


@pytest.mark.parametrize("name", sorted(set(QUERIES) - INTENDED_FULL_SCANS))
def test_queries_use_indexes_without_sorting(name: str) -> None:
    with new_queue() as driver:
        for step in query_plan(driver, QUERIES[name]):
            if step in ("MERGE (UNION ALL)", "LEFT", "RIGHT") or step.startswith(SUBQUERY):
                continue
            is_ordered_scan = "LIMIT" in QUERIES[name] or "min(" in QUERIES[name]
            assert step.startswith("SEARCH") or (is_ordered_scan and "USING" in step) or name == "NEXT_TIMER_SQL", step
            assert "TEMP B-TREE" not in step


def test_every_table_has_explicit_primary_key(queue: QueueDriver) -> None:
    tables = queue.connection.execute("SELECT name FROM sqlite_master WHERE type = 'table'").fetchall()
    for (table,) in tables:
        columns = queue.connection.execute(f"PRAGMA table_info({table})").fetchall()
        assert any(column[5] for column in columns), table


@pytest.mark.parametrize("name", sorted(schema.WRITE_STATEMENTS))
def test_writes_do_not_scan_tables(name: str) -> None:
    with new_queue() as driver:
        for step in query_plan(driver, schema.WRITE_STATEMENTS[name]):
            assert step.startswith(("SEARCH", SUBQUERY))


def test_list_by_state_scans_all_jobs_if_there_are_many_queues(
    queue: QueueDriver, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Merging one index scan per queue would have a cost proportional to the number of queues."""
    jobs = queue.submit_many([{"task": "t", "queue": f"q{n}", "delay_ms": n % 2} for n in range(6)])
    merged = queue.reader.list_jobs(state="ready")
    monkeypatch.setattr(reader, "MAX_INDEX_SCANS_PER_JOB_LISTING", 2)
    assert queue.reader.list_jobs(state="ready") == merged
    assert job_ids(merged) == [jobs[4], jobs[2], jobs[0]]
    first = queue.reader.list_jobs(state="ready", limit=2)
    assert job_ids(first) + job_ids(queue.reader.list_jobs(state="ready", after=first["next"])) == job_ids(merged)
