"""Tests of waits for which the leader has no room, on a simulated clock."""

import asyncio
import json
import math
from typing import Any
from unittest.mock import Mock

import pytest

from glassraft import AsyncJobQueue, JobQueue, NoCluster, NoQuorum, NotFinished
from glassraft.client import batches, busy_backoff, wait_for_jobs
from glassraft.client.async_bulk_operations import AsyncBatch
from glassraft.jobqueue import ids
from glassraft.rpc import leader_client
from glassraft.rpc.client import ConnectionFailed
from glassraft.rpc.xmlrpc_faults import Fault

JOB = ids.format_job_id(ids.make_job_id(1, 0))
EVICTED = Fault.named("busy", "no room", {"retry_after_ms": 30_000})
REJECTED = Fault.named("busy", "no room")
SILENT = ConnectionFailed("timed out", sent=False, timed_out=True)
REFUSED = ConnectionFailed("refused", sent=False, timed_out=False)
REFUSED.__cause__ = ConnectionRefusedError()


class FullCluster:
    """A clock, and a cluster that raises `errors` in turn, repeating the last one, until the time `full_until`."""

    def __init__(self) -> None:
        self.now = 0.0
        self.full_until = 300.0
        self.errors: list[Exception] = [EVICTED]
        self.called_nodes: list[int] = []
        self.queue = JobQueue([("127.0.0.1", port) for port in (1, 2, 3)], timeout_s=2)

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    def connection(self, node: int) -> "FullCluster":
        self.called_nodes.append(node)
        return self

    def call(self, *_: object, **__: object) -> dict[str, str]:
        if self.now < self.full_until:
            raise self.errors.pop(0) if len(self.errors) > 1 else self.errors[0]
        return {
            "jobs": json.dumps([{"id": JOB, "state": "succeeded", "task": "answer", "result": 42}]),
            "batch": json.dumps({"is_finished": True, "counts": {}}),
        }


@pytest.fixture
def full(monkeypatch: pytest.MonkeyPatch) -> FullCluster:
    cluster = FullCluster()
    for module in (batches, busy_backoff, wait_for_jobs, leader_client):
        monkeypatch.setattr(module, "time", cluster)
    monkeypatch.setattr(leader_client.LeaderClient, "connection", cluster.connection)
    monkeypatch.setattr(leader_client, "call_once", Mock(side_effect=SILENT))
    return cluster


@pytest.mark.parametrize("error", [EVICTED, REJECTED])
@pytest.mark.parametrize("timeout", [None, 1_000])
def test_wait_outlasts_call_timeout(full: FullCluster, error: Fault, timeout: float | None) -> None:
    full.errors = [error]
    assert full.queue.result(JOB, timeout) == 42


def test_async_wait_pauses_as_asked_and_stays_with_leader(full: FullCluster) -> None:
    async def wait() -> Any:
        async with AsyncJobQueue(full.queue) as queue:
            return await queue.result(JOB)

    assert asyncio.run(wait()) == 42
    assert len(full.called_nodes) < 20
    assert len(set(full.called_nodes)) == 1


def test_short_job_is_not_delayed_by_long_pause(full: FullCluster) -> None:
    full.full_until = 0.5
    assert full.queue.result(JOB) == 42
    assert full.now < 3


def test_waits_fail_at_their_own_timeout(full: FullCluster) -> None:
    full.errors = [REJECTED]
    for wait in (full.queue.job(JOB).result, batches.Batch.of(full.queue, "b1", "invoices").wait):
        started_at = full.now
        with pytest.raises(NotFinished, match="no room"):
            wait(20)
        assert 20 <= full.now - started_at < 24


def test_async_batch_wait_outlasts_call_timeout(full: FullCluster) -> None:
    async def wait() -> dict[str, int]:
        async with AsyncJobQueue(full.queue) as queue:
            return await AsyncBatch.of(queue, batches.Batch.of(full.queue, "b1", "invoices")).wait()

    full.errors = [REJECTED]
    full.full_until = 3
    assert asyncio.run(wait()) == {}


def test_silence_after_eviction_counts_as_overload_only_for_a_while(full: FullCluster) -> None:
    full.errors = [EVICTED, SILENT]
    full.full_until = math.inf
    with pytest.raises(NoCluster):
        full.queue.result(JOB)
    assert 60 < full.now < 150


def test_refusal_by_node_that_evicted_is_not_overload(full: FullCluster) -> None:
    full.errors = [EVICTED, REFUSED]
    with pytest.raises(NoCluster):
        full.queue.result(JOB)
    assert full.now < 45


def test_refusal_by_other_nodes_does_not_end_overload(full: FullCluster) -> None:
    full.errors = [EVICTED, SILENT, REFUSED, REFUSED, SILENT]
    full.full_until = 55
    assert full.queue.result(JOB) == 42


@pytest.mark.parametrize("error", [EVICTED, REJECTED, REFUSED, SILENT])
def test_claim_is_retried_with_rest_of_its_wait(
    full: FullCluster, monkeypatch: pytest.MonkeyPatch, error: Exception
) -> None:
    calls: list[tuple[Any, ...]] = []

    def call(method: str, *params: Any, **_: object) -> dict[str, str]:
        if method == "Take":
            calls.append(params)
        if len(calls) < 3:
            full.sleep(6)
            raise error
        return {"jobs": "[]"}

    monkeypatch.setattr(full, "call", call)
    queue = JobQueue([("127.0.0.1", port) for port in (1, 2, 3)], timeout_s=600)
    assert not queue.take("worker", ["default"], 2, wait=10)
    assert [round(params[7] / 1000) for params in calls] == [10, 4, 0]
    assert len({params[:7] for params in calls}) == 1, "a retry keeps its session and sequence number"


@pytest.mark.parametrize("timeout", [None, 30, 1_000])
def test_wait_outlasts_one_late_response(
    full: FullCluster, monkeypatch: pytest.MonkeyPatch, timeout: float | None
) -> None:
    delays_s = [4.0]

    def call(method: str, *params: Any, timeout_s: float, **_: object) -> dict[str, str]:
        if method != "Wait":
            return {}
        duration_s = params[-1] / 1000 + (delays_s.pop() if delays_s else 0.01)
        full.sleep(min(duration_s, timeout_s))
        if duration_s > timeout_s:
            raise SILENT
        return {"jobs": json.dumps([{"id": JOB, "state": "succeeded"}] if full.now > 29 else [])}

    monkeypatch.setattr(full, "call", call)
    assert list(full.queue.wait([JOB], timeout)) == [JOB]


def test_closing_client_ends_paused_wait(full: FullCluster) -> None:
    polls = full.queue.finishing({JOB: None}, None)
    assert not next(polls)
    full.queue.close()
    with pytest.raises(NoQuorum, match="the client was closed"):
        next(polls)
