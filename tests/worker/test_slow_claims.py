"""Tests of a worker whose claim arrives slowly, over a real connection to a node."""

import socket
import threading
from collections.abc import Iterator
from typing import Any

import pytest

from glassraft import JobQueue, Worker, current_job, task
from glassraft.errors import OutcomeUnknown
from glassraft.rpc.client_credentials import ClientCredentials
from glassraft.rpc.leader_client import LeaderClient
from glassraft.worker.core import claims
from tests.conftest import MakeCluster
from tests.support.workers import running_workers

pytestmark = pytest.mark.lengthy

TIMEOUT_S = 2.0
PADDING = "x" * 100_000
STARTED_JOBS: list[str] = []


@task
def notes_its_start(padding: str) -> None:
    STARTED_JOBS.append(current_job().id)


class SlowLink:
    """A link on which a response with `PADDING` arrives byte by byte until the test sets `recovered`."""

    def __init__(self) -> None:
        self.outlasted_timeout = threading.Event()
        self.recovered = threading.Event()


class TricklingSocket(socket.socket):
    link: SlowLink
    is_slow = False
    delayed_s = 0.0

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        if self.is_slow and not self.link.recovered.wait(0.05):
            self.delayed_s += 0.05
            if self.delayed_s > TIMEOUT_S + 0.5:
                self.link.outlasted_timeout.set()
            return super().recv_into(buffer, 1)
        length = super().recv_into(buffer, min(len(buffer), 4_096))
        self.is_slow = PADDING[:100].encode() in bytes(buffer[:length])
        return length


class TricklingCredentials(ClientCredentials):
    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        return TricklingSocket(fileno=super().connect(host, port, timeout_s).detach())


@pytest.fixture
def link(monkeypatch: pytest.MonkeyPatch) -> Iterator[SlowLink]:
    link = SlowLink()
    monkeypatch.setattr(TricklingSocket, "link", link, raising=False)
    monkeypatch.setattr(claims, "CLAIM_LONG_POLL_S", 0.1)
    STARTED_JOBS.clear()
    yield link
    link.recovered.set()


@pytest.fixture
def queue(make_cluster: MakeCluster) -> Iterator[JobQueue]:
    with JobQueue([(node.host, node.port) for node in make_cluster(1).config.nodes]) as queue:
        yield queue


@pytest.fixture
def slow_queue(queue: JobQueue, link: SlowLink) -> Iterator[JobQueue]:
    with JobQueue(LeaderClient(queue.nodes, timeout_s=TIMEOUT_S, access=TricklingCredentials())) as slow_queue:
        yield slow_queue


def make_worker(queue: JobQueue, lease_s: float = 60.0) -> Worker:
    return Worker(queue, {notes_its_start.name: notes_its_start}, concurrency=1, executor="threads", lease_s=lease_s)


def test_worker_receives_a_claim_that_outlasts_its_timeout(
    queue: JobQueue, slow_queue: JobQueue, link: SlowLink
) -> None:
    job = queue.submit(notes_its_start.name, PADDING, max_attempts=1)
    with running_workers(make_worker(slow_queue)):
        assert link.outlasted_timeout.wait(20)
        link.recovered.set()
        job.result(30)


def test_job_whose_lease_expired_in_transit_runs_only_on_the_fast_worker(
    queue: JobQueue, slow_queue: JobQueue, link: SlowLink
) -> None:
    job = queue.submit(notes_its_start, PADDING)
    with running_workers(make_worker(slow_queue, lease_s=2)):
        assert link.outlasted_timeout.wait(20)
        with running_workers(make_worker(queue)):
            job.result(60)
        link.recovered.set()
        queue.submit(notes_its_start, "").result(60)  # The slow worker's only slot is free again.
    assert STARTED_JOBS.count(job.id) == 1


def test_worker_stops_while_its_claim_is_arriving(queue: JobQueue, slow_queue: JobQueue, link: SlowLink) -> None:
    queue.submit(notes_its_start, PADDING)
    with running_workers(make_worker(slow_queue)):
        assert link.outlasted_timeout.wait(20)
    assert not STARTED_JOBS


def test_take_outside_a_worker_keeps_its_timeout(queue: JobQueue, slow_queue: JobQueue, link: SlowLink) -> None:
    queue.submit(notes_its_start, PADDING)
    with pytest.raises(OutcomeUnknown):
        slow_queue.take("w", about={"slots": 1})
    assert not link.outlasted_timeout.is_set()
