"""Tests that the callers with short timeouts reach a distant node over TLS, and still give up on a paused one."""

import math
from collections.abc import Callable, Iterator
from contextlib import closing
from typing import Any
from unittest.mock import Mock

import pytest

from glassraft.cli.commands import doctor
from glassraft.config import NodeAddress
from glassraft.rpc.client import Connection, ConnectionFailed
from glassraft.rpc.client_credentials import NodeAddressesAndCredentials
from glassraft.rpc.leader_client import LeaderClient
from glassraft.rpc.server import RpcServer
from glassraft.service import leader_failure_detector
from glassraft.supervisor import leader_discovery
from glassraft.web import cluster_accounts
from glassraft.web.node_survey import Address, NodeSurveyor
from tests.rpc.distant_link import DistantLink

Probe = Callable[[Address, DistantLink], bool]


@pytest.fixture(scope="module")
def address() -> Iterator[Address]:
    def describe(entries: int = 0) -> dict[str, Any]:
        return {"id": 1, "role": "leader", "term": 2, "leader_id": 1, "nodes": [], "version": "0.9.0"}

    server = RpcServer("127.0.0.1", 0)
    server.register_function(describe, "Ping")
    server.register_function(describe, "State")
    server.start()
    yield "127.0.0.1", server.port
    server.stop(0)


@pytest.fixture
def link(monkeypatch: pytest.MonkeyPatch) -> DistantLink:
    link = DistantLink(monkeypatch, round_trip_s=0.4)
    monkeypatch.setattr(leader_discovery, "load_user_credentials", lambda _: link)
    monkeypatch.setattr(cluster_accounts, "_replace_tokens", lambda *_: link)
    monkeypatch.setattr(leader_failure_detector, "UNREACHABLE_AFTER_S", 0.0)
    return link


def survey_nodes(address: Address, link: DistantLink) -> bool:
    return NodeSurveyor(NodeAddressesAndCredentials([address], link)).survey().leader == address


def check_account(address: Address, link: DistantLink) -> bool:
    with closing(cluster_accounts.ClusterAccounts(NodeAddressesAndCredentials([address], link))) as accounts:
        return accounts.own_permissions() == cluster_accounts.ALL_PERMISSIONS


def fetch_status(address: Address, link: DistantLink) -> bool:
    try:
        return bool(leader_discovery.fetch_node_status(Mock(node=lambda id: NodeAddress(id, *address)), 1))
    except ConnectionFailed:
        return False


def find_leader(address: Address, link: DistantLink) -> bool:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(leader_discovery, "time", Mock(monotonic=lambda: link.now))
        return leader_discovery.find_leader(Mock(nodes=[NodeAddress(1, *address)])) is not None


def run_doctor(address: Address, link: DistantLink) -> bool:
    return doctor.check_node(Mock(tls=None), NodeAddress(1, *address), link)[1] is not None


def watch_leader(address: Address, link: DistantLink) -> bool:
    replica = Mock()
    detector = leader_failure_detector.LeaderFailureDetector(replica, Mock(), Mock(), link)
    with detector._open_connection(address) as connection:
        detector._ping(connection, 1)
    return not replica.unreachable_leader_id


def refresh_members(address: Address, link: DistantLink) -> bool:
    with closing(LeaderClient([address], access=link)) as client:
        client.refresh_members()
        return client.known_nodes.leader == 0


def diagnose_failed_call(address: Address, link: DistantLink) -> bool:
    return LeaderClient([address], access=link)._is_node_responding(0)


LIMIT_S_BY_PROBE: dict[Probe, float] = {
    survey_nodes: 0.75,
    check_account: 0.75,
    fetch_status: 0.5,
    find_leader: 0.5,
    run_doctor: 2.0,
    watch_leader: 1.0,
    refresh_members: 0.75,
    diagnose_failed_call: 0.75,
}


@pytest.mark.parametrize("probe", LIMIT_S_BY_PROBE)
def test_distant_node_is_reached(address: Address, link: DistantLink, probe: Probe) -> None:
    assert probe(address, link)


@pytest.mark.parametrize("round_trip_s", [0.0, math.inf], ids=["paused", "vanished"])
@pytest.mark.parametrize("probe", LIMIT_S_BY_PROBE)
def test_silent_node_costs_one_timeout(address: Address, link: DistantLink, probe: Probe, round_trip_s: float) -> None:
    link.round_trip_s = round_trip_s
    link.delay_s_by_port[address[1]] = math.inf
    assert not probe(address, link)
    assert link.now <= LIMIT_S_BY_PROBE[probe]


def test_maximum_duration_includes_connecting(address: Address, link: DistantLink) -> None:
    with closing(Connection(*address, access=link)) as connection, pytest.raises(ConnectionFailed):
        connection.call("Ping", timeout_s=0.5, max_duration_s=1.0)
    assert link.now == pytest.approx(1.0)
