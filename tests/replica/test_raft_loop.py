"""The Raft loop with fake dependencies: the order of effects, responses to clients, and crashes between effects."""

import json
from collections.abc import Sequence
from dataclasses import replace

import pytest

from glassraft.errors import StorageError
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.raft.messages import AppendEntries, Entry, LogPosition, RequestVote, RequestVoteReply
from glassraft.raft.ready import HardState
from glassraft.replica.loop_inputs import (
    CommandApplied,
    DeadlineReached,
    MessageLost,
    ReadConfirmed,
    ReadRequest,
    RequestNotServed,
    ShutDown,
)
from glassraft.replica.raft_loop import APPLY_TIME_LIMIT_S, ENTRIES_PER_TIME_LIMIT_CHECK, SQLITE_COMMIT_INTERVAL_S
from glassraft.replica.replica import COMMIT_OR_READ_TIMEOUT_S
from tests.replica.fakes import (
    SETTINGS,
    EffectLog,
    FakeCompletion,
    ReplicaHarness,
    SimulatedCrash,
    noop_entry,
    submit_entry,
    success_reply,
)


def occurs_before(effects: list[str], first: str, then: str) -> bool:
    """Assert that both effects occur exactly once, and return whether `first` precedes `then`."""
    positions = [[n for n, effect in enumerate(effects) if effect.startswith(prefix)] for prefix in (first, then)]
    assert all(len(found) == 1 for found in positions), effects
    return positions[0][0] < positions[1][0]


# The order of effects


def test_candidate_persists_own_vote_before_requesting_votes() -> None:
    harness = ReplicaHarness()
    harness.clock.now = harness.server.next_deadline
    assert harness.collect_effects(DeadlineReached()) == [
        "save (1, 1) []",
        "send RequestVote n2",
        "send RequestVote n3",
    ]


def test_vote_is_persisted_before_reply() -> None:
    harness = ReplicaHarness()
    request = RequestVote(2, 1, 1, LogPosition(0, 0))
    assert harness.collect_effects(harness.incoming(request)) == ["save (1, 2) []", "send RequestVoteReply n2"]


def test_new_term_is_persisted_before_vote_denial() -> None:
    harness = ReplicaHarness(hard_state=HardState(1, None), entries=[noop_entry(1, 1)])
    request = RequestVote(2, 1, 5, LogPosition(0, 0))
    effects = harness.collect_effects(harness.incoming(request))
    assert effects == ["save (5, None) []", "send RequestVoteReply n2"]
    assert harness.network.pop_sent(RequestVoteReply)[0].vote_granted is False


def test_entries_are_persisted_before_acknowledgement() -> None:
    harness = ReplicaHarness()
    request = AppendEntries(2, 1, 1, LogPosition(0, 0), (noop_entry(1, 1), submit_entry(2, 1)), 0, 1)
    assert harness.collect_effects(harness.incoming(request)) == ["save (1, None) [1, 2]", "send AppendEntriesReply n2"]


def test_batched_appends_share_one_save() -> None:
    harness = ReplicaHarness()
    requests = [
        AppendEntries(2, 1, 1, LogPosition(0, 0), (noop_entry(1, 1),), 0, 1),
        AppendEntries(2, 1, 1, LogPosition(1, 1), (submit_entry(2, 1),), 0, 2),
        AppendEntries(2, 1, 1, LogPosition(1, 2), (submit_entry(3, 1),), 1, 3),
    ]
    effects = harness.collect_effects(*map(harness.incoming, requests))
    assert effects[0] == "save (1, None) [1, 2, 3]"
    assert [effect for effect in effects if effect.startswith("save")] == effects[:1]
    assert effects.count("send AppendEntriesReply n2") == 3
    assert effects[-1] == "apply 1..1"


def test_leader_sends_entries_before_persisting_them() -> None:
    harness = ReplicaHarness()
    harness.become_leader()
    item, _ = harness.make_submit()
    assert harness.collect_effects(item) == ["send AppendEntries n2 [2]", "send AppendEntries n3 [2]", "save None [2]"]


def test_new_leader_sends_noop_before_persisting_it() -> None:
    """Its term and vote were persisted before it requested votes, so the no-op entry can be sent immediately."""
    harness = ReplicaHarness()
    harness.clock.now = harness.server.next_deadline
    harness.run_once(DeadlineReached())
    effects = harness.collect_effects(harness.incoming(RequestVoteReply(2, 1, 1, True)))
    assert effects == ["send AppendEntries n2 [1]", "send AppendEntries n3 [1]", "save None [1]"]


