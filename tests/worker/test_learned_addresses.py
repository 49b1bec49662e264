"""Tests that a worker's other processes can reach the cluster after the loss of the only node that it was given."""

import socket
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing

import pytest

from glassraft import JobQueue, Worker
from glassraft.rpc.leader_client import LeaderClient
from glassraft.tasks.default_queue import default_queue
from glassraft.worker.core import claims
from glassraft.worker.core.attempt import Attempt
from glassraft.worker.executors.child_processes import SPAWN_CONTEXT
from glassraft.worker.lease_renewal_process import LeaseRenewalProcess
from tests.conftest import MakeCluster
from tests.support.library_tasks import plus, sums_below, sums_below_async
from tests.support.live_cluster import eventually
from tests.support.workers import running_workers

pytestmark = pytest.mark.thorough

TASKS = {each.name: each for each in (plus, sums_below, sums_below_async)}


@pytest.fixture
def lost_node(monkeypatch: pytest.MonkeyPatch) -> Iterator[LeaderClient]:
    monkeypatch.setattr(claims, "CLAIM_LONG_POLL_S", 0.1)
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield LeaderClient([reserved.getsockname()])


def learn_members(client: LeaderClient, make_cluster: MakeCluster) -> None:
    client.known_nodes.add_addresses([[node.host, node.port] for node in make_cluster(1).config.nodes])


@pytest.mark.parametrize("uses_own_pool", [False, True])
def test_tasks_call_the_nodes_that_the_worker_has_learned(
    lost_node: LeaderClient, make_cluster: MakeCluster, uses_own_pool: bool
) -> None:
    with JobQueue(lost_node) as queue, ProcessPoolExecutor(2, SPAWN_CONTEXT) as pool:
        worker = Worker(queue, TASKS, concurrency=2, executor=pool if uses_own_pool else "processes")
        learn_members(lost_node, make_cluster)
        with running_workers(worker):
            for task in (sums_below, sums_below_async):
                assert queue.submit(task.name, 1, max_attempts=1).result(60) == 1


def read_stats() -> None:
    default_queue().stats()


def test_start_hooks_call_the_nodes_that_the_worker_has_learned(
    lost_node: LeaderClient, make_cluster: MakeCluster
) -> None:
    with JobQueue(lost_node) as queue:
        worker = Worker(queue, {plus.name: plus}, concurrency=1, executor="processes", initializer=read_stats)
        learn_members(lost_node, make_cluster)
        job = queue.submit(plus, 1)
        worker.run(burst=True)
        assert job.refresh()["state"] == "succeeded"


def test_lease_renewal_process_calls_the_nodes_that_the_worker_has_learned(
    lost_node: LeaderClient, make_cluster: MakeCluster
) -> None:
    with JobQueue(lost_node) as queue, closing(LeaseRenewalProcess(queue.cluster, "w", 3_600)) as process:
        process.start()
        learn_members(lost_node, make_cluster)
        job = queue.submit(plus, 1)
        [claimed] = queue.take("w", lease=100)
        lease_until_ms = job.refresh()["lease_until_ms"]
        process.send_addresses(queue.nodes)
        process.add_started_job(Attempt(claimed, now=0, lease_s=0.3))
        eventually(lambda: job.refresh()["lease_until_ms"] > lease_until_ms, 60)
