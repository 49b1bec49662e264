"""Deferred replication: a majority is enough to commit, so other followers get their entries in batches (§5.3)."""

from dataclasses import replace

import pytest

from glassraft.raft.extensions.flow_control import MAX_DEFERRED_BYTES, REPLY_WAIT_FRACTION
from glassraft.raft.inputs import PauseReplication, Propose, TimerTick
from glassraft.raft.messages import AppendEntries
from glassraft.simulation.scenario.commands.cluster import BASIC_RAFT_SETTINGS
from tests.raft.single_server import Done, Single, leader, ok

REST_EVERY_S = 0.01


def gathering(size: int = 3) -> Single:
    """Return a leader that defers followers, and that has just replicated its first entry to all of them."""
    return leader(size, settings=replace(BASIC_RAFT_SETTINGS, rest_every_s=REST_EVERY_S))


def sent(done: Done) -> dict[int, list[int]]:
    """Return the indexes of the entries that were sent to each follower."""
    return {
        message.receiver: [entry.index for entry in message.entries]
        for message in done.messages
        if isinstance(message, AppendEntries)
    }


@pytest.mark.parametrize(("size", "needed"), [(2, [2]), (3, [2]), (4, [2, 3]), (5, [2, 3]), (7, [2, 3, 4])])
def test_a_command_goes_to_as_many_as_commit_it(size: int, needed: list[int]) -> None:
    single = gathering(size)
    assert sent(single.step(Propose("a", "a"))) == {follower: [2] for follower in needed}
    for follower in needed:
        single.step(ok(follower, 1, 2, single.server.round))
    assert single.server.commit_index == 2


def test_the_others_get_what_has_gathered_with_one_message() -> None:
    single = gathering()
    began = single.now
    for index, command in enumerate("abc", start=2):
        assert sent(single.step(Propose(command, command))) == {2: [index]}
        single.step(ok(2, 1, index, single.server.round))
    assert sent(single.wait(REST_EVERY_S / 2)) == {}
    assert sent(single.time_out()) == {3: [2, 3, 4]}
    assert single.now == pytest.approx(REST_EVERY_S + began)


def test_much_does_not_wait_until_the_rest_is_over() -> None:
    single = gathering()
    half = "x" * (MAX_DEFERRED_BYTES // 2)
    for index in (2, 3):
        assert sent(single.step(Propose(half, half))) == {2: [index]}
        single.step(ok(2, 1, index, single.server.round))
    assert sent(single.step(Propose("a", "a"))) == {2: [4], 3: [2, 3, 4]}


def test_after_a_pause_a_command_goes_to_all_at_once() -> None:
    single = gathering()
    single.wait(REST_EVERY_S)
    assert sent(single.step(Propose("a", "a"))) == {2: [2], 3: [2]}


def test_whoever_answers_takes_the_place_of_a_silent_one() -> None:
    single = gathering()
    single.step(Propose("a", "a"))
    asked_at = single.now
    assert sent(single.time_out()) == {3: [2]}
    assert single.now - asked_at == pytest.approx(REST_EVERY_S * REPLY_WAIT_FRACTION)
    single.step(ok(3, 1, 2, single.server.round))
    assert single.server.commit_index == 2
    assert sent(single.step(Propose("b", "b"))) == {3: [3]}


def test_one_that_is_behind_catches_up_without_a_rest() -> None:
    settings = replace(BASIC_RAFT_SETTINGS, rest_every_s=REST_EVERY_S, batch_entries=1)
    single = leader(settings=settings)
    done = single.step(*(Propose(command, command) for command in "abc"))
    for index in (2, 3):
        done = single.step(ok(3, 1, index, done.the(AppendEntries, 3).round))
        assert sent(done) == {3: [index + 1]}


def test_while_one_is_busy_another_gets_what_comes() -> None:
    single = gathering()
    assert sent(single.step(Propose("a", "a"))) == {2: [2]}
    assert sent(single.step(Propose("b", "b"))) == {3: [2, 3]}


def test_the_one_that_answers_sooner_is_asked_first() -> None:
    single = gathering()
    slow = single.step(Propose("a", "a")).the(AppendEntries, 2)
    single.now += REST_EVERY_S / 2
    single.step(ok(2, 1, 2, slow.round))
    quick = single.time_out().the(AppendEntries, 3)
    single.step(ok(3, 1, 2, quick.round))
    assert list(sent(single.step(Propose("b", "b")))) == [3, 2]  # n2's deferral has also expired


def test_nobody_waits_for_one_that_is_sent_nothing() -> None:
    single = gathering()
    single.step(PauseReplication(frozenset({2})))
    assert sent(single.step(Propose("a", "a"))) == {3: [2]}


def test_a_heartbeat_takes_along_what_has_gathered() -> None:
    single = gathering()
    single.step(Propose("a", "a"))
    single.step(ok(2, 1, 2, single.server.round))
    single.server.heartbeat_due = single.now
    assert sent(single.step(TimerTick())) == {2: [], 3: [2]}
