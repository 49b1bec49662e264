"""A task's `max_attempts` holds for the jobs of submitters that have not imported the task."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from glassraft import JobQueue, Worker, current_job, task
from glassraft.cli.exported_jobs import make_submittable, omit_max_attempts_unless_given
from glassraft.tasks.job_specs import DEFAULT_JOB_OPTIONS_BY_TASK
from glassraft.testing import drain
from glassraft.worker.core import claims, leases
from tests.support.live_cluster import eventually
from tests.support.stepped_worker import SteppedWorker
from tests.support.workers import running_workers

STARTS: list[str] = []
BY_NAME = {"max_attempts": 10, "max_attempts_from": "default"}


@task(max_attempts=1)
def charges_once(*_: Any) -> None:
    STARTS.append(current_job().id)
    raise TimeoutError("no response from the bank")


@pytest.fixture
def queue(monkeypatch: pytest.MonkeyPatch) -> Iterator[JobQueue]:
    monkeypatch.setattr(claims, "CLAIM_LONG_POLL_S", 0.05)
    STARTS.clear()
    with JobQueue.embedded() as queue:
        yield queue


def submit_without_importing(queue: JobQueue, count: int = 1, **options: Any) -> list[str]:
    with pytest.MonkeyPatch.context() as patch:
        patch.delitem(DEFAULT_JOB_OPTIONS_BY_TASK, "charges_once")
        return [queue.submit("charges_once", **options).id for _ in range(count)]


def test_only_the_first_job_of_a_task_needs_an_extra_request(queue: JobQueue, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(leases, "FIRST_LEASE_RENEWAL_DELAY_S", 60.0)
    jobs = submit_without_importing(queue, 10)
    methods, call = [], queue._transport.call
    monkeypatch.setattr(queue._transport, "call", lambda name, *a, **k: methods.append(name) or call(name, *a, **k))
    with running_workers(Worker(queue, {"charges_once": charges_once}, concurrency=1)):
        eventually(lambda: queue.stats()["states"]["dead"] == 10)
    assert jobs == STARTS
    assert methods.count("Extend") == 1


def test_number_holds_for_scheduled_follow_up_and_on_dead_jobs_in_the_calling_thread(queue: JobQueue) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.delitem(DEFAULT_JOB_OPTIONS_BY_TASK, "charges_once")
        queue.schedules.set("hourly", "charges_once", every=3_600)
        queue.submit("parent")
        [parent] = queue.take("another program")
        queue.complete(parent["id"], parent["token"], submit=[{"task": "charges_once"}])
    queue.schedules.run("hourly")
    submit_without_importing(queue, on_dead="charges_once")
    drain(queue)
    jobs = queue.list(task="charges_once")["jobs"]
    assert [(job["state"], job["max_attempts"], job["max_attempts_from"]) for job in jobs] == [("dead", 1, "task")] * 4
    assert sorted(STARTS) == sorted(job["id"] for job in jobs)


def test_export_and_copy_have_only_a_number_that_the_submitter_gave(queue: JobQueue) -> None:
    jobs = submit_without_importing(queue)
    drain(queue)
    jobs += submit_without_importing(queue) + submit_without_importing(queue, max_attempts=10)
    for convert in (omit_max_attempts_unless_given, make_submittable):
        copies = [json.loads(json.dumps(convert(queue.get(job)))) for job in jobs]
        assert [copy.get("max_attempts") for copy in copies] == [None, None, 10]


def test_task_starts_only_after_the_cluster_has_its_number() -> None:
    worker = SteppedWorker(max_attempts={"t": 20})
    assert not worker.claim.max_attempts
    [attempt] = worker.grant(BY_NAME | {"started": True})
    assert worker.prepare(attempt) == []
    assert [each.max_attempts for each in worker.renew()] == [20]
    assert (worker.pop_answers(), attempt.job["max_attempts"]) == ([True], 20)
    worker.end(attempt)
    assert worker.claim.max_attempts == {"t": 20}


def test_prefetched_job_without_its_number_is_released() -> None:
    worker = SteppedWorker(max_attempts={"t": 1})
    worker.start({}, BY_NAME | {"prefetched": True}, {"prefetched": True})
    assert worker.endings() == ["j2 NEVER_STARTED", "j3 NEVER_STARTED"]


@pytest.mark.parametrize(("declared", "job"), [({}, BY_NAME), ({"t": 1}, {"max_attempts": 10})])
def test_other_jobs_start_at_once_and_add_nothing_to_claims(declared: dict[str, int], job: dict[str, Any]) -> None:
    """The second case is also that of an older cluster, which would reject the numbers."""
    worker = SteppedWorker(max_attempts=declared)
    [attempt] = worker.grant(job)
    assert worker.prepare(attempt) == [True]
    worker.end(attempt)
    assert not worker.claim.max_attempts