def test_single_node_persists_applies_and_responds_in_one_iteration() -> None:
    harness = ReplicaHarness(size=1)
    harness.become_leader()
    item, completion = harness.make_submit()
    assert harness.collect_effects(item) == ["save None [2]", "apply 2..2", "answer"]
    assert isinstance(completion.result, CommandApplied)


def test_response_follows_commit_and_apply() -> None:
    harness = ReplicaHarness()
    harness.become_leader()
    item, completion = harness.make_submit()
    harness.run_once(item)
    assert completion.result is None
    [request] = harness.network.pop_sent(AppendEntries, 2)
    effects = harness.collect_effects(harness.incoming(success_reply(request)))
    assert occurs_before(effects, "apply 2..2", "answer")
    assert isinstance(completion.result, CommandApplied)
    assert completion.result.index == 2
    assert completion.result.outcome.response is not None


def test_leader_does_not_apply_entry_if_save_fails() -> None:
    harness = ReplicaHarness()
    harness.become_leader()
    item, _ = harness.make_submit()

    def disk_fails(effect: str) -> None:
        if effect.startswith("save"):
            raise StorageError("full")

    harness.effects.before_effect = disk_fails
    with pytest.raises(StorageError, match="full"):
        harness.run_once(item)
    assert harness.queue.machine.applied_index == 1


def test_queue_file_is_committed_after_commit_interval() -> None:
    harness = ReplicaHarness(size=1)
    harness.become_leader()
    harness.advance_clock(1.0)
    harness.run_once(DeadlineReached())
    harness.submit()
    assert harness.queue.committed_index == 1
    assert harness.replica.next_deadline == pytest.approx(harness.clock.now + SQLITE_COMMIT_INTERVAL_S)
    harness.advance_clock(SQLITE_COMMIT_INTERVAL_S)
    assert "commit 2" in harness.collect_effects(DeadlineReached())
    assert harness.queue.committed_index == 2
    harness.advance_clock(SQLITE_COMMIT_INTERVAL_S)
    assert not any(effect.startswith("commit") for effect in harness.collect_effects(DeadlineReached()))


# Pending commands


def append_from_new_leader(harness: ReplicaHarness, *entries: object, prev: LogPosition) -> AppendEntries:
    term = harness.server.current_term + 1
    return AppendEntries(2, 1, term, prev, entries, 0, 1)  # type: ignore[arg-type]


def test_follower_rejects_command() -> None:
    harness = ReplicaHarness()
    item, completion = harness.make_submit()
    harness.run_once(item)
    assert completion.result == RequestNotServed("not_leader")


def test_pending_command_fails_when_leader_is_deposed(leader: ReplicaHarness) -> None:
    item, completion = leader.make_submit()
    leader.run_once(item)
    leader.run_once(leader.incoming(append_from_new_leader(leader, prev=LogPosition(1, 1))))
    assert completion.result == RequestNotServed("deposed")


def test_overwritten_command_does_not_get_result_of_replacing_entry(leader: ReplicaHarness) -> None:
    """The new leader's entry replaces the command, and the same message commits it."""
    item, completion = leader.make_submit()
    leader.run_once(item)
    other = Entry(2, 2, "noop", commands.encode_noop(0))
    request = append_from_new_leader(leader, other, prev=LogPosition(1, 1))._replace(leader_commit=2)
    leader.run_once(leader.incoming(request))
    assert leader.replica.queue.machine.applied_index == 2
    assert completion.result == RequestNotServed("deposed")


def test_pending_command_fails_when_check_quorum_deposes_leader() -> None:
    harness = ReplicaHarness(settings=replace(SETTINGS, check_quorum=True))
    harness.become_leader()
    item, completion = harness.make_submit()
    harness.run_once(item)
    harness.advance_clock(SETTINGS.election_longest_s)
    harness.run_once(DeadlineReached())
    assert harness.server.role == "follower"
    assert completion.result == RequestNotServed("deposed")


def test_commands_in_same_batch_as_step_down_are_rejected(leader: ReplicaHarness) -> None:
    first, first_done = leader.make_submit()
    second, second_done = leader.make_submit()
    leader.run_once(first, leader.incoming(append_from_new_leader(leader, prev=LogPosition(1, 1))), second)
    assert first_done.result == RequestNotServed("deposed")
    assert second_done.result == RequestNotServed("not_leader")


def test_command_times_out_without_quorum(leader: ReplicaHarness) -> None:
    item, completion = leader.make_submit()
    leader.run_once(item)
    leader.advance_clock(COMMIT_OR_READ_TIMEOUT_S - 0.01)
    leader.run_once(DeadlineReached())
    assert completion.result is None
    leader.advance_clock(0.02)
    leader.run_once(DeadlineReached())
    assert completion.result == RequestNotServed("no_quorum")
    leader.acknowledge()
    assert leader.queue.machine.applied_index == 2, "it may still be committed, and is told nobody"


