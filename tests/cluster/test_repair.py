"""Tests of real nodes whose files are damaged: they serve nothing from those files, and repair them."""

import json
import os
import shutil
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from itertools import pairwise
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.auth.credentials import load_user_credentials
from glassraft.cli import main
from glassraft.cli.commands.doctor import check_majority_responds, check_node, check_stored_data
from glassraft.config import Config
from glassraft.events.types import validate_event
from glassraft.node.repair_record import read_repair_record, write_repair_record
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.storage.repair import list_damaged_copies
from glassraft.supervisor.scrub_client import scrub_nodes
from tests.cluster.conftest import MakeConfig
from tests.cluster.damaged_files import (
    PAYLOAD,
    SHORT_LOG,
    call,
    find_queue_file,
    flip_bit,
    local_arguments,
    stop,
    submit,
    wait_until_repaired,
)
from tests.node.conftest import RunNode
from tests.node.in_process import fail_to_start
from tests.support.live_cluster import Cluster, eventually, submit_continuously
from tests.support.scripts import ROOT

MakeCluster = Callable[..., Cluster]

REPEATED_STAGES = ("waiting", "rejoining")
STABLE_LEADER = {"heartbeat_ms": 100, "election_timeout_ms": (1500, 3000)}
"""Timings for the tests that depend on which node leads, so that a busy host does not cause an election."""


def destroy_raft_file(config: Config, id: int) -> None:
    config.raft_file(id).write_bytes(bytes(8192))
    Path(f"{config.raft_file(id)}-wal").unlink(missing_ok=True)


def wait_for_detail(cluster: Cluster, id: int, text: str) -> dict[str, str]:
    repair: dict[str, str] = eventually(
        lambda: text in (found := cluster.state(id)["repair"]).get("detail", "") and found
    )
    return repair


def fetch_page(cluster: Cluster, id: int, path: str) -> tuple[int, str]:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://{cluster.config.node(id)}{path}", timeout=20) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()


def repair_events(config: Config, id: int) -> list[str]:
    """Return the stages in a node's event log. The node may be writing the last line, and repeats a slow stage."""
    events = [json.loads(line) for line in config.log_file(id).read_text().split("\n")[:-1]]
    assert [problem for event in events for problem in validate_event(event)] == []
    stages = [event.get("stage", "damage") for event in events if event["event"] in ("damage", "repair")]
    return [stage for before, stage in pairwise(["", *stages]) if stage != before or stage not in REPEATED_STAGES]


def wait_for_clean_scrub(cluster: Cluster, id: int) -> None:
    """Wait until a node's first scrub is over, so that it cannot find the test's damage first."""
    results = scrub_nodes({id: cluster.config.addresses()[id]}, load_user_credentials(cluster.config))
    assert results[id].result == "clean"


def submit_after_a_pause(queue: JobQueue, number: int) -> str:
    """Submit a job at a rate that leaves the CPU to the nodes."""
    time.sleep(0.02)
    return queue.submit("other", number).id


def restart_as_leader(cluster: Cluster, id: int) -> None:
    """Checkpoint a node's files, and make it the leader once its first scrub is over."""
    stop(cluster, id)
    cluster.restart(id)
    wait_for_clean_scrub(cluster, id)
    eventually(lambda: cluster.leader().id == id or not call(cluster, cluster.leader().id, "TransferLeadership", id))


pytestmark = [
    pytest.mark.thorough,
    pytest.mark.skipif(sys.platform == "win32", reason="the tests stop nodes with SIGTERM"),
]


