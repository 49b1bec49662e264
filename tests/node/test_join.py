"""Tests of `--join`: validating the new node's address and ID, and handling the cluster's responses."""

import threading
from contextlib import closing
from typing import Any

import pytest

from glassraft.config import Config, NodeAddress, load
from glassraft.errors import ConfigError, GlassraftError
from glassraft.node import join
from glassraft.node.arguments import parse_arguments
from glassraft.rpc.client_credentials import NO_CREDENTIALS
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.storage import node_files
from glassraft.storage.node_identity import Identity
from tests.support.live_cluster import PortAllocator

CONTACT = ("127.0.0.1", 17901)


def run_join(monkeypatch: pytest.MonkeyPatch, cluster: str, fault_name: str = "") -> list[str]:
    """Run the join thread for a node of the cluster "ours" and return the lines that it logs.

    The contact node belongs to `cluster`. If `fault_name` is given, AddServer fails with that fault.
    """
    lines: list[str] = []

    def add_server(*_: Any) -> None:
        if fault_name:
            raise Fault.named(fault_name, "refused")

    monkeypatch.setattr(join, "fetch_cluster_id", lambda *_: cluster)
    monkeypatch.setattr(join, "add_server", add_server)
    monkeypatch.setattr(join, "log_info", lines.append)
    monkeypatch.setattr(join.LeaderClient, "refresh_members", lambda calls: None)
    before = set(threading.enumerate())
    join.start_join_thread(NodeAddress(3, "127.0.0.1", 17903), "ours", CONTACT, NO_CREDENTIALS)
    for thread in set(threading.enumerate()) - before:
        thread.join()
    return lines


def test_join_logs_outcome_unless_already_member(monkeypatch: pytest.MonkeyPatch) -> None:
    assert run_join(monkeypatch, "ours") == ["n3: joined the cluster as a voting member"]
    assert run_join(monkeypatch, "ours", "already_member") == []
    assert run_join(monkeypatch, "ours", "not_caught_up") == ["n3: could not join the cluster: refused"]


def test_repeated_contact_error_is_reported_once(ports: PortAllocator) -> None:
    """The node retries for an hour, and some errors, such as a certificate for another name, never go away."""
    lines: list[str] = []
    [port] = ports.take(1)
    with pytest.raises(GlassraftError):
        join.fetch_cluster_id(("127.0.0.1", port), 1.0, NO_CREDENTIALS, lines.append)
    assert lines == [f"retrying the request to join: 127.0.0.1:{port}: cannot connect: connection refused"]


def test_joining_node_stores_position_that_it_must_reach_before_voting(monkeypatch, tmp_path):
    (tmp_path / "config.json").write_text('{"nodes": [{"id": 1, "host": "127.0.0.1", "port": 17901}]}')
    config = load(tmp_path / "config.json")
    state = {"members": [1], "learners": [], "term": 7, "commit_index": 42}
    monkeypatch.setattr(join, "wait_for_stable_leader_status", lambda *_: state)
    monkeypatch.setattr(join, "fetch_cluster_id", lambda *_: "ours")
    join.prepare_to_join(config, NodeAddress(3, "127.0.0.1", 17903), CONTACT)
    with closing(node_files.open_files(config.raft_file(3), Identity("ours", config.cluster, 3, {}))) as files:
        assert files.raft.joined_after == (7, 42)


def listen_address(config: Config, *arguments: str) -> NodeAddress:
    """Return the listen address of `node.py --id 3 --port 17903` with these additional arguments."""
    return join.resolve_listen_address(config, parse_arguments(["--id", "3", "--port", "17903", *arguments]))


@pytest.mark.parametrize(
    ("contact", "host", "says"),
    [
        ("192.0.2.1:7401", [], "n3 would listen on 127.0.0.1, which other hosts cannot reach: use --host"),
        ("192.0.2.1:7401", ["--host", "localhost"], "n3 would listen on localhost, which other hosts"),
        ("127.0.0.1:7401", ["--host", "0.0.0.0"], "which other nodes cannot connect to; use an address"),
        ("127.0.0.1:7401", ["--host", "::"], "which other nodes cannot connect to; use an address"),
    ],
)
def test_join_rejects_listen_address_that_peers_cannot_reach(
    config: Config, contact: str, host: list[str], says: str
) -> None:
    with pytest.raises(ConfigError, match=says):
        listen_address(config, "--join", contact, *host)


def test_join_accepts_loopback_for_local_cluster_or_explicit_host(config: Config) -> None:
    assert listen_address(config, "--join", "localhost:7401") == NodeAddress(3, "127.0.0.1", 17903)
    assert listen_address(config, "--join", "192.0.2.1:7401", "--host", "192.0.2.3").host == "192.0.2.3"


def test_malformed_contact_does_not_fail_address_resolution(config: Config) -> None:
    assert listen_address(config, "--join", "127.0.0..1:7401").host == "127.0.0.1"


@pytest.mark.parametrize("host", ["localhost", "127.0.0.1"])
def test_member_with_equivalent_address_starts_without_leader(
    config: Config, monkeypatch: pytest.MonkeyPatch, host: str
) -> None:
    """After a power failure, the cluster may be unable to elect a leader until this node is back."""
    identity = Identity("ours", config.cluster, 3, {3: "LocalHost:17903"})
    node_files.create(config.raft_file(3), config.queue_file(3), identity)
    monkeypatch.setattr(join, "wait_for_stable_members", lambda *_: pytest.fail("it asks for a leader"))
    join.reject_changed_address(config, NodeAddress(3, host, 17903), CONTACT, NO_CREDENTIALS)


def test_join_fails_if_files_belong_to_another_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    [line] = run_join(monkeypatch, "theirs")
    assert line.startswith("n3: could not join the cluster: this node's data files belong to a different cluster")


@pytest.mark.parametrize("id", [-1, 0, 1_000])
def test_join_rejects_out_of_range_id(config: Config, id: int) -> None:
    """cluster.py would otherwise reject the whole cluster from then on."""
    with pytest.raises(ConfigError, match=f"--id is {id}; expected an integer from 1 to 999"):
        join.create_files_for_join(config, id, "ours")
    assert not config.raft_file(id).exists()
