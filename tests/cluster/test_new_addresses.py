"""Tests that a real cluster moves to new addresses with `--new-addresses` and loses nothing."""

from contextlib import closing

import pytest

from glassraft import JobQueue
from glassraft.cli import main
from glassraft.config import Config
from glassraft.events.reader import read_node
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor.admin_client import remove_server, transfer_leadership
from tests.cluster.conftest import MakeConfig, RunCluster
from tests.cluster.in_process import run_without_nodes
from tests.cluster.log_limits import SHORT_LOG_LIMITS
from tests.cluster.membership_changes import CHANGE_TIMEOUT_S, add_nodes
from tests.cluster.moved_nodes import start_moved_node
from tests.conftest import MakeCluster
from tests.node.conftest import RunNode
from tests.support.live_cluster import PortAllocator, eventually, write_config

pytestmark = pytest.mark.lengthy


def list_job_ids(config: Config) -> set[str]:
    with JobQueue(config.path) as queue:
        return {job["id"] for job in queue.list(limit=1_000)["jobs"]}


def as_text(config: Config) -> dict[str, str]:
    return {str(node.id): str(node) for node in config.nodes}


@pytest.mark.parametrize("from_snapshot", [False, True])
def test_all_addresses_change_while_one_node_lags(
    make_cluster: MakeCluster, run_node: RunNode, ports: PortAllocator, from_snapshot: bool
) -> None:
    """The lagging node receives configurations with the old addresses after it has been given the new ones."""
    limits = SHORT_LOG_LIMITS if from_snapshot else {}
    cluster = make_cluster(3, limits=limits)
    old, leader = cluster.config, cluster.leader().id
    lagging = cluster.followers(leader)[0]
    cluster.kill(lagging)
    add_nodes(cluster, ports, 4)
    with closing(LeaderClient([*old.addresses().values()])) as client:
        remove_server(client, 4, CHANGE_TIMEOUT_S)
    cluster.kill(4)
    with JobQueue(old.path) as queue:
        jobs = {queue.submit("t").id for _ in range(120 if from_snapshot else 5)}
    if from_snapshot:
        eventually(lambda: all(cluster.state(id)["first_log_index"] > 20 for id in cluster.supervisor.alive()))
    cluster.close()
    for file in old.folders.data.glob("node-4.*"):
        file.unlink()

    # n1 and n2 swap their addresses, and n3 gets a new one.
    new = write_config(old.path.parent, [old.node(2).port, old.node(1).port, *ports.take(1)], limits=limits)
    nodes = {id: start_moved_node(run_node, new, id) for id in new.members()}
    assert list_job_ids(new) == jobs
    last_index = max(node.state()["last_log_index"] for node in nodes.values())
    eventually(lambda: nodes[lagging].state()["last_applied"] >= last_index)
    eventually(
        lambda: ("install" in [event["event"] for event in read_node(new.folders.logs, lagging)]) == from_snapshot
    )
    assert [node.state()["addresses"] for node in nodes.values()] == [as_text(new)] * 3

    nodes[lagging].close()
    nodes[lagging] = run_node(new, id=lagging).wait_until_serving()
    with closing(LeaderClient([*new.addresses().values()])) as client:
        eventually(lambda: nodes[lagging].state()["leader_id"])
        eventually(lambda: transfer_leadership(client, lagging) == lagging)
    with JobQueue(str(new.node(leader))) as queue:  # The client is redirected to the node that lagged.
        jobs.add(queue.submit("t").id)

    grown = write_config(old.path.parent, [*(node.port for node in new.nodes), *ports.take(1)], limits=limits)
    joined = run_node(grown, "--join", str(new.node(leader)), id=4).wait_until_serving()
    eventually(lambda: joined.state()["members"] == [1, 2, 3, 4] and joined.state()["addresses"] == as_text(grown))
    assert list_job_ids(grown) == jobs


def test_local_cluster_moves_to_other_ports_with_one_damaged_node(
    make_config: MakeConfig, run_cluster: RunCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    first = run_cluster(make_config(3), "--no-worker")
    leader = first.wait_for_leader()
    with JobQueue(first.config.path) as queue:
        jobs = {queue.submit("t").id}
    assert main(["export", "--full", "--config", str(first.config.path)]) == 0
    exported = capsys.readouterr().out
    first.stop()
    assert main(["inspect", "--export", "--id", str(leader), "--config", str(first.config.path)]) == 0
    assert capsys.readouterr().out == exported
    first.config.raft_file(leader).write_bytes(b"damaged" * 1_000)
    new = make_config(3)
    status, lines = run_without_nodes(new, "--no-worker")
    assert (status, "start once with --new-addresses" in lines[-1]) == (2, True)
    run_cluster(new, "--no-worker", "--new-addresses").wait_for_line(f"n{leader}: the repair is complete")
    assert list_job_ids(new) == jobs
