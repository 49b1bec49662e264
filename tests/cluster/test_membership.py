"""Tests of membership changes (diss. §4) with real node processes, including changes under load."""

import contextlib
import json
import signal
import threading
from collections.abc import Iterator

import pytest

from glassraft import events
from glassraft.client.client import JobQueue
from glassraft.config import NodeAddress
from glassraft.rpc.leader_client import LeaderClient
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.supervisor import LeaderWatch, VoterPollResult, leader_discovery
from glassraft.supervisor.admin_client import add_server, remove_server, transfer_leadership
from tests.cluster.conftest import MakeConfig, RunCluster
from tests.cluster.in_process import run_without_nodes
from tests.cluster.membership_changes import CHANGE_TIMEOUT_S, add_nodes, members
from tests.conftest import MakeCluster
from tests.node.in_process import fail_to_start
from tests.node.node_process import NodeProcess
from tests.support.live_cluster import Cluster, PortAllocator, eventually

PROGRESS_JOB_COUNT = 30
SUBMIT_PAUSE_S = 0.04
"""Seconds between the submissions of one thread, which leave the CPU to the nodes that are starting."""


class LoadGenerator:
    """Threads that submit jobs continuously. Their clients are configured with the initial nodes only."""

    def __init__(self, cluster: Cluster, threads: int = 3) -> None:
        self.acknowledged: list[str] = []
        self.errors: list[Exception] = []
        self._addresses = list(cluster.config.addresses().values())
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=self._submit) for _ in range(threads)]

    def _submit(self) -> None:
        with JobQueue(self._addresses, timeout_s=30) as queue:
            while not self._stopping.wait(SUBMIT_PAUSE_S):
                try:
                    self.acknowledged.append(queue.submit("primes", [1, 10]))
                except Exception as error:
                    self.errors.append(error)

    def wait_for_progress(self) -> None:
        """Wait until `PROGRESS_JOB_COUNT` more jobs have been acknowledged."""
        seen = len(self.acknowledged)
        eventually(lambda: len(self.acknowledged) >= seen + PROGRESS_JOB_COUNT, timeout_s=CHANGE_TIMEOUT_S)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        for thread in self._threads:
            thread.start()
        try:
            yield
        finally:
            self._stopping.set()
            for thread in self._threads:
                thread.join(60)


def all_job_ids(cluster: Cluster) -> list[str]:
    """Return the IDs of all jobs, read from the leader."""
    found: list[str] = []
    after = ""
    with cluster.connection(cluster.leader().id) as connection:
        while True:
            page = connection.call("List", json.dumps({"limit": 500, "after": after or None}), False, timeout_s=8)
            found += [job["id"] for job in json.loads(page["jobs"])]
            after = page["next"]
            if not after:
                return found


def stop_removed_node(cluster: Cluster, id: int) -> None:
    """Stop a removed node and drop it from the test cluster's configuration."""
    cluster.supervisor.stop(id)
    addresses = cluster.config.addresses()
    del addresses[id]
    cluster.config = cluster.config.with_members(addresses)


@pytest.mark.lengthy
def test_cluster_grows_to_five_and_shrinks_to_three_under_load(make_cluster: MakeCluster, ports: PortAllocator) -> None:
    cluster = make_cluster(3)
    cluster.leader()
    load = LoadGenerator(cluster)
    with load.running(), contextlib.closing(LeaderClient(list(cluster.config.addresses().values()))) as client:
        load.wait_for_progress()
        add_nodes(cluster, ports, 4, 5)
        assert members(cluster) == ([1, 2, 3, 4, 5], [])
        first = cluster.leader().id
        remove_server(client, first, CHANGE_TIMEOUT_S)  # remove the leader itself
        stop_removed_node(cluster, first)
        second = min(set(members(cluster)[0]) & {1, 2, 3})
        remove_server(client, second, CHANGE_TIMEOUT_S)
        stop_removed_node(cluster, second)
        load.wait_for_progress()
    remaining = sorted({1, 2, 3, 4, 5} - {first, second})
    assert members(cluster) == (remaining, [])
    assert not load.errors
    assert len(load.acknowledged) > 50
    found = all_job_ids(cluster)
    assert len(found) == len(set(found))
    assert set(load.acknowledged) <= set(found)
    eventually(lambda: len({cluster.state(id)["digest"] for id in remaining}) == 1, timeout_s=10)


@pytest.mark.thorough
def test_added_node_remains_member_after_full_restart(make_cluster: MakeCluster, ports: PortAllocator) -> None:
    cluster = make_cluster(1)
    cluster.leader()
    add_nodes(cluster, ports, 2)
    for id in (1, 2):
        cluster.supervisor.stop(id)
    for id in (1, 2):
        cluster.supervisor.start(id)
    eventually(lambda: members(cluster) == ([1, 2], []), timeout_s=20)


def test_unreachable_learner_gets_no_vote_and_can_be_removed(make_cluster: MakeCluster, ports: PortAllocator) -> None:
    cluster = make_cluster(1)
    with contextlib.closing(LeaderClient(list(cluster.config.addresses().values()))) as client:
        (port,) = ports.take(1)
        adding = threading.Thread(target=lambda: _try_add_server(client, 2, port), daemon=True)
        adding.start()
        eventually(lambda: members(cluster) == ([1], [2]), timeout_s=20)
        remove_server(client, 2, CHANGE_TIMEOUT_S)
        assert members(cluster) == ([1], [])
        adding.join(20)
        with pytest.raises(Fault, match="n1 is the last voter"):
            remove_server(client, 1, 1.0)
        with pytest.raises(Fault, match="n7 is not a member"):
            remove_server(client, 7, 1.0)


