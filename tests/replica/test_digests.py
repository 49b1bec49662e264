"""Digest comparison: diverged state machines are detected at the same applied index, and the minority stops."""

import pytest

from glassraft.raft.messages import AppendEntries, LogPosition
from glassraft.replica.digests import HISTORY_SIZE, MISMATCH_GRACE_S, DigestTracker, StateMachineDiverged
from glassraft.replica.inputs import DeadlineReached
from glassraft.replica.replica import Replica
from tests.replica.fakes import Bench, accepted, opening, submission

OTHER = "0" * 64


def test_a_follower_that_differs_has_patience_and_then_stops() -> None:
    digests = DigestTracker()
    digests.record(5, "aa")
    digests.compare_with_leader(2, 5, "aa", 1.0)
    digests.compare_with_leader(2, 5, "bb", 2.0)
    digests.compare_with_leader(2, 5, "bb", 2.0 + MISMATCH_GRACE_S)
    with pytest.raises(StateMachineDiverged, match=r"after index 5 .*n2's.*replace it by a new server"):
        digests.compare_with_leader(2, 5, "bb", 2.1 + MISMATCH_GRACE_S)


def test_another_leader_that_agrees_ends_the_doubt_and_one_that_differs_begins_it_anew() -> None:
    digests = DigestTracker()
    digests.record(5, "aa")
    digests.compare_with_leader(2, 5, "bb", 1.0)
    digests.compare_with_leader(3, 5, "bb", 9.0)
    digests.compare_with_leader(3, 5, "aa", 9.5)
    assert digests.mismatch is None
    digests.compare_with_leader(3, 5, "bb", 20.0)


def test_an_index_that_it_did_not_stop_at_passes() -> None:
    digests = DigestTracker()
    digests.record(5, "aa")
    for index in (4, 6):
        digests.compare_with_leader(2, index, "bb", 1.0)
        assert not digests.compare_with_follower(2, index, "bb")
    assert digests.mismatch is None


def test_only_so_many_are_kept() -> None:
    digests = DigestTracker()
    for index in range(0, 4 * HISTORY_SIZE, 2):
        digests.record(index, f"{index:064x}")
    oldest, newest = 2 * HISTORY_SIZE, 4 * HISTORY_SIZE - 2
    for unknown in (oldest - 2, oldest + 1, newest + 1):
        assert not digests.compare_with_follower(2, unknown, "other")
    for known in (oldest, newest):
        assert not digests.compare_with_follower(2, known, f"{known:064x}")
    assert digests.compare_with_follower(2, oldest, "other") == {2}


def follower() -> Bench:
    """Return a follower of n2 that has applied two entries."""
    bench = Bench()
    entries = (opening(1, 1), submission(2, 1))
    bench.turn(bench.arrives(AppendEntries(2, 1, 1, LogPosition(0, 0), entries, 2, 1)))
    return bench


def answer(bench: Bench, digest: str) -> tuple[int, str]:
    """Deliver a heartbeat with n2's digest at index 2, and return the index and digest in the reply."""
    arrived = bench.arrives(AppendEntries(2, 1, 1, bench.server.log.last, (), 2, 2))
    bench.network.sent.clear()
    bench.turn(arrived._replace(metadata=arrived.metadata._replace(applied=2, digest=digest)))
    [(_, origin)] = bench.network.sent
    return origin.applied, origin.digest


def test_a_follower_tells_its_leader_that_it_differs_and_stops_if_that_goes_on() -> None:
    bench = follower()
    mine = bench.queue.machine.digest
    assert answer(bench, mine) == (0, "")
    assert answer(bench, OTHER) == (2, mine)
    bench.pass_time(MISMATCH_GRACE_S + 0.1)
    with pytest.raises(StateMachineDiverged, match="which leads, has 000000000000"):
        answer(bench, OTHER)


def contradicted(bench: Bench, *followers: int) -> None:
    """Let `followers` reply to a heartbeat with a digest that differs from the leader's."""
    bench.clock.now = bench.server.heartbeat_due
    bench.turn(DeadlineReached())
    for follower in followers:
        request = bench.network.take(AppendEntries, follower)[-1]
        arrived = bench.arrives(accepted(request))
        applied = bench.queue.machine.applied_index
        bench.turn(arrived._replace(metadata=arrived.metadata._replace(applied=applied, digest=OTHER)))


def test_a_leader_from_whom_a_majority_differs_stops() -> None:
    """Otherwise, all the correct followers would stop, one after another."""
    bench = Bench(size=5)
    bench.become_leader()
    bench.submit()
    contradicted(bench, 2, 3)
    with pytest.raises(StateMachineDiverged, match="this leader's queue is not that of n2, n3, n4, a majority"):
        contradicted(bench, 4)


def test_who_agrees_again_differs_no_more(led: Bench) -> None:
    """This happens when a new server reuses a replaced one's ID. A later mismatch on n3 alone is not a majority."""
    led.submit()
    contradicted(led, 2)
    led.clock.now = led.server.heartbeat_due
    led.turn(DeadlineReached())
    led.acknowledge()
    contradicted(led, 3)


def test_a_node_knows_its_digest_from_the_start() -> None:
    """The digest is needed before any entry is applied, since the node's files may have been replaced."""
    bench = Bench(size=1)
    bench.become_leader()
    bench.submit()
    assert bench.replica.digests.compare_with_follower(2, 2, "other")
    again = Replica(
        make_server=lambda **_: bench.server,
        disk=bench.disk,
        queue=bench.queue,
        network=bench.network,
        clock=bench.clock,
        cluster_clock=bench.replica.cluster_clock,
        make_recorder=lambda replica: bench.replica.recorder,
        job_notifier=bench.finished,
        snapshots=bench.snapshots,
    )
    assert again.digests.compare_with_follower(2, 2, "other")