@pytest.mark.lengthy
def test_node_with_damaged_raft_file_waits_for_majority_and_then_rejoins(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    job = submit(cluster)
    cluster.kill(2)
    cluster.kill(3)
    destroy_raft_file(cluster.config, 3)
    cluster.restart(3)
    repair = wait_for_detail(cluster, 3, "n2 does not answer")
    assert repair["stage"] == "waiting"
    assert "node-3.raft.db" in repair["cause"]
    assert "--recover" in repair["detail"]
    assert cluster.config.raft_file(3).read_bytes() == bytes(8192)
    assert call(cluster, 3, "Ping")["repair"]["stage"] == "waiting"
    assert [fetch_page(cluster, 3, path)[0] for path in ("/healthz", "/readyz")] == [200, 503]
    assert 'glassraft_repair_stage{stage="waiting"} 1' in fetch_page(cluster, 3, "/metrics")[1]
    with pytest.raises(Fault, check=lambda fault: fault.name == "not_leader"):
        call(cluster, 3, "Get", job, True)
    [finding], state = check_node(cluster.config, cluster.config.node(3), load_user_credentials(cluster.config))
    assert (finding.is_so.startswith("is under repair"), "n2 does not answer" in finding.to_do) == (True, True)
    assert state["repair"]["stage"] == "waiting"
    [finding] = check_majority_responds({1: cluster.state(1)})
    assert "--recover" in finding.to_do

    stop(cluster, 3)
    ended = cluster.supervisor.node(3).last_exit
    assert ended is not None
    assert ended.returncode == 0
    cluster.restart(3)
    cluster.restart(2)
    wait_until_repaired(cluster, 3)
    assert local_arguments(cluster, 3, job) == [PAYLOAD]
    assert 'glassraft_repairs_total{kind="rejoin"} 1' in fetch_page(cluster, 3, "/metrics")[1]
    eventually(lambda: repair_events(cluster.config, 3)[-3:] == ["removed", "rejoining", "done"])
    assert repair_events(cluster.config, 3)[:2] == ["damage", "waiting"]


def test_leader_with_damaged_queue_hands_over_and_is_rebuilt_in_same_process(
    make_cluster: MakeCluster, tmp_path: Path
) -> None:
    cluster = make_cluster(3, limits=SHORT_LOG, **STABLE_LEADER)
    job = submit(cluster, more_jobs=40)
    eventually(lambda: cluster.state(1)["first_log_index"] > 1)
    restart_as_leader(cluster, 1)
    pid = cluster.state(1)["pid"]
    flip_bit(find_queue_file(cluster.config, 1))  # before a submission moves that page into the write-ahead log
    with submit_continuously(cluster.config.path, submit_after_a_pause), JobQueue(cluster.config.path) as queue:
        queue.backup(tmp_path / "backup")
        assert queue.get(job)["args"] == [PAYLOAD]
        assert wait_until_repaired(cluster, 1)["pid"] == pid
    assert local_arguments(cluster, 1, job) == [PAYLOAD]
    eventually(lambda: repair_events(cluster.config, 1) == ["damage", "snapshot", "done"])


@pytest.mark.lengthy
def test_damaged_arguments_give_retryable_fault_and_leak_nothing(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, **STABLE_LEADER)
    with JobQueue(cluster.config.path) as queue:
        job = queue.submit("pay", "x" * 20_000, PAYLOAD, "x" * 20_000).id  # in a page that only a read touches
    requests = [("Get", job), ("Take", "", 1, 1, "w", '["default"]', 1, 60_000, 1_000)]
    for repairs, request in enumerate(requests, start=1):
        cluster.wait_until_caught_up()
        restart_as_leader(cluster, 1)
        pid = cluster.state(1)["pid"]
        flip_bit(find_queue_file(cluster.config, 1))
        with pytest.raises(Fault, check=lambda fault: fault.name == "shutting_down"):
            call(cluster, 1, *request)
        with JobQueue(cluster.config.path) as queue:
            assert queue.get(job)["args"][1] == PAYLOAD
        wait_until_repaired(cluster, 1, repairs)
        if sys.platform == "linux":
            eventually(partial(has_only_one_set_of_descriptors, pid))


def has_only_one_set_of_descriptors(pid: int) -> bool:
    """Return True if a node has closed its old files and its old event log, and holds no selector."""
    try:
        targets = [os.readlink(path) for path in Path(f"/proc/{pid}/fd").iterdir()]
    except FileNotFoundError:  # a connection has just closed
        return False
    counts = [sum(part in target for target in targets) for part in ("/damaged/", ".jsonl", "eventpoll")]
    return counts == [0, 1, 0]


@pytest.mark.lengthy
def test_deep_check_reports_damage_although_node_restarts(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    job = submit(cluster)
    wait_for_clean_scrub(cluster, 2)
    states = cluster.wait_until_caught_up()
    flip_bit(Path(f"{cluster.config.raft_file(2)}-wal"))
    findings = list(check_stored_data(cluster.config, states))
    assert [(finding.about, bool(finding.to_do)) for finding in findings] == [
        ("n1", False),
        ("n2", True),
        ("n3", False),
    ]
    assert "node-2.raft.db" in findings[1].is_so
    assert wait_until_repaired(cluster, 2)["pid"] == states[2]["pid"]
    assert local_arguments(cluster, 2, job) == [PAYLOAD]
    findings, _ = check_node(cluster.config, cluster.config.node(2), load_user_credentials(cluster.config))
    assert "has kept the damaged files of 1 repair" in findings[-1].is_so


@pytest.mark.lengthy
def test_leader_changes_membership_only_for_node_that_confirms(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(2, **STABLE_LEADER)
    leader = cluster.leader().id
    follower, cluster_id = cluster.followers(leader)[0], cluster.state(leader)["cluster"]
    for params, name in (
        ((cluster_id, follower, "token", "remove"), "wrong_state"),
        ((cluster_id, 9, "token", "add", str(cluster.config.node(follower)), 0), "wrong_state"),
        ((cluster_id, 9, "token", "add", "nonsense", 0), "bad_argument"),
        ((cluster_id, follower, "token", "promote"), "bad_argument"),
        (("another", follower, "token", "remove"), "wrong_cluster"),
    ):
        with pytest.raises(Fault) as raised:
            call(cluster, leader, "Rejoin", *params)
        assert raised.value.name == name
    assert call(cluster, leader, "Rejoin", cluster_id, follower, "", "status")["voters"] == [1, 2]


@pytest.mark.lengthy
def test_removed_node_rejoins_only_if_started_with_join(make_cluster: MakeCluster, run_node: RunNode) -> None:
    cluster = make_cluster(3, **STABLE_LEADER)
    job = submit(cluster)
    cluster.kill(3)
    eventually(lambda: call(cluster, cluster.leader(other_than=3).id, "RemoveServer", 3))
    cluster.config.raft_file(3).unlink()
    status, errors = fail_to_start(cluster.config, "--new-once", id=3)
    assert (status, "n3 has been removed from its cluster" in errors) == (2, True)
    assert list_damaged_copies(cluster.config.raft_file(3)) == []
    status, errors = fail_to_start(cluster.config, "--recover", "1,2", id=3)
    assert (status, "--recover cannot use n3" in errors) == (2, True)
    run_node(cluster.config, "--join", str(cluster.config.node(1)), id=3)
    wait_until_repaired(cluster, 3)
    assert local_arguments(cluster, 3, job) == [PAYLOAD]


@pytest.mark.lengthy
def test_only_voter_stops_with_cause_if_raft_file_is_lost(make_config: MakeConfig, run_node: RunNode) -> None:
    config = make_config(1)
    node = run_node(config, "--new").wait_until_leader()
    assert node.stop() == 0
    config.raft_file(1).unlink()
    for option, text in (("--new-once", "no other node has a copy"), ("--new", "has run before")):
        status, errors = fail_to_start(config, option)
        assert (status, text in errors, "Traceback" in errors) == (2, True, False)


KILL_AFTER_STAGE_SCRIPT = """
import os, sys
sys.path.insert(0, sys.argv.pop(1))
import node
from glassraft.node import rejoin

when, stage = sys.argv.pop(1).split()
write = rejoin.write_repair_record

def write_or_die(path, record):
    if (when, stage) == ("before", record.stage):
        os._exit(9)
    write(path, record)
    if (when, stage) == ("after", record.stage):
        os._exit(9)

rejoin.write_repair_record = write_or_die
sys.exit(node.main())
"""


@pytest.mark.lengthy
def test_repair_resumes_after_kill_at_every_step_and_counts_as_one_of_three_per_day(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    job = submit(cluster)
    cluster.kill(3)
    destroy_raft_file(cluster.config, 3)
    for stage in ("leaving", "removed", "set_aside", "joining"):
        for when in ("before", "after"):
            arguments = [str(ROOT), f"{when} {stage}", "--id", "3", "--config", str(cluster.config.path)]
            ended = subprocess.run([sys.executable, "-c", KILL_AFTER_STAGE_SCRIPT, *arguments], timeout=60, check=False)
            assert ended.returncode == 9
    cluster.restart(3)
    wait_until_repaired(cluster, 3)
    assert local_arguments(cluster, 3, job) == [PAYLOAD]

    for repairs in (2, 3):
        cluster.kill(3)
        destroy_raft_file(cluster.config, 3)
        cluster.restart(3)
        wait_until_repaired(cluster, 3, repairs)
    stop(cluster, 3)
    destroy_raft_file(cluster.config, 3)
    status, errors = fail_to_start(cluster.config, id=3)
    assert (status, "the disk keeps failing" in errors) == (2, True)


@pytest.mark.lengthy
def test_removal_of_rejoining_node_ends_repair(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, **STABLE_LEADER)
    submit(cluster)
    cluster.kill(3)
    destroy_raft_file(cluster.config, 3)
    arguments = [str(ROOT), "after joining", "--id", "3", "--config", str(cluster.config.path)]
    subprocess.run([sys.executable, "-c", KILL_AFTER_STAGE_SCRIPT, *arguments], timeout=60, check=False)
    leader, node = cluster.leader().id, cluster.config.node(3)
    with cluster.connection(leader) as adding:
        adding.connect()
        adding.send("AddServer", (3, node.host, node.port))
        eventually(lambda: cluster.state(leader)["learners"] == [3] and call(cluster, leader, "RemoveServer", 3))
    record = read_repair_record(cluster.config.repair_file(3))
    assert record is not None
    data = cluster.config.folders.data
    new_files = {path: path.read_bytes() for path in data.glob("node-3.*")}
    for stage in ("joining", "learner"):
        for path in data.glob("node-3.*"):
            path.unlink()
        for path, content in new_files.items():
            path.write_bytes(content)
        write_repair_record(cluster.config.repair_file(3), replace(record, stage=stage))
        cluster.restart(3)
        eventually(lambda: not cluster.config.repair_file(3).exists())
        state = cluster.state(cluster.leader().id)
        assert (state["members"], state["learners"]) == ([1, 2], []), stage
        cluster.kill(3)


@pytest.mark.lengthy
def test_two_of_five_nodes_rejoin_at_once(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(5, limits=SHORT_LOG)
    job = submit(cluster, more_jobs=40)
    with submit_continuously(cluster.config.path, submit_after_a_pause):
        for id in (1, 2):
            cluster.kill(id)
            destroy_raft_file(cluster.config, id)
        for id in (1, 2):
            cluster.supervisor.restart(id)
        for id in (1, 2):
            wait_until_repaired(cluster, id)
            assert local_arguments(cluster, id, job) == [PAYLOAD]


@pytest.mark.lengthy
def test_node_that_returns_with_older_files_is_told_by_leader_and_rejoins(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, **STABLE_LEADER)
    id, data = cluster.followers(cluster.leader().id)[0], cluster.config.folders.data
    stop(cluster, id)
    older = {path: path.read_bytes() for path in data.glob(f"node-{id}.*")}
    cluster.restart(id)
    job = submit(cluster)
    stop(cluster, id)
    for path, content in older.items():
        path.write_bytes(content)
    cluster.restart(id)
    wait_until_repaired(cluster, id)
    assert local_arguments(cluster, id, job) == [PAYLOAD]


@pytest.mark.lengthy
@pytest.mark.skipif(shutil.which("openssl") is None, reason="needs openssl")
def test_repair_works_with_secrets_and_tls(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, start=False, secrets="secrets.json", tls="tls")
    config = cluster.config
    for command in (("secrets", config.secrets), ("certs", config.tls, "--config", config.path)):
        assert main([*map(str, command)]) == 0
    cluster.start()
    submit(cluster)
    cluster.kill(1)
    destroy_raft_file(config, 1)
    cluster.restart(1)
    wait_until_repaired(cluster, 1)
    findings = check_stored_data(config, cluster.wait_until_caught_up())
    assert [finding.to_do for finding in findings] == ["", "", ""]
