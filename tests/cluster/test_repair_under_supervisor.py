"""Tests that cluster.py keeps a node that repairs itself, and prints the progress of the repair."""

import contextlib
import queue
import sys

import pytest

from glassraft.supervisor import LeaderWatch, VoterPollResult
from glassraft.supervisor.console_status_output import ClusterStatusPrinter
from tests.cluster.cluster_process import LINE_TIMEOUT_S
from tests.cluster.conftest import MakeConfig, RunCluster
from tests.conftest import MakeCluster
from tests.node.in_process import create_cluster_files

pytestmark = [pytest.mark.lengthy, pytest.mark.skipif(sys.platform != "linux", reason="looks for processes in /proc")]


def test_repair_is_printed_and_happens_in_one_process(make_config: MakeConfig, run_cluster: RunCluster) -> None:
    config = make_config(3)
    create_cluster_files(config, 1, 2, 3)
    config.raft_file(2).write_bytes(bytes(8192))

    process = run_cluster(config, "--no-worker")
    process.wait_for_line(r"^n2: found damage: .*node-2\.raft\.db")
    pid = process.node_pid(2)
    process.wait_for_line(r"^n2: repair: it has left the cluster")
    process.wait_for_line(r"^n2: the repair is complete")
    assert process.node_pid(2) == pid
    process.stop()
    assert [line for line in process.lines if "exited" in line] == []


def test_node_that_waits_for_its_repair_does_not_count_towards_the_quorum(
    make_cluster: MakeCluster, capsys: pytest.CaptureFixture[str]
) -> None:
    cluster = make_cluster(3)
    polls: queue.SimpleQueue[VoterPollResult] = queue.SimpleQueue()
    with contextlib.closing(LeaderWatch(cluster.config, polls.put)):
        while polls.get(timeout=LINE_TIMEOUT_S).leader is None:
            pass
        for id in (3, 2):
            cluster.supervisor.stop(id)
        cluster.config.raft_file(2).write_bytes(bytes(8192))
        cluster.supervisor.start(2)
        while not (poll := polls.get(timeout=LINE_TIMEOUT_S)).under_repair or poll.leader is not None:
            pass
    ClusterStatusPrinter(cluster.config).report_leader_change(poll)
    assert capsys.readouterr().out == (
        "No quorum: 1 of 3 nodes reachable, 2 needed to commit. n2 is waiting for repair, and does not count.\n"
    )
