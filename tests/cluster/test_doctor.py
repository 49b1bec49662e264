"""Tests of the `doctor` command on a healthy cluster and on problems with nodes, links, addresses and workers."""

import json
import shutil
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from glassraft import JobQueue
from glassraft.auth import secret_generation
from glassraft.auth.credentials import load_user_credentials
from glassraft.auth.secret_generation import make_certificates
from glassraft.cli.commands import doctor as doctor_command
from glassraft.cli.commands.doctor import (
    EXPIRING_CA_REMEDY,
    NO_LEADER_CONTACT_REMEDY,
    NO_MAJORITY_REMEDY,
    UNREACHABLE_LEADER_REMEDY,
    Finding,
    check_certificate_authority,
    check_client_reaches_leader,
    check_followers_reach_leader,
    check_membership,
    check_node,
    check_nodes,
    check_queues_without_workers,
    check_unknown_tasks,
)
from glassraft.rpc.server import RpcServer
from glassraft.rpc.tls import make_server_context
from glassraft.supervisor.supervisor import SCRIPTS_DIR
from glassraft.util.suggested_commands import format_command
from tests.cluster.conftest import MakeConfig
from tests.conftest import MakeCluster
from tests.support.live_cluster import Cluster, eventually


def run_doctor(config: Path) -> tuple[int, list[dict[str, str]]]:
    command = [sys.executable, str(SCRIPTS_DIR / "jobs.py"), "doctor", "--json", "--config", str(config)]
    result = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert result.stdout, result.stderr
    return result.returncode, json.loads(result.stdout)


def wait_for_findings(cluster: Cluster, *remedies: str) -> list[dict[str, str]]:
    """Run `doctor` until it suggests exactly these remedies, and return all findings.

    Retries are needed because `doctor` reports additional problems during an election.
    """

    def check() -> list[dict[str, str]]:
        status, found = run_doctor(cluster.config.path)
        assert status == any(each["to_do"] for each in found)
        return found if [each["to_do"] for each in found if each["to_do"]] == [*remedies] else []

    return eventually(check)


@pytest.mark.lengthy
def test_doctor_passes_healthy_cluster_and_reports_cut_off_or_killed_node(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3, allow_faults=True)
    leader = cluster.leader().id
    eventually(lambda: [each["is_so"].split()[0] for each in wait_for_findings(cluster)].count("leader") == 1)
    killed, cut_off = cluster.followers(leader)
    others = json.dumps([leader, killed])
    with cluster.connection(cut_off) as connection:
        connection.call("SetLinks", others, True)
        eventually(lambda: cluster.state(cut_off)["leader_id"] == 0)
        assert Finding(
            f"n{cut_off}", "does not know of a leader", NO_LEADER_CONTACT_REMEDY
        )._asdict() in wait_for_findings(cluster, NO_LEADER_CONTACT_REMEDY)
        connection.call("SetLinks", others, False)
        eventually(lambda: cluster.state(cut_off)["leader_id"])
    cluster.kill(killed)
    to_do = f"start it on its host: python node.py --id {killed} --config config.json"
    [finding] = [each for each in wait_for_findings(cluster, to_do) if each["to_do"]]
    assert finding["about"] == f"n{killed}"
    assert "connection refused" in finding["is_so"]


@pytest.mark.skipif(shutil.which("openssl") is None, reason="openssl is not installed")
def test_untrusted_certificate_remedy_is_new_certificate(make_config: MakeConfig, tmp_path: Path) -> None:
    """The node is already running, so advice to start it would be wrong."""
    for directory in ("tls", "another"):
        make_certificates(tmp_path / directory, "test", {1: "127.0.0.1"})
    config = make_config(1, tls="tls")
    [node] = config.nodes
    server = RpcServer(node.host, node.port, tls=make_server_context(tmp_path / "another", 1))
    server.start()
    [[finding], state] = check_node(config, node, load_user_credentials(config))
    server.stop()
    assert "certificate verification failed" in finding.is_so
    command = format_command("certs", config.tls, "--node", "1=127.0.0.1", "--config", config.path)
    assert finding.to_do == f"create a new certificate and restart the node with it: {command}"
    assert state is None


@pytest.mark.skipif(shutil.which("openssl") is None, reason="openssl is not installed")
@pytest.mark.parametrize("flaw", [("keyUsage = critical, keyCertSign, cRLSign", ""), ("critical, CA:TRUE", "CA:TRUE")])
def test_ca_without_a_required_extension_must_be_replaced(make_config, tmp_path, monkeypatch, flaw):
    template = secret_generation._OPENSSL_CONFIG_TEMPLATE.replace(*flaw)
    monkeypatch.setattr(secret_generation, "_OPENSSL_CONFIG_TEMPLATE", template)
    make_certificates(tmp_path / "tls", "test", {1: "127.0.0.1"})
    config = make_config(1, tls="tls")
    [node] = config.nodes
    server = RpcServer(node.host, node.port, tls=make_server_context(tmp_path / "tls", 1))
    server.start()
    [[finding], _] = check_node(config, node, load_user_credentials(config))
    server.stop()
    assert finding.to_do.startswith("replace the certificate authority")


