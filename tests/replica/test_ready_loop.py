"""The Ready loop with fake dependencies: the order of effects, responses to clients, and crashes between effects."""

import json
from collections.abc import Sequence
from dataclasses import replace

import pytest

from glassraft.errors import StorageError
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.state_machine import Outcome
from glassraft.raft.messages import AppendEntries, Entry, LogPosition, RequestVote, RequestVoteReply
from glassraft.raft.ready import HardState
from glassraft.replica.inputs import (
    Applied,
    DeadlineReached,
    MessageLost,
    NotServed,
    ReadConfirmed,
    ReadRequest,
    ShutDown,
)
from glassraft.replica.ready_loop import APPLY_TIME_LIMIT_S, ENTRIES_PER_CLOCK_CHECK, QUEUE_COMMIT_INTERVAL_S
from glassraft.replica.replica import QUORUM_TIMEOUT_S
from tests.replica.fakes import SETTINGS, Bench, Cut, Effects, Waiter, accepted, opening, submission


def before(effects: list[str], first: str, then: str) -> bool:
    """Assert that both effects occur exactly once, and return whether `first` precedes `then`."""
    places = [[n for n, effect in enumerate(effects) if effect.startswith(what)] for what in (first, then)]
    assert all(len(found) == 1 for found in places), effects
    return places[0][0] < places[1][0]


# The order of effects


def test_a_candidate_asks_for_votes_after_its_own_is_on_disk() -> None:
    bench = Bench()
    bench.clock.now = bench.server.next_deadline
    assert bench.did(DeadlineReached()) == ["save (1, 1) []", "send RequestVote n2", "send RequestVote n3"]


def test_a_vote_is_on_disk_before_it_is_told() -> None:
    bench = Bench()
    request = RequestVote(2, 1, 1, LogPosition(0, 0))
    assert bench.did(bench.arrives(request)) == ["save (1, 2) []", "send RequestVoteReply n2"]


def test_a_new_term_is_on_disk_before_a_refusal_tells_it() -> None:
    bench = Bench(hard_state=HardState(1, None), entries=[opening(1, 1)])
    request = RequestVote(2, 1, 5, LogPosition(0, 0))
    effects = bench.did(bench.arrives(request))
    assert effects == ["save (5, None) []", "send RequestVoteReply n2"]
    assert bench.network.take(RequestVoteReply)[0].vote_granted is False


def test_entries_are_on_disk_before_they_are_acknowledged() -> None:
    bench = Bench()
    request = AppendEntries(2, 1, 1, LogPosition(0, 0), (opening(1, 1), submission(2, 1)), 0, 1)
    assert bench.did(bench.arrives(request)) == ["save (1, None) [1, 2]", "send AppendEntriesReply n2"]


def test_many_requests_together_cost_one_save() -> None:
    bench = Bench()
    requests = [
        AppendEntries(2, 1, 1, LogPosition(0, 0), (opening(1, 1),), 0, 1),
        AppendEntries(2, 1, 1, LogPosition(1, 1), (submission(2, 1),), 0, 2),
        AppendEntries(2, 1, 1, LogPosition(1, 2), (submission(3, 1),), 1, 3),
    ]
    effects = bench.did(*map(bench.arrives, requests))
    assert effects[0] == "save (1, None) [1, 2, 3]"
    assert [effect for effect in effects if effect.startswith("save")] == effects[:1]
    assert effects.count("send AppendEntriesReply n2") == 3
    assert effects[-1] == "apply 1..1"


def test_a_leaders_entries_go_out_while_its_own_disk_writes_them() -> None:
    bench = Bench()
    bench.become_leader()
    item, _ = bench.command()
    assert bench.did(item) == ["send AppendEntries n2 [2]", "send AppendEntries n3 [2]", "save None [2]"]


def test_a_new_leader_opens_its_term_with_its_vote_on_disk() -> None:
    """Its term and vote were persisted before it requested votes, so the no-op entry can be sent immediately."""
    bench = Bench()
    bench.clock.now = bench.server.next_deadline
    bench.turn(DeadlineReached())
    effects = bench.did(bench.arrives(RequestVoteReply(2, 1, 1, True)))
    assert effects == ["send AppendEntries n2 [1]", "send AppendEntries n3 [1]", "save None [1]"]