def test_next_deadline_includes_command_timeout(leader: ReplicaHarness) -> None:
    item, _ = leader.make_submit()
    leader.run_once(item)
    leader.server.heartbeat_due = leader.replica.queue_commit_due = leader.clock.now + 1000
    assert leader.replica.next_deadline == pytest.approx(leader.clock.now + COMMIT_OR_READ_TIMEOUT_S)


@pytest.mark.lengthy
def test_commands_are_rejected_at_uncommitted_entry_limit(leader: ReplicaHarness) -> None:
    limit = leader.server.settings.uncommitted_entries
    completions = []
    for _ in range(limit + 3):
        item, completion = leader.make_submit()
        leader.run_once(item)
        completions.append(completion)
    assert [completion.result for completion in completions[limit:]] == [RequestNotServed("full")] * 3
    assert all(completion.result is None for completion in completions[:limit])


def test_pending_requests_are_rejected_on_shutdown(leader: ReplicaHarness) -> None:
    command, command_done = leader.make_submit()
    take, take_done = leader.make_take()
    read_done = FakeCompletion()
    leader.run_once(command, take, ReadRequest(read_done))
    leader.run_once(ShutDown())
    assert [completion.result for completion in (command_done, take_done, read_done)] == [
        RequestNotServed("shutting_down")
    ] * 3


def test_requests_in_same_batch_as_shutdown_are_rejected(leader: ReplicaHarness) -> None:
    command, command_done = leader.make_submit()
    take, take_done = leader.make_take()
    read_done = FakeCompletion()
    leader.run_once(command, take, ReadRequest(read_done), ShutDown())
    assert [completion.result for completion in (command_done, take_done, read_done)] == [
        RequestNotServed("shutting_down")
    ] * 3


def test_requests_after_shutdown_are_rejected_immediately(leader: ReplicaHarness) -> None:
    leader.run_once(ShutDown())
    command, command_done = leader.make_submit()
    take, take_done = leader.make_take()
    read_done = FakeCompletion()
    leader.run_once(command, take, ReadRequest(read_done))
    assert [completion.result for completion in (command_done, take_done, read_done)] == [
        RequestNotServed("shutting_down")
    ] * 3
    assert leader.server.log.last_index == 1


def test_single_node_applies_current_batch_before_shutdown() -> None:
    harness = ReplicaHarness(size=1)
    harness.become_leader()
    command, completion = harness.make_submit()
    harness.run_once(command, ShutDown())
    assert isinstance(completion.result, CommandApplied)


# Reads


def test_read_waits_for_majority_to_confirm_leadership(leader: ReplicaHarness) -> None:
    completion = FakeCompletion(leader.effects, "read")
    leader.run_once(ReadRequest(completion))
    assert completion.result is None
    leader.acknowledge()
    assert completion.result == ReadConfirmed(1)


def test_read_sees_entries_committed_before_its_confirmation(leader: ReplicaHarness) -> None:
    item, _ = leader.make_submit()
    completion = FakeCompletion(leader.effects, "read")
    leader.run_once(item)
    [request] = leader.network.pop_sent(AppendEntries, 2)
    leader.effects.clear()
    leader.run_once(ReadRequest(completion), leader.incoming(success_reply(request)))
    assert completion.result is None, "that reply was to a request from before the read"
    leader.acknowledge()
    assert completion.result == ReadConfirmed(2)
    assert occurs_before(leader.effects, "apply 2..2", "read")
    assert occurs_before(leader.effects, "commit 2", "read")
    assert leader.queue.committed_index == 2


def test_new_leader_serves_reads_only_after_committing_in_its_term() -> None:
    harness = ReplicaHarness()
    harness.clock.now = harness.server.next_deadline
    harness.run_once(DeadlineReached())
    completion = FakeCompletion()
    harness.run_once(harness.incoming(RequestVoteReply(2, 1, 1, True)), ReadRequest(completion))
    requests = harness.network.pop_sent(AppendEntries, 3)
    empty = [request for request in requests if not request.entries]
    harness.run_once(*(harness.incoming(success_reply(request)) for request in empty))
    assert completion.result is None
    harness.run_once(*(harness.incoming(success_reply(request)) for request in requests))
    harness.acknowledge(3)
    assert completion.result == ReadConfirmed(1)


