"""Long-polling Take requests, and the Tick commands that a leader proposes."""

from typing import Any

import pytest

from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.dispatch.worker_task_matching import SupportedTasks
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, LogPosition, RequestVoteReply
from glassraft.raft.ready import HardState
from glassraft.replica.loop_inputs import (
    CommandApplied,
    DeadlineReached,
    JobClaimRequest,
    NoJobsReady,
    RequestNotServed,
)
from tests.replica.fakes import ReplicaHarness, noop_entry, submit_entry
from tests.replica.long_polls import SESSION, claimed_jobs, logged_operations, still_waiting

# Take requests


def test_take_is_not_proposed_while_no_job_is_ready(lone_leader: ReplicaHarness) -> None:
    take, completion = lone_leader.make_take()
    lone_leader.run_once(take)
    for _ in range(5):
        lone_leader.advance_clock(1.0)
        lone_leader.run_once(DeadlineReached())
    assert logged_operations(lone_leader) == []
    assert still_waiting(completion) == [True]


def test_take_is_served_immediately_if_job_is_ready(lone_leader: ReplicaHarness) -> None:
    lone_leader.submit()
    take, completion = lone_leader.make_take(wait_s=0)
    lone_leader.run_once(take)
    assert claimed_jobs(completion) == [ids.format_job_id(ids.make_job_id(2, 0))]


def test_take_returns_no_jobs_after_timeout(lone_leader: ReplicaHarness) -> None:
    take, completion = lone_leader.make_take(wait_s=3.0)
    immediate, immediate_done = lone_leader.make_take(wait_s=0)
    lone_leader.run_once(take, immediate)
    assert immediate_done.result == NoJobsReady()
    assert still_waiting(completion) == [True]
    lone_leader.server.heartbeat_due = lone_leader.replica.queue_commit_due = lone_leader.clock.now + 1000
    assert lone_leader.replica.next_deadline == pytest.approx(lone_leader.clock.now + 3.0)
    lone_leader.advance_clock(3.0)
    lone_leader.run_once(DeadlineReached())
    assert completion.result == NoJobsReady()


def test_take_gets_ready_job_even_if_timeout_expires_in_same_iteration(lone_leader: ReplicaHarness) -> None:
    """A busy leader processes the Take and its timeout in the same iteration."""
    lone_leader.submit()
    take, completion = lone_leader.make_take(wait_s=0)
    lone_leader.run_once(take, DeadlineReached())
    assert len(claimed_jobs(completion)) == 1


@pytest.mark.parametrize("wait_s", [0, 0.01])
def test_expired_take_waits_for_earlier_submit_and_gets_its_job(leader: ReplicaHarness, wait_s: float) -> None:
    leader.run_once(leader.make_submit()[0])
    take, completion = leader.make_take(wait_s=wait_s)
    leader.run_once(take)
    leader.advance_clock(0.02)
    leader.run_once(DeadlineReached())
    assert still_waiting(completion) == [True]
    assert leader.replica.next_deadline > leader.clock.now, "or the node would turn without end"
    leader.acknowledge()
    assert len(claimed_jobs(completion)) == 1


def test_empty_response_is_sent_after_earlier_entries_are_applied(leader: ReplicaHarness) -> None:
    leader.run_once(leader.make_submit(queue="other")[0])
    take, completion = leader.make_take(wait_s=0)
    leader.run_once(take)
    assert still_waiting(completion) == [True]
    leader.acknowledge()
    assert completion.result == NoJobsReady()


def test_oldest_take_is_served_first(lone_leader: ReplicaHarness) -> None:
    first, first_done = lone_leader.make_take("w1")
    second, second_done = lone_leader.make_take("w2")
    lone_leader.run_once(first)
    lone_leader.run_once(second)
    lone_leader.submit()
    assert still_waiting(first_done, second_done) == [False, True]
    lone_leader.submit()
    assert still_waiting(first_done, second_done) == [False, False]