def test_a_lone_nodes_own_disk_is_its_majority() -> None:
    bench = Bench(size=1)
    bench.become_leader()
    item, waiter = bench.command()
    assert bench.did(item) == ["save None [2]", "apply 2..2", "answer"]
    assert isinstance(waiter.result, Applied)


def test_an_answer_comes_after_commit_and_apply() -> None:
    bench = Bench()
    bench.become_leader()
    item, waiter = bench.command()
    bench.turn(item)
    assert waiter.result is None
    [request] = bench.network.take(AppendEntries, 2)
    effects = bench.did(bench.arrives(accepted(request)))
    assert before(effects, "apply 2..2", "answer")
    assert isinstance(waiter.result, Applied)
    assert waiter.result.index == 2
    assert waiter.result.outcome.response is not None


def test_a_leader_that_hears_a_majority_applies_only_what_its_own_disk_has() -> None:
    bench = Bench()
    bench.become_leader()
    item, _ = bench.command()

    def disk_fails(effect: str) -> None:
        if effect.startswith("save"):
            raise StorageError("full")

    bench.effects.before = disk_fails
    with pytest.raises(StorageError, match="full"):
        bench.turn(item)
    assert bench.queue.machine.applied_index == 1


def test_an_applied_command_is_committed_to_the_queues_file_a_little_later() -> None:
    bench = Bench(size=1)
    bench.become_leader()
    bench.pass_time(1.0)
    bench.turn(DeadlineReached())
    bench.submit()
    assert bench.queue.committed_index == 1
    assert bench.replica.next_deadline == pytest.approx(bench.clock.now + QUEUE_COMMIT_INTERVAL_S)
    bench.pass_time(QUEUE_COMMIT_INTERVAL_S)
    assert "commit 2" in bench.did(DeadlineReached())
    assert bench.queue.committed_index == 2
    bench.pass_time(QUEUE_COMMIT_INTERVAL_S)
    assert not any(effect.startswith("commit") for effect in bench.did(DeadlineReached()))


# Pending commands


def newer_leader(bench: Bench, *entries: object, prev: LogPosition) -> AppendEntries:
    term = bench.server.current_term + 1
    return AppendEntries(2, 1, term, prev, entries, 0, 1)  # type: ignore[arg-type]


def test_a_follower_refuses_a_command() -> None:
    bench = Bench()
    item, waiter = bench.command()
    bench.turn(item)
    assert waiter.result == NotServed("not_leader")


def test_whoever_waits_is_told_that_the_leader_is_deposed(led: Bench) -> None:
    item, waiter = led.command()
    led.turn(item)
    led.turn(led.arrives(newer_leader(led, prev=LogPosition(1, 1))))
    assert waiter.result == NotServed("deposed")


def test_whoever_waits_does_not_get_what_another_leaders_entry_came_to(led: Bench) -> None:
    """The new leader's entry replaces the command, and the same message commits it."""
    item, waiter = led.command()
    led.turn(item)
    other = Entry(2, 2, "noop", commands.encode_noop(0))
    request = newer_leader(led, other, prev=LogPosition(1, 1))._replace(leader_commit=2)
    led.turn(led.arrives(request))
    assert led.replica.queue.machine.applied_index == 2
    assert waiter.result == NotServed("deposed")


def test_whoever_waits_is_told_when_a_leader_steps_down_because_nobody_answers_it() -> None:
    bench = Bench(settings=replace(SETTINGS, check_quorum=True))
    bench.become_leader()
    item, waiter = bench.command()
    bench.turn(item)
    bench.pass_time(SETTINGS.election_longest_s)
    bench.turn(DeadlineReached())
    assert bench.server.role == "follower"
    assert waiter.result == NotServed("deposed")


def test_a_command_that_arrives_together_with_its_leaders_end_is_told(led: Bench) -> None:
    first, of_before = led.command()
    second, of_after = led.command()
    led.turn(first, led.arrives(newer_leader(led, prev=LogPosition(1, 1))), second)
    assert of_before.result == NotServed("deposed")
    assert of_after.result == NotServed("not_leader")


