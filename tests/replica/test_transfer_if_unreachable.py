"""Leadership transfer when followers report that they receive heartbeats but cannot connect to the leader."""

import contextlib
import socket
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import pytest

from glassraft.raft.messages import AppendEntries, TimeoutNow
from glassraft.replica.loop_inputs import DeadlineReached
from glassraft.replica.network_fault_injection import InjectedNetworkFaults
from glassraft.replica.peer_status import STATUS_TTL_S, PeerStatus, PeerStatusTable
from glassraft.rpc.server import RpcServer
from glassraft.service import leader_failure_detector
from glassraft.service.leader_failure_detector import LeaderFailureDetector
from tests.replica.fakes import ReplicaHarness
from tests.replica.health_checks import HEALTHY, status_reply
from tests.support.live_cluster import eventually

CANNOT_REACH_LEADER = PeerStatus(1, cannot_reach_leader=True)


def count_timeout_now_sent(harness: ReplicaHarness, *reports: tuple[int, PeerStatus]) -> int:
    """Deliver the status reports in order, and return the number of TimeoutNow messages that the leader sends."""
    for node, status in reports:
        harness.network.sent.clear()
        harness.run_once(status_reply(harness, node, status))
    harness.run_once(DeadlineReached())
    return len(harness.network.pop_sent(TimeoutNow))


def test_leader_transfers_leadership_if_no_follower_can_connect(leader: ReplicaHarness) -> None:
    assert (
        count_timeout_now_sent(leader, (2, CANNOT_REACH_LEADER), (3, HEALTHY)) == 0
    )  # the problem may be on n2's side
    assert count_timeout_now_sent(leader, (2, CANNOT_REACH_LEADER), (3, CANNOT_REACH_LEADER)) == 1


def test_unreachable_report_expires_or_is_replaced() -> None:
    statuses = PeerStatusTable()
    statuses.record_peer_status(2, CANNOT_REACH_LEADER, 1.0)
    assert statuses.followers_unable_to_reach_leader(1.0 + STATUS_TTL_S) == {2}
    assert statuses.followers_unable_to_reach_leader(1.1 + STATUS_TTL_S) == set()
    statuses.record_peer_status(2, HEALTHY, 2.0)
    assert statuses.followers_unable_to_reach_leader(2.0) == set()


def test_follower_reports_unreachable_only_for_current_leader() -> None:
    harness = ReplicaHarness()
    harness.replica.unreachable_leader_id = 2
    for leader, term in ((2, 1), (3, 2)):
        heartbeat = AppendEntries(leader, 1, term, harness.server.log.last, (), 0, 1)
        harness.run_once(harness.incoming(heartbeat)._replace(respond=lambda message, metadata: None))
        [(_, metadata)] = harness.network.sent
        assert metadata.status is not None
        assert metadata.status.cannot_reach_leader == (leader == 2)
        harness.network.sent.clear()


@contextlib.contextmanager
def watch_leader(address: tuple[str, int]) -> Iterator[Any]:
    """Run a `LeaderWatch` for n1, whose leader n2 is registered at `address`, and yield the stub replica."""
    replica = SimpleNamespace(
        server=SimpleNamespace(id=1, leader_id=2), addresses={2: address}, unreachable_leader_id=0
    )
    watch = LeaderFailureDetector(replica, lambda _: None, InjectedNetworkFaults())  # type: ignore[arg-type]
    watch.start()
    try:
        yield replica
    finally:
        watch.stop()


def test_leader_is_marked_unreachable_until_it_responds(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("PING_TIMEOUT_S", "UNREACHABLE_AFTER_S", "PING_INTERVAL_S"):
        monkeypatch.setattr(leader_failure_detector, name, 0.1)
    silent = socket.create_server(("127.0.0.1", 0))  # never responds, as if behind a firewall
    address = silent.getsockname()
    with watch_leader(address) as replica:
        eventually(lambda: replica.unreachable_leader_id == 2)
        silent.close()
        server = RpcServer(*address)
        server.start()
        eventually(lambda: replica.unreachable_leader_id == 0)
        server.stop()
        eventually(lambda: replica.unreachable_leader_id == 2)


def test_unreachable_mark_is_cleared_when_node_becomes_leader(monkeypatch: pytest.MonkeyPatch) -> None:
    """A killed leader is unreachable. If it is elected again later, it must get the full timeout to respond."""
    for name in ("PING_TIMEOUT_S", "UNREACHABLE_AFTER_S"):
        monkeypatch.setattr(leader_failure_detector, name, 0.1)
    with socket.create_server(("127.0.0.1", 0)) as silent, watch_leader(silent.getsockname()) as replica:
        eventually(lambda: replica.unreachable_leader_id == 2)
        replica.server.leader_id = 1
        eventually(lambda: replica.unreachable_leader_id == 0)
