"""Tests of `--recover`: after a majority is lost for good, the most up-to-date survivor starts a new cluster."""

from contextlib import closing
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.auth.secret_generation import create_secrets_file
from glassraft.config import Config
from glassraft.errors import ConfigError
from glassraft.jobqueue.machine.backup_restore import MIN_LOG_INDEX_JUMP_ON_RESTORE
from glassraft.node.bootstrap import node_identity_from_config
from glassraft.node.forced_recovery import recover_as_single_node
from glassraft.node.preflight import check_stored_member_lists
from glassraft.raft.messages import LogPosition
from glassraft.storage import forced_recovery, node_files
from glassraft.storage.node_identity import Identity, read_latest_members
from glassraft.storage.repair import open_and_repair
from glassraft.storage.snapshot_file import SnapshotPaths
from tests.conftest import MakeCluster
from tests.node.conftest import RunNode
from tests.node.in_process import fail_to_start
from tests.node.node_process import NodeProcess
from tests.storage.samples import IDENTITY, submit_entries
from tests.support.live_cluster import PortAllocator, eventually, write_config

EXIT_REJECTED = 2


def recovery_error(config: Config, id: int, lost: str) -> str:
    """Run `--recover`, assert that it is rejected, and return the error output."""
    status, errors = fail_to_start(config, "--recover", lost, id=id)
    assert status == EXIT_REJECTED
    return errors


def first_line(node: NodeProcess) -> str:
    """Return the first line that the node prints."""
    assert node.process.stdout is not None
    return node.process.stdout.readline()


@pytest.mark.lengthy
def test_last_survivor_recovers_and_old_node_must_rejoin(make_cluster: MakeCluster, run_node: RunNode) -> None:
    """The cluster uses secrets, which must remain valid after the recovery."""
    cluster = make_cluster(3, start=False, secrets="secrets.json")
    config = cluster.config
    create_secrets_file(config.path.parent / "secrets.json")
    cluster.start()
    with JobQueue(config.path) as queue:
        jobs = [job.id for job in queue.submit_many([("t", [n]) for n in range(20)])]
        [taken] = queue.take("w", ["default"], 1, lease=600)
    last = cluster.wait_until_caught_up()[2]["last_log_index"]
    assert "stop that node first" in recovery_error(config, 2, "1,3")
    for id in (1, 2, 3):
        cluster.kill(id)
    assert "2 of 3 nodes remain, which is a majority" in recovery_error(config, 2, "3")
    assert "the voters of n2's cluster are n1, n2, n3" in recovery_error(config, 2, "1,4")
    cluster.restart(1)
    assert "n1 is not lost: a process responds" in recovery_error(config, 2, "1,3")
    cluster.kill(1)

    survivor = run_node(config, "--recover", "1,3", id=2)
    assert first_line(survivor).startswith("n2 continues as a new cluster without n1 and n3. Its log ends at")
    survivor.wait_until_leader()
    eventually(lambda: "its log ends at entry" in survivor.errors and "inspect" in survivor.errors)
    with JobQueue(config.path) as queue:
        assert {job["id"] for job in queue.list()["jobs"]} == set(jobs)
        queue.complete(taken["id"], taken["token"], None)  # the job lease survives the recovery
        [next_job] = queue.take("w", ["default"], 1)
        assert next_job["token"] > last + MIN_LOG_INDEX_JUMP_ON_RESTORE
        assert queue.submit("t").id > max(jobs)

    old_node = run_node(config, id=1).wait_until_serving()
    status, errors = old_node.wait_for_status_and_errors()
    assert (status, f"--join {config.node(2)}" in errors) == (EXIT_REJECTED, True)
    assert "is retired" in fail_to_start(config, id=1)[1]
    for file in config.folders.data.glob("node-1.*"):
        file.unlink()
    joined = run_node(config, "--join", str(config.node(2)), id=1).wait_until_serving()
    eventually(lambda: joined.state()["members"] == [1, 2])
    survivor.close()
    run_node(config, id=2).wait_until_serving()  # later starts need no --recover
    eventually(lambda: joined.state()["leader_id"])