def test_without_a_majority_a_command_is_given_up_after_a_while(led: Bench) -> None:
    item, waiter = led.command()
    led.turn(item)
    led.pass_time(QUORUM_TIMEOUT_S - 0.01)
    led.turn(DeadlineReached())
    assert waiter.result is None
    led.pass_time(0.02)
    led.turn(DeadlineReached())
    assert waiter.result == NotServed("no_quorum")
    led.acknowledge()
    assert led.queue.machine.applied_index == 2, "it may still be committed, and is told nobody"


def test_the_timer_comes_when_a_command_is_to_be_given_up(led: Bench) -> None:
    item, _ = led.command()
    led.turn(item)
    led.server.heartbeat_due = led.replica.queue_commit_due = led.clock.now + 1000
    assert led.replica.next_deadline == pytest.approx(led.clock.now + QUORUM_TIMEOUT_S)


def test_too_many_uncommitted_commands_are_refused(led: Bench) -> None:
    most = led.server.settings.uncommitted_entries
    waiters = []
    for _ in range(most + 3):
        item, waiter = led.command()
        led.turn(item)
        waiters.append(waiter)
    assert [waiter.result for waiter in waiters[most:]] == [NotServed("full")] * 3
    assert all(waiter.result is None for waiter in waiters[:most])


def test_whoever_waits_is_told_that_the_node_stops(led: Bench) -> None:
    command, of_command = led.command()
    take, of_take = led.take()
    of_read = Waiter()
    led.turn(command, take, ReadRequest(of_read))
    led.turn(ShutDown())
    assert [waiter.result for waiter in (of_command, of_take, of_read)] == [NotServed("shutting_down")] * 3


def test_what_arrives_together_with_the_stop_is_told_too(led: Bench) -> None:
    command, of_command = led.command()
    take, of_take = led.take()
    of_read = Waiter()
    led.turn(command, take, ReadRequest(of_read), ShutDown())
    assert [waiter.result for waiter in (of_command, of_take, of_read)] == [NotServed("shutting_down")] * 3


def test_what_arrives_after_the_stop_is_told_at_once(led: Bench) -> None:
    led.turn(ShutDown())
    command, of_command = led.command()
    take, of_take = led.take()
    of_read = Waiter()
    led.turn(command, take, ReadRequest(of_read))
    assert [waiter.result for waiter in (of_command, of_take, of_read)] == [NotServed("shutting_down")] * 3
    assert led.server.log.last_index == 1


def test_a_lone_node_finishes_the_batch_under_way_before_it_stops() -> None:
    bench = Bench(size=1)
    bench.become_leader()
    command, waiter = bench.command()
    bench.turn(command, ShutDown())
    assert isinstance(waiter.result, Applied)


# Reads


def test_a_read_waits_for_a_majority_to_confirm_the_leader(led: Bench) -> None:
    waiter = Waiter(led.effects, "read")
    led.turn(ReadRequest(waiter))
    assert waiter.result is None
    led.acknowledge()
    assert waiter.result == ReadConfirmed(1)


def test_a_read_sees_what_was_committed_when_it_came(led: Bench) -> None:
    item, _ = led.command()
    waiter = Waiter(led.effects, "read")
    led.turn(item)
    [request] = led.network.take(AppendEntries, 2)
    led.effects.clear()
    led.turn(ReadRequest(waiter), led.arrives(accepted(request)))
    assert waiter.result is None, "that reply was to a request from before the read"
    led.acknowledge()
    assert waiter.result == ReadConfirmed(2)
    assert before(led.effects, "apply 2..2", "read")
    assert before(led.effects, "commit 2", "read")
    assert led.queue.committed_index == 2


def test_a_new_leader_reads_only_once_its_own_term_has_a_commit() -> None:
    bench = Bench()
    bench.clock.now = bench.server.next_deadline
    bench.turn(DeadlineReached())
    waiter = Waiter()
    bench.turn(bench.arrives(RequestVoteReply(2, 1, 1, True)), ReadRequest(waiter))
    requests = bench.network.take(AppendEntries, 3)
    empty = [request for request in requests if not request.entries]
    bench.turn(*(bench.arrives(accepted(request)) for request in empty))
    assert waiter.result is None
    bench.turn(*(bench.arrives(accepted(request)) for request in requests))
    bench.acknowledge(3)
    assert waiter.result == ReadConfirmed(1)


