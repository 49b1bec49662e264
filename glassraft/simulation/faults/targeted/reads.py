"""Fault scripts that send reads to a deposed or newly elected leader, whose commit index may be stale (§8)."""

from functools import partial
from typing import TYPE_CHECKING, Final

from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Message
from glassraft.replica.loop_inputs import ReadConfirmed, ReadRequest, RequestResult
from glassraft.simulation.faults.targeted.base import FaultScript, FaultScriptRunner, has_committed_in_term

if TYPE_CHECKING:
    from glassraft.simulation.random_world import RandomWorld
    from glassraft.simulation.world.node import Node

REPEATED_READ_COUNT: Final = 12


class _StaleReadCheckCallback:
    """The response handle of a read that has no client and is sent only to detect stale results."""

    def __init__(self, world: "RandomWorld", node: "Node") -> None:
        self._world = world
        self._node = node
        self._committed_before = world.checks.commit_index

    def deliver_result(self, result: RequestResult) -> None:
        """Check that a confirmed read is not stale. The node calls this from within its Raft loop."""
        if isinstance(result, ReadConfirmed):
            self._world.on_read_served(self._node, self._committed_before)


def send_read(world: "RandomWorld", leader: "Node") -> None:
    if leader.replica is not None:
        leader.deliver_input(ReadRequest(_StaleReadCheckCallback(world, leader)))


def send_repeated_reads(world: "RandomWorld", leader: "Node") -> None:
    """Schedule reads to a leader at regular intervals, for as long as its read lease could last."""
    for number in range(REPEATED_READ_COUNT):
        world.call_later(
            number * world.settings.raft.election_shortest_s / REPEATED_READ_COUNT, partial(send_read, world, leader)
        )


def deliver_stale_heartbeat_replies(fault: FaultScriptRunner) -> FaultScript:
    """Send a read to a deposed leader, then deliver replies to its earlier heartbeats (diss. §6.4)."""
    leader, checks = fault.leader, fault.world.checks

    def is_acknowledgement(message: Message) -> bool:
        return isinstance(message, AppendEntriesReply) and message.success and message.receiver == leader.id

    replies = fault.withhold_messages(is_acknowledgement)
    yield lambda: len({message.sender for message in replies.messages}) >= fault.majority_size - 1
    fault.partition_network(fault.others)
    successor = yield from fault.wait_for_leader(fault.others, leader.server.current_term)
    yield lambda: has_committed_in_term(successor) and checks.commit_index > leader.machine.applied_index
    send_read(fault.world, leader)
    replies.release_messages()
    yield fault.min_election_timeout_s


def inject_read_before_no_op_commits(fault: FaultScriptRunner) -> FaultScript:
    """Send a read to a new leader before it has learned what its predecessor committed (§8)."""
    leader, others = fault.leader, fault.others

    def is_append_from_successor(message: Message) -> bool:
        return isinstance(message, AppendEntries) and bool(message.entries) and message.sender != leader.id

    yield lambda: leader.server.commit_index > max(node.server.commit_index for node in others)
    fault.partition_network(others)
    fault.withhold_messages(is_append_from_successor)
    successor = yield from fault.wait_for_leader(others, leader.server.current_term)
    send_read(fault.world, successor)
    yield fault.min_election_timeout_s
