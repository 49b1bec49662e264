"""The types in glassraft/api_types.py describe real responses exactly: keys, optional keys and value types."""

import inspect
import sqlite3
from collections import defaultdict
from contextlib import closing
from types import UnionType
from typing import Any, get_args, get_origin, get_type_hints, is_typeddict
from unittest import mock

import pytest

import glassraft
from glassraft import JobQueue, Task, api_types, testing
from glassraft.client.async_bulk_operations import AsyncBatch, AsyncBulk
from glassraft.client.async_client import AsyncSchedules, AsyncWorkers
from glassraft.client.job_claim_api import LeaseRenewals
from glassraft.client.schedules import Schedules
from glassraft.client.worker_admin_api import ClaimedJobs, Workers
from glassraft.jobqueue.commands.job_options import COMPLETE, JOB_OPTION_VALIDATORS, WITHOUT
from glassraft.jobqueue.machine.schedules import MAX_FIRING_HISTORY
from glassraft.jobqueue.machine.schema import CREATE_TABLES_SQL
from glassraft.jobqueue.queries.reader import _INTERNAL_JOB_COLUMNS
from glassraft.jobqueue.states import STATES
from glassraft.service import queue_read_rpcs
from glassraft.worker import module_reports
from tests.support.live_cluster import eventually

TYPES = {name: each for name, each in vars(api_types).items() if is_typeddict(each) and not name.startswith("_")}

OPTIONS = {
    "kwargs": {"width": 2},
    "queue": "mail",
    "priority": 1,
    "timeout": 600,
    "lease": 300,
    "max_attempts": 2,
    "backoff": {"base": 1, "factor": 2, "cap": 60},
    "key": "once",
    "unique_for": 60,
    "on_conflict": "replace",
    "partition": "ada",
    "retention": "1d",
    "tags": ["red"],
    "trace": {"baggage": "a=b"},
}
RELATIVE_TIMES = {"delay": 5, "start_within": "1d"}


class Checker:
    """Checks values against types, and records the sets of keys with which each `TypedDict` occurred."""

    def __init__(self):
        self.key_sets = defaultdict(list)

    def __call__(self, method, *args, **kwargs):
        """Call a method, check the result against the method's return annotation, and return the result."""
        result = method(*args, **kwargs)
        self.check(result, method.__annotations__["return"], method.__name__)
        return result

    def check(self, value, kind, path):
        origin, params = get_origin(kind), get_args(kind)
        if is_typeddict(kind):
            hints = get_type_hints(kind)
            assert type(value) is dict, path
            assert kind.__required_keys__ <= value.keys() <= hints.keys(), path
            self.key_sets[kind].append(set(value))
            for key, item in value.items():
                self.check(item, hints[key], f"{path}[{key!r}]")
        elif origin is UnionType or type(None) in params:
            self.check(value, params[-1] if value is None else params[0], path)
        elif origin is dict:
            assert type(value) is dict, path
            for key, item in value.items():
                self.check(key, params[0], path)
                self.check(item, params[1], f"{path}[{key!r}]")
        elif origin is not None or kind in (ClaimedJobs, LeaseRenewals):
            assert isinstance(value, list), path
            item_kind = (params or get_args(kind.__orig_bases__[0]))[0]
            for position, item in enumerate(value):
                self.check(item, item_kind, f"{path}[{position}]")
        else:
            assert kind is Any or type(value) is kind, path


def read_jobs(check, queue, **options):
    """Check every job in each form in which it can be read, and return the jobs' states."""
    check.check(queue.list(**options), api_types.JobPage, "list")
    page = queue.list(full=True, **options)
    check.check(page, api_types.FullJobPage, "list")
    check(queue.stats, **options)
    for task in check(queue.task_stats, **options)["tasks"]:
        check(queue.task_stats, task["task"], **options)
    with mock.patch("glassraft.jobqueue.queries.reader.MAX_ROWS_SCANNED_PER_PAGE", 1):
        check.check(queue.list(count=True, **options), api_types.JobPage, "list")
        check.check(queue.list(full=True, error="none", **options), api_types.FullJobPage, "list")
    return {check(queue.get, job["id"], **options)["state"] for job in page["jobs"]}


