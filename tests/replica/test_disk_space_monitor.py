"""Size limits and low disk space: the leader rejects new jobs but continues to serve all other commands."""

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.cluster_settings import check_cluster_settings_command
from glassraft.jobqueue.machine.state_machine_versions import LATEST_STATE_MACHINE_VERSION
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, LogPosition, TimeoutNow
from glassraft.replica.disk_space_monitor import MEASURE_INTERVAL_S, DiskSpace, DiskSpaceMonitor
from glassraft.replica.loop_inputs import CommandApplied, CommandRequest, DeadlineReached, RequestNotServed
from glassraft.replica.peer_status import STATUS_TTL_S, PeerStatus, PeerStatusTable
from tests.replica.fakes import FakeCompletion, ReplicaHarness, noop_entry
from tests.replica.health_checks import HEALTHY, make_leader, run_health_check, status_reply

MIB = 1024**2
GIB = 1024**3
MAX_BYTES = 8 * GIB


def no_space_reason(space: DiskSpace, *, min_free: int = GIB, percent: int = 5) -> str:
    monitor = DiskSpaceMonitor(lambda: space, min_free, percent)
    return monitor.database_too_large_message(1.0, MAX_BYTES) or monitor.low_disk_reason(1.0)


def test_space_is_sufficient_exactly_at_limits() -> None:
    assert no_space_reason(DiskSpace(MAX_BYTES, GIB, 20 * GIB)) == ""
    assert no_space_reason(DiskSpace(0, 5 * GIB, 100 * GIB)) == ""


def test_file_over_max_bytes_is_reported_with_remedy() -> None:
    assert no_space_reason(DiskSpace(MAX_BYTES + 1, 50 * GIB, 100 * GIB)) == (
        "the queue database uses 8.00 GiB, more than max_bytes (8.00 GiB): "
        "purge finished jobs, shorten their retention, or raise max_bytes"
    )


@pytest.mark.parametrize(
    ("space", "shown"),
    [
        (DiskSpace(0, GIB - 1, 10 * GIB), "1.00 GiB free, less than the required 1.00 GiB"),
        (DiskSpace(0, 5 * GIB - 1, 100 * GIB), "5.00 GiB free, less than the required 5.00 GiB"),
        (DiskSpace(0, 5_000, 100 * GIB), "5,000 bytes free, less than the required 5.00 GiB"),
    ],
)
def test_nearly_full_disk_is_reported_with_remedy(space: DiskSpace, shown: str) -> None:
    reason = no_space_reason(space)
    assert reason == f"its disk has {shown}: free up disk space"


