"""The injected fault that sends a submission's entry to one follower at a time."""

import pytest

from glassraft.events import ReplayedNode
from glassraft.events.types import validate_event
from glassraft.jobqueue.commands import commands
from glassraft.raft.messages import RequestVote, RequestVoteReply, TimeoutNow
from glassraft.raft.progress import SnapshotTransfer
from glassraft.replica.loop_inputs import (
    CommandApplied,
    LeadershipTransferRequest,
    MembershipChangeRequest,
    ReadConfirmed,
    ReadRequest,
    RequestNotServed,
)
from glassraft.replica.low_disk_handling import try_transfer_leadership
from glassraft.replica.node_status_reports import node_state_for_event_log
from tests.replica.fakes import FakeCompletion
from tests.replica.replicating_leader import Leader, read_jobs


@pytest.mark.parametrize(
    ("size", "durations_s"), [(2, [4.2]), (3, [4.2, 2]), (4, [2.1, 2.1, 2]), (5, [2.1, 2.1, 2, 2])]
)
def test_each_count_of_copies_lasts_and_only_a_majority_responds(size: int, durations_s: list[float]) -> None:
    leader = Leader(size)
    response = leader.click()
    index = leader.server.log.last_index
    leader.run_for(0.01)
    for copies, duration_s in enumerate(durations_s, start=1):
        for step_s in (duration_s - 0.02, 0.02):
            assert len(leader.holders(index)) == copies
            assert isinstance(response.result, CommandApplied) == (copies > size / 2)
            leader.run_for(step_s)
    assert len(leader.holders(index)) == size
    assert read_jobs(response)
    assert leader.endings() == ["finished"]
    assert leader.events("trouble") == []


def test_replay_knows_the_entry_and_the_next_follower_until_the_end() -> None:
    leader = Leader(3)
    leader.click()
    index = leader.server.log.last_index
    late_reader = ReplayedNode(1)
    late_reader.apply({"event": "state", **node_state_for_event_log(leader.replica)})
    assert late_reader.slow_index == index
    leader.run_for(7)
    node = ReplayedNode(1)
    steps = []
    for event in leader.events():
        assert validate_event(event) == []
        node.apply(event)
        if event["event"] == "slow_replication":
            assert node.last_index == index
            steps.append((node.slow_index, node.slow_next, node.slow_step_s))
    assert steps == [(index, 2, 4.2), (index, 3, 2), (0, 0, 0)]


def test_repeated_clicks_neither_extend_nor_end_the_delay() -> None:
    leader = Leader()
    responses = []
    for _ in range(10):
        responses.append(leader.click())
        leader.run_for(0.4)
    assert not any(response.result for response in responses)
    leader.run_for(0.21)
    assert len({read_jobs(response)[0] for response in responses}) == 10
    leader.run_for(4)
    assert leader.endings() == ["finished"]


def test_retry_is_recorded_as_the_same_request_and_is_not_delayed() -> None:
    leader = Leader(2)
    first = leader.click(session="ab" * 16)
    leader.run_for(6)
    assert read_jobs(leader.click(session="ab" * 16)) == read_jobs(first)
    assert [event["request"] for event in leader.events("submission")] == ["abababab-1"] * 2


def test_request_for_another_term_is_not_delayed() -> None:
    leader = Leader()
    assert read_jobs(leader.click(slow_in_term=leader.server.current_term + 1))


def test_single_node_responds_at_once() -> None:
    leader = Leader(1)
    assert read_jobs(leader.click())
    assert leader.events("slow_replication") == []


def test_student_raft_is_not_delayed(monkeypatch: pytest.MonkeyPatch) -> None:
    leader = Leader()
    monkeypatch.setattr(type(leader.server), "RUNS_STUDENT_CODE", True)
    assert read_jobs(leader.click())


def test_snapshot_in_transit_prevents_the_delay() -> None:
    leader = Leader()
    leader.server.progress[5].transfer = SnapshotTransfer()
    assert read_jobs(leader.click())