@pytest.mark.skipif(shutil.which("openssl") is None, reason="openssl is not installed")
def test_expiring_or_expired_ca_is_reported(
    make_config: MakeConfig, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    make_certificates(tmp_path / "tls", "test", {1: "127.0.0.1"})
    config = make_config(1, tls="tls")
    assert list(check_certificate_authority(config)) == [
        Finding("TLS", "the certificate authority is valid for 3,650 days")
    ]
    now = time.time()
    monkeypatch.setattr(doctor_command, "time", SimpleNamespace(time=lambda: now + 3_640.5 * 86_400))
    assert list(check_certificate_authority(config)) == [
        Finding("TLS", "the certificate authority is valid for 9 days", EXPIRING_CA_REMEDY)
    ]
    monkeypatch.setattr(doctor_command, "time", SimpleNamespace(time=lambda: now + 3_651 * 86_400))
    [finding] = check_certificate_authority(config)
    assert finding.is_so == "the certificate authority has expired, so no node's certificate is trusted"


def make_state(cluster: str = "c", members: tuple[int, ...] = (1, 2, 4)) -> dict[str, object]:
    return {
        "cluster": cluster,
        "term": 3,
        "commit_index": 9,
        "members": list(members),
        "learners": [],
        "leader_id": 1,
        "addresses": {"4": "10.0.0.4:7401"},
    }


def test_cluster_that_runs_a_raft_from_the_lab_is_identified(make_config: MakeConfig) -> None:
    (finding,) = check_membership(make_config(1), {1: make_state("0123abcd-student-raft", members=(1,))})
    assert "Raft from the lab" in finding[1]
    assert not finding.to_do


def test_mismatch_between_members_and_config_is_reported(make_config: MakeConfig) -> None:
    config = make_config(3)
    assert list(check_membership(config, {1: make_state(), 2: make_state()})) == [
        Finding(
            "n3", "is listed in config.json, but is not a member", "remove it from config.json, or start it with --join"
        ),
        Finding(
            "n4",
            "is a member at 10.0.0.4:7401, but config.json does not list it",
            "add it to config.json so that clients can find it",
        ),
    ]


def test_nodes_of_different_clusters_are_advised_to_check_addresses_before_deleting_data(
    make_config: MakeConfig,
) -> None:
    (finding,) = check_membership(make_config(3), {1: make_state("one"), 2: make_state("other")})
    assert "the nodes belong to different clusters: n1 to one, n2 to other" in finding
    phrases = ["check the addresses", "--recover", "--join", "created separately", "disposable", "delete"]
    assert sorted(phrases, key=finding.to_do.index) == phrases


@pytest.mark.parametrize("old_one_runs", [False, True])
def test_replaced_node_is_checked_at_its_registered_address(
    make_config: MakeConfig, monkeypatch: pytest.MonkeyPatch, old_one_runs: bool
) -> None:
    """The cluster knows n1 by another host name, but n1 responds at its configured address."""
    config = make_config(3)
    addresses = {"1": "n1.example:7401", "2": str(config.node(2)), "3": "10.0.0.3:7401"}
    seen = {str(node): make_state() | {"addresses": addresses} for node in config.nodes} | {
        addresses["3"]: make_state()
    }
    seen[str(config.node(3))] = make_state() | {"term": 2, "addresses": {}} if old_one_runs else None
    monkeypatch.setattr(
        doctor_command,
        "check_node",
        lambda config, node, access: ([Finding(node.name, f"seen at {node}")], seen[str(node)]),
    )
    found, states = check_nodes(config, load_user_credentials(config))
    assert found == [
        Finding("n1", f"seen at {config.node(1)}"),
        Finding("n2", f"seen at {config.node(2)}"),
        Finding(
            "n3",
            f"is registered at 10.0.0.3:7401, but config.json lists {config.node(3)}",
            "if the node has rejoined from another host, correct config.json and do not start n3 on the old host; "
            "to move it to the address in config.json, restart all nodes with --new-addresses",
        ),
        Finding("n3", "seen at 10.0.0.3:7401"),
    ]
    assert states[3] is seen["10.0.0.3:7401"]


def test_removed_node_is_not_reported_as_down(make_config: MakeConfig, monkeypatch: pytest.MonkeyPatch) -> None:
    """The exception is if no responding node knows a leader, because the membership is then uncertain."""
    config = make_config(3)
    newest = make_state(members=(1, 2))
    seen = {1: newest, 2: None, 3: None}
    monkeypatch.setattr(
        doctor_command, "check_node", lambda config, node, access: ([Finding(node.name, "seen")], seen[node.id])
    )
    assert [finding.about for finding in check_nodes(config, load_user_credentials(config))[0]] == ["n1", "n2"]
    newest["leader_id"] = 0
    assert [finding.about for finding in check_nodes(config, load_user_credentials(config))[0]] == ["n1", "n2", "n3"]


def test_removed_node_with_highest_term_is_reported_as_removed(make_config: MakeConfig) -> None:
    """Without PreVote, a node that missed its own removal increments its term at every timeout."""
    states = {id: make_state(members=(1, 2)) for id in (1, 2)}
    states[3] = make_state(members=(1, 2, 3)) | {"term": 40, "commit_index": 8, "leader_id": 0}
    (finding,) = check_membership(make_config(3), states)
    assert (finding.about, finding.is_so) == ("n3", "is listed in config.json, but is not a member")


def test_member_without_leader_is_attributed_to_missing_majority(make_config: MakeConfig) -> None:
    states = {1: make_state(members=(1, 2, 3)) | {"leader_id": 0}}
    assert list(check_membership(make_config(3), states)) == [
        Finding("n1", "does not know of a leader", NO_MAJORITY_REMEDY)
    ]


def test_member_without_leader_is_reported(make_config: MakeConfig) -> None:
    """A node that is not a member does not need a leader."""
    states = {id: make_state(members=(1, 2)) for id in (1, 2, 3)}
    states[2]["leader_id"] = states[3]["leader_id"] = 0
    findings = list(check_membership(make_config(3), states))
    assert [finding for finding in findings if finding.about == "n2"] == [
        Finding("n2", "does not know of a leader", NO_LEADER_CONTACT_REMEDY)
    ]
    assert [finding.is_so for finding in findings if finding.about == "n3"] == [
        "is listed in config.json, but is not a member"
    ]


def test_member_without_contact_to_leader_is_reported_once(make_config: MakeConfig) -> None:
    """Other checks already report n3, which knows no leader, and n4, which `doctor` cannot reach either."""
    states = {1: {"leader_id": 1}, 2: {"leader_id": 1}, 3: {"leader_id": 0}}
    nodes = {"1": {"machine": 3}} | {str(id): {"machine": 0} for id in (2, 3, 4, 5)}
    assert list(check_followers_reach_leader(make_config(4), states, nodes)) == [
        Finding("n2", "has no contact with the leader", NO_LEADER_CONTACT_REMEDY),
        Finding("n5", "has no contact with the leader", NO_LEADER_CONTACT_REMEDY),
    ]
    assert "suspect a network partition" in NO_LEADER_CONTACT_REMEDY


def test_unreachable_leader_is_reported(make_config: MakeConfig) -> None:
    """A majority must follow the leader. With a single follower, the leader may simply be down."""
    config = make_config(4)  # n4 is a learner.
    following = {"leader_id": 3, "term": 2, "commit_index": 5, "members": [1, 2, 3]}
    assert list(check_client_reaches_leader(config, {1: following, 2: following})) == [
        Finding("n3", "is the leader, but this client cannot reach it", UNREACHABLE_LEADER_REMEDY)
    ]
    assert not list(check_client_reaches_leader(config, {1: following, 4: following}))
    assert not list(check_client_reaches_leader(config, {2: following, 3: following}))
    assert not list(check_client_reaches_leader(config, {}))


def test_queue_without_active_worker_is_reported() -> None:
    stats = {
        "oldest_ready_ms": {"new mail": 90_000, "new": 5_000, "default": 90_000},
        "queues": {"new mail": {"ready": 1200}},
    }
    workers = [
        {"worker": "a", "queues": ["default"], "quiet": False},
        {"worker": "b", "queues": ["new mail"], "quiet": True},
    ]
    assert list(check_queues_without_workers(stats, workers)) == [
        Finding(
            "queue new mail",
            "has 1,200 ready jobs but no active worker; the oldest job has waited 1.5 min",
            f"start a worker: {format_command('worker --queues', 'new mail')} --tasks ...",
        )
    ]


def test_task_unknown_to_all_workers_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Jobs of such a task are marked dead after a day."""
    monkeypatch.setattr(doctor_command, "UNCLAIMED_JOB_WARNING_AGE_S", -1.0)
    with JobQueue.embedded(tmp_path / "queue.db") as queue:
        queue.submit_many([("greet", []), ("part", [])])
        [greet] = queue.take("w")
        queue.release(greet["id"], greet["token"], task_is_unknown=True)
        queue.tell_unknown("w", ["part"], "default", "greet")
        [finding] = check_unknown_tasks(queue, "default")
    assert finding.is_so == "no worker can run its jobs of task greet"
    assert finding.to_do.startswith("No worker of queue 'default' knows task 'greet': start one that does")
