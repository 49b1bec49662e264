"""Size limits and low disk space: the leader rejects new jobs but continues to serve all other commands."""

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.cluster_settings import check_set_cluster
from glassraft.jobqueue.machine.versions import VERSION
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, LogPosition, TimeoutNow
from glassraft.replica.disk_space import MEASURE_INTERVAL_S, DiskSpace, DiskSpaceMonitor
from glassraft.replica.inputs import Applied, CommandRequest, DeadlineReached, Input, NotServed
from glassraft.replica.peer_status import STATUS_TTL_S, PeerStatus, PeerStatusTable
from tests.replica.fakes import Bench, Waiter, accepted, opening

MIB = 1024**2
GIB = 1024**3
MAX = 8 * GIB


def shortage(space: DiskSpace, *, least: int = GIB, percent: int = 5) -> str:
    room = DiskSpaceMonitor(lambda: space, least, percent)
    return room.size_limit_reason(1.0, MAX) or room.low_disk_reason(1.0)


def test_there_is_room_up_to_max_bytes_with_a_gibibyte_and_5_percent_free() -> None:
    assert shortage(DiskSpace(MAX, GIB, 20 * GIB)) == ""
    assert shortage(DiskSpace(0, 5 * GIB, 100 * GIB)) == ""


def test_a_file_beyond_max_bytes_says_what_to_do() -> None:
    assert shortage(DiskSpace(MAX + 1, 50 * GIB, 100 * GIB)) == (
        "its queue's file holds 8.00 GiB, more than max_bytes, 8.00 GiB: "
        "purge finished jobs, keep them for less long, or raise max_bytes"
    )


@pytest.mark.parametrize(
    ("space", "shown"),
    [
        (DiskSpace(0, GIB - 1, 10 * GIB), "1.00 GiB free, less than the 1.00 GiB"),
        (DiskSpace(0, 5 * GIB - 1, 100 * GIB), "5.00 GiB free, less than the 5.00 GiB"),
        (DiskSpace(0, 5_000, 100 * GIB), "5,000 bytes free, less than the 5.00 GiB"),
    ],
)
def test_a_disk_that_is_nearly_full_says_what_to_do(space: DiskSpace, shown: str) -> None:
    why = shortage(space)
    assert why == f"its disk has {shown} that it keeps: make room there"


