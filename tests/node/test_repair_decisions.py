"""Tests of what a node does after a failure, and of the record from which its repair resumes."""

import re
from contextlib import closing
from dataclasses import replace

import pytest

import node
from glassraft.config import Config
from glassraft.errors import GlassraftError
from glassraft.node.bootstrap import node_identity_from_config
from glassraft.node.repair import MAX_UNEXPLAINED_RESTARTS, NodeRepair
from glassraft.node.repair_client import explain_missing_leader
from glassraft.node.repair_record import RepairRecord, read_repair_record, write_repair_record
from glassraft.node.shutdown import ShutdownRequest
from glassraft.replica.disk_damage import CommittedEntriesLost
from glassraft.storage import node_files, queue_file
from glassraft.storage.node_identity import DamagedQueueFile, DamagedRaftFile, DiskFailed
from glassraft.storage.repair import RepairRefused
from tests.storage.samples import flip_bit

RECORD = RepairRecord("found", "a cause", "c", "token", 0, {str(id): f"host:{id}" for id in (1, 2, 3)}, [1, 2, 3])


@pytest.fixture
def stopped_node(config: Config) -> node.Node:
    """A node with intact files that has run in this process."""
    config.make_folders()
    node_files.create(config.raft_file(1), config.queue_file(1), node_identity_from_config(config, 1, "c0ffee"))
    shutdown = ShutdownRequest()
    repair = NodeRepair(config, 1, shutdown, None, None)
    files = repair.open_files()
    assert files is not None
    running = node.Node(config, repair.address.id, shutdown, repair=repair, files=files)
    running.start()
    running.stop("failed")
    return running


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("error", "status"), [(DiskFailed("full"), 4), (CommittedEntriesLost("keep"), 70), (GlassraftError("a bug"), 70)]
)
def test_failure_that_is_not_damage_ends_process(stopped_node: node.Node, error: Exception, status: int) -> None:
    assert stopped_node.repair.open_files(error) is None
    assert stopped_node.shutdown.status == status
    assert stopped_node.repair.status.list_damaged_copies() == []
    assert re.search(f"level=error .*stops after an error .*{error}", last_log_line(stopped_node.config))
    assert NodeRepair(stopped_node.config, 1, ShutdownRequest(), None, None).begin_run() == {"last_run": "failed"}


def last_log_line(config: Config) -> str:
    return config.log_file(1).with_suffix(".log").read_text("utf-8").splitlines()[-1]


def test_shutdown_is_clean_only_without_a_failure(stopped_node: node.Node) -> None:
    assert re.search("level=info .*shuts down cleanly", last_log_line(stopped_node.config))
    stopped_node.shutdown.request_shutdown(0, "stopped by SIGTERM")
    stopped_node.repair.open_files(DiskFailed("full"))
    assert "stops after an error (full)" in last_log_line(stopped_node.config)


def test_bug_is_logged_although_shutdown_is_requested_during_the_check(stopped_node, monkeypatch):
    def open_and_stop(*arguments, thorough):
        stopped_node.shutdown.request_shutdown(0, "stopped by SIGINT")
        return node_files.open_files(*arguments)

    monkeypatch.setattr("glassraft.node.repair.open_and_repair", open_and_stop)
    stopped_node.repair.open_files(KeyError("key"))
    assert "a bug in the code raised KeyError: 'key'" in last_log_line(stopped_node.config)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("failure", [KeyError("key"), DamagedQueueFile("page 7")], ids=["apparent bug", "damage"])
def test_file_that_is_too_large_to_verify_at_startup_is_verified_after_a_failure(stopped_node, monkeypatch, failure):
    monkeypatch.setattr(queue_file, "MAX_BYTES_VERIFIED_AT_STARTUP", 0)
    path = stopped_node.config.queue_file(1)
    flip_bit(path, path.stat().st_size - 1)
    files = stopped_node.repair.open_files(failure)
    assert files is not None
    with closing(files):
        assert [repair.kind for repair in files.repairs] == ["replay"]


def test_restart_in_the_same_process_is_not_a_crash(stopped_node: node.Node) -> None:
    assert stopped_node.repair.begin_run() == {"last_run": "repair"}


@pytest.mark.thorough
def test_restarts_for_damage_that_is_not_confirmed_are_bounded(stopped_node: node.Node) -> None:
    for _ in range(MAX_UNEXPLAINED_RESTARTS):
        files = stopped_node.repair.open_files(DamagedQueueFile("page 7"))
        assert files is not None
        with closing(files):
            assert files.repairs == ()
    with pytest.raises(RepairRefused, match="check this host's disk and memory"):
        stopped_node.repair.open_files(DamagedQueueFile("page 7"))


def test_no_changed_record_is_accepted(config: Config) -> None:
    config.make_folders()
    path = config.repair_file(1)
    write_repair_record(path, RECORD)
    assert read_repair_record(path) == RECORD
    assert config.has_run_before(1)
    assert config.written_files() == [path]
    text = path.read_text()
    for content in (text.replace("found", "removed"), text[:40], "", "[]", "{}"):
        path.write_text(content)
        with pytest.raises(DamagedRaftFile):
            read_repair_record(path)


def test_reason_for_waiting_names_unavailable_voters() -> None:
    waiting = {"id": 2, "cluster": "c", "repair": {"stage": "waiting"}}
    reason = explain_missing_leader(3, RECORD, {("host", 2): waiting})
    assert "(n1 does not answer; n2 is damaged too). The repair needs 2 of the other voters" in reason
    reason = explain_missing_leader(2, replace(RECORD, voters=[1, 2]), {("host", 1): {"id": 1, "cluster": "c"}})
    assert "a cluster of 2 voters has no majority without this node" in reason
    assert "--recover" in reason
