"""Tests that a worker's other processes can reach the cluster after the loss of the only node that it was given."""

import select
import socket
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing

import pytest

from glassraft import JobQueue, Worker, task
from glassraft.queue_choice import default_queue
from glassraft.rpc.leader_client import LeaderClient
from glassraft.worker.core import claims
from glassraft.worker.core.attempt import Attempt
from glassraft.worker.executors.child_processes import SPAWN_CONTEXT
from glassraft.worker.lease_renewal_process import LeaseRenewalProcess
from tests.support.library_tasks import plus, sums_below, sums_below_async
from tests.support.live_cluster import Cluster, PortAllocator, eventually, write_config
from tests.support.workers import running_workers

pytestmark = pytest.mark.thorough

TASKS = {each.name: each for each in (plus, sums_below, sums_below_async)}

Address = tuple[str, int]


@pytest.fixture
def lost_node(monkeypatch: pytest.MonkeyPatch) -> Iterator[LeaderClient]:
    monkeypatch.setattr(claims, "CLAIM_LONG_POLL_S", 0.1)
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield LeaderClient([reserved.getsockname()])


@pytest.fixture(scope="module")
def address(ports: PortAllocator, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Address]:
    """The address of a cluster with one node."""
    [port] = ports.take(1)
    with closing(Cluster(write_config(tmp_path_factory.mktemp("node"), [port]))) as cluster:
        cluster.start()
        yield "127.0.0.1", port


@pytest.mark.lengthy
@pytest.mark.parametrize("uses_own_pool", [False, True])
def test_tasks_call_the_nodes_that_the_worker_has_learned(
    lost_node: LeaderClient, address: Address, uses_own_pool: bool
) -> None:
    with JobQueue(lost_node) as queue, ProcessPoolExecutor(2, SPAWN_CONTEXT) as pool:
        worker = Worker(queue, TASKS, concurrency=2, executor=pool if uses_own_pool else "processes")
        lost_node.known_nodes.add_addresses([list(address)])
        with running_workers(worker):
            for each in (sums_below, sums_below_async):
                assert queue.submit(each.name, 1, max_attempts=1).result(60) == 1


def read_stats() -> None:
    default_queue().stats()


def test_start_hooks_call_the_nodes_that_the_worker_has_learned(lost_node: LeaderClient, address: Address) -> None:
    with JobQueue(lost_node) as queue:
        worker = Worker(queue, {plus.name: plus}, concurrency=1, executor="processes", initializer=read_stats)
        lost_node.known_nodes.add_addresses([list(address)])
        job = queue.submit(plus, 1)
        worker.run(burst=True)
        assert job.refresh()["state"] == "succeeded"


def test_lease_renewal_process_first_calls_the_leader_of_its_worker(address: Address) -> None:
    with socket.create_server(("127.0.0.1", 0)) as other, JobQueue([address]) as queue:
        job = queue.submit(plus, 1)
        [claimed] = queue.take("w", lease=100)
        lease_until_ms = job.refresh()["lease_until_ms"]
        cluster = queue.cluster._replace(addresses=(other.getsockname(),))
        with closing(LeaseRenewalProcess(cluster, "w", 3_600)) as process:
            process.start()
            process.send_addresses((*queue.nodes, *cluster.addresses))
            process.add_started_job(Attempt(claimed, now=0, lease_s=0.3))
            eventually(lambda: job.refresh()["lease_until_ms"] > lease_until_ms, 60)
        assert not select.select([other], [], [], 0)[0]


@task
def describes_its_client() -> list[float]:
    client = default_queue()._transport
    _, port = client.known_nodes.nodes[client.known_nodes.leader]
    return [port, client.timeout_s]


@task
async def describes_its_client_async() -> list[float]:
    return describes_its_client()


@pytest.mark.lengthy
@pytest.mark.parametrize("kind", ["processes", "threads", "pool"])
def test_tasks_get_the_leader_and_the_timeout_of_their_worker(
    lost_node: LeaderClient, address: Address, kind: str
) -> None:
    tasks = {each.name: each for each in (describes_its_client, describes_its_client_async)}
    lost_node.timeout_s = 77
    with JobQueue(lost_node) as queue, ProcessPoolExecutor(1, SPAWN_CONTEXT) as pool:
        worker = Worker(queue, tasks, concurrency=1, executor=pool if kind == "pool" else kind)
        lost_node.known_nodes.add_addresses([list(address)])
        with running_workers(worker):
            for name in tasks:
                assert queue.submit(name, max_attempts=1).result(60) == [queue.nodes[1][1], 77]


def test_lease_renewal_process_calls_the_nodes_that_the_worker_has_learned(
    lost_node: LeaderClient, address: Address
) -> None:
    with JobQueue(lost_node) as queue, closing(LeaseRenewalProcess(queue.cluster, "w", 3_600)) as process:
        process.start()
        lost_node.known_nodes.add_addresses([list(address)])
        job = queue.submit(plus, 1)
        [claimed] = queue.take("w", lease=100)
        lease_until_ms = job.refresh()["lease_until_ms"]
        process.send_addresses(queue.nodes)
        process.add_started_job(Attempt(claimed, now=0, lease_s=0.3))
        eventually(lambda: job.refresh()["lease_until_ms"] > lease_until_ms, 60)