def test_no_more_takes_are_proposed_than_there_are_jobs(leader: ReplicaHarness) -> None:
    takes = [leader.make_take(f"w{n}") for n in range(5)]
    leader.run_once(*(take for take, _ in takes))
    item, _ = leader.make_submit()
    leader.run_once(item, leader.make_submit()[0])
    leader.acknowledge()
    assert logged_operations(leader) == ["Submit", "Submit", "Take", "Take"]
    assert still_waiting(*(completion for _, completion in takes)) == [False, False, True, True, True]


def test_jobs_reserved_for_proposed_take_are_not_offered_again(leader: ReplicaHarness) -> None:
    """The jobs of the first Take still count as ready until it is applied."""
    leader.submit()
    first, first_done = leader.make_take("w1")
    second, second_done = leader.make_take("w2")
    leader.run_once(first)
    leader.run_once(second)
    assert logged_operations(leader) == ["Submit", "Take"]
    leader.acknowledge()
    assert still_waiting(first_done, second_done) == [False, True]


def test_next_take_gets_jobs_left_by_earlier_take(leader: ReplicaHarness) -> None:
    for _ in range(5):
        leader.submit()
    first, first_done = leader.make_take("w1", count=3)
    second, second_done = leader.make_take("w2", count=10)
    third, third_done = leader.make_take("w3")
    leader.run_once(first, second, third)
    leader.acknowledge()
    assert (len(claimed_jobs(first_done)), len(claimed_jobs(second_done))) == (3, 2)
    assert still_waiting(third_done) == [True]


def test_take_is_woken_only_by_jobs_of_its_queue(lone_leader: ReplicaHarness) -> None:
    other, other_done = lone_leader.make_take("w1", queue="other")
    right, right_done = lone_leader.make_take("w2")
    lone_leader.run_once(other, right)
    lone_leader.submit()
    assert still_waiting(other_done, right_done) == [True, False]
    lone_leader.submit(queue="other")
    assert still_waiting(other_done) == [False]


def test_take_on_several_queues_is_served_from_any(lone_leader: ReplicaHarness) -> None:
    take, completion = lone_leader.make_take()
    arguments = commands.check_claim_jobs_command("w1", ["a", "b"], 2, 30_000)
    take = JobClaimRequest(take.command._replace(arguments=arguments), ("a", "b"), 2, take.deadline)
    lone_leader.run_once(take)
    lone_leader.submit(queue="b")
    assert len(claimed_jobs(completion)) == 1


def test_disconnected_worker_is_skipped(lone_leader: ReplicaHarness) -> None:
    gone, gone_done = lone_leader.make_take("w1", is_alive=lambda: False)
    alive, alive_done = lone_leader.make_take("w2")
    lone_leader.run_once(gone, alive)
    lone_leader.submit()
    assert gone_done.result == NoJobsReady()
    assert len(claimed_jobs(alive_done)) == 1
    assert logged_operations(lone_leader) == ["Submit", "Take"]


def test_released_job_wakes_next_take(lone_leader: ReplicaHarness) -> None:
    lone_leader.submit()
    first, first_done = lone_leader.make_take("w1")
    second, second_done = lone_leader.make_take("w2")
    lone_leader.run_once(first, second)
    assert isinstance(first_done.result, CommandApplied)
    [job] = claimed_jobs(first_done)
    released = lone_leader.make_submit()[0]._replace(op="Release")
    arguments = commands.check_release_jobs_command([[job, first_done.result.index, 0, ""]])
    lone_leader.run_once(released._replace(arguments=arguments))
    assert claimed_jobs(second_done) == [job]


def test_retried_take_returns_same_jobs_immediately(lone_leader: ReplicaHarness) -> None:
    """The first response was lost. The retry must not wait, although no job is ready."""
    lone_leader.submit()
    first, first_done = lone_leader.make_take("w1", session=SESSION, number=1, low=1)
    lone_leader.run_once(first)
    again, again_done = lone_leader.make_take("w1", session=SESSION, number=1, low=1)
    lone_leader.run_once(again)
    assert claimed_jobs(again_done) == claimed_jobs(first_done) != []


