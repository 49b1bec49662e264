"""Tests of `--recover`: after a majority is lost for good, the most up-to-date survivor starts a new cluster."""

from contextlib import closing
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.auth.provisioning import create_secrets_file
from glassraft.config import Config
from glassraft.errors import ConfigError
from glassraft.jobqueue.machine.restoring import MIN_INDEX_GAP
from glassraft.node.bootstrap_server import identity_from_config
from glassraft.node.preflight import check_identities
from glassraft.node.recovery import recover
from glassraft.storage import node_files, recovery
from glassraft.storage.identity import Identity, read_latest_members
from glassraft.storage.snapshot_file import SnapshotPaths
from tests.conftest import MakeCluster
from tests.node.conftest import RunNode
from tests.node.node_process import Hand
from tests.storage.samples import IDENTITY, submissions
from tests.support.live_cluster import Ports, eventually, write_config

REFUSED = 2


def refusal(run_node: RunNode, config: Config, id: int, lost: str) -> str:
    """Run `--recover`, assert that it is rejected, and return the error output."""
    status, errors = run_node(config, "--recover", lost, id=id).end_with_errors()
    assert status == REFUSED
    return errors


def first_line(node: Hand) -> str:
    """Return the first line that the node prints."""
    assert node.process.stdout is not None
    return node.process.stdout.readline()


@pytest.mark.thorough
def test_the_last_survivor_goes_on_and_others_join(make_cluster: MakeCluster, run_node: RunNode) -> None:
    """The cluster uses secrets, which must remain valid after the recovery."""
    cluster = make_cluster(3, start=False, secrets="secrets.json")
    config = cluster.config
    create_secrets_file(config.path.parent / "secrets.json")
    cluster.start()
    with JobQueue(config.path) as queue:
        jobs = [job.id for job in queue.submit_many([("t", [n]) for n in range(20)])]
        [taken] = queue.take("w", ["default"], 1, lease=600)
    last = cluster.caught_up()[2]["last_log_index"]
    assert "stop that node first" in refusal(run_node, config, 2, "1,3")
    for id in (1, 2, 3):
        cluster.kill(id)
    assert "2 of 3 nodes are left, which is a majority" in refusal(run_node, config, 2, "3")
    assert "voters of its cluster, which are n1, n2, n3" in refusal(run_node, config, 2, "1,4")
    cluster.restart(1)
    assert "n1 is not lost: something answers" in refusal(run_node, config, 2, "1,3")
    cluster.kill(1)

    survivor = run_node(config, "--recover", "1,3", id=2)
    assert first_line(survivor).startswith("n2 goes on without n1 and n3, as a new cluster. Its log ends with")
    survivor.leads()
    with JobQueue(config.path) as queue:
        assert {job["id"] for job in queue.list()["jobs"]} == set(jobs)
        queue.complete(taken["id"], taken["token"], None)  # the job lease survives the recovery
        [next_one] = queue.take("w", ["default"], 1)
        assert next_one["token"] > last + MIN_INDEX_GAP
        assert queue.submit("t").id > max(jobs)

    back = run_node(config, id=1).serves()
    status, errors = back.end_with_errors()
    assert (status, f"--join {config.node(2)}" in errors) == (REFUSED, True)
    assert "is retired" in run_node(config, id=1).end_with_errors()[1]
    for file in config.folders.data.glob("node-1.*"):
        file.unlink()
    joined = run_node(config, "--join", str(config.node(2)), id=1).serves()
    eventually(lambda: joined.state()["members"] == [1, 2])
    survivor.close()
    run_node(config, id=2).serves()  # later starts need no --recover
    eventually(lambda: joined.state()["leader_id"])


@pytest.mark.thorough
def test_the_survivor_that_knows_more_has_to_go_on(make_cluster: MakeCluster, run_node: RunNode) -> None:
    cluster = make_cluster(4)
    with JobQueue(cluster.config.path) as queue:
        queue.submit("t")
        cluster.caught_up()
        cluster.kill(2)
        queue.submit("t")
        cluster.caught_up()
    cluster.kill(3)
    cluster.kill(4)
    assert f"n1 at {cluster.config.node(1)} knows more" in refusal(run_node, cluster.config, 2, "3,4")
    cluster.kill(1)
    assert "n2 at" in refusal(run_node, cluster.config, 1, "3,4")  # n2 is down and may be more up to date
    other = run_node(cluster.config, id=2).serves()
    survivor = run_node(cluster.config, "--recover", "3,4", id=1)
    assert "n1 goes on without n3 and n4" in first_line(survivor)
    survivor.leads()
    assert other.end() == REFUSED  # the other survivor is retired, since n1 has all its entries


def test_who_recovers_a_second_time_is_told_that_it_is_done(ports: Ports, tmp_path: Path) -> None:
    config = write_config(tmp_path, ports.take(3))
    node_files.create(config.raft_file(2), config.queue_file(2), identity_from_config(config, 2, "old"))
    recover(config, 2, {1, 3})
    for lost in ({1, 3}, {3}):
        with pytest.raises(ConfigError, match="n2 has been recovered already: start it without --recover"):
            recover(config, 2, lost)
    with pytest.raises(ConfigError, match="voters of its cluster, which are n2: name those"):
        recover(config, 2, {1, 4})


def test_nodes_that_all_have_other_addresses_go_on_there(ports: Ports, tmp_path: Path) -> None:
    old = write_config(tmp_path, ports.take(3))
    for id in (1, 2, 3):
        node_files.create(old.raft_file(id), old.queue_file(id), identity_from_config(old, id, "old"))
    with closing(node_files.open_files(old.raft_file(2), identity_from_config(old, 2, ""))) as files:
        files.raft.save(None, None, submissions(1, 5))
    moved = write_config(tmp_path, ports.take(3))
    with pytest.raises(ConfigError, match=r"only the addresses are others now, with .* --id 2 --recover 1,3"):
        check_identities(moved)
    recover(moved, 2, {1, 3})
    assert read_latest_members(old.raft_file(2))[1] == {2: (moved.node(2).host, moved.node(2).port)}


def test_killed_in_the_middle_it_is_still_the_old_cluster_s(ports: Ports, tmp_path: Path) -> None:
    config = write_config(tmp_path, ports.take(1))
    raft_file = config.raft_file(1)
    node_files.create(raft_file, config.queue_file(1), IDENTITY)
    files = node_files.open_files(raft_file, IDENTITY)
    files.raft.save(None, None, submissions(1, 5))
    files.queue.apply(submissions(1, 5))
    files.queue.commit()
    names = SnapshotPaths(raft_file)
    new = Identity("new", IDENTITY.cluster, IDENTITY.node_id, {1: "127.0.0.1:1"})
    base, queue_file = recovery.copy_queue(files.queue.path, names, new, 0)
    assert base == (1, 5 + MIN_INDEX_GAP)
    files.close()

    files = node_files.open_files(raft_file, IDENTITY)
    assert files.queue.machine.applied_index == 5
    assert not (raft_file.parent / queue_file).exists()
    files.close()
