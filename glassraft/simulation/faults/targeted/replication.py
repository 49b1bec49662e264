"""Fault scripts that deliver entries and acknowledgements at the worst time (§5.3, §5.4.2)."""

from typing import Final

from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Message
from glassraft.simulation.faults.targeted.base import FaultScript, TargetedFault
from glassraft.simulation.world.node import Node

ENOUGH: Final = 5
"""Minimum number of voters for which a leader and one follower are not a majority."""


def _last_index(*nodes: Node) -> int:
    return max(node.server.log.last_index for node in nodes)


def _ends_alike(one: Node, other: Node) -> bool:
    return one.server.log.last == other.server.log.last


def figure_8(fault: TargetedFault) -> FaultScript:
    """Replicate an old-term entry to a majority, then elect a leader that lacks it (§5.4.2, Figure 8)."""
    leader, others = fault.leader, fault.others
    if fault.voters < ENOUGH:
        return
    follower, *rest = others
    # (a) The entry reaches only a minority.
    fault.world.all_believe_in(leader)
    fault.only([leader, follower])
    yield lambda: _last_index(leader) > _last_index(*rest) and _ends_alike(leader, follower)
    index, term = _last_index(*rest) + 1, leader.server.current_term
    # (b) A rival is elected without it and appends its own entry at that index, but cannot replicate it.
    fault.only(rest)
    rival = yield from fault.next_leader(rest, term)
    # (c) The first entry reaches a majority. It is from an older term, so it is not committed.
    rival_term = rival.server.current_term
    helpers = [node for node in rest if node is not rival][: fault.majority - 2]
    fault.only([leader, follower, *helpers])
    yield lambda: _is_on(fault, rival_term, index, helpers)
    # (d) The rival is elected again.
    fault.only(rest)
    yield lambda: rival.server.role == "leader" and rival.server.current_term > rival_term


def _is_on(fault: TargetedFault, term: int, index: int, helpers: list[Node]) -> bool:
    """Return True if a leader of a term after `term` knows that all `followers` have reached `index`."""
    successor = fault.successor([fault.leader, *fault.others], term)
    if successor is None:
        return False
    progress = successor.server.progress
    return all(node.id in progress and progress[node.id].match_index >= index for node in helpers)


def late_acknowledgements(fault: TargetedFault) -> FaultScript:
    """Deliver a follower's old acknowledgements after the leader is re-elected with different entries."""
    leader, others, world = fault.leader, fault.others, fault.world
    if fault.voters < ENOUGH:
        return
    follower, *rest = others

    def acknowledges(message: Message) -> bool:
        is_reply = isinstance(message, AppendEntriesReply)
        return is_reply and (message.sender, message.receiver) == (follower.id, leader.id)

    world.all_believe_in(leader)
    fault.only([leader, follower])
    acknowledgements = fault.hold(acknowledges)
    yield lambda: _last_index(leader) > _last_index(*rest) and _ends_alike(leader, follower)
    index, term = _last_index(*rest) + 1, leader.server.current_term
    fault.only(rest)
    rival = yield from fault.next_leader(rest, term)
    fault.only([leader, *rest])
    yield lambda: leader.server.leader_id == rival.id and _ends_alike(leader, rival)
    world.operator.transfer(leader.id)
    yield from fault.next_leader([leader], rival.server.current_term)
    fault.only([leader, follower, *rest])
    yield lambda: follower.server.current_term == leader.server.current_term and _last_index(leader) >= index
    acknowledgements.release()
    yield fault.shortest_s


def late_append(fault: TargetedFault) -> FaultScript:
    """Deliver an old AppendEntries request after the follower has committed later entries (§5.3)."""
    leader, follower = fault.leader, fault.others[0]

    def appends(message: Message) -> bool:
        is_request = isinstance(message, AppendEntries) and bool(message.entries)
        return is_request and (message.sender, message.receiver) == (leader.id, follower.id)

    appended = fault.hold(appends)
    yield lambda: bool(appended.messages)
    appended.close()
    first = appended.messages[0]
    assert isinstance(first, AppendEntries)
    yield lambda: follower.server.commit_index > first.entries[-1].index
    appended.release()
    yield fault.shortest_s
