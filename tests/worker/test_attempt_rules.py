"""Tests of the worker's part in the table of attempts in docs/guarantees.md."""

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from glassraft import Fault, JobQueue
from glassraft.errors import NoQuorum, OutcomeUnknown
from glassraft.worker.core import claims, leases
from glassraft.worker.core.attempt import Attempt
from tests.support.live_cluster import eventually
from tests.support.workers import running_workers
from tests.worker.crashing_tasks import read_starts
from tests.worker.sample_attempts import NO_BACKOFF, make_worker


@pytest.fixture
def queue(monkeypatch: pytest.MonkeyPatch) -> Iterator[JobQueue]:
    monkeypatch.setattr(claims, "CLAIM_LONG_POLL_S", 0.05)
    with JobQueue.embedded() as queue:
        yield queue


@pytest.fixture
def log(tmp_path: Path) -> str:
    return str(tmp_path / "starts")


@pytest.fixture
def gate(tmp_path: Path) -> Iterator[Path]:
    yield tmp_path / "gate"
    (tmp_path / "gate").touch()


@pytest.mark.thorough
def test_job_that_kills_its_worker_is_bounded_and_spares_its_neighbour(tmp_path: Path, log: str) -> None:
    path = str(tmp_path / "queue.db")
    with JobQueue.embedded(path) as queue:
        options = {"max_attempts": 2, "lease": 1, "backoff": NO_BACKOFF}
        poison, neighbour = (queue.submit("shares_process", log, [2], each, **options) for each in (True, False))
    program = f"""
import threading
from glassraft import JobQueue, Worker
from tests.worker import crashing_tasks
queue = JobQueue.embedded({path!r})
threading.Thread(target=Worker(queue, concurrency=2).run, daemon=True).start()
queue.wait([{poison.id!r}, {neighbour.id!r}], 60)
"""
    statuses = [
        subprocess.run([sys.executable, "-c", program], cwd=Path(__file__).parents[2]).returncode for _ in range(4)
    ]
    assert statuses[-1] == 0
    assert read_starts(log).count(poison.id) == statuses.count(3) >= 2
    with JobQueue.embedded(path) as queue:
        assert [queue.get(job.id)["state"] for job in (poison, neighbour)] == ["dead", "succeeded"]


@pytest.mark.lengthy
def test_crash_of_async_process_kills_only_its_cause_and_jobs_with_one_attempt(queue: JobQueue, log: str) -> None:
    kinds = [(True, 2), (False, 2), (False, 2), (False, 1)]
    jobs = [queue.submit("shares_process", log, [4, 7], each, max_attempts=n, backoff=NO_BACKOFF) for each, n in kinds]
    with running_workers(make_worker(queue, 4, executor="processes")):
        queue.wait(jobs, 60)
    endings = [(job.refresh()["state"], job.refresh()["failures"], read_starts(log).count(job.id)) for job in jobs]
    assert endings == [("dead", 2, 3), ("succeeded", 1, 3), ("succeeded", 1, 3), ("dead", 1, 1)]


def test_shutdown_fails_a_job_with_one_attempt_and_releases_others(queue: JobQueue, log: str, gate: Path) -> None:
    once, twice = (queue.submit("logs_start", log, str(gate), max_attempts=n) for n in (1, 2))
    with running_workers(make_worker(queue, 2)):
        eventually(lambda: len(read_starts(log)) == 2)
    assert (once.refresh()["state"], once.refresh()["error"]) == ("dead", "interrupted: the worker is shutting down")
    assert (twice.refresh()["state"], twice.refresh()["failures"]) == ("ready", 0)


def test_release_from_buffer_changes_neither_order_nor_attempt_numbers(queue: JobQueue, log: str, gate: Path) -> None:
    jobs = [queue.submit("logs_start", log, str(gate) if n == 1 else "") for n in range(40)]
    with running_workers(make_worker(queue, prefetch=10)):
        eventually(lambda: "released" in str(jobs[2].refresh()["history"]))
        gate.touch()
        assert [job.result(30) for job in jobs] == [1] * 40
    assert read_starts(log) == [job.id for job in jobs]


