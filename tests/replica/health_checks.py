"""Functions that drive a leader's health check and read its warnings."""

from glassraft.raft.messages import AppendEntries
from glassraft.replica.loop_inputs import DeadlineReached, Input
from glassraft.replica.peer_status import PeerStatus
from tests.replica.fakes import ReplicaHarness, success_reply

HEALTHY = PeerStatus(1)


def status_reply(harness: ReplicaHarness, node: int, status: PeerStatus) -> Input:
    """Trigger a heartbeat, and return the reply in which `node` reports `status`."""
    harness.clock.now = harness.server.heartbeat_due
    harness.run_once(DeadlineReached())
    [request] = harness.network.pop_sent(AppendEntries, node)
    item = harness.incoming(success_reply(request))
    return item._replace(metadata=item.metadata._replace(status=status))


def run_health_check(harness: ReplicaHarness) -> None:
    """Run acknowledged heartbeats until the leader has repeated its health check."""
    for _ in range(25):
        harness.clock.now = harness.server.heartbeat_due
        harness.run_once(DeadlineReached())
        harness.acknowledge()


def make_leader() -> ReplicaHarness:
    leader = ReplicaHarness()
    leader.become_leader()
    return leader


def active_warnings(harness: ReplicaHarness) -> dict[str, str]:
    return {warning.subject: warning.message for warning in harness.replica.health.warnings}