def test_retry_of_uncommitted_take_returns_same_jobs(leader: ReplicaHarness) -> None:
    leader.submit()
    first, first_done = leader.make_take("w1", session=SESSION, number=1, low=1)
    again, again_done = leader.make_take("w1", session=SESSION, number=1, low=1)
    leader.run_once(first)
    leader.run_once(again)
    leader.acknowledge()
    assert claimed_jobs(again_done) == claimed_jobs(first_done) != []


def test_take_retried_on_new_leader_returns_jobs_of_original() -> None:
    harness = ReplicaHarness()
    arguments = commands.check_claim_jobs_command("w1", ["default"], 1, 30_000)
    text = commands.encode_command("Take", arguments, harness.clock.wall_ms(), SESSION, 1, 1)
    entries = (noop_entry(1, 1), submit_entry(2, 1), submit_entry(3, 1)._replace(command=text))
    harness.run_once(harness.incoming(AppendEntries(2, 1, 1, LogPosition(0, 0), entries, 1, 1)))
    harness.clock.now = harness.server.next_deadline
    harness.run_once(DeadlineReached())
    take, completion = harness.make_take("w1", session=SESSION, number=1, low=1)
    harness.run_once(harness.incoming(RequestVoteReply(3, 1, harness.server.current_term, True)), take)
    assert still_waiting(completion) == [True]
    harness.acknowledge()
    assert claimed_jobs(completion) == [ids.format_job_id(ids.make_job_id(2, 0))]


def test_retry_of_waiting_take_is_served_with_original(leader: ReplicaHarness) -> None:
    """The first request's connection is broken, but the leader has not detected that yet."""
    first, _ = leader.make_take("w1", session=SESSION, number=1, low=1)
    again, again_done = leader.make_take("w1", session=SESSION, number=1, low=1)
    leader.run_once(first)
    leader.run_once(again)
    leader.submit()
    assert len(claimed_jobs(again_done)) == 1
    assert logged_operations(leader) == ["Submit", "Take", "Take"]


def test_take_with_expired_session_is_rejected_immediately(lone_leader: ReplicaHarness) -> None:
    take, completion = lone_leader.make_take("w1", session=SESSION, number=5, low=5)
    lone_leader.run_once(take)
    assert isinstance(completion.result, CommandApplied)
    assert completion.result.outcome.rejection is not None
    assert completion.result.outcome.rejection.code_name == "session_expired"


def test_waiting_takes_cause_no_session_queries(lone_leader: ReplicaHarness) -> None:
    """An iteration that has no jobs for the waiting workers must not look up their sessions."""
    takes = [lone_leader.make_take(f"w{n}", session=f"{n:032x}", number=1, low=1) for n in range(50)]
    lone_leader.run_once(*(take for take, _ in takes))
    statements: list[str] = []
    lone_leader.queue.connection.set_trace_callback(statements.append)
    lone_leader.submit(queue="other")
    lone_leader.queue.connection.set_trace_callback(None)
    assert not [statement for statement in statements if "FROM sessions WHERE id" in statement]
    assert all(still_waiting(*(completion for _, completion in takes)))


def test_waiting_takes_are_rejected_when_leader_is_deposed(leader: ReplicaHarness) -> None:
    take, completion = leader.make_take()
    leader.run_once(take)
    leader.run_once(leader.incoming(AppendEntries(2, 1, 2, LogPosition(1, 1), (), 0, 1)))
    assert completion.result == RequestNotServed("not_leader")
    again, again_done = leader.make_take()
    leader.run_once(again)
    assert again_done.result == RequestNotServed("not_leader")


