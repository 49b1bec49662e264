"""The order of dependencies' results, and the results of dependencies that have been deleted."""

from unittest.mock import Mock

import pytest

from glassraft import JobQueue
from glassraft.embedded.clock import ManualClock
from glassraft.errors import ResultsGone
from glassraft.tasks.dependency_results import fetch_dependency_results

DAY_S = 86_400


@pytest.fixture
def clock():
    return ManualClock()


@pytest.fixture
def queue(clock):
    with JobQueue.embedded(clock=clock) as queue:
        yield queue


def run_one_success_and_one_failure(queue, **options):
    jobs = [queue.submit("part", **options) for _ in range(2)]
    succeeding, failing = queue.take("w", count=2)
    queue.complete(succeeding["id"], succeeding["token"], 7)
    queue.fail(failing["id"], failing["token"], "down", retry=False)
    return [job.id for job in jobs]


def test_deleted_failure_is_omitted_but_deleted_result_raises(queue, caplog):
    succeeded, dead = parts = run_one_success_and_one_failure(queue)
    total = queue.submit("total", after=parts)
    queue.purge(dead)
    assert fetch_dependency_results(parts, queue, total) == {succeeded: 7}
    assert not caplog.records
    queue.purge(succeeded)
    total.retry()
    with pytest.raises(ResultsGone, match=succeeded):
        fetch_dependency_results(parts, queue, total)


def test_deleted_batch_with_a_success_and_a_failure_raises(queue, clock):
    with queue.batch() as batch:
        parts = run_one_success_and_one_failure(queue, batch=batch.name)
    total = queue.submit("total", after=[batch])
    queue.purge_many(parts)
    clock.move(8 * DAY_S)
    total.retry()
    assert total.refresh()["deleted_dependencies"] == {batch: "partly_succeeded"}
    with pytest.raises(ResultsGone):
        fetch_dependency_results([batch], queue, total)


def test_deleted_dependency_is_omitted_with_a_warning_if_node_reports_no_outcome(queue, caplog, monkeypatch):
    succeeded, _ = parts = run_one_success_and_one_failure(queue)
    total = queue.submit("total", after=parts)
    queue.purge(succeeded)
    monkeypatch.setattr(queue, "get", lambda job: {"after": parts})
    assert fetch_dependency_results(parts, queue, total) == {}
    assert f"omits the deleted dependency {succeeded}, which may have succeeded" in caplog.text


@pytest.mark.sampled(3)
@pytest.mark.parametrize("size", [1, 12_000])
@pytest.mark.parametrize("has_batch", [False, True])
def test_results_are_oldest_first_with_a_batchs_jobs_in_its_place(queue, clock, size, has_batch):
    first = queue.submit("part")
    with queue.batch() as batch:
        second = queue.submit("part")
        pages = batch.submit_many([("part", [])] * 150)
    queue.submit("total", after=[second, *([batch] if has_batch else pages[::-1]), first])
    for job in reversed(queue.take("w", count=152)):
        queue.complete(job["id"], job["token"], "x" * size)
        clock.move(0.01)
    [total] = queue.take("w")
    expected = [first, *pages, second] if has_batch else [first, second, *pages]
    assert list(fetch_dependency_results(total["after"], queue)) == expected


def test_mock_queue_can_supply_results_under_invented_ids():
    queue = Mock(spec=JobQueue)
    queue.wait.return_value = {"job-1": {"task": "part", "result": 7}}
    assert fetch_dependency_results(["job-1"], queue) == {"job-1": 7}
