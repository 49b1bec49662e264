"""Job leases do not age while the leader's own loop is stalled, but a slow leader still expires them."""

import pytest

from glassraft.jobqueue.commands import commands
from glassraft.raft.messages import AppendEntries
from glassraft.replica.loop_inputs import DeadlineReached, MembershipChangeRequest
from tests.replica.fakes import FakeCompletion, ReplicaHarness, success_reply

LEASE_S = 30.0

for_each_size = pytest.mark.parametrize("size", [1, 3])


def lead(size):
    leader = ReplicaHarness(size=size)
    leader.become_leader()
    leader.submit()
    return leader


def claim(leader):
    leader.run_once(leader.make_take(wait_s=0)[0])
    leader.acknowledge()
    return leader


def run_for(leader, seconds):
    until = leader.clock.now + seconds
    while leader.clock.now < until and leader.queue.machine.has_running_jobs:
        leader.advance_clock(0.1)
        leader.run_once(DeadlineReached())
        leader.acknowledge()


def delay_saves(leader, seconds, count=1_000):
    delays_s = [seconds] * count

    def delay(effect):
        if effect.startswith("save") and delays_s:
            leader.advance_clock(delays_s.pop())

    leader.effects.before_effect = delay


def remaining_lease_s(leader):
    return (leader.queue.machine.next_lease_expiry_ms() - leader.clock.wall_ms()) / 1000


@pytest.mark.sampled(4)
@for_each_size
@pytest.mark.parametrize(("pause_s", "aged_s"), [(4.9, 4.9), (5.2, 1.0), (3_600.0, 1.0)])
def test_long_pause_ages_a_lease_by_a_second_and_a_short_one_fully(size, pause_s, aged_s):
    leader = claim(lead(size))
    run_for(leader, 10.0)
    leader.advance_clock(pause_s)
    leader.submit()
    assert remaining_lease_s(leader) == pytest.approx(LEASE_S - 10.0 - aged_s, abs=0.3)


@for_each_size
@pytest.mark.parametrize("stall_count", [1, 2])
def test_disk_that_stalls_during_the_claim_costs_no_lease(size, stall_count):
    leader = lead(size)
    delay_saves(leader, 60.0, stall_count)
    claim(leader)
    for _ in range(3):
        run_for(leader, 0.1)
    assert remaining_lease_s(leader) == pytest.approx(LEASE_S - stall_count, abs=1.0)
    assert leader.replica.now_ms() == pytest.approx(leader.clock.wall_ms(), abs=10)


@pytest.mark.sampled(4)
@for_each_size
@pytest.mark.parametrize(("save_s", "bound_s"), [(2.0, LEASE_S + 5.0), (4.5, LEASE_S + 10.0), (6.0, 7 * LEASE_S)])
def test_leader_whose_disk_is_always_slow_expires_a_lease(size, save_s, bound_s):
    leader = claim(lead(size))
    delay_saves(leader, save_s)
    began_at = leader.clock.now
    run_for(leader, bound_s)
    assert not leader.queue.machine.has_running_jobs
    assert leader.clock.now - began_at <= bound_s


def test_stall_is_not_reported_as_idle_time():
    leader = claim(lead(3))
    run_for(leader, 2.0)
    leader.advance_clock(0.2)
    leader.run_once(DeadlineReached())
    leader.advance_clock(60.0)
    leader.acknowledge()
    assert all(each.idle is None or each.idle.duration_ms < 3_000 for _, each in leader.network.sent)
    assert leader.replica.idle_periods.latest.duration_ms < 3_000
    assert remaining_lease_s(leader) == pytest.approx(LEASE_S - 3.2, abs=0.3)


def test_membership_change_that_waited_behind_a_stall_costs_no_lease():
    leader = claim(lead(3))
    leader.advance_clock(0.2)
    leader.run_once(DeadlineReached())
    leader.advance_clock(60.0)
    replies = [leader.incoming(success_reply(request)) for request in leader.network.pop_sent(AppendEntries)]
    leader.run_once(*replies, MembershipChangeRequest("remove", 3, FakeCompletion()))
    leader.acknowledge(2)
    assert leader.server.voters == (1, 2)
    assert remaining_lease_s(leader) == pytest.approx(LEASE_S - 1.2, abs=0.3)


def test_stall_without_running_jobs_appends_nothing_by_itself():
    leader = lead(3)
    leader.advance_clock(60.0)
    leader.run_once(DeadlineReached())
    assert [commands.parse_operation_name(entry.command) for entry in leader.disk.entries] == ["Noop", "Submit"]
