"""Deferred replication: a majority is enough to commit, so other followers get their entries in batches (§5.3)."""

from dataclasses import replace

import pytest

from glassraft.raft.extensions.flow_control import FOLLOWER_REPLY_TIMEOUT_FRACTION, MAX_DEFERRED_BYTES_PER_FOLLOWER
from glassraft.raft.inputs import PauseReplication, Propose, TimerTick
from glassraft.raft.messages import AppendEntries
from glassraft.simulation.scenario.commands.create_cluster import BASIC_RAFT_SETTINGS
from tests.raft.single_server import ServerHarness, ServerOutput, append_ok, make_leader

DEFER_INTERVAL_S = 0.01


def deferring_leader(size: int = 3) -> ServerHarness:
    """Return a leader that defers followers, and that has just replicated its first entry to all of them."""
    return make_leader(size, settings=replace(BASIC_RAFT_SETTINGS, rest_every_s=DEFER_INTERVAL_S))


def sent_indexes(output: ServerOutput) -> dict[int, list[int]]:
    """Return the indexes of the entries that were sent to each follower."""
    return {
        message.receiver: [entry.index for entry in message.entries]
        for message in output.messages
        if isinstance(message, AppendEntries)
    }


@pytest.mark.parametrize(("size", "needed"), [(2, [2]), (3, [2]), (4, [2, 3]), (5, [2, 3]), (7, [2, 3, 4])])
def test_entry_is_sent_only_to_followers_needed_for_majority(size: int, needed: list[int]) -> None:
    node = deferring_leader(size)
    assert sent_indexes(node.step(Propose("a", "a"))) == {follower: [2] for follower in needed}
    for follower in needed:
        node.step(append_ok(follower, 1, 2, node.server.round))
    assert node.server.commit_index == 2


def test_deferred_follower_gets_accumulated_entries_in_one_message() -> None:
    node = deferring_leader()
    start = node.now
    for index, command in enumerate("abc", start=2):
        assert sent_indexes(node.step(Propose(command, command))) == {2: [index]}
        node.step(append_ok(2, 1, index, node.server.round))
    assert sent_indexes(node.wait(DEFER_INTERVAL_S / 2)) == {}
    assert sent_indexes(node.time_out()) == {3: [2, 3, 4]}
    assert node.now == pytest.approx(DEFER_INTERVAL_S + start)


def test_deferral_ends_early_at_byte_limit() -> None:
    node = deferring_leader()
    half = "x" * (MAX_DEFERRED_BYTES_PER_FOLLOWER // 2)
    for index in (2, 3):
        assert sent_indexes(node.step(Propose(half, half))) == {2: [index]}
        node.step(append_ok(2, 1, index, node.server.round))
    assert sent_indexes(node.step(Propose("a", "a"))) == {2: [4], 3: [2, 3, 4]}


def test_entry_is_sent_to_all_followers_after_idle_period() -> None:
    node = deferring_leader()
    node.wait(DEFER_INTERVAL_S)
    assert sent_indexes(node.step(Propose("a", "a"))) == {2: [2], 3: [2]}


def test_deferred_follower_replaces_unresponsive_one() -> None:
    node = deferring_leader()
    node.step(Propose("a", "a"))
    sent_at = node.now
    assert sent_indexes(node.time_out()) == {3: [2]}
    assert node.now - sent_at == pytest.approx(DEFER_INTERVAL_S * FOLLOWER_REPLY_TIMEOUT_FRACTION)
    node.step(append_ok(3, 1, 2, node.server.round))
    assert node.server.commit_index == 2
    assert sent_indexes(node.step(Propose("b", "b"))) == {3: [3]}


def test_lagging_follower_is_not_deferred() -> None:
    settings = replace(BASIC_RAFT_SETTINGS, rest_every_s=DEFER_INTERVAL_S, batch_entries=1)
    node = make_leader(settings=settings)
    output = node.step(*(Propose(command, command) for command in "abc"))
    for index in (2, 3):
        output = node.step(append_ok(3, 1, index, output.only(AppendEntries, 3).round))
        assert sent_indexes(output) == {3: [index + 1]}


def test_entries_go_to_deferred_follower_while_other_has_append_in_flight() -> None:
    node = deferring_leader()
    assert sent_indexes(node.step(Propose("a", "a"))) == {2: [2]}
    assert sent_indexes(node.step(Propose("b", "b"))) == {3: [2, 3]}


def test_faster_follower_is_sent_entries_first() -> None:
    node = deferring_leader()
    slow = node.step(Propose("a", "a")).only(AppendEntries, 2)
    node.now += DEFER_INTERVAL_S / 2
    node.step(append_ok(2, 1, 2, slow.round))
    quick = node.time_out().only(AppendEntries, 3)
    node.step(append_ok(3, 1, 2, quick.round))
    assert list(sent_indexes(node.step(Propose("b", "b")))) == [3, 2]  # n2's deferral has also expired


def test_paused_follower_is_not_chosen_for_majority() -> None:
    node = deferring_leader()
    node.step(PauseReplication(frozenset({2})))
    assert sent_indexes(node.step(Propose("a", "a"))) == {3: [2]}


def test_heartbeat_carries_deferred_entries() -> None:
    node = deferring_leader()
    node.step(Propose("a", "a"))
    node.step(append_ok(2, 1, 2, node.server.round))
    node.server.heartbeat_due = node.now
    assert sent_indexes(node.step(TimerTick())) == {2: [], 3: [2]}