def test_what_is_free_within_its_own_files_counts_while_some_is_really_free() -> None:
    """The files never shrink, so a disk that was once nearly full would otherwise reject jobs forever."""
    disk = 10 * GIB
    assert shortage(DiskSpace(0, GIB // 2, disk, reusable=GIB // 2)) == ""
    assert shortage(DiskSpace(0, GIB // 2, disk, reusable=GIB // 2 - 1)) != ""
    assert shortage(DiskSpace(0, GIB // 4 - 1, disk, reusable=5 * GIB)) != ""


def test_who_keeps_nothing_free_has_room_on_any_disk() -> None:
    assert shortage(DiskSpace(0, 0, GIB), least=0, percent=0) == ""


def test_who_had_no_room_has_some_again_with_an_eighth_more() -> None:
    """The minimum is 800 free bytes. Once the node is below it, recovery requires 900."""
    free = iter((800, 799, 800, 899, 900, 800, 799))
    room = DiskSpaceMonitor(lambda: DiskSpace(0, next(free), 1_000), 800)
    seen = [bool(room.low_disk_reason(float(now))) for now in range(1, 8)]
    assert seen == [False, True, True, True, False, False, True]


def test_a_disk_is_looked_at_once_a_second_and_a_new_bound_counts_at_once() -> None:
    looks = []

    def measure() -> DiskSpace:
        looks.append(1)
        return DiskSpace(10, 1, 1)

    room = DiskSpaceMonitor(measure)
    for now in (1.0, 1.5, 1.0 + MEASURE_INTERVAL_S - 0.01):
        assert room.size_limit_reason(now, 10) == ""
    assert room.size_limit_reason(1.5, 9) != ""
    assert len(looks) == 1
    assert room.low_disk_reason(1.5 + MEASURE_INTERVAL_S) == ""
    assert len(looks) == 2


# Status reports from followers


def test_what_a_node_said_counts_for_a_while() -> None:
    standings = PeerStatusTable()
    assert standings.low_disk_reasons(1.0) == {}
    standings.record(3, PeerStatus(1, "full"), 1.0)
    standings.record(2, PeerStatus(1), 1.0)
    assert standings.low_disk_reasons(1.0 + STATUS_TTL_S) == {3: "full"}
    assert standings.low_disk_reasons(1.1 + STATUS_TTL_S) == {}
    standings.record(3, PeerStatus(1), 7.0)
    assert standings.low_disk_reasons(7.0) == {}


def test_a_version_is_known_when_every_node_said_it_lately() -> None:
    standings = PeerStatusTable()
    assert standings.common_machine_version([2, 3], 1.0) == 0
    standings.record(2, PeerStatus(3), 1.0)
    assert standings.common_machine_version([2, 3], 1.0) == 0
    standings.record(3, PeerStatus(2), 2.0)
    assert standings.common_machine_version([2, 3], 2.0) == 2
    assert standings.common_machine_version([2], 2.0) == 3
    assert standings.common_machine_version([2, 3], 1.1 + STATUS_TTL_S) == 0
    standings.clear()
    assert standings.common_machine_version([3], 2.0) == 0


# In the Ready loop

FULL = PeerStatus(1, "its disk is full: make room there")
ROOM = PeerStatus(1)


def full(bench: Bench) -> None:
    """Make the node's disk appear nearly full."""
    bench.replica.disk_monitor = DiskSpaceMonitor(lambda: DiskSpace(0, 5, 100), min_free_bytes=10)


def told(bench: Bench, node: int, standing: PeerStatus) -> Input:
    """Trigger a heartbeat, and return the reply in which `node` reports `status`."""
    bench.clock.now = bench.server.heartbeat_due
    bench.turn(DeadlineReached())
    [request] = bench.network.take(AppendEntries, node)
    item = bench.arrives(accepted(request))
    return item._replace(metadata=item.metadata._replace(status=standing))


def look_again(bench: Bench) -> None:
    """Run acknowledged heartbeats until the leader has repeated its health check."""
    for _ in range(25):
        bench.clock.now = bench.server.heartbeat_due
        bench.turn(DeadlineReached())
        bench.acknowledge()


def leading() -> Bench:
    led = Bench()
    led.become_leader()
    return led


def refusal(waiter: Waiter) -> str:
    result = waiter.result
    assert isinstance(result, NotServed)
    assert result.reason == "no_room"
    return result.detail


def test_a_leader_of_nodes_that_are_nearly_full_refuses_submit_and_all_else_goes_on() -> None:
    led = leading()
    assert isinstance(led.submit().result, Applied)
    led.turn(told(led, 3, FULL))
    full(led)
    item, waiter = led.command()
    led.turn(item)
    assert refusal(waiter) == (
        "no room on n1, so nothing more is submitted; its disk has 5 bytes free, less than the 10 bytes "
        "that it keeps: make room there"
    )
    take, taken = led.take()
    led.turn(take)
    led.acknowledge()
    assert isinstance(taken.result, Applied)
    assert taken.result.outcome.response is not None
    [[job, token]] = taken.result.outcome.response["jobs"]
    for op, arguments in (
        ("Complete", commands.check_complete([[job, token, 1]])),
        ("Purge", commands.check_purge([job])),
        ("SetCluster", check_set_cluster({"max_bytes": 2 * MIB})),
    ):
        waiter = Waiter(led.effects)
        led.turn(CommandRequest(op, arguments, waiter))
        led.acknowledge()
        assert isinstance(waiter.result, Applied), op


def test_a_submission_that_was_answered_before_gets_its_answer() -> None:
    led = leading()
    item, waiter = led.command()
    numbered = item._replace(session="5e" * 16, number=1, low=1)
    led.turn(numbered)
    led.acknowledge()
    led.turn(told(led, 3, FULL))
    full(led)
    again = Waiter(led.effects)
    led.turn(numbered._replace(completion=again))
    led.acknowledge()
    assert isinstance(waiter.result, Applied)
    assert isinstance(again.result, Applied)
    assert again.result.outcome.response == waiter.result.outcome.response
    another = Waiter(led.effects)
    led.turn(numbered._replace(completion=another, number=2, low=2))
    assert refusal(another)


def entries_for(bench: Bench, node: int) -> list[int]:
    """Return the indexes of the entries sent to `node`, and acknowledge those sent to the other peers."""
    sent = [entry.index for request in bench.network.take(AppendEntries, node) for entry in request.entries]
    bench.acknowledge()
    return sent


def test_a_node_without_room_is_sent_no_entries_while_a_majority_has_some() -> None:
    led = leading()
    led.turn(told(led, 2, ROOM))
    led.network.sent.clear()
    led.turn(told(led, 3, FULL))
    item, waiter = led.command()
    led.turn(item)
    assert entries_for(led, 3) == []
    assert isinstance(waiter.result, Applied)
    look_again(led)
    [trouble] = led.replica.health.warnings
    assert trouble.message == (
        "no room on n3, so it gets no more entries while the others go on; its disk is full: make room there"
    )
    last = led.server.log.last_index
    led.turn(told(led, 3, PeerStatus(1)))
    led.turn(DeadlineReached())
    assert entries_for(led, 3) == [last]


@pytest.mark.parametrize("all_have_told", [True, False])
def test_no_refusals_are_warned_of_where_there_are_none(all_have_told: bool) -> None:
    """The health check runs in the iteration that receives the report, before replication is paused."""
    led = leading()
    if all_have_told:
        led.turn(told(led, 2, ROOM))
        led.network.sent.clear()
    report = told(led, 3, FULL)
    led.replica.health._next_check_at = 0.0
    led.turn(report)
    [trouble] = led.replica.health.warnings
    assert trouble.message.startswith("no room on n3, so it gets no more entries while the others go on")
    assert isinstance(led.submit().result, Applied)


def test_where_too_few_have_room_nothing_more_is_submitted_and_each_copy_is_needed() -> None:
    led = leading()
    for node in (2, 3):
        led.network.sent.clear()
        led.turn(told(led, node, FULL))
    item, waiter = led.command()
    led.turn(item)
    assert refusal(waiter) == "no room on n2, so nothing more is submitted; its disk is full: make room there"
    assert not led.server.flow_control.paused_followers


def test_a_node_that_is_silent_is_none_that_has_room() -> None:
    led = leading()
    led.turn(told(led, 2, ROOM))
    led.network.sent.clear()
    led.turn(told(led, 3, FULL))
    led.turn(DeadlineReached())
    assert led.server.flow_control.paused_followers == {3}
    for _ in range(13):  # 1.3 s: longer than an election timeout
        led.clock.now = led.server.heartbeat_due
        led.turn(DeadlineReached())
        led.network.take(AppendEntries, 2)
        led.acknowledge(3)
    assert led.server.flow_control.paused_followers == set()


def test_a_leader_without_room_hands_over_to_one_that_has_some_and_refuses_nothing() -> None:
    """In this cluster of five, n2 is also low on disk space."""
    led = Bench(5)
    led.become_leader()
    full(led)
    assert isinstance(led.submit().result, Applied)  # no follower has reported its status yet
    for node, standing in ((2, FULL), (3, ROOM), (4, ROOM), (5, ROOM)):
        led.network.sent.clear()
        led.turn(told(led, node, standing))
    item, waiter = led.command()
    led.turn(item)
    assert waiter.result is None
    assert [message.receiver for message in led.network.take(TimeoutNow)] == [3]


def test_a_node_tells_its_leader_once_a_second() -> None:
    led = Bench()
    full(led)
    standings = []
    for round in range(1, 30):
        led.pass_time(0.1)
        heartbeat = AppendEntries(2, 1, 1, led.server.log.last, (), 0, round)
        led.turn(led.arrives(heartbeat)._replace(respond=lambda message, origin: None))
        [(message, origin)] = led.network.sent
        assert isinstance(message, AppendEntriesReply)
        standings.append(origin.status)
        led.network.sent.clear()
    said = [standing for standing in standings if standing is not None]
    assert len(said) == 3
    assert said[0].machine_version == VERSION
    assert said[0].low_disk_reason.startswith("its disk has 5 bytes free")


def test_a_follower_that_gets_no_entries_says_how_old_its_reads_are() -> None:
    """Despite heartbeats, its state is only as fresh as the last one that showed no newer commits."""
    bench = Bench()
    bench.turn(bench.arrives(AppendEntries(2, 1, 1, LogPosition(0, 0), (opening(1, 1),), 1, 1)))
    began = bench.clock.now
    bench.pass_time(0.1)
    bench.turn(bench.arrives(AppendEntries(2, 1, 1, bench.server.log.last, (), 7, 2)))
    assert (bench.replica.leader_contact_at, bench.replica.caught_up_at) == (bench.clock.now, began)
