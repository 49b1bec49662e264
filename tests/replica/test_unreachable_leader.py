"""Leadership transfer when followers report that they receive heartbeats but cannot connect to the leader."""

import contextlib
import socket
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import pytest

from glassraft.raft.messages import AppendEntries, TimeoutNow
from glassraft.replica.inputs import DeadlineReached
from glassraft.replica.link_faults import LinkFaults
from glassraft.replica.peer_status import STATUS_TTL_S, PeerStatus, PeerStatusTable
from glassraft.rpc.server import RpcServer
from glassraft.service import leader_watch
from glassraft.service.leader_watch import LeaderWatch
from tests.replica.fakes import Bench
from tests.replica.test_disk_space import ROOM, told
from tests.support.live_cluster import eventually

CANNOT = PeerStatus(1, cannot_reach_leader=True)


def asked_to_stand(bench: Bench, *said: tuple[int, PeerStatus]) -> int:
    """Deliver the status reports in order, and return the number of TimeoutNow messages that the leader sends."""
    for node, standing in said:
        bench.network.sent.clear()
        bench.turn(told(bench, node, standing))
    bench.turn(DeadlineReached())
    return len(bench.network.take(TimeoutNow))


def test_a_leader_that_nobody_can_call_hands_over(led: Bench) -> None:
    assert asked_to_stand(led, (2, CANNOT), (3, ROOM)) == 0  # the problem may be on n2's side
    assert asked_to_stand(led, (2, CANNOT), (3, CANNOT)) == 1


def test_what_they_said_holds_for_a_while() -> None:
    standings = PeerStatusTable()
    standings.record(2, CANNOT, 1.0)
    assert standings.nodes_unable_to_connect(1.0 + STATUS_TTL_S) == {2}
    assert standings.nodes_unable_to_connect(1.1 + STATUS_TTL_S) == set()
    standings.record(2, ROOM, 2.0)
    assert standings.nodes_unable_to_connect(2.0) == set()


def test_a_follower_tells_whether_it_can_call_its_leader() -> None:
    bench = Bench()
    bench.replica.unreachable_leader_id = 2
    for leader, term in ((2, 1), (3, 2)):
        heartbeat = AppendEntries(leader, 1, term, bench.server.log.last, (), 0, 1)
        bench.turn(bench.arrives(heartbeat)._replace(respond=lambda message, origin: None))
        [(_, origin)] = bench.network.sent
        assert origin.status is not None
        assert origin.status.cannot_reach_leader == (leader == 2)
        bench.network.sent.clear()


@contextlib.contextmanager
def watched(address: tuple[str, int]) -> Iterator[Any]:
    """Run a `LeaderWatch` for n1, whose leader n2 is registered at `address`, and yield the stub replica."""
    replica = SimpleNamespace(
        server=SimpleNamespace(id=1, leader_id=2), addresses={2: address}, unreachable_leader_id=0
    )
    watch = LeaderWatch(replica, lambda _: None, LinkFaults())  # type: ignore[arg-type]
    watch.start()
    try:
        yield replica
    finally:
        watch.stop()


def test_a_leader_counts_as_one_that_cannot_be_called_until_it_answers(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("PING_TIMEOUT_S", "UNREACHABLE_AFTER_S", "PING_INTERVAL_S"):
        monkeypatch.setattr(leader_watch, name, 0.1)
    silent = socket.create_server(("127.0.0.1", 0))  # never responds, as if behind a firewall
    address = silent.getsockname()
    with watched(address) as replica:
        eventually(lambda: replica.unreachable_leader_id == 2)
        silent.close()
        server = RpcServer(*address)
        server.start()
        eventually(lambda: replica.unreachable_leader_id == 0)
        server.stop()
        eventually(lambda: replica.unreachable_leader_id == 2)


def test_what_was_so_before_this_node_led_counts_no_more(monkeypatch: pytest.MonkeyPatch) -> None:
    """A killed leader is unreachable. If it is elected again later, it must get the full timeout to respond."""
    for name in ("PING_TIMEOUT_S", "UNREACHABLE_AFTER_S"):
        monkeypatch.setattr(leader_watch, name, 0.1)
    with socket.create_server(("127.0.0.1", 0)) as silent, watched(silent.getsockname()) as replica:
        eventually(lambda: replica.unreachable_leader_id == 2)
        replica.server.leader_id = 1
        eventually(lambda: replica.unreachable_leader_id == 0)