@pytest.mark.parametrize(("pause_s", "is_delayed"), [(0.9, False), (1.1, True)])
def test_only_a_recent_submission_prevents_the_delay(pause_s: float, is_delayed: bool) -> None:
    leader = Leader()
    leader.submit()
    leader.run_for(pause_s)
    assert (leader.click().result is None) == is_delayed


@pytest.mark.parametrize(("entries", "is_delayed"), [(5, True), (25, False)])
def test_only_many_recent_entries_prevent_the_delay(entries: int, is_delayed: bool) -> None:
    leader = Leader()
    for _ in range(entries):
        leader.send("Tick", commands.encode_time_tick_command())
    assert (leader.click().result is None) == is_delayed


@pytest.mark.parametrize(("task", "is_delayed"), [("nothing", True), ("other", False)])
def test_only_a_running_job_of_another_task_prevents_the_delay(task: str, is_delayed: bool) -> None:
    leader = Leader()
    leader.start_job(task=task)
    assert (leader.click().result is None) == is_delayed


@pytest.mark.parametrize("claims_first", [True, False])
def test_claim_of_an_earlier_job_does_not_wait(claims_first: bool) -> None:
    leader = Leader()
    leader.submit()
    leader.run_for(1.5)
    take, claimed = leader.make_take()
    if claims_first:
        leader.run_once(take)
        response = leader.click()
    else:
        response = leader.click()
        leader.run_once(take)
    leader.deliver_replies()
    assert read_jobs(claimed)
    assert read_jobs(response)


def test_waiting_worker_claims_the_job_after_the_commit_and_the_delay_continues() -> None:
    leader = Leader()
    take, claimed = leader.make_take()
    leader.run_once(take)
    leader.click()
    index = leader.server.log.last_index
    leader.run_for(4.1)
    assert leader.server.log.last_index == index
    leader.run_for(0.2)
    assert read_jobs(claimed)
    assert leader.holders(index) == {1, 2, 3}


@pytest.mark.parametrize("after_s", [1, 5])
def test_submission_of_another_client_ends_the_delay_at_once(after_s: float) -> None:
    leader = Leader()
    response = leader.click()
    leader.run_for(after_s)
    assert not leader.replica.commands_can_wait
    assert read_jobs(leader.submit())
    assert read_jobs(response)
    assert leader.endings() == ["other_request"]


def test_renewal_waits_behind_the_entry_and_finds_its_short_lease_intact() -> None:
    leader = Leader()
    claim = leader.start_job(lease_ms=3_000)
    leader.click()
    leader.run_for(2)
    renewed = leader.send("Extend", commands.check_extend_leases_command("take", [claim], 30_000))
    leader.run_for(2.3)
    assert read_jobs(renewed)[0]["ok"]
    assert leader.endings() == []


@pytest.mark.parametrize("other_client_after_s", [None, 3])
def test_dead_workers_lease_expires_later_by_the_time_until_the_commit(other_client_after_s: float | None) -> None:
    leader = Leader()
    leader.start_job(lease_ms=3_000)
    leader.click()
    leader.run_for(other_client_after_s or 4.2)
    if other_client_after_s:
        leader.submit()
    leader.run_for(1.45)
    assert leader.queue.machine.has_running_jobs
    leader.run_for(0.1)
    assert not leader.queue.machine.has_running_jobs


def test_delay_appends_no_entry_if_no_job_runs() -> None:
    leader = Leader()
    leader.click()
    index = leader.server.log.last_index
    leader.run_for(10)
    leader.submit()
    assert leader.server.log.last_index == index + 1


def test_completion_and_tick_wait_but_read_is_served() -> None:
    leader = Leader()
    claim = leader.start_job()
    leader.click()
    completed = leader.send("Complete", commands.check_complete_jobs_command([[*claim, None]]))
    read = FakeCompletion()
    leader.run_once(ReadRequest(read))
    leader.deliver_replies()
    assert isinstance(read.result, ReadConfirmed)
    leader.run_for(4.3)
    assert read_jobs(completed)[0]["ok"]
    assert leader.endings() == []