def _try_add_server(client: LeaderClient, id: int, port: int) -> None:
    with contextlib.suppress(Fault):
        add_server(client, id, ("127.0.0.1", port), 1.0)


@pytest.mark.lengthy
def test_cli_lists_and_removes_members_and_removal_survives_restart(
    make_config: MakeConfig, run_cluster: RunCluster
) -> None:
    config = make_config(3)
    process = run_cluster(config, "--no-worker")
    process.wait_for_leader()
    status, shown = run_without_nodes(config, "members")
    assert status == 0
    [leader] = [id for id, line in enumerate(shown, start=1) if line.endswith(", leader")]
    logged = events.read_node(config.folders.logs, leader)
    assert "leader" in {event.get("role") for event in logged}
    assert shown == [f"n{node.id}  {node}  voter{', leader' if node.id == leader else ''}" for node in config.nodes]
    status, as_json = run_without_nodes(config, "members", "--json")
    assert status == 0
    rows = json.loads("".join(as_json))
    assert sum(row.pop("leader") for row in rows) == 1
    assert rows == [{"id": node.id, "address": str(node), "voter": True} for node in config.nodes]
    status, [line] = run_without_nodes(config, "remove", str(leader))
    assert (status, f"n{leader} was removed from the cluster" in line) == (0, True)
    status, [line] = run_without_nodes(config, "remove", "9")
    assert (status, "n9 is not a member" in line) == (2, True)
    process.signal(signal.SIGINT)
    assert process.wait_for_exit() == 0
    restarted = run_cluster(config, "--no-worker")
    restarted.wait_for_line("The cluster's membership has changed")
    assert restarted.wait_for_leader() in {1, 2, 3} - {leader}
    assert len(restarted.descendants()) == 2


@pytest.mark.lengthy
def test_leader_watch_learns_voters_from_cluster(make_cluster: MakeCluster) -> None:
    """The watcher's configuration lists only two of the three voters, so it must learn the third from the cluster."""
    cluster = make_cluster(3)
    with contextlib.closing(LeaderClient(list(cluster.config.addresses().values()))) as client:
        transfer_leadership(client, 1)
    results: list[VoterPollResult] = []
    with contextlib.closing(LeaderWatch(cluster.config.with_nodes(2), results.append, patience_s=1.0)):
        eventually(lambda: results and results[-1].leader is not None)
        cluster.kill(2)
        cluster.kill(3)
        eventually(lambda: results[-1].leader is None)
    assert (results[-1].answering, results[-1].voters, results[-1].majority) == (1, 3, 2)


@pytest.mark.lengthy
def test_leader_watch_polls_early_if_a_node_exits(make_cluster: MakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(leader_discovery, "CONNECTED_POLL_INTERVAL_S", 3600.0)
    cluster = make_cluster(1)
    results: list[VoterPollResult] = []
    with contextlib.closing(LeaderWatch(cluster.config, results.append, patience_s=0.0)):
        eventually(lambda: results and results[-1].leader is not None)
        cluster.kill(1)
        eventually(lambda: results[-1].leader is None)


def kill_follower(cluster: Cluster) -> tuple[int, NodeAddress]:
    """Kill a follower and return its ID and the leader's address."""
    leader = cluster.leader().id
    killed = next(id for id in cluster.config.members() if id != leader)
    cluster.kill(killed)
    return killed, cluster.config.node(leader)


def remove_and_rejoin(cluster: Cluster, id: int, contact: NodeAddress) -> None:
    """Remove a node, start it with `--join` and wait until it is a voter again."""
    with contextlib.closing(LeaderClient([(contact.host, contact.port)])) as client:
        remove_server(client, id, CHANGE_TIMEOUT_S)
    node_process = NodeProcess(cluster.config, "--join", str(contact), id=id)
    try:
        eventually(lambda: id in members(cluster)[0], timeout_s=CHANGE_TIMEOUT_S)
    finally:
        node_process.close()


@pytest.mark.lengthy
def test_member_with_other_address_or_without_files_is_rejected_but_removed_member_rejoins(
    make_cluster: MakeCluster, ports: PortAllocator
) -> None:
    cluster = make_cluster(3)
    id, contact = kill_follower(cluster)

    # At another address, the node could reach its peers and be elected, but they could not reach it.
    known, [port] = cluster.config.node(id), ports.take(1)
    status, errors = fail_to_start(cluster.config, "--join", str(contact), "--port", str(port), id=id)
    assert status == 2
    assert f"this node is registered at {known}, not 127.0.0.1:{port}" in errors

    # The node is down when it is removed, so its files still list it as a voter.
    remove_and_rejoin(cluster, id, contact)

    # Without its files, the node has forgotten its votes and entries.
    for file in cluster.config.folders.data.glob(f"node-{id}.*"):
        file.unlink()
    status, errors = fail_to_start(cluster.config, "--join", str(contact), id=id)
    assert status == 2
    assert "this node is already a member of that cluster, but its data files are missing" in errors
    assert f"python cluster.py remove {id}" in errors
    remove_and_rejoin(cluster, id, contact)