def test_follower_and_deposed_leader_reject_reads(leader: ReplicaHarness) -> None:
    completion, later = FakeCompletion(), FakeCompletion()
    leader.run_once(ReadRequest(completion))
    leader.run_once(leader.incoming(append_from_new_leader(leader, prev=LogPosition(1, 1))), ReadRequest(later))
    assert [completion.result, later.result] == [RequestNotServed("not_leader")] * 2


def test_read_without_quorum_times_out_and_is_discarded(leader: ReplicaHarness) -> None:
    """Otherwise, a leader without a quorum would accumulate reads without limit."""
    completion = FakeCompletion()
    leader.run_once(ReadRequest(completion))
    leader.advance_clock(COMMIT_OR_READ_TIMEOUT_S + 0.01)
    leader.run_once(DeadlineReached())
    assert completion.result == RequestNotServed("no_quorum")
    assert leader.server.reads.pending == []


# Lost messages, digests and events


def test_lost_append_is_resent_with_next_heartbeat(leader: ReplicaHarness) -> None:
    item, _ = leader.make_submit()
    leader.run_once(item)
    [lost] = leader.network.pop_sent(AppendEntries, 3)
    assert leader.collect_effects(MessageLost(lost, "n1-1", "connection broke")) == []
    leader.advance_clock(HEARTBEAT_S)
    leader.run_once(DeadlineReached())
    [again] = leader.network.pop_sent(AppendEntries, 3)
    assert again.entries == lost.entries


HEARTBEAT_S = 0.1


def test_heartbeat_carries_applied_index_and_digest(leader: ReplicaHarness) -> None:
    leader.submit()
    leader.network.sent.clear()
    leader.advance_clock(HEARTBEAT_S)
    leader.run_once(DeadlineReached())
    message, metadata = leader.network.sent[0]
    assert message.entries == ()  # type: ignore[union-attr]
    assert (metadata.applied, metadata.digest) == (2, leader.queue.machine.state_digest)


def test_apply_events_record_job_state_changes(leader: ReplicaHarness) -> None:
    take, _ = leader.make_take(wait_s=0)
    leader.submit()
    leader.run_once(take)
    leader.acknowledge()
    job = ids.format_job_id(ids.make_job_id(2, 0))
    events = [json.loads(line) for line in leader.writer.since(0, 4_000)[0]]
    moves = [move for event in events if event["event"] == "apply" for move in event["jobs"]]
    assert moves == [[job, "", "ready"], [job, "ready", "running"]]
    causes = [cause for event in events if event["event"] == "apply" for cause in event["causes"]]
    assert causes == [[2, 1, "submitted", "nothing"], [3, 1, "taken", "take"]]


def test_apply_event_lists_job_removals_after_other_state_changes(leader: ReplicaHarness) -> None:
    removed = [("dead", [1024, 1025, 2048]), ("succeeded", [1026])]
    outcome = EntryApplyResult({}, None, [(2048, "ready", "dead")], removed=removed)
    leader.replica.recorder.record_applied_entries([Entry(9, 1, "command", "")], [outcome])
    leader.writer.flush()
    assert json.loads(leader.writer.since(0, 4_000)[0][-1])["jobs"] == [
        ["a200", "ready", "dead"],
        ["a100", "dead", ""],
        ["a101", "dead", ""],
        ["a200", "dead", ""],
        ["a102", "succeeded", ""],
    ]


# Crashes between effects


def run_until_crash(crash_at: int) -> tuple[ReplicaHarness, EffectLog, FakeCompletion, bool]:
    """Run two commands on a leader that crashes before effect number `crash_at`."""
    harness = ReplicaHarness()
    harness.become_leader()
    harness.effects.clear()
    first, completion = harness.make_submit("answer 1")
    second, _ = harness.make_submit("answer 2")
    crashed = False

    def before_effect(effect: str) -> None:
        if len(harness.effects) == crash_at:
            raise SimulatedCrash

    harness.effects.before_effect = before_effect
    try:
        harness.run_once(first, second)
        [request] = harness.network.pop_sent(AppendEntries, 2)
        harness.run_once(harness.incoming(success_reply(request)))
    except SimulatedCrash:
        crashed = True
    return harness, harness.effects, completion, crashed


def test_crash_at_any_effect_loses_no_acknowledged_command() -> None:
    crashes = 0
    for crash_at in range(100):
        harness, effects, completion, crashed = run_until_crash(crash_at)
        on_disk = [entry.index for entry in harness.disk.entries]
        if completion.result is not None:
            assert on_disk == [1, 2, 3]
        if "save None [2, 3]" in effects:
            assert on_disk == [1, 2, 3]
        if not crashed:
            break
        crashes += 1
    assert crashes == len(effects) >= 6
    assert isinstance(completion.result, CommandApplied)


