"""Tests of the timeout of async requests that wait for a thread, with one thread and a simulated clock."""

import asyncio
import math
import threading
from collections.abc import Awaitable, Callable
from typing import Any
from unittest.mock import Mock

import pytest

from glassraft import AsyncJobQueue, BadArgument, JobQueue, NoCluster, NoQuorum, OutcomeUnknown
from glassraft.client import async_client, deduplicated_rpc_client
from glassraft.jobqueue import ids
from glassraft.rpc import leader_client
from glassraft.rpc.client import ConnectionFailed
from glassraft.rpc.xmlrpc_faults import Fault

JOB = ids.format_job_id(ids.make_job_id(1, 0))
TIMEOUT_S = 10
RESPONSE_S = 1

Request = Callable[[AsyncJobQueue], Awaitable[Any]]


class SlowCluster:
    """A clock, and a cluster that takes a second per call. Until `down_until`, it serves only stale reads."""

    def __init__(self) -> None:
        self.now = 0.0
        self.down_until = math.inf
        self.loses_commands = False
        self.served: list[str] = []

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    def call(self, method: str, *params: Any, **_: object) -> dict[str, Any]:
        if method == "Ping":
            return {}
        if method == "Stats" and params == (True,):
            return {"stats": "{}", "stale_ms": 40}
        if method == "Get" and params[0] == "malformed":
            raise Fault.named("bad_argument", "that is not a job ID")
        if self.now < self.down_until:
            raise ConnectionFailed("no response", sent=self.loses_commands, timed_out=True)
        self.now += RESPONSE_S
        self.served.append(method)
        if method == "Get":
            raise Fault.named("not_found", "there is no such job")
        return {"job": JOB, "jobs": f'["{JOB}"]', "stats": "{}", "workers": "[]"}

    def run(self, *arrivals: tuple[float, Request]) -> list[Any]:
        """Queue each request at its time while the thread is busy, and return the results or errors from time 0 on."""

        async def run_all() -> list[Any]:
            async with AsyncJobQueue("127.0.0.1:1", timeout_s=TIMEOUT_S) as queue:
                all_queued = threading.Event()
                pending = [asyncio.ensure_future(queue.call(all_queued.wait))]
                for self.now, request in arrivals:
                    pending.append(asyncio.ensure_future(request(queue)))
                    await asyncio.sleep(0)
                self.now = 0.0
                all_queued.set()
                return (await asyncio.gather(*pending, return_exceptions=True))[1:]

        return asyncio.run(run_all())


@pytest.fixture
def slow(monkeypatch: pytest.MonkeyPatch) -> SlowCluster:
    cluster = SlowCluster()
    for module in (async_client, deduplicated_rpc_client, leader_client):
        monkeypatch.setattr(module, "time", cluster)
    monkeypatch.setattr(async_client, "THREAD_POOL_SIZE", 1)
    monkeypatch.setattr(leader_client.LeaderClient, "connection", lambda *_: cluster)
    monkeypatch.setattr(leader_client, "call_once", Mock(side_effect=ConnectionFailed("no response", sent=False)))
    return cluster


def submit(queue: AsyncJobQueue) -> Awaitable[Any]:
    return queue.submit("t")


REQUESTS: list[Request] = [submit, AsyncJobQueue.stats, AsyncJobQueue.batch, lambda queue: queue.workers.list()]


@pytest.mark.parametrize("request_", REQUESTS)
def test_queued_requests_fail_at_their_timeout_and_are_not_sent_later(slow: SlowCluster, request_: Request) -> None:
    slow.down_until = TIMEOUT_S + 1
    errors = slow.run(*[(0, request_)] * 5)
    assert [type(error) for error in errors] == [NoCluster] * 5
    assert (slow.now, slow.served) == (pytest.approx(TIMEOUT_S), [])


@pytest.mark.parametrize("request_", REQUESTS)
def test_request_that_arrives_during_an_outage_gets_the_rest_of_its_timeout(
    slow: SlowCluster, request_: Request
) -> None:
    errors = slow.run((0, submit), (3, request_))
    assert [type(error) for error in errors] == [NoCluster] * 2
    assert slow.now == pytest.approx(3 + TIMEOUT_S)


def test_unsent_request_has_a_known_outcome(slow: SlowCluster) -> None:
    slow.loses_commands = True
    assert [type(error) for error in slow.run((0, submit), (0, submit))] == [OutcomeUnknown, NoQuorum]


def test_stale_read_does_not_hide_an_outage(slow: SlowCluster) -> None:
    _, stats, error = slow.run((0, submit), (1, lambda queue: queue.stats(stale=True)), (2, submit))
    assert (stats, type(error)) == ({"stale_ms": 40}, NoCluster)
    assert slow.now == pytest.approx(2 + TIMEOUT_S)


@pytest.mark.parametrize("request_", [lambda queue: queue.submit_many([]), lambda queue: queue.get("malformed")])
def test_call_that_needs_no_leader_does_not_hide_an_outage(slow: SlowCluster, request_: Request) -> None:
    *_, error = slow.run((0, submit), (1, request_), (2, submit))
    assert type(error) is NoCluster
    assert slow.now == pytest.approx(2 + TIMEOUT_S)


def test_burst_may_take_longer_than_the_timeout(slow: SlowCluster) -> None:
    slow.down_until = 0
    assert slow.run(*[(0, submit)] * 30) == [JOB] * 30
    assert slow.now > TIMEOUT_S


def test_request_may_wait_behind_a_long_call(slow: SlowCluster) -> None:
    slow.down_until = 0
    assert slow.run((0, lambda queue: queue.call(lambda: slow.sleep(100))), (0, submit)) == [None, JOB]


@pytest.mark.parametrize("first_served", [submit, lambda queue: queue.get(JOB)])
def test_response_gives_queued_requests_their_whole_timeout_again(slow: SlowCluster, first_served: Request) -> None:
    slow.down_until = TIMEOUT_S + 1
    assert slow.run((0, submit), (3, first_served), (0, submit))[-1] == JOB


def test_later_command_of_a_delayed_request_gets_the_whole_timeout(
    slow: SlowCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    serve = slow.call

    def fail_over_after_serving(method: str, *params: Any, **options: object) -> dict[str, Any]:
        response = serve(method, *params, **options)
        slow.down_until = slow.now + TIMEOUT_S / 2
        return response

    monkeypatch.setattr(slow, "call", fail_over_after_serving)
    slow.down_until = TIMEOUT_S + 1
    slow.run((0, submit), (3, lambda queue: queue.submit_many([("t", ())] * 1_001)))
    assert slow.served == ["SubmitMany"] * 2


def test_call_keeps_its_whole_timeout(slow: SlowCluster) -> None:
    slow.down_until = 1.5 * TIMEOUT_S
    assert slow.run((0, submit), (0, lambda queue: queue.call(queue.sync.stats)))[-1] == {}


@pytest.mark.parametrize("option", ["timeout_s", "session_ttl_s"])
def test_option_is_rejected_for_a_wrapped_queue(option: str) -> None:
    with JobQueue("127.0.0.1:1") as queue, pytest.raises(BadArgument, match=option):
        AsyncJobQueue(queue, **{option: 60})
