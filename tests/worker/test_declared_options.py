"""A worker supplies a task's options to the jobs of submitters that have not imported the task."""

from collections.abc import Iterator
from typing import Any

import pytest

from glassraft import Job, JobQueue, Worker, task
from glassraft.cli.exported_jobs import make_submittable
from glassraft.errors import BadArgument
from glassraft.jobqueue.commands.job_options import OPEN_OPTION_BITS
from glassraft.tasks.job_specs import DEFAULT_JOB_OPTIONS_BY_TASK
from glassraft.testing import drain
from glassraft.worker.core import claims, leases
from tests.support.live_cluster import eventually
from tests.support.stepped_worker import SteppedWorker
from tests.support.workers import running_workers, tasks_in_modules
from tests.worker import declaring_tasks
from tests.worker.declaring_tasks import reports_declared_timeout

TASKS = tasks_in_modules(declaring_tasks)
DECLARED = {"t": {"timeout_ms": 5_000, "retention_ms": 600_000}}
BY_NAME = {"open_options": sum(OPEN_OPTION_BITS.values())}


@pytest.fixture
def queue(monkeypatch: pytest.MonkeyPatch) -> Iterator[JobQueue]:
    monkeypatch.setattr(claims, "CLAIM_LONG_POLL_S", 0.05)
    with JobQueue.embedded() as queue:
        yield queue


def submit_without_importing(queue: JobQueue, name: str, *args: Any, **options: Any) -> Job[Any]:
    with pytest.MonkeyPatch.context() as patch:
        patch.delitem(DEFAULT_JOB_OPTIONS_BY_TASK, name)
        return queue.submit(name, *args, **options)


@pytest.mark.lengthy
@pytest.mark.parametrize("executor", ["threads", "processes"])
def test_hung_job_times_out_and_its_handler_runs(queue: JobQueue, executor: str) -> None:
    job = submit_without_importing(queue, "hangs_declared")
    with running_workers(Worker(queue, TASKS, concurrency=1, executor=executor)):
        eventually(lambda: queue.stats()["states"]["dead"] == 2, 60)
    details = job.refresh()
    assert details["error"].startswith("timed out: it ran longer than 1 s")
    assert [event["to"] for event in details["history"] if event["event"] == "failed"] == ["ready", "dead"]
    assert details["prune_ms"] - details["finished_ms"] == 3_600_000
    [handler] = queue.list(task="compensates_declared")["jobs"]
    assert handler["error"] == f"RuntimeError: cannot undo {job.id} with ['b', 'a']"


def test_only_the_first_job_of_a_task_needs_an_extra_request(queue: JobQueue, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(leases, "FIRST_LEASE_RENEWAL_DELAY_S", 60.0)
    jobs = [submit_without_importing(queue, "reports_declared_timeout") for _ in range(10)]
    methods, call = [], queue._transport.call
    monkeypatch.setattr(queue._transport, "call", lambda name, *a, **k: methods.append(name) or call(name, *a, **k))
    with running_workers(Worker(queue, TASKS, concurrency=1, executor="threads")):
        assert [job.result(60) for job in jobs] == [60] * 10
    assert methods.count("Extend") == 1


def test_submitters_value_or_none_overrides_the_declared_one(queue: JobQueue) -> None:
    name = reports_declared_timeout.name
    jobs = [submit_without_importing(queue, name, **options) for options in ({}, {"timeout": 7}, {"timeout": None})]
    jobs.append(queue.submit(reports_declared_timeout.options(timeout=None, unique_for=None)))
    drain(queue)
    assert [job.result() for job in jobs] == [60, 7, None, None]
    assert [job.refresh()["retention_ms"] for job in jobs] == [3_600_000] * 4


def test_finished_job_keeps_its_key_as_declared(queue: JobQueue) -> None:
    first = submit_without_importing(queue, "reports_declared_timeout", key="invoice 17")
    drain(queue)
    assert submit_without_importing(queue, "reports_declared_timeout", key="invoice 17").id == first.id


def test_scheduled_job_gets_the_options_that_its_schedule_leaves_open(queue: JobQueue) -> None:
    schedules = {"hourly": {"task": "reports_declared_timeout", "every": 3_600, "timeout": None}}
    with pytest.MonkeyPatch.context() as patch:
        patch.delitem(DEFAULT_JOB_OPTIONS_BY_TASK, "reports_declared_timeout")
        queue.schedules.sync(schedules, group=None)
        assert queue.schedules.sync(schedules, group=None).unchanged == ["hourly"]
    job = queue.schedules.run("hourly")["job"]
    drain(queue)
    assert (queue.get(job)["result"], queue.get(job)["lease_ms"]) == (None, 20_000)


def test_task_that_is_its_own_handler_dies_only_twice(queue: JobQueue) -> None:
    handler = {"task": "compensates_declared", "max_attempts": 1}
    submit_without_importing(queue, "compensates_declared", "nothing", max_attempts=1, on_dead=handler)
    assert len(drain(queue)) == 2
    assert not any("on_dead" in job for job in queue.list(full=True)["jobs"] if job["args"] != ["nothing"])


def test_copy_of_an_exported_job_keeps_its_handlers_none(queue: JobQueue) -> None:
    original = queue.submit("unknown", on_dead={"task": "alert", "timeout": None}).refresh()
    [copy] = queue.submit_many([make_submittable(original)])
    assert copy.refresh()["on_dead"] == original["on_dead"] == {"task": "alert", "without": ["timeout_ms"]}


@pytest.mark.usefixtures("tasks_as_before")
def test_worker_rejects_a_handler_that_the_cluster_would_reject(queue: JobQueue) -> None:
    first = task(name="first step", on_dead={"task": "later handler"})(lambda: None)
    task(name="later handler", on_dependency="run")(lambda job: None)
    with pytest.raises(BadArgument, match="task 'first step': the job in on_dead cannot have the option on_dependency"):
        Worker(queue, {first.name: first}, executor="threads")


def test_task_starts_only_after_the_cluster_has_its_open_options() -> None:
    worker = SteppedWorker(options=DECLARED)
    assert not worker.claim.options
    [attempt] = worker.grant({"open_options": OPEN_OPTION_BITS["timeout_ms"]})
    assert worker.prepare(attempt) == []
    assert [each.options for each in worker.renew()] == [{"timeout_ms": 5_000}]
    assert (worker.pop_answers(), attempt.timeout_s) == ([True], 5)
    worker.end(attempt)
    assert worker.claim.options == DECLARED


def test_prefetched_job_without_its_options_is_released() -> None:
    worker = SteppedWorker(options=DECLARED)
    worker.start({}, BY_NAME | {"prefetched": True})
    assert worker.endings() == ["j2 NEVER_STARTED"]


@pytest.mark.parametrize(
    ("declared", "job"), [({}, BY_NAME), (DECLARED, {"open_options": OPEN_OPTION_BITS["on_dead"]}), (DECLARED, {})]
)
def test_other_jobs_start_at_once_and_add_nothing_to_claims(declared: dict[str, Any], job: dict[str, Any]) -> None:
    """The last case is also that of an older cluster, which would reject the options."""
    worker = SteppedWorker(options=declared)
    [attempt] = worker.grant(job)
    assert worker.prepare(attempt) == [True]
    worker.end(attempt)
    assert not worker.claim.options