@pytest.mark.lengthy
def test_only_most_up_to_date_survivor_can_recover(make_cluster: MakeCluster, run_node: RunNode) -> None:
    cluster = make_cluster(4)
    with JobQueue(cluster.config.path) as queue:
        queue.submit("t")
        cluster.wait_until_caught_up()
        cluster.kill(2)
        queue.submit("t")
        cluster.wait_until_caught_up()
    cluster.kill(3)
    cluster.kill(4)
    assert f"n1 at {cluster.config.node(1)} has a more up-to-date log" in recovery_error(cluster.config, 2, "3,4")
    cluster.kill(1)
    assert "n2 at" in recovery_error(cluster.config, 1, "3,4")  # n2 is down and may be more up to date
    other = run_node(cluster.config, id=2).wait_until_serving()
    survivor = run_node(cluster.config, "--recover", "3,4", id=1)
    assert "n1 continues as a new cluster without n3 and n4" in first_line(survivor)
    survivor.wait_until_leader()
    assert other.wait_for_exit() == EXIT_REJECTED  # the other survivor is retired, since n1 has all its entries


@pytest.mark.thorough
def test_second_recovery_is_rejected(ports: PortAllocator, tmp_path: Path) -> None:
    config = write_config(tmp_path, ports.take(3))
    node_files.create(config.raft_file(2), config.queue_file(2), node_identity_from_config(config, 2, "old"))
    recover_as_single_node(config, 2, {1, 3})
    for lost in ({1, 3}, {3}):
        with pytest.raises(ConfigError, match="n2 has already been recovered: start it without --recover"):
            recover_as_single_node(config, 2, lost)
    with pytest.raises(ConfigError, match="the voters of n2's cluster are n2: list the ones"):
        recover_as_single_node(config, 2, {1, 4})


def test_recovery_moves_node_to_new_address(ports: PortAllocator, tmp_path: Path) -> None:
    old = write_config(tmp_path, ports.take(3))
    for id in (1, 2, 3):
        node_files.create(old.raft_file(id), old.queue_file(id), node_identity_from_config(old, id, "old"))
    with closing(node_files.open_files(old.raft_file(2), node_identity_from_config(old, 2, ""))) as files:
        files.raft.save_hard_state_and_log(None, None, submit_entries(1, 5))
    moved = write_config(tmp_path, ports.take(3))
    with pytest.raises(ConfigError, match="If the addresses have changed, start once with --new-addresses"):
        check_stored_member_lists(moved)
    recover_as_single_node(moved, 2, {1, 3})
    assert read_latest_members(old.raft_file(2))[1] == {2: (moved.node(2).host, moved.node(2).port)}


@pytest.mark.thorough
def test_damaged_survivor_is_not_recovered(ports: PortAllocator, tmp_path: Path) -> None:
    config = write_config(tmp_path, ports.take(3))
    identity = node_identity_from_config(config, 2, "old")
    node_files.create(config.raft_file(2), config.queue_file(2), identity)
    with closing(node_files.open_files(config.raft_file(2), identity)) as files:
        files.raft.save_hard_state_and_log(None, None, submit_entries(1, 5, text="account-1000"))
        files.queue.apply_entries(submit_entries(1, 5, text="account-1000"))
        files.raft.compact(LogPosition(1, 5))
    config.queue_file(2).write_bytes(config.queue_file(2).read_bytes().replace(b"account-1000", b"account-9000"))
    with pytest.raises(ConfigError, match=r"is damaged .* restore a backup, .* --export"):
        recover_as_single_node(config, 2, {1, 3})
    open_and_repair(config.raft_file(2), identity).close()
    with pytest.raises(ConfigError, match="is damaged"):  # The suspect file stays until a snapshot replaces it.
        recover_as_single_node(config, 2, {1, 3})
    config.repair_file(2).touch()
    with pytest.raises(ConfigError, match="n2, which is being repaired"):
        recover_as_single_node(config, 2, {1, 3})


def test_interrupted_recovery_leaves_old_cluster_files_intact(ports: PortAllocator, tmp_path: Path) -> None:
    config = write_config(tmp_path, ports.take(1))
    raft_file = config.raft_file(1)
    node_files.create(raft_file, config.queue_file(1), IDENTITY)
    files = node_files.open_files(raft_file, IDENTITY)
    files.raft.save_hard_state_and_log(None, None, submit_entries(1, 5))
    files.queue.apply_entries(submit_entries(1, 5))
    files.queue.commit_transaction()
    names = SnapshotPaths(raft_file)
    new = Identity("new", IDENTITY.cluster, IDENTITY.node_id, {1: "127.0.0.1:1"})
    base, queue_file = forced_recovery.copy_queue_for_new_cluster(files.queue.database_path, names, new, 0)
    assert base == (1, 5 + MIN_LOG_INDEX_JUMP_ON_RESTORE)
    files.close()

    files = node_files.open_files(raft_file, IDENTITY)
    assert files.queue.machine.applied_index == 5
    assert not (raft_file.parent / queue_file).exists()
    files.close()