def test_unreachable_follower_is_skipped() -> None:
    leader = Leader()
    leader.click()
    leader.down = {2}
    leader.run_for(4.3)
    assert leader.holders(leader.server.log.last_index) == {1, 3, 4}


def test_follower_that_fails_at_its_turn_causes_no_timeout() -> None:
    leader = Leader()
    response = leader.click()
    leader.run_for(4.1)
    leader.down = {3}
    leader.run_for(0.7)
    assert read_jobs(response)
    assert leader.endings() == ["overdue"]


def test_delay_ends_and_does_not_start_without_reachable_followers() -> None:
    leader = Leader()
    leader.click()
    leader.down = {2, 3, 4, 5}
    leader.run_for(0.9)
    leader.click()
    assert leader.endings() == ["unreachable"]
    assert not leader.server.flow_control.paused_followers


def test_minority_is_not_delayed() -> None:
    leader = Leader()
    leader.down = {3, 4, 5}
    leader.run_for(0.7)
    leader.click()
    assert leader.holders(leader.server.log.last_index) == {1, 2}


def test_follower_that_is_low_on_disk_space_is_skipped_and_stays_paused() -> None:
    leader = Leader()
    leader.low_on_disk = {2}
    leader.run_for(1)
    leader.click()
    index = leader.server.log.last_index
    leader.run_for(2.2)
    assert leader.holders(index) == {1, 3}
    leader.run_for(5)
    assert leader.holders(index) == {1, 3, 4, 5}
    assert leader.endings() == ["finished"]


@pytest.mark.parametrize("is_automatic", [True, False])
def test_leadership_transfer_ends_the_delay_and_proceeds(is_automatic: bool) -> None:
    leader = Leader()
    leader.click()
    if is_automatic:
        try_transfer_leadership(leader.replica, leader.clock.now)
        leader.run_once()
    else:
        leader.run_once(LeadershipTransferRequest(FakeCompletion(), 5))
    leader.deliver_replies()
    assert leader.network.pop_sent(TimeoutNow)
    assert leader.endings() == ["transfer"]


def test_membership_change_ends_the_delay() -> None:
    leader = Leader()
    leader.click()
    removed = FakeCompletion()
    leader.run_once(MembershipChangeRequest("remove", 5, removed))
    leader.deliver_replies()
    assert isinstance(removed.result, CommandApplied)
    assert leader.endings() == ["other_request"]


def test_lost_leadership_ends_the_delay() -> None:
    leader = Leader()
    response = leader.click()
    server = leader.server
    leader.run_once(leader.incoming(RequestVote(2, 1, server.current_term + 1, server.log.last, transfer=True)))
    assert response.result == RequestNotServed("deposed")
    assert leader.endings() == ["deposed"]
    assert leader.click().result == RequestNotServed("not_leader")
    assert len(leader.events("submission")) == 1
    leader.become_leader()
    assert read_jobs(leader.submit())


def test_leader_that_steps_down_in_its_own_term_ends_the_delay() -> None:
    leader = Leader()
    leader.click()
    term = leader.server.current_term
    leader.server.become_follower(term, None, "leads_until")
    leader.run_once()
    assert (leader.server.role, leader.server.current_term) == ("follower", term)
    assert leader.endings() == ["deposed"]


def test_leader_that_is_elected_again_within_one_iteration_ends_the_delay() -> None:
    """Its own vote counts only once it is stored, so both other votes are needed for the role to seem unchanged."""
    leader = Leader(3)
    leader.click()
    term = leader.server.current_term
    messages = TimeoutNow(2, 1, term + 1), *(RequestVoteReply(voter, 1, term + 2, True) for voter in (2, 3))
    leader.run_once(*map(leader.incoming, messages))
    assert (leader.server.role, leader.server.current_term) == ("leader", term + 2)
    assert leader.endings() == ["deposed"]