def test_counts_exclude_buffered_jobs(queue: JobQueue) -> None:
    queue.submit_many([{"task": "t"}] * 10)
    assert len(queue.take("w", count=0, prefetch=8, about={"running": 3})) == 8
    assert queue.stats()["queues"]["default"] == {"submitted": 10, "running": 3, "ready": 7}


def test_backlog_of_single_attempts_needs_one_request_per_round(
    queue: JobQueue, log: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leases, "FIRST_LEASE_RENEWAL_DELAY_S", 60.0)
    jobs = [queue.submit("logs_start", log, max_attempts=1) for _ in range(20)]
    methods, call = [], queue._transport.call
    monkeypatch.setattr(queue._transport, "call", lambda name, *a, **k: methods.append(name) or call(name, *a, **k))
    with running_workers(make_worker(queue)):
        assert [job.result(30) for job in jobs] == [1] * 20
    assert (methods.count("Extend"), methods.count("CompleteMany")) == (1, 0)  # The first claim is a long poll.


def test_job_with_one_attempt_runs_once_if_the_response_to_its_claim_is_lost(
    queue: JobQueue, log: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    jobs = [queue.submit("logs_start", log, max_attempts=1) for _ in range(5)]
    responses, call = [], queue._transport.call

    def lose_responses(method: str, *params: Any, **options: Any) -> Any:
        response = call(method, *params, **options)
        if method == "Take":
            responses.append(response)
            if len(responses) in (3, 4):
                raise OutcomeUnknown("the leader did not respond")
        return response

    monkeypatch.setattr(queue._transport, "call", lose_responses)
    with running_workers(make_worker(queue)):
        assert [job.result(20) for job in jobs] == [1] * 5
    assert read_starts(log) == [job.id for job in jobs]


def test_completions_are_resent_if_the_claim_that_carried_them_fails(
    queue: JobQueue, log: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    jobs = [queue.submit("logs_start", log, max_attempts=1) for _ in range(5)]
    dropped, take = [], queue._worker_client.claim

    def fail_once(request: Any) -> Any:
        if request.completions and not dropped:
            dropped.extend(request.completions)
            raise NoQuorum("no leader")
        return take(request)

    monkeypatch.setattr(queue._worker_client, "claim", fail_once)
    with running_workers(make_worker(queue)):
        assert [job.result(10) for job in jobs] == [1] * 5
    assert dropped


def test_job_is_claimed_again_before_it_starts_if_its_claim_was_in_doubt(
    queue: JobQueue, log: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The repeated claim returns a job whose lease began at an unknown time, and may be about to expire."""
    _, job = (queue.submit("logs_start", log) for _ in range(2))
    lost, call = [], queue._transport.call

    def lose_response(method: str, *params: Any, **options: Any) -> Any:
        response = call(method, *params, **options)
        if method == "Take" and job.id in response["jobs"] and not lost:
            lost.append(response)
            raise OutcomeUnknown("the leader did not respond")
        return response

    monkeypatch.setattr(queue._transport, "call", lose_response)
    with running_workers(make_worker(queue, prefetch=0)):
        assert job.result(10) == 1
    assert [row["event"] for row in job.refresh()["history"]][1:] == ["taken", "released", "taken", "completed"]


def test_task_sees_a_cancellation_that_precedes_its_start(queue: JobQueue, monkeypatch: pytest.MonkeyPatch) -> None:
    """The renewal that records the start of a last attempt reports the cancellation."""
    job, take = queue.submit("is_cancelled", max_attempts=1), queue._worker_client.claim

    def take_and_cancel(*args: Any, **options: Any) -> Any:
        if claimed := take(*args, **options):
            job.cancel()
        return claimed

    monkeypatch.setattr(queue._worker_client, "claim", take_and_cancel)
    with running_workers(make_worker(queue)):
        assert job.result(10) is True


def test_job_must_start_before_its_deadline(queue: JobQueue) -> None:
    submitted = queue.submit("t", start_within=4)
    [job] = queue.take("w", lease=30)
    left_s = (job["deadline_ms"] - submitted.refresh()["taken_ms"]) / 1_000
    assert left_s - 1 < Attempt(job, 0.0, 30.0).start_by < left_s + 0.01


def test_long_poll_cannot_record_starts(queue: JobQueue) -> None:
    with pytest.raises(Fault, match="start requires a wait of 0"):
        queue.take("w", wait=1, start=True)