def test_job_reservation_does_not_outlast_leadership(leader: ReplicaHarness) -> None:
    """The proposed Take is lost with the leadership, so its job is available to the next request."""
    leader.submit()
    first, first_done = leader.make_take("w1")
    leader.run_once(first)
    term = leader.server.current_term
    leader.run_once(leader.incoming(AppendEntries(2, 1, term + 1, LogPosition(1, 2), (noop_entry(3, term + 1),), 2, 1)))
    assert first_done.result == RequestNotServed("deposed")
    leader.become_leader()
    second, second_done = leader.make_take("w2")
    leader.run_once(second)
    leader.acknowledge()
    assert len(claimed_jobs(second_done)) == 1


# Ticks


def test_tick_is_proposed_when_job_is_due(lone_leader: ReplicaHarness) -> None:
    lone_leader.submit(delay_ms=2_000)
    lone_leader.server.heartbeat_due = lone_leader.clock.now + 1000
    lone_leader.advance_clock(0.1)
    lone_leader.run_once(DeadlineReached())
    assert lone_leader.replica.next_deadline == pytest.approx(lone_leader.clock.now + 1.9, abs=0.01)
    assert logged_operations(lone_leader) == ["Submit"]
    lone_leader.clock.now = lone_leader.replica.next_deadline
    lone_leader.run_once(DeadlineReached())
    assert logged_operations(lone_leader) == ["Submit", "Tick"]
    assert lone_leader.queue.machine.job_counts_by_state()["ready"] == 1
    lone_leader.advance_clock(10)
    lone_leader.run_once(DeadlineReached())
    assert logged_operations(lone_leader) == ["Submit", "Tick"]


def test_ticks_repeat_until_all_due_jobs_are_ready(leader: ReplicaHarness) -> None:
    submit_scheduled(leader, 1_000)
    leader.advance_clock(1.5)
    leader.run_once(DeadlineReached())
    leader.acknowledge()
    ticks = logged_operations(leader).count("Tick")
    assert leader.queue.machine.job_counts_by_state() == {
        **leader.queue.machine.job_counts_by_state(),
        "ready": 1_000,
        "scheduled": 0,
    }
    assert ticks == 4, "256 rows each"


@pytest.mark.lengthy
def test_single_node_yields_to_inputs_between_ticks(lone_leader: ReplicaHarness) -> None:
    for _ in range(11):
        submit_scheduled(lone_leader, 1_000)
    lone_leader.advance_clock(1.5)
    assert lone_leader.run_once(DeadlineReached()) is True
    assert 0 < lone_leader.queue.machine.job_counts_by_state()["ready"] < 10_000
    while lone_leader.run_once():
        pass
    assert lone_leader.queue.machine.job_counts_by_state()["ready"] == 11_000


def test_only_one_tick_is_uncommitted_at_a_time(leader: ReplicaHarness) -> None:
    submit_scheduled(leader, 1_000)
    leader.advance_clock(1.5)
    for _ in range(5):
        leader.run_once(DeadlineReached())
        leader.advance_clock(0.2)
    assert logged_operations(leader).count("Tick") == 1


def test_waiting_take_is_served_when_job_becomes_due(lone_leader: ReplicaHarness) -> None:
    lone_leader.submit(delay_ms=2_000)
    take, completion = lone_leader.make_take(wait_s=60)
    lone_leader.run_once(take)
    assert still_waiting(completion) == [True]
    lone_leader.advance_clock(2.01)
    lone_leader.run_once(DeadlineReached())
    assert len(claimed_jobs(completion)) == 1


def test_job_lease_expires_without_client_request(lone_leader: ReplicaHarness) -> None:
    lone_leader.submit()
    lone_leader.run_once(lone_leader.make_take(wait_s=0)[0])
    assert lone_leader.queue.machine.job_counts_by_state()["running"] == 1
    for _ in range(10):
        lone_leader.advance_clock(3.001)
        lone_leader.run_once(DeadlineReached())
    assert lone_leader.queue.machine.job_counts_by_state()["ready"] == 1