def exercise_jobs(check, queue):
    batch = queue.batch("invoices")
    queue.cancel(queue.submit("plain", on_dead={"task": "clean", "timeout": None}))
    on_dead = {"task": "clean", "args": [1], **OPTIONS, "at": "2099-01-01 00:00", "deadline": "2099-01-02 00:00"}
    first = batch.submit("resize", "cat.png", **OPTIONS, start_within="1d", on_dead=on_dead)
    waiting = queue.submit("zip", after=[first], on_dependency="run", delay=5, backoff={"delays": [1]}, on_dead="clean")
    queue.submit("later", delay="1d", on_dead={"task": "clean", **RELATIVE_TIMES})
    plain = queue.submit("plain")
    check(batch.refresh)
    check(batch.close)
    states = read_jobs(check, queue)

    [job] = check(queue.take, "w1", ["mail"])
    check(queue.fail_many, [(first, job["token"], "broken", "Traceback", False)])
    states |= read_jobs(check, queue)
    check(queue.wait, [first])
    check(queue.retry_many, [first, plain], attempts=3)
    [job] = check(queue.take, "w1", ["mail"], about={"slots": 1})
    check(queue.extend, "w1", [(first, job["token"], 0.5, "half"), (waiting, 1)])
    check(queue.cancel_many, [first, waiting])
    check(queue.extend, "w1", [(first, job["token"])])
    states |= read_jobs(check, queue)
    check(queue.complete_many, [(first, job["token"], {"size": 3})])
    check(queue.wait, [first])

    [job] = check(queue.take, "w2")
    check(queue.tell_unknown, "w2", [], "default", "plain")
    check(queue.release_many, [(plain, job["token"], 0, "unknown", True)])
    check(plain.refresh)
    check(queue.purge_many, [waiting])
    check(queue.list_batches)
    assert states | read_jobs(check, queue) == set(STATES)

    queue.submit_many([{"task": "short", "queue": "ahead"}] * 2)
    check(queue.take, "w3", ["ahead"], prefetch=1)
    read_jobs(check, queue)

    queue.submit("short", queue="lost", max_attempts=1)
    [job] = check(queue.take, "w3", ["lost"], start=True)
    queue.release_many([(job["id"], job["token"], 0, "", False, False, False, True)])
    check(queue.take, "w3", ["lost"])

    declined = dict.fromkeys(("timeout", "lease", "backoff", "retention", "on_dead"))
    check(queue.get, queue.submit("short", queue="complete", **declined))
    check(queue.take, "w3", ["complete"])

    dependency = queue.submit("short")
    dependent = queue.submit("short", after=[dependency])
    dependency.cancel()
    queue.purge(dependency)
    check(dependent.refresh)


def exercise_bulk_operations(check, queue):
    bulk = queue.cancel_where(task="later")
    check(bulk.refresh)
    bulk.wait(20)
    check(queue.get_bulk, bulk)
    filters = {"queue": "mail", "tag": "red", "batch": "invoices", "partition": "ada", "before": "2099-01-01 00:00"}
    filters |= {"worker": "w", "arguments": "a", "error": "e", "error_pattern": "e", "since": 1}
    check(queue.retry_where(state="dead", **filters).refresh)
    queue.cancel(queue.submit("replaced", key="replaced"))
    queue.submit("replaced", key="replaced")
    refused = queue.retry_where(task="replaced")
    refused.wait(20)
    check(refused.refresh)


def exercise_settings(check, queue):
    limits = {"max_running": 5, "rate": (10, 60)}
    check(queue.set_queue, "limited")
    overrides = {"ada": limits, "bob": {"max_running": None}, "eve": {"rate": None}, "kim": None}
    defaults = {f"partition_{name}": value for name, value in limits.items()}
    check(queue.set_queue, "limited", paused=True, fair=True, partitions=overrides, **limits, **defaults)
    queue.submit("plain", queue="limited", partition="ada")
    check(queue.get_queue, "limited")
    check(queue.get_queue, "default")
    check(queue.stats)
    check(queue.set_cluster, cancel_grace=10)
    check(queue.get_cluster)


def exercise_schedules(check, queue, clock):
    schedules = queue.schedules
    links = {"after": [queue.submit("plain")], "on_dependency": "run", "batch": queue.batch().name, "on_dead": "clean"}
    check(schedules.set, "full", "report", 1, cron="@daily", **OPTIONS, **RELATIVE_TIMES, **links)
    check(schedules.set, "exact", "report", every=3_600, backoff={"delays": [1]})
    check(schedules.set, "plain", "report", every=60, timeout=None)
    check(schedules.get, "plain")
    queue.submit("report", key="taken")
    check(schedules.set, "stalled", "report", every=60, key="taken")
    for _ in range(MAX_FIRING_HISTORY):
        schedules.run("stalled")
    clock.move(61)
    eventually(lambda: schedules.get("plain")["history"] and "stalled" in schedules.get("stalled"))
    check(schedules.run, "plain")
    check(queue.take, "w5", count=1_000)
    for schedule in check(schedules.list):
        check(schedules.get, schedule["name"])


