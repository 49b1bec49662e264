"""The hold with which a paused window keeps a slowly replicated entry at its number of copies."""

from dataclasses import replace

import pytest

from glassraft.events import ReplayedNode
from glassraft.events.network_fault_types import MAX_HOLD_S
from glassraft.events.types import validate_event
from glassraft.jobqueue.commands import commands
from glassraft.replica.loop_inputs import CommandRequest, HoldRequest, NoJobsReady, RequestNotServed
from glassraft.replica.slow_replication import HOLD_LAPSES_AFTER_S
from tests.replica.fakes import FakeCompletion
from tests.replica.replicating_leader import Leader, read_jobs


class HoldingLeader(Leader):
    def click(self, **changes):
        response = super().click(**changes)
        self.index = self.server.log.last_index
        return response

    def hold_for(self, seconds):
        for _ in range(seconds):
            self.run_once(HoldRequest(self.server.current_term, self.index, True))
            self.run_for(1)

    def send_copy(self, follower):
        self.run_once(HoldRequest(self.server.current_term, self.index, True, follower))
        self.deliver_replies()

    def release(self):
        self.run_once(HoldRequest(self.server.current_term, self.index, False))


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("size", "after_s", "copies", "remaining_s"), [(3, 1, 1, 3.2), (5, 1, 1, 1.1), (5, 4, 2, 0.2), (5, 5, 3, 1.2)]
)
def test_hold_keeps_the_copies_and_the_client_and_release_continues(size, after_s, copies, remaining_s):
    leader = HoldingLeader(size)
    response = leader.click()
    leader.run_for(after_s)
    leader.hold_for(12)
    leader.release()
    leader.run_for(remaining_s - 0.01)
    assert len(leader.holders(leader.index)) == copies
    assert (response.result is None) == (copies <= size // 2)
    leader.run_for(0.02)
    assert len(leader.holders(leader.index)) == copies + 1
    leader.run_for(7)
    assert read_jobs(response)
    assert leader.endings() == ["finished"]


def test_submission_that_starts_held_waits_for_a_slow_window_but_not_for_a_dead_one():
    leader = HoldingLeader(7)
    response = leader.click(starts_held=True)
    leader.run_for(HOLD_LAPSES_AFTER_S - 0.01)
    assert (leader.holders(leader.index), response.result) == ({1}, None)
    leader.run_for(0.02)
    assert read_jobs(response)


def test_repeated_request_for_a_copy_sends_one_and_release_continues_from_it():
    leader = HoldingLeader(5)
    leader.click(starts_held=True)
    leader.send_copy(2)
    leader.send_copy(2)
    leader.hold_for(6)
    leader.release()
    leader.run_for(2.09)
    assert leader.holders(leader.index) == {1, 2}
    leader.run_for(0.02)
    assert leader.holders(leader.index) == {1, 2, 3}


def test_limit_of_a_hold_applies_to_each_copy(monkeypatch):
    monkeypatch.setattr("glassraft.replica.slow_replication.MAX_HOLD_S", 3.5)
    leader = HoldingLeader(3)
    leader.click(starts_held=True)
    for follower in (2, 3):
        leader.hold_for(3)
        leader.send_copy(follower)
    assert leader.endings() == ["finished"]


def test_hold_that_is_not_renewed_ends_the_delay_before_the_client_times_out():
    leader = HoldingLeader()
    response = leader.click()
    leader.hold_for(6)
    leader.run_for(HOLD_LAPSES_AFTER_S - 0.99)
    assert read_jobs(response)
    assert leader.endings() == ["hold_lapsed"]


@pytest.mark.parametrize(("silence_s", "endings"), [(2, []), (4, ["unreachable"])])
def test_only_a_long_silence_of_the_last_follower_ends_a_hold(silence_s, endings):
    leader = HoldingLeader(3)
    leader.click()
    leader.run_for(5)
    leader.down = {3}
    leader.hold_for(silence_s)
    assert leader.endings() == endings


def test_no_follower_replaces_one_that_died_with_its_copy_until_the_release():
    leader = HoldingLeader(5)
    response = leader.click()
    leader.run_for(3)
    leader.down = {2}
    leader.hold_for(12)
    assert len(leader.holders(leader.index)) == 2
    assert response.result is None
    leader.release()
    leader.run_for(0.01)
    assert read_jobs(response)


def test_hold_has_an_upper_limit(monkeypatch):
    monkeypatch.setattr("glassraft.replica.slow_replication.MAX_HOLD_S", 10.5)
    leader = HoldingLeader(3)
    response = leader.click()
    leader.hold_for(10)
    assert response.result is None
    leader.hold_for(1)
    assert read_jobs(response)
    assert leader.endings() == ["hold_limit"]


@pytest.mark.parametrize(("term_offset", "index_offset"), [(1, 0), (0, 1)])
def test_hold_of_another_entry_is_ignored(term_offset, index_offset):
    leader = HoldingLeader()
    leader.click()
    leader.run_once(HoldRequest(leader.server.current_term + term_offset, leader.index + index_offset, True))
    leader.run_for(2.2)
    assert len(leader.holders(leader.index)) == 2


def test_another_client_ends_a_hold_at_once():
    leader = HoldingLeader()
    response = leader.click()
    leader.hold_for(6)
    assert read_jobs(leader.submit())
    assert read_jobs(response)
    assert leader.endings() == ["other_request"]


@pytest.mark.parametrize(
    ("hold_s", "endings"), [(12, []), pytest.param(round(MAX_HOLD_S), ["hold_limit"], marks=pytest.mark.thorough)]
)
def test_hold_neither_ends_for_a_short_lease_nor_ages_it(hold_s, endings):
    leader = HoldingLeader(3)
    claim = leader.start_job(lease_ms=10_000)
    leader.click(starts_held=True)
    leader.hold_for(hold_s)
    assert leader.endings() == endings
    leader.send_copy(2)
    leader.release()
    leader.run_for(8.4)
    renewed = leader.send("Extend", commands.check_extend_leases_command("take", [claim], 30_000))
    leader.deliver_replies()
    assert read_jobs(renewed)[0]["ok"]


def test_leases_age_while_a_committed_entry_is_held():
    leader = HoldingLeader(3)
    leader.start_job(lease_ms=4_000)
    leader.click(starts_held=True)
    leader.send_copy(2)
    leader.hold_for(3)
    assert not leader.queue.machine.has_running_jobs
    assert leader.endings() == []


@pytest.mark.parametrize("has_short_lease", [False, True])
def test_delayed_job_that_is_due_ends_a_hold(has_short_lease):
    leader = HoldingLeader(3)
    if has_short_lease:
        leader.start_job(lease_ms=5_000)
    leader.submit(delay_ms=8_000)
    leader.run_for(1.5)
    leader.click()
    leader.hold_for(6)
    assert leader.endings() == []
    leader.hold_for(1)
    assert leader.endings() == ["timer"]


def test_renewals_and_completions_are_deferred_without_an_entry_until_the_release():
    leader = HoldingLeader(3)
    claim = leader.start_job()
    leader.click()
    leader.hold_for(2)
    last_index = leader.server.log.last_index
    completion = commands.check_complete_jobs_command([[*claim, None]])
    take, claimed = leader.make_take()
    leader.run_once(replace(take, report=CommandRequest("Complete", completion, FakeCompletion())))
    renewed = leader.send("Extend", commands.check_extend_leases_command("take", [claim], 30_000))
    assert claimed.result == renewed.result == leader.send("Complete", completion).result == RequestNotServed("held")
    assert leader.server.log.last_index == last_index
    leader.release()
    completed = leader.send("Complete", completion)
    leader.run_for(4.3)
    assert read_jobs(completed)[0]["ok"]


def test_long_poll_expires_as_usual_during_a_hold():
    leader = HoldingLeader(3)
    leader.click()
    leader.hold_for(1)
    take, claimed = leader.make_take()
    leader.run_once(replace(take, deadline=leader.clock.now + 1.5))
    leader.hold_for(2)
    assert isinstance(claimed.result, NoJobsReady)
    assert leader.endings() == []


def test_replay_excludes_a_hold_from_the_progress_of_a_step():
    leader = HoldingLeader(3)
    leader.click()
    leader.run_for(1)
    leader.hold_for(5)
    leader.release()
    node = ReplayedNode(1)
    steps = []
    for event in leader.events():
        assert validate_event(event) == []
        node.apply(event)
        if event["event"] == "slow_replication":
            steps.append((round(node.last_ts - node.slow_step_started, 2), node.slow_held_at is not None))
    assert steps == [(0, False), (1, True), (1, False)]
