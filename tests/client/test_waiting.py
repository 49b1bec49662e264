"""Tests of waiting for jobs and querying them, including during node failures and leader changes."""

import threading
import time
from types import SimpleNamespace
from typing import Any

import pytest

from glassraft.client import waiting
from glassraft.client.batches import Batch, Bulk
from glassraft.client.client import JobFailed, JobQueue, NotFinished
from glassraft.errors import BadArgument
from glassraft.jobqueue import ids
from glassraft.rpc.faults import Fault
from tests.client.fake_cluster import PATIENCE_S, FakeCluster, command_lost, deposed


@pytest.mark.parametrize(
    ("wait", "what"),
    [
        (lambda queue: queue.submit("t").result, r"job \w+ has finished"),
        (lambda queue: Batch.of(queue, "b1", "invoices").wait, "batch invoices is over"),
        (lambda queue: Bulk.of(queue, "b1").wait, "the operation b1 is done"),
    ],
    ids=["job", "batch", "operation"],
)
@pytest.mark.parametrize("timeout", [0.2, "200ms"])
def test_nothing_is_waited_for_longer_than_asked_while_nobody_answers(
    cluster: FakeCluster, queue: JobQueue, wait: Any, what: str, timeout: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(waiting, "MIN_POLL_TIMEOUT_S", 0.1)
    waits = wait(queue)
    for node in range(3):
        cluster.kill(node)
    began = time.monotonic()
    with pytest.raises(NotFinished, match=rf"whether {what} is not known after 0.2 s: no node"):
        waits(timeout)
    assert time.monotonic() - began < PATIENCE_S / 2


def test_a_job_that_finished_while_it_was_asked_about_has_its_result(
    cluster: FakeCluster, queue: JobQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    job = queue.submit("t")
    monkeypatch.setattr(queue, "get", lambda _: {"id": job.id, "state": "succeeded", "result": 42})
    assert job.result(0.01) == 42


def test_who_leads_after_a_change_has_the_time_to_be_waited_for(
    cluster: FakeCluster, queue: JobQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(waiting, "MIN_POLL_TIMEOUT_S", 0.3)
    job = queue.submit("t")
    cluster.troubles.append(deposed)
    assert not job.wait(0.5)


def job_id(number: int) -> str:
    return ids.to_text(ids.make_id(number, 0))


def test_wait_returns_all_once_they_are_finished(cluster: FakeCluster, queue: JobQueue) -> None:
    jobs = [job_id(number) for number in range(1, 250)]

    def finish() -> None:
        for number, job in enumerate(jobs):
            cluster.finish(job, result=number)

    finisher = threading.Thread(target=finish)
    finisher.start()
    finished = queue.wait([*jobs, jobs[0].upper()], PATIENCE_S)
    finisher.join()
    assert {job: outcome["result"] for job, outcome in finished.items()} == dict(zip(jobs, range(249), strict=True))


def test_wait_returns_what_is_finished_in_time(cluster: FakeCluster, queue: JobQueue) -> None:
    cluster.finish(job_id(1), result=1)
    assert list(queue.wait([job_id(1), job_id(2)], 0.05)) == [job_id(1)]
    assert queue.wait([job_id(2)], 0) == {}
    assert queue.wait([]) == {}


def test_wait_looks_at_all_jobs_even_without_time(cluster: FakeCluster, queue: JobQueue) -> None:
    cluster.finish(job_id(350), result=1)
    assert list(queue.wait([job_id(number) for number in range(1, 400)], 0)) == [job_id(350)]


def test_all_are_looked_at_once_more_when_the_time_is_over(
    cluster: FakeCluster, queue: JobQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This holds however long the previous poll took, for example during a leader change."""
    jobs = [job_id(number) for number in range(1, 301)]
    looks = []
    monkeypatch.setattr(waiting, "time", SimpleNamespace(monotonic=lambda: 9.0 if len(looks) > 3 else 0.0))

    def look(part: list[str], *_: float) -> list[dict[str, str]]:
        looks.append(part)
        return [{"id": job} for job in part if len(looks) > 3 and job == jobs[-1]]

    monkeypatch.setattr(queue, "_poll_outcomes", look)
    assert list(queue.wait(jobs, 8.0)) == [jobs[-1]]


def test_wait_survives_a_change_of_leader(cluster: FakeCluster, queue: JobQueue) -> None:
    cluster.troubles.append(command_lost)
    cluster.finish(job_id(1), result="done")
    assert queue.wait([job_id(1)], PATIENCE_S)[job_id(1)]["result"] == "done"


def test_result_of_a_job(cluster: FakeCluster, queue: JobQueue) -> None:
    cluster.finish(job_id(1), result={"a": 1})
    assert queue.result(job_id(1)) == {"a": 1}
    cluster.finish(job_id(2), state="dead", error="ZeroDivisionError: x")
    with pytest.raises(JobFailed, match="is dead: ZeroDivisionError: x") as caught:
        queue.result(job_id(2))
    assert (caught.value.job, caught.value.state, caught.value.error) == (job_id(2), "dead", "ZeroDivisionError: x")
    cluster.unfinished[job_id(3)] = {"id": job_id(3), "state": "scheduled", "history": [{"error": "KeyError: 'x'"}]}
    with pytest.raises(NotFinished, match=r"within 0\.05 s, and goes on: it is scheduled, after: KeyError: 'x'"):
        queue.result(job_id(3), 0.05)


def test_what_is_no_id_is_refused(queue: JobQueue) -> None:
    with pytest.raises(BadArgument, match="not a job's id"):
        queue.wait(["nonsense"])


def test_asking(cluster: FakeCluster, queue: JobQueue) -> None:
    cluster.finish(job_id(1), result=1)
    assert queue.get(job_id(1))["result"] == 1
    with pytest.raises(Fault, match="there is no job"):
        queue.get(job_id(2))
    assert queue.list(state="dead", limit=5) == {"jobs": ['{"limit":5,"state":"dead"}', False], "next": "n"}
    assert queue.stats(stale=True) == [True]


def test_a_stale_answer_says_how_old_it_may_be() -> None:
    class Follower:
        timeout_s = 1.0

        def call(self, method: str, *params: Any, **_: Any) -> dict[str, Any]:
            told = {"Get": {"job": '{"id": "a100"}'}, "List": {"jobs": "[]", "next": ""}, "Stats": {"stats": "{}"}}
            return {**told[method], "stale_ms": 40}

        def close(self) -> None: ...

    queue = JobQueue(Follower())
    for answer in (queue.get("a100", stale=True), queue.list(stale=True), queue.stats(stale=True)):
        assert answer["stale_ms"] == 40
