"""Tests of real clusters in which no node is above suspicion."""

import shutil
import sqlite3
import sys
from contextlib import closing

import pytest

from glassraft import JobQueue
from glassraft.auth.credentials import load_user_credentials
from glassraft.cli.commands.doctor import check_nodes
from glassraft.config import load
from glassraft.storage.node_files import list_queue_files
from glassraft.storage.repair import list_damaged_copies
from tests.cluster.damaged_files import (
    PAYLOAD,
    SHORT_LOG,
    find_queue_file,
    flip_bit,
    local_arguments,
    stop,
    submit,
    wait_until_repaired,
)
from tests.node.in_process import fail_to_start
from tests.support.live_cluster import Cluster, eventually, write_config

pytestmark = [
    pytest.mark.lengthy,
    pytest.mark.skipif(sys.platform == "win32", reason="the tests stop nodes with SIGTERM"),
]

NODES = (1, 2, 3)


def compact_all_logs(cluster):
    """Submit jobs until every log is compacted, and return the first job. n3 catches up from a snapshot."""
    cluster.kill(3)
    job = submit(cluster, 40)
    eventually(lambda: all(cluster.state(id)["first_log_index"] > 1 for id in (1, 2)))
    cluster.restart(3)
    cluster.wait_until_caught_up()
    eventually(lambda: cluster.state(3)["first_log_index"] > 1)
    eventually(lambda: all(len(list_queue_files(cluster.config.raft_file(id))) == 1 for id in NODES))
    return job


@pytest.fixture(scope="module")
def compacted_files(ports, tmp_path_factory):
    """The directory of three killed nodes with compacted logs, the ID of their cluster, and their first job."""
    config = write_config(tmp_path_factory.mktemp("compacted"), ports.take(3), limits=SHORT_LOG)
    with closing(Cluster(config)) as cluster:
        cluster.start()
        job = compact_all_logs(cluster)
        return config.path.parent, cluster.state(1)["cluster"], job


@pytest.fixture
def killed_cluster(compacted_files, tmp_path):
    """A cluster with a copy of `compacted_files`. None of its nodes is running."""
    directory, _, _ = compacted_files
    with closing(Cluster(load(shutil.copytree(directory, tmp_path / "cluster") / "config.json"))) as cluster:
        yield cluster


def restart_all_as_suspects(cluster, stage):
    cluster.start()
    ids = cluster.config.members()
    eventually(
        lambda: all("copy" in (repair := cluster.state(id)["repair"]) and repair["stage"] == stage for id in ids)
    )


def advice_of_doctor(config):
    findings, _ = check_nodes(config, load_user_credentials(config))
    [finding] = [each for each in findings if each.about == "cluster"]
    assert finding.is_so.startswith("all nodes that respond are suspect")
    return finding.to_do


def find_advised_node(config):
    return int(advice_of_doctor(config).partition("stop n")[2][0])


def vacuum_killed_nodes(cluster):
    for id in NODES:
        with closing(sqlite3.connect(find_queue_file(cluster.config, id), isolation_level=None)) as connection:
            connection.execute("VACUUM")


def test_one_accepted_queue_file_repairs_the_other_nodes(compacted_files, killed_cluster, run_node):
    cluster = killed_cluster
    _, cluster_id, job = compacted_files
    vacuum_killed_nodes(cluster)
    restart_all_as_suspects(cluster, "snapshot")
    assert "VACUUM" in cluster.state(1)["repair"]["cause"]
    assert not any(list_damaged_copies(cluster.config.raft_file(id)) for id in NODES)
    best = find_advised_node(cluster.config)  # An election between the kills can make any node's log the best.
    assert f"stop n{best}, which has the best copy" in advice_of_doctor(cluster.config)
    status, errors = fail_to_start(cluster.config, "--accept-damage", id=best)
    assert (status, f"n{best} is running: stop it first" in errors) == (2, True)

    stop(cluster, best)
    run_node(cluster.config, "--accept-damage", id=best)
    for id in set(NODES) - {best}:
        assert wait_until_repaired(cluster, id)["cluster"] == cluster_id
        assert local_arguments(cluster, id, job) == [PAYLOAD]


def test_best_copy_starts_a_new_cluster_if_every_raft_file_is_lost(make_cluster, run_node):
    cluster = make_cluster(3)
    submit(cluster)
    stop(cluster, 1)
    with JobQueue(cluster.config.path) as queue:
        job = queue.submit("pay", "latest").id
    assert local_arguments(cluster, 2, job) == ["latest"]
    for id in (2, 3):
        stop(cluster, id)
    for id in NODES:
        cluster.config.raft_file(id).unlink()
    restart_all_as_suspects(cluster, "waiting")
    best = find_advised_node(cluster.config)
    assert best != 1

    stop(cluster, 1)
    status, errors = fail_to_start(cluster.config, "--accept-damage", id=1)
    assert (status, f"n{best} has a better copy" in errors) == (2, True)
    stop(cluster, best)
    status, errors = fail_to_start(cluster.config, "--accept-damage", id=best)
    assert (status, "n1 at" in errors and "add it to --recover" in errors) == (2, True)
    run_node(cluster.config, "--accept-damage", "--recover", "1", id=best)
    assert local_arguments(cluster, best, job) == ["latest"]
    eventually(lambda: not cluster.supervisor.alive())  # The remaining node is retired.
    assert list_damaged_copies(cluster.config.raft_file(best))


def test_nodes_continue_once_their_raft_files_are_back(make_cluster, tmp_path):
    cluster = make_cluster(2)
    job = submit(cluster)
    for id in (1, 2):
        stop(cluster, id)
        cluster.config.raft_file(id).rename(tmp_path / f"{id}.db")
    restart_all_as_suspects(cluster, "waiting")
    for id in (1, 2):
        stop(cluster, id)
        (tmp_path / f"{id}.db").rename(cluster.config.raft_file(id))
        cluster.restart(id)
    assert local_arguments(cluster, cluster.leader().id, job) == [PAYLOAD]
    assert not cluster.config.repair_file(1).exists()


def test_queue_with_damaged_arguments_is_not_accepted(make_cluster):
    cluster = make_cluster(1, limits=SHORT_LOG)
    submit(cluster, 40)
    eventually(lambda: cluster.state(1)["first_log_index"] > 1)
    stop(cluster, 1)
    status, errors = fail_to_start(cluster.config, "--accept-damage", id=1)
    assert (status, "has no damage to accept" in errors) == (2, True)
    flip_bit(cluster.config.queue_file(1))
    before = cluster.config.queue_file(1).read_bytes()
    status, errors = fail_to_start(cluster.config, "--accept-damage", id=1)
    assert (status, "has no usable copy of the queue" in errors) == (2, True)
    assert cluster.config.queue_file(1).read_bytes() == before


def test_doctor_advises_a_backup_if_no_node_has_a_queue(killed_cluster):
    for id in NODES:
        path = find_queue_file(killed_cluster.config, id)
        for suffix in ("", "-wal", "-shm"):
            path.with_name(path.name + suffix).unlink(missing_ok=True)
    restart_all_as_suspects(killed_cluster, "snapshot")
    assert advice_of_doctor(killed_cluster.config).endswith("restore a backup")