def test_job_lease_expires_despite_frequent_leader_changes(leader: ReplicaHarness) -> None:
    """Clients are idle. Each term lasts 3 s, and all terms together last 1.5 times the job lease."""
    leader.submit()
    leader.run_once(leader.make_take(wait_s=0)[0])
    leader.acknowledge()
    assert leader.queue.machine.job_counts_by_state()["running"] == 1
    for _ in range(15):
        for _ in range(6):
            leader.advance_clock(0.5)
            leader.run_once(DeadlineReached())
            leader.acknowledge()
        newer = leader.server.current_term + 1
        leader.run_once(leader.incoming(AppendEntriesReply(2, 1, newer, False, 0, why="term_is_stale")))
        leader.become_leader()
    assert leader.queue.machine.job_counts_by_state()["ready"] == 1


def test_follower_proposes_no_ticks() -> None:
    harness = ReplicaHarness(hard_state=HardState(1, None))
    entries = (noop_entry(1, 1), submit_entry(2, 1, delay_ms=1_000))
    harness.run_once(harness.incoming(AppendEntries(2, 1, 1, LogPosition(0, 0), entries, 2, 1)))
    harness.advance_clock(0.5)
    assert harness.collect_effects(DeadlineReached()) == ["commit 2"]
    assert harness.replica.next_deadline == pytest.approx(harness.server.election_deadline)


def test_reelected_leader_proposes_tick_after_earlier_one_was_lost(leader: ReplicaHarness) -> None:
    """The log may not reach the index of the lost Tick again for a long time."""
    leader.submit(delay_ms=5_000)
    for _ in range(20):
        leader.run_once(leader.make_submit()[0])  # not acknowledged, so the log runs ahead of the commit index
    leader.advance_clock(4.5)
    leader.run_once(DeadlineReached())
    leader.advance_clock(0.6)
    leader.run_once(DeadlineReached())
    assert logged_operations(leader)[-1] == "Tick"
    term = leader.server.current_term
    leader.run_once(leader.incoming(AppendEntries(2, 1, term + 1, LogPosition(1, 2), (noop_entry(3, term + 1),), 2, 1)))
    leader.become_leader()
    leader.run_once(DeadlineReached())
    leader.acknowledge()
    assert leader.queue.machine.job_counts_by_state()["ready"] == 1


def submit_scheduled(harness: ReplicaHarness, count: int) -> None:
    """Commit one Submit of `count` jobs that are due in a second."""
    item, _ = harness.make_submit()
    job: dict[str, Any] = {"task": "nothing", "delay_ms": 1_000}
    harness.run_once(item._replace(arguments=commands.check_submit_jobs_command([job] * count)))
    harness.acknowledge()


def test_has_waiting_worker_checks_queue_liveness_and_task(lone_leader: ReplicaHarness) -> None:
    """A worker that has not reported its tasks matches every task."""
    gone, _ = lone_leader.make_take(queue="left", is_alive=lambda: False)
    with_tasks, _ = lone_leader.make_take(
        queue="some", knows=lambda: SupportedTasks(frozenset("a"), lambda queue: None)
    )
    lone_leader.run_once(gone, with_tasks, lone_leader.make_take(queue="any")[0])
    takes = lone_leader.replica.long_polls
    queries = [("left", "a"), ("some", "a"), ("some", "b"), ("any", "b"), ("other", "a")]
    assert [takes.has_waiting_worker(*each) for each in queries] == [False, True, False, True, False]


def test_idle_worker_is_served_before_a_busy_one_that_has_waited_longer(lone_leader: ReplicaHarness) -> None:
    busy, busy_done = lone_leader.make_take("busy")
    busy.is_worker_busy = True
    idle, idle_done = lone_leader.make_take("idle")
    lone_leader.run_once(busy, idle)
    lone_leader.submit()
    assert still_waiting(busy_done, idle_done) == [True, False]