def test_a_read_is_refused_by_a_follower_and_by_a_leader_that_is_deposed(led: Bench) -> None:
    waiter, later = Waiter(), Waiter()
    led.turn(ReadRequest(waiter))
    led.turn(led.arrives(newer_leader(led, prev=LogPosition(1, 1))), ReadRequest(later))
    assert [waiter.result, later.result] == [NotServed("not_leader")] * 2


def test_a_read_without_a_majority_is_given_up_and_forgotten(led: Bench) -> None:
    """Otherwise, a leader without a quorum would accumulate reads without limit."""
    waiter = Waiter()
    led.turn(ReadRequest(waiter))
    led.pass_time(QUORUM_TIMEOUT_S + 0.01)
    led.turn(DeadlineReached())
    assert waiter.result == NotServed("no_quorum")
    assert led.server.reads.pending == []


# Lost messages, digests and events


def test_a_lost_append_goes_out_again_with_the_next_heartbeat(led: Bench) -> None:
    item, _ = led.command()
    led.turn(item)
    [lost] = led.network.take(AppendEntries, 3)
    assert led.did(MessageLost(lost, "n1-1", "connection broke")) == []
    led.pass_time(SETTINGS_HEARTBEAT_S)
    led.turn(DeadlineReached())
    [again] = led.network.take(AppendEntries, 3)
    assert again.entries == lost.entries


SETTINGS_HEARTBEAT_S = 0.1


def test_a_heartbeat_says_what_the_leaders_queue_is_like(led: Bench) -> None:
    led.submit()
    led.network.sent.clear()
    led.pass_time(SETTINGS_HEARTBEAT_S)
    led.turn(DeadlineReached())
    message, origin = led.network.sent[0]
    assert message.entries == ()  # type: ignore[union-attr]
    assert (origin.applied, origin.digest) == (2, led.queue.machine.digest)


def test_what_became_of_jobs_is_an_event_of_every_node(led: Bench) -> None:
    take, _ = led.take(wait_s=0)
    led.submit()
    led.turn(take)
    led.acknowledge()
    job = ids.to_text(ids.make_id(2, 0))
    events = [json.loads(line) for line in led.writer.since(0, 4_000)[0]]
    moves = [move for event in events if event["event"] == "apply" for move in event["jobs"]]
    assert moves == [[job, "", "ready"], [job, "ready", "running"]]


def test_each_job_that_was_removed_is_named_after_its_other_moves(led: Bench) -> None:
    removed = [("dead", [1024, 1025, 2048]), ("succeeded", [1026])]
    outcome = Outcome({}, None, [(2048, "ready", "dead")], removed=removed)
    led.replica.recorder.record_applied([Entry(9, 1, "command", "")], [outcome])
    led.writer.flush()
    assert json.loads(led.writer.since(0, 4_000)[0][-1])["jobs"] == [
        ["a200", "ready", "dead"],
        ["a100", "dead", ""],
        ["a101", "dead", ""],
        ["a200", "dead", ""],
        ["a102", "succeeded", ""],
    ]


# Crashes between effects


def play(cut_at: int) -> tuple[Bench, Effects, Waiter, bool]:
    """Run two commands on a leader that crashes before effect number `crash_at`."""
    bench = Bench()
    bench.become_leader()
    bench.effects.clear()
    first, waiter = bench.command("answer 1")
    second, _ = bench.command("answer 2")
    was_cut = False

    def before_effect(effect: str) -> None:
        if len(bench.effects) == cut_at:
            raise Cut

    bench.effects.before = before_effect
    try:
        bench.turn(first, second)
        [request] = bench.network.take(AppendEntries, 2)
        bench.turn(bench.arrives(accepted(request)))
    except Cut:
        was_cut = True
    return bench, bench.effects, waiter, was_cut


def test_a_cut_between_any_two_effects_leaves_nothing_acknowledged_that_is_not_on_disk() -> None:
    cuts = 0
    for cut_at in range(100):
        bench, effects, waiter, was_cut = play(cut_at)
        on_disk = [entry.index for entry in bench.disk.entries]
        if waiter.result is not None:
            assert on_disk == [1, 2, 3]
        if "save None [2, 3]" in effects:
            assert on_disk == [1, 2, 3]
        if not was_cut:
            break
        cuts += 1
    assert cuts == len(effects) >= 6
    assert isinstance(waiter.result, Applied)


