"""Fault scripts that send reads to a deposed or newly elected leader, whose commit index may be stale (§8)."""

from functools import partial
from typing import TYPE_CHECKING, Final

from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Message
from glassraft.replica.inputs import Confirmed, ReadArrived, Result
from glassraft.simulation.faults.targeted.base import FaultScript, TargetedFault, has_begun

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

READS: Final = 12


class _Read:
    """The completion of a probe read, which has no client and only triggers the check for stale reads."""

    def __init__(self, world: "World", node: "Node") -> None:
        self._world = world
        self._node = node
        self._committed_before = world.checks.commit_index

    def resolve(self, result: Result) -> None:
        """Check a confirmed read for staleness. This is called during the node's Ready loop iteration."""
        if isinstance(result, Confirmed):
            self._world.read_answered(self._node, self._committed_before)


def read(world: "World", leader: "Node") -> None:
    if leader.replica is not None:
        leader.arrive(ReadArrived(_Read(world, leader)))


def read_on(world: "World", leader: "Node") -> None:
    """Schedule reads to a leader at regular intervals, for as long as its read lease could last."""
    for number in range(READS):
        world.after(number * world.settings.raft.election_shortest_s / READS, partial(read, world, leader))


def earlier_rounds_answered(fault: TargetedFault) -> FaultScript:
    """Send a read to a deposed leader, then deliver replies to its earlier heartbeats (diss. §6.4)."""
    leader, checks = fault.leader, fault.world.checks

    def confirms(message: Message) -> bool:
        return isinstance(message, AppendEntriesReply) and message.success and message.receiver == leader.id

    answers = fault.hold(confirms)
    yield lambda: len({message.sender for message in answers.messages}) >= fault.majority - 1
    fault.only(fault.others)
    successor = yield from fault.next_leader(fault.others, leader.server.current_term)
    yield lambda: has_begun(successor) and checks.commit_index > leader.machine.applied_index
    read(fault.world, leader)
    answers.release()
    yield fault.shortest_s


def read_before_the_first_commit(fault: TargetedFault) -> FaultScript:
    """Send a read to a new leader before it has learned what its predecessor committed (§8)."""
    leader, others = fault.leader, fault.others

    def grows(message: Message) -> bool:
        return isinstance(message, AppendEntries) and bool(message.entries) and message.sender != leader.id

    yield lambda: leader.server.commit_index > max(node.server.commit_index for node in others)
    fault.only(others)
    fault.hold(grows)
    successor = yield from fault.next_leader(others, leader.server.current_term)
    read(fault.world, successor)
    yield fault.shortest_s
