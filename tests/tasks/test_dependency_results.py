"""The order of dependencies' results, and the results of dependencies that have been deleted."""

from types import SimpleNamespace
from unittest.mock import MagicMock, Mock

import pytest

from glassraft import JobQueue
from glassraft.attempts.dependency_results import fetch_dependency_results
from glassraft.embedded.clock import ManualClock
from glassraft.errors import NotFinished, ResultsGone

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


def test_deleted_failure_is_omitted_but_deleted_result_raises(queue):
    succeeded, dead = parts = run_one_success_and_one_failure(queue)
    total = queue.submit("total", after=parts)
    queue.purge(dead)
    assert fetch_dependency_results(parts, queue, total) == {succeeded: 7}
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


def test_deleted_dependency_raises_if_node_reports_no_outcome(queue, monkeypatch):
    succeeded, _ = parts = run_one_success_and_one_failure(queue)
    total = queue.submit("total", after=parts)
    queue.purge(succeeded)
    monkeypatch.setattr(queue, "get", lambda job: {"after": parts})
    with pytest.raises(ResultsGone, match=succeeded):
        fetch_dependency_results(parts, queue, total)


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


@pytest.mark.parametrize("kind", [Mock, MagicMock, SimpleNamespace])
def test_mock_queue_can_omit_a_dependency(kind):
    queue = kind(wait=Mock(return_value={"job-1": {"task": "part", "result": 7}}))
    assert fetch_dependency_results(["job-1", "job-2"], queue, "job-3") == {"job-1": 7}
    queue.wait.assert_called_once_with(["job-1", "job-2"], 0)


def start_step_after_a_dead_job(queue, has_batch):
    """Return a dead job, a succeeded one, and the claim of a step that depends on them or on their batch."""
    with queue.batch() as batch:
        succeeded, dead = parts = run_one_success_and_one_failure(queue, batch=batch.name)
    queue.submit("total", after=[batch] if has_batch else parts, on_dependency="run")
    [total] = queue.take("w")
    return dead, succeeded, total


@pytest.mark.parametrize("has_batch", [False, True])
@pytest.mark.parametrize("is_wrapped", [False, True])
def test_requests_have_the_clients_timeout_and_neither_wait_nor_write(queue, monkeypatch, has_batch, is_wrapped):
    dead, _, total = start_step_after_a_dead_job(queue, has_batch)
    queue.retry(dead)
    monkeypatch.setattr(queue._transport, "timeout_s", 60)
    monkeypatch.setattr(queue._transport, "call", call := Mock(wraps=queue._transport.call))
    fetch_dependency_results(total["after"], Mock(wraps=queue) if is_wrapped else queue, total["id"])
    assert call.called
    for _, options in call.call_args_list:
        assert options.get("timeout_s") in (60, None)
        assert not options.get("wait_s")
        assert not options["changes"]
    queue.wait([dead], 0)
    assert call.call_args.kwargs["timeout_s"] == 1


@pytest.mark.parametrize("has_batch", [False, True])
def test_step_that_retries_its_own_dependency_gets_the_other_results(queue, has_batch):
    dead, succeeded, total = start_step_after_a_dead_job(queue, has_batch)
    queue.retry(dead)
    assert fetch_dependency_results(total["after"], queue, total["id"]) == {succeeded: 7}


@pytest.mark.parametrize("has_batch", [False, True])
def test_retried_step_raises_until_its_dependency_has_finished(queue, has_batch):
    dead, succeeded, total = start_step_after_a_dead_job(queue, has_batch)
    queue.fail(total["id"], total["token"], "down", retry=False)
    queue.retry(total["id"])
    queue.take("w")
    assert fetch_dependency_results(total["after"], queue, total["id"]) == {succeeded: 7}
    queue.retry(dead)
    with pytest.raises(NotFinished, match=f"dependency {total['after'][-1]}.* retry {total['id']}"):
        fetch_dependency_results(total["after"], queue, total["id"])
    queue.complete(dead, queue.take("w")[0]["token"], 8)
    assert fetch_dependency_results(total["after"], queue, total["id"]) == {succeeded: 7, dead: 8}


def test_retried_step_raises_after_the_retry_has_left_its_history(queue):
    dead, _, total = start_step_after_a_dead_job(queue, has_batch=False)
    queue.fail(total["id"], total["token"], "down", retry=False)
    queue.retry(total["id"])
    for _ in range(25):
        queue.release(total["id"], queue.take("w")[0]["token"])
    queue.take("w")
    queue.retry(dead)
    assert "retried" not in [row["event"] for row in queue.get(total["id"])["history"]]
    with pytest.raises(NotFinished, match=dead):
        fetch_dependency_results(total["after"], queue, total["id"])