def test_reusable_space_counts_only_while_some_disk_space_is_free() -> None:
    """The files never shrink, so a disk that was once nearly full would otherwise reject jobs forever."""
    disk = 10 * GIB
    assert no_space_reason(DiskSpace(0, GIB // 2, disk, reusable=GIB // 2)) == ""
    assert no_space_reason(DiskSpace(0, GIB // 2, disk, reusable=GIB // 2 - 1)) != ""
    assert no_space_reason(DiskSpace(0, GIB // 4 - 1, disk, reusable=5 * GIB)) != ""


def test_zero_minimum_disables_low_disk_check() -> None:
    assert no_space_reason(DiskSpace(0, 0, GIB), min_free=0, percent=0) == ""


def test_recovery_from_low_disk_requires_an_eighth_more_space() -> None:
    """The minimum is 800 free bytes. Once the node is below it, recovery requires 900."""
    free = iter((800, 799, 800, 899, 900, 800, 799))
    monitor = DiskSpaceMonitor(lambda: DiskSpace(0, next(free), 1_000), 800)
    seen = [bool(monitor.low_disk_reason(float(now))) for now in range(1, 8)]
    assert seen == [False, True, True, True, False, False, True]


def test_disk_is_measured_once_per_second_but_new_limit_applies_immediately() -> None:
    measurements = []

    def measure() -> DiskSpace:
        measurements.append(1)
        return DiskSpace(10, 1, 1)

    monitor = DiskSpaceMonitor(measure)
    for now in (1.0, 1.5, 1.0 + MEASURE_INTERVAL_S - 0.01):
        assert monitor.database_too_large_message(now, 10) == ""
    assert monitor.database_too_large_message(1.5, 9) != ""
    assert len(measurements) == 1
    assert monitor.low_disk_reason(1.5 + MEASURE_INTERVAL_S) == ""
    assert len(measurements) == 2


# Status reports from followers


def test_low_disk_report_expires_after_ttl() -> None:
    statuses = PeerStatusTable()
    assert statuses.low_disk_reasons(1.0) == {}
    statuses.record_peer_status(3, PeerStatus(1, "full"), 1.0)
    statuses.record_peer_status(2, PeerStatus(1), 1.0)
    assert statuses.low_disk_reasons(1.0 + STATUS_TTL_S) == {3: "full"}
    assert statuses.low_disk_reasons(1.1 + STATUS_TTL_S) == {}
    statuses.record_peer_status(3, PeerStatus(1), 7.0)
    assert statuses.low_disk_reasons(7.0) == {}


def test_common_version_requires_recent_status_from_every_node() -> None:
    statuses = PeerStatusTable()
    assert statuses.common_state_machine_version([2, 3], 1.0) == 0
    statuses.record_peer_status(2, PeerStatus(3), 1.0)
    assert statuses.common_state_machine_version([2, 3], 1.0) == 0
    statuses.record_peer_status(3, PeerStatus(2), 2.0)
    assert statuses.common_state_machine_version([2, 3], 2.0) == 2
    assert statuses.common_state_machine_version([2], 2.0) == 3
    assert statuses.common_state_machine_version([2, 3], 1.1 + STATUS_TTL_S) == 0


# In the Raft loop

DISK_FULL = PeerStatus(1, "its disk is full")


def fill_disk(harness: ReplicaHarness) -> None:
    """Make the node's disk appear nearly full."""
    harness.replica.disk_monitor = DiskSpaceMonitor(lambda: DiskSpace(0, 5, 100), min_free_bytes=10)


def no_room_detail(completion: FakeCompletion) -> str:
    result = completion.result
    assert isinstance(result, RequestNotServed)
    assert result.reason == "no_room"
    return result.detail


def test_only_submit_is_rejected_if_majority_is_low_on_disk() -> None:
    leader = make_leader()
    assert isinstance(leader.submit().result, CommandApplied)
    leader.run_once(status_reply(leader, 3, DISK_FULL))
    fill_disk(leader)
    item, completion = leader.make_submit()
    leader.run_once(item)
    assert no_room_detail(completion) == (
        "n1 is low on storage, so new submissions are rejected; its disk has 5 bytes free, "
        "less than the required 10 bytes: free up disk space"
    )
    take, take_done = leader.make_take()
    leader.run_once(take)
    leader.acknowledge()
    assert isinstance(take_done.result, CommandApplied)
    assert take_done.result.outcome.response is not None
    [[job, token]] = take_done.result.outcome.response["jobs"]
    for op, arguments in (
        ("Complete", commands.check_complete_jobs_command([[job, token, 1]])),
        ("Purge", commands.check_purge_jobs_command([job])),
        ("SetCluster", check_cluster_settings_command({"max_bytes": 2 * MIB})),
    ):
        completion = FakeCompletion(leader.effects)
        leader.run_once(CommandRequest(op, arguments, completion))
        leader.acknowledge()
        assert isinstance(completion.result, CommandApplied), op


def test_retried_submit_gets_original_response_despite_low_disk() -> None:
    leader = make_leader()
    item, completion = leader.make_submit()
    numbered = item._replace(session="5e" * 16, number=1, low=1)
    leader.run_once(numbered)
    leader.acknowledge()
    leader.run_once(status_reply(leader, 3, DISK_FULL))
    fill_disk(leader)
    again = FakeCompletion(leader.effects)
    leader.run_once(numbered._replace(completion=again))
    leader.acknowledge()
    assert isinstance(completion.result, CommandApplied)
    assert isinstance(again.result, CommandApplied)
    assert again.result.outcome.response == completion.result.outcome.response
    another = FakeCompletion(leader.effects)
    leader.run_once(numbered._replace(completion=another, number=2, low=2))
    assert no_room_detail(another)


def indexes_sent_to(harness: ReplicaHarness, node: int) -> list[int]:
    """Return the indexes of the entries sent to `node`, and acknowledge those sent to the other peers."""
    sent = [entry.index for request in harness.network.pop_sent(AppendEntries, node) for entry in request.entries]
    harness.acknowledge()
    return sent


def test_replication_to_low_disk_node_is_paused_while_majority_has_space() -> None:
    leader = make_leader()
    leader.run_once(status_reply(leader, 2, HEALTHY))
    leader.network.sent.clear()
    leader.run_once(status_reply(leader, 3, DISK_FULL))
    item, completion = leader.make_submit()
    leader.run_once(item)
    assert indexes_sent_to(leader, 3) == []
    assert isinstance(completion.result, CommandApplied)
    run_health_check(leader)
    [warning] = leader.replica.health.warnings
    assert warning.message == (
        "n3 is low on storage, so replication to it is paused while the other nodes continue; its disk is full"
    )
    last = leader.server.log.last_index
    leader.run_once(status_reply(leader, 3, PeerStatus(1)))
    leader.run_once(DeadlineReached())
    assert indexes_sent_to(leader, 3) == [last]


@pytest.mark.parametrize("all_have_told", [True, False])
def test_warning_does_not_claim_rejections_while_majority_has_space(all_have_told: bool) -> None:
    """The health check runs in the iteration that receives the report, before replication is paused."""
    leader = make_leader()
    if all_have_told:
        leader.run_once(status_reply(leader, 2, HEALTHY))
        leader.network.sent.clear()
    report = status_reply(leader, 3, DISK_FULL)
    leader.replica.health._next_check_at = 0.0
    leader.run_once(report)
    [warning] = leader.replica.health.warnings
    assert warning.message.startswith(
        "n3 is low on storage, so replication to it is paused while the other nodes continue"
    )
    assert isinstance(leader.submit().result, CommandApplied)


def test_submit_is_rejected_and_no_follower_paused_if_majority_is_low_on_disk() -> None:
    leader = make_leader()
    for node in (2, 3):
        leader.network.sent.clear()
        leader.run_once(status_reply(leader, node, DISK_FULL))
    item, completion = leader.make_submit()
    leader.run_once(item)
    assert no_room_detail(completion) == "n2 is low on storage, so new submissions are rejected; its disk is full"
    assert not leader.server.flow_control.paused_followers


def test_paused_follower_is_resumed_if_healthy_follower_goes_silent() -> None:
    leader = make_leader()
    leader.run_once(status_reply(leader, 2, HEALTHY))
    leader.network.sent.clear()
    leader.run_once(status_reply(leader, 3, DISK_FULL))
    leader.run_once(DeadlineReached())
    assert leader.server.flow_control.paused_followers == {3}
    for _ in range(13):  # 1.3 s: longer than an election timeout
        leader.clock.now = leader.server.heartbeat_due
        leader.run_once(DeadlineReached())
        leader.network.pop_sent(AppendEntries, 2)
        leader.acknowledge(3)
    assert leader.server.flow_control.paused_followers == set()


def test_low_disk_leader_transfers_leadership_without_rejecting_submit() -> None:
    """In this cluster of five, n2 is also low on disk space."""
    leader = ReplicaHarness(5)
    leader.become_leader()
    fill_disk(leader)
    assert isinstance(leader.submit().result, CommandApplied)  # no follower has reported its status yet
    for node, status in ((2, DISK_FULL), (3, HEALTHY), (4, HEALTHY), (5, HEALTHY)):
        leader.network.sent.clear()
        leader.run_once(status_reply(leader, node, status))
    item, completion = leader.make_submit()
    leader.run_once(item)
    assert completion.result is None
    assert [message.receiver for message in leader.network.pop_sent(TimeoutNow)] == [3]


def test_follower_reports_status_once_per_second() -> None:
    leader = ReplicaHarness()
    fill_disk(leader)
    statuses = []
    for round in range(1, 30):
        leader.advance_clock(0.1)
        heartbeat = AppendEntries(2, 1, 1, leader.server.log.last, (), 0, round)
        leader.run_once(leader.incoming(heartbeat)._replace(respond=lambda message, metadata: None))
        [(message, metadata)] = leader.network.sent
        assert isinstance(message, AppendEntriesReply)
        statuses.append(metadata.status)
        leader.network.sent.clear()
    reported = [status for status in statuses if status is not None]
    assert len(reported) == 3
    assert reported[0].machine_version == LATEST_STATE_MACHINE_VERSION
    assert reported[0].low_disk_reason.startswith("its disk has 5 bytes free")


def test_heartbeat_does_not_advance_caught_up_time_of_lagging_follower() -> None:
    """Despite heartbeats, its state is only as fresh as the last one that showed no newer commits."""
    harness = ReplicaHarness()
    harness.run_once(harness.incoming(AppendEntries(2, 1, 1, LogPosition(0, 0), (noop_entry(1, 1),), 1, 1)))
    start = harness.clock.now
    harness.advance_clock(0.1)
    harness.run_once(harness.incoming(AppendEntries(2, 1, 1, harness.server.log.last, (), 7, 2)))
    assert (harness.replica.leader_contact_at, harness.replica.caught_up_at) == (harness.clock.now, start)