def exercise_cluster(check, queue, monkeypatch):
    eventually(lambda: check(queue.get_cluster)["nodes"])
    about = {"host": "h", "pid": 1, "slots": 2, "running": 0, "executor": "threads", "life": "a1"}
    queue.take("described", about=about)
    queue.take("anonymous")
    queue.tell_problem("broken", ["default"], "cannot start processes", about={})
    check(queue.workers.list)
    queue.workers.quiet("described")
    check(queue.workers.list)
    monkeypatch.setattr(module_reports, "REPORT_INTERVAL_S", 0.0)
    options = {"partition": "p", "priority": 5, "start_within": 60, "on_dependency": "run", "tags": ["t"]}
    debounce = {"on_conflict": "debounce", "max_wait": 60}
    tasks = [Task("mail", print, {"queue": "mail"}), Task("digest", print, options | debounce)]
    reports = module_reports.ModuleReports(queue._worker_client, "w", ["mail"], {each.name: each for each in tasks})
    reports.check_once(about)
    eventually(lambda: reports.repeat(about) or check(queue.declarations.list), 60)
    handler = {"task": "alert", "complete": True}
    check(queue.get, queue.submit("report", on_dead=handler))
    check(queue.schedules.set, "complete", "report", every=60, complete=True, on_dead=handler)
    check(queue.schedules.get, "complete")
    queue.submit("snoozing", queue="snoozing")
    [job] = queue.take("w", ["snoozing"])
    queue.release_many([(job["id"], job["token"], 0, "", False, False, False, False, [7])])
    check(queue.take, "w", ["snoozing"])


@pytest.mark.lengthy
def test_types_match_real_responses(make_cluster, monkeypatch):
    check, clock = Checker(), testing.ManualClock()
    with JobQueue(make_cluster(1).config.path) as queue:
        exercise_cluster(check, queue, monkeypatch)
    with JobQueue.embedded(clock=clock) as queue:
        exercise_jobs(check, queue)
        exercise_settings(check, queue)
        exercise_schedules(check, queue, clock)
        with monkeypatch.context() as patch:  # Act like a leader that lacks a time zone, and then like a follower.
            patch.setattr(queue_read_rpcs, "is_known_time_zone", lambda zone: False)
            check(queue.schedules.list)
            check(queue.schedules.get, "full")
            patch.setattr(queue._transport, "measure_staleness_ms", lambda: 5)
            read_jobs(check, queue, stale=True)
        exercise_bulk_operations(check, queue)
        queue.submit("delayed", queue="delayed", delay=1)
        clock.move(2)
        check(queue.take, "w4", ["delayed"])

    never_present, always_present = set(), set()
    for name, kind in TYPES.items():
        key_sets = check.key_sets[kind]
        assert key_sets, f"no response contained a {name}"
        never_present |= {f"{name}.{key}" for key in kind.__optional_keys__ - set.union(*key_sets)}
        always_present |= {f"{name}.{key}" for key in kind.__optional_keys__ & set.intersection(*key_sets)}
    assert never_present == set()
    # These are absent only while a bulk operation is running, or if a schedule has no future run.
    assert always_present <= {"BulkDetails.finished_ms", "ScheduleDetails.due_ms", "ScheduleSummary.due_ms"}


def test_new_job_columns_and_options_are_declared():
    """The responses above contain an optional key only if the scenario sets it, so also compare with the source."""
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.executescript(CREATE_TABLES_SQL)
        columns = {row[1] for row in connection.execute("PRAGMA table_info(jobs)")}
    assert columns - set(_INTERNAL_JOB_COLUMNS) <= get_type_hints(api_types.JobDetails).keys()
    assert (
        JOB_OPTION_VALIDATORS.keys() - {"max_wait_ms"}  # Neither of these jobs can be debounced.
        == (get_type_hints(api_types.ScheduleJob).keys() | get_type_hints(api_types.OnDeadJob).keys())
        - {COMPLETE, WITHOUT}
    )


def test_every_type_is_exported():
    assert {name: getattr(glassraft, name) for name in TYPES if name in glassraft.__all__} == TYPES


@pytest.mark.parametrize(
    ("sync", "twin"),
    [
        (JobQueue, glassraft.AsyncJobQueue),
        (glassraft.Job, glassraft.AsyncJob),
        (glassraft.Batch, AsyncBatch),
        (glassraft.Bulk, AsyncBulk),
        (Schedules, AsyncSchedules),
        (Workers, AsyncWorkers),
    ],
)
def test_public_methods_and_their_async_twins_declare_the_same_dictionary_types(sync, twin):
    for name, method in inspect.getmembers(sync, inspect.isfunction):
        returned = method.__annotations__.get("return")
        if not name.startswith("_"):
            assert "[str, typing.Any]" not in str(returned), name
            if api_types.__name__ in str(returned) and hasattr(twin, name):
                assert getattr(twin, name).__annotations__["return"] == returned, name