def test_a_replica_starts_from_what_the_disk_holds() -> None:
    bench = Bench()
    bench.become_leader()
    bench.submit(args=[1])
    again = Bench(hard_state=bench.disk.hard_state, entries=bench.disk.entries)
    assert (again.server.current_term, again.server.voted_for) == (1, 1)
    again.become_leader()
    assert again.server.current_term == 2
    assert again.queue.machine.counts()["ready"] == 1
    assert again.queue.machine.applied_index == 3


# Time


def test_commands_are_stamped_with_cluster_time_that_never_goes_back(led: Bench) -> None:
    stamps = []
    for step_s in (0.5, 0.0004, 0.0, 3.0):
        led.pass_time(step_s)
        led.submit()
        stamps.append(led.queue.machine.now_ms)
    assert stamps == sorted(stamps)
    assert stamps[-1] - stamps[0] == pytest.approx(3000, abs=2)


def test_commands_are_stamped_with_the_median_of_the_clocks_that_replies_carry(led: Bench) -> None:
    """The leader's clock is a minute behind those of both followers."""
    led.pass_time(SETTINGS_HEARTBEAT_S)
    led.turn(DeadlineReached())
    for request in led.network.take(AppendEntries):
        reply = led.arrives(accepted(request))
        led.turn(reply._replace(metadata=reply.metadata._replace(wall_ms=led.clock.wall_ms() + 60_000)))
    led.submit()
    assert led.queue.machine.now_ms == led.clock.wall_ms() + 60_000


def test_a_new_leader_goes_on_from_the_last_stamp_in_its_log() -> None:
    """The leader's own clock is an hour behind, and it has received only one vote."""
    ahead_ms = Bench().clock.wall_ms() + 3_600_000
    bench = Bench(hard_state=HardState(1, None), entries=[opening(1, 1, ahead_ms)])
    bench.become_leader()
    assert commands.parse_timestamp_ms(bench.disk.entries[1].command) >= ahead_ms


def test_a_large_backlog_is_applied_in_steps() -> None:
    """A node that is far behind can then process new inputs between batches."""
    entries = [opening(1, 1), *(submission(index, 1) for index in range(2, 2502))]
    bench = Bench(hard_state=HardState(1, None), entries=entries)
    heartbeat = AppendEntries(2, 1, 1, LogPosition(1, 2501), (), 2501, 1)
    assert bench.turn(bench.arrives(heartbeat)) is True
    assert bench.queue.machine.applied_index == 1000
    assert bench.turn() is True
    assert bench.turn() is False
    assert bench.queue.machine.applied_index == 2501


def slow(bench: Bench, command_s: float) -> None:
    """Make each entry take `command_s` seconds to apply."""
    apply = bench.queue.apply

    def apply_slowly(entries: Sequence[Entry]) -> list[Outcome]:
        bench.pass_time(command_s * len(entries))
        return apply(entries)

    bench.queue.apply = apply_slowly  # type: ignore[method-assign]


def test_a_turn_that_gets_long_leaves_entries_and_the_reads_after_them_for_the_next(led: Bench) -> None:
    """A node that spent seconds applying would appear dead, and would mistake old leader messages for recent ones."""
    submitted = [led.command(str(number)) for number in range(10)]
    read = Waiter()
    led.turn(*(item for item, _ in submitted), ReadRequest(read))
    slow(led, APPLY_TIME_LIMIT_S / 3)
    answered = []
    has_more = led.turn(*(led.arrives(accepted(request)) for request in led.network.take(AppendEntries, 2)))
    while has_more:
        answered.append(sum(waiter.result is not None for _, waiter in submitted))
        assert read.result is None
        has_more = led.turn()
    assert answered == [ENTRIES_PER_CLOCK_CHECK, 2 * ENTRIES_PER_CLOCK_CHECK]
    assert isinstance(submitted[-1][1].result, Applied)
    assert read.result == ReadConfirmed(led.queue.machine.applied_index)


def test_a_turn_that_is_short_applies_all(led: Bench) -> None:
    submitted = [led.command(str(number)) for number in range(10)]
    led.turn(*(item for item, _ in submitted))
    slow(led, APPLY_TIME_LIMIT_S / 100)
    led.acknowledge(2)
    assert all(isinstance(waiter.result, Applied) for _, waiter in submitted)