def test_replica_recovers_state_from_disk() -> None:
    harness = ReplicaHarness()
    harness.become_leader()
    harness.submit(args=[1])
    again = ReplicaHarness(hard_state=harness.disk.hard_state, entries=harness.disk.entries)
    assert (again.server.current_term, again.server.voted_for) == (1, 1)
    again.become_leader()
    assert again.server.current_term == 2
    assert again.queue.machine.job_counts_by_state()["ready"] == 1
    assert again.queue.machine.applied_index == 3


# Time


def test_command_timestamps_never_decrease(leader: ReplicaHarness) -> None:
    timestamps = []
    for step_s in (0.5, 0.0004, 0.0, 3.0):
        leader.advance_clock(step_s)
        leader.submit()
        timestamps.append(leader.queue.machine.now_ms)
    assert timestamps == sorted(timestamps)
    assert timestamps[-1] - timestamps[0] == pytest.approx(3000, abs=2)


def test_command_timestamp_is_median_of_node_clocks(leader: ReplicaHarness) -> None:
    """The leader's clock is a minute behind those of both followers."""
    leader.advance_clock(HEARTBEAT_S)
    leader.run_once(DeadlineReached())
    for request in leader.network.pop_sent(AppendEntries):
        reply = leader.incoming(success_reply(request))
        leader.run_once(reply._replace(metadata=reply.metadata._replace(wall_ms=leader.clock.wall_ms() + 60_000)))
    leader.submit()
    assert leader.queue.machine.now_ms == leader.clock.wall_ms() + 60_000


def test_new_leader_resumes_from_last_timestamp_in_log() -> None:
    """The leader's own clock is an hour behind, and it has received only one vote."""
    ahead_ms = ReplicaHarness().clock.wall_ms() + 3_600_000
    harness = ReplicaHarness(hard_state=HardState(1, None), entries=[noop_entry(1, 1, ahead_ms)])
    harness.become_leader()
    assert commands.parse_timestamp_ms(harness.disk.entries[1].command) >= ahead_ms


@pytest.mark.thorough
def test_large_backlog_is_applied_in_batches() -> None:
    """A node that is far behind can then process new inputs between batches."""
    entries = [noop_entry(1, 1), *(submit_entry(index, 1) for index in range(2, 2502))]
    harness = ReplicaHarness(hard_state=HardState(1, None), entries=entries)
    heartbeat = AppendEntries(2, 1, 1, LogPosition(1, 2501), (), 2501, 1)
    assert harness.run_once(harness.incoming(heartbeat)) is True
    assert harness.queue.machine.applied_index == 1000
    assert harness.run_once() is True
    assert harness.run_once() is False
    assert harness.queue.machine.applied_index == 2501


def slow_down_apply(harness: ReplicaHarness, command_s: float) -> None:
    """Make each entry take `command_s` seconds to apply."""
    apply = harness.queue.apply_entries

    def apply_slowly(entries: Sequence[Entry]) -> list[EntryApplyResult]:
        harness.advance_clock(command_s * len(entries))
        return apply(entries)

    harness.queue.apply_entries = apply_slowly  # type: ignore[method-assign]


def test_slow_iteration_defers_remaining_entries_and_reads(leader: ReplicaHarness) -> None:
    """A node that spent seconds applying would appear dead, and would mistake old leader messages for recent ones."""
    submitted = [leader.make_submit(str(number)) for number in range(10)]
    read = FakeCompletion()
    leader.run_once(*(item for item, _ in submitted), ReadRequest(read))
    slow_down_apply(leader, APPLY_TIME_LIMIT_S / 3)
    answered = []
    has_more = leader.run_once(
        *(leader.incoming(success_reply(request)) for request in leader.network.pop_sent(AppendEntries, 2))
    )
    while has_more:
        answered.append(sum(completion.result is not None for _, completion in submitted))
        assert read.result is None
        has_more = leader.run_once()
    assert answered == [ENTRIES_PER_TIME_LIMIT_CHECK, 2 * ENTRIES_PER_TIME_LIMIT_CHECK]
    assert isinstance(submitted[-1][1].result, CommandApplied)
    assert read.result == ReadConfirmed(leader.queue.machine.applied_index)


def test_fast_iteration_applies_all_entries(leader: ReplicaHarness) -> None:
    submitted = [leader.make_submit(str(number)) for number in range(10)]
    leader.run_once(*(item for item, _ in submitted))
    slow_down_apply(leader, APPLY_TIME_LIMIT_S / 100)
    leader.acknowledge(2)
    assert all(isinstance(completion.result, CommandApplied) for _, completion in submitted)
