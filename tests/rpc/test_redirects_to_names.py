"""Tests that a client of loopback addresses connects to no host name that a node reports.

The nodes are stand-ins behind forwarded ports, as with Compose. They know each other as n1, n2 and n3.
"""

import asyncio
import random
import socket
import threading
import xmlrpc.client
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any
from xmlrpc.server import SimpleXMLRPCServer

import pytest

from glassraft import AsyncJobQueue, JobQueue, NoQuorum
from glassraft.cli.commands import doctor
from glassraft.config import NodeAddress
from glassraft.gui.event_sources.live_cluster import LiveClusterEventSource
from glassraft.rpc.client_credentials import NO_CREDENTIALS, NodeAddressesAndCredentials
from glassraft.rpc.leader_client import LeaderClient
from glassraft.rpc.leader_search import Address, KnownNodes, LeaderSearch
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.supervisor.leader_discovery import _VoterConnections
from glassraft.web.node_survey import NodeSurveyor
from tests.support.live_cluster import write_config

IDS, LEADER = [1, 2, 3], 2
NODES = [[f"n{id}", 7401] for id in IDS]


def make_state(id: int) -> dict[str, Any]:
    role = "leader" if id == LEADER else "follower"
    ping = {"id": id, "role": role, "term": 1, "leader_id": LEADER, "nodes": NODES, "cluster": "c"}
    state = {"addresses": {str(each): f"n{each}:7401" for each in IDS}, "members": IDS, "learners": []}
    return ping | state | {"troubles": {}, "commit_index": 1, "last_applied": 1, "last_log_index": 1}


class StandIn:
    def __init__(self, id: int) -> None:
        self._id = id

    def _dispatch(self, method: str, params: object) -> object:
        if method in ("Ping", "State"):
            return make_state(self._id)
        if self._id != LEADER:
            detail = {"leader_id": LEADER, "host": "n2", "port": 7401, "nodes": NODES, "members": 3}
            fault = Fault.named("not_leader", "n2 is the leader", detail)
            raise xmlrpc.client.Fault(fault.code, fault.wire_text())
        return "done"


@pytest.fixture
def addresses(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[Address]]:
    """The forwarded ports. The test fails if it looks up any other host."""
    names: list[str] = []
    look_up = socket.getaddrinfo

    def look_up_only_loopback(host: str, *args: Any, **kwargs: Any) -> Any:
        if host != "127.0.0.1":
            names.append(host)
            raise socket.gaierror(socket.EAI_NONAME, "unknown name")
        return look_up(host, *args, **kwargs)

    monkeypatch.setattr("glassraft.web.node_survey.NODE_TIMEOUT_S", 60.0)
    with ExitStack() as stack:
        servers = [stack.enter_context(SimpleXMLRPCServer(("127.0.0.1", 0), logRequests=False)) for _ in IDS]
        for id, server in zip(IDS, servers, strict=True):
            server.register_instance(StandIn(id))
            threading.Thread(target=server.serve_forever, args=(0.01,)).start()
            stack.callback(server.shutdown)
        monkeypatch.setattr(socket, "getaddrinfo", look_up_only_loopback)
        yield [("127.0.0.1", server.server_address[1]) for server in servers]
    assert names == []


@pytest.mark.parametrize(
    ("given", "learnt"),
    [
        (["127.0.0.1"], ["localhost", "10.0.0.2", "fd00::2"]),
        (["::1", "LOCALHOST"], ["localhost", "10.0.0.2", "fd00::2"]),
        (["127.0.0.1", "10.0.0.1"], ["localhost", "10.0.0.2", "fd00::2"]),  # what a worker may pass to its processes
        (["10.0.0.1"], ["n2", "n2.example.org", "localhost", "10.0.0.2", "fd00::2"]),
        (["127.0.0.1", "n1"], ["n2", "n2.example.org", "localhost", "10.0.0.2", "fd00::2"]),
    ],
)
def test_given_addresses_decide_whether_names_are_learnt(given: list[str], learnt: list[str]) -> None:
    known = KnownNodes([(host, 1) for host in given])
    known.add_addresses([[host, 2] for host in ("n2", "n2.example.org", "localhost", "10.0.0.2", "fd00::2")])
    assert [host for host, _ in known.nodes] == given + learnt


def test_client_finds_the_leader_among_its_own_addresses(addresses: list[Address]) -> None:
    with closing(LeaderClient(addresses)) as client:
        client.known_nodes.leader = 0
        client.refresh_members()
        assert client.call("Act") == "done"
        assert JobQueue(client).nodes == tuple(addresses)


def test_async_client_of_a_follower_fails_without_a_lookup(addresses: list[Address]) -> None:
    async def read_stats() -> None:
        async with AsyncJobQueue(addresses[:1], timeout_s=0.3) as queue:
            await queue.stats()

    with pytest.raises(NoQuorum):
        asyncio.run(read_stats())


def test_error_explains_an_ignored_redirect() -> None:
    known = KnownNodes([("127.0.0.1", 1)])
    search = LeaderSearch(known, "Stats", is_write=False, now=0.0, deadline=1.0, rng=random.Random(1))
    search.on_fault(0, 0.0, Fault.named("not_leader", "n2 is the leader", {"host": "n2", "port": 7401, "members": 3}))
    message = str(search.diagnose_failure(lambda node: False))
    assert message.startswith("cannot reach the leader: 1 of 3 nodes reachable, but not n2:7401")
    assert "an address for every node" in message


@pytest.mark.parametrize("count", [1, 3])
def test_dashboard_asks_only_its_own_addresses(addresses: list[Address], count: int) -> None:
    surveyor = NodeSurveyor(NodeAddressesAndCredentials(addresses[:count], NO_CREDENTIALS))
    for survey in (surveyor.survey(), surveyor.survey()):
        assert [node.is_reachable for node in survey.status.nodes] == [id <= count for id in IDS]


def test_dashboard_finds_a_node_that_was_down_at_first(
    addresses: list[Address], monkeypatch: pytest.MonkeyPatch
) -> None:
    surveyor = NodeSurveyor(NodeAddressesAndCredentials(addresses, NO_CREDENTIALS))
    ask = surveyor._ask
    with monkeypatch.context() as patch:
        patch.setattr(surveyor, "_ask", lambda address: {"error": "down"} if address == addresses[1] else ask(address))
        assert surveyor.survey().leader is None
    assert surveyor.survey().leader == addresses[1]


def test_window_polls_no_named_member(addresses: list[Address]) -> None:
    source = LiveClusterEventSource([NodeAddress(1, *addresses[0])])
    source._add_pollers_for_new_members([NodeAddress(2, "n2", 7401)])
    source.stop()
    assert list(source._pollers) == [1]


def test_launcher_polls_no_named_member(addresses: list[Address], tmp_path: Path) -> None:
    with closing(_VoterConnections(write_config(tmp_path, [port for _, port in addresses[:2]]))) as voters:
        voters.refresh_from_leader(LEADER)
        assert list(voters.connections) == [1, 2]


def test_doctor_checks_no_named_member(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """n2 is in config.json but does not respond, and n3 is missing from it."""
    checked: dict[int, Address] = {}
    monkeypatch.setattr(doctor, "scrub_nodes", lambda addresses, *_: checked.update(addresses) or {})
    list(doctor.check_stored_data(write_config(tmp_path, [1, 2]), {1: make_state(1)}))
    assert checked == {1: ("127.0.0.1", 1)}
