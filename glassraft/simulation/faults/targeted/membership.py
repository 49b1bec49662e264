"""Fault scripts that try to give two leaders disjoint majorities through membership changes (diss. §4.1)."""

from glassraft.simulation.faults.targeted.base import FaultScript, TargetedFault, has_begun


def _disturbs_nobody(fault: TargetedFault) -> bool:
    """Return True if pre-vote or check-quorum stops a removed server from disrupting others (diss. §4.2.3)."""
    raft = fault.world.settings.raft
    return raft.pre_vote or raft.check_quorum


def several_removed_at_once(fault: TargetedFault) -> FaultScript:
    """Ask a leader in a minority partition to remove enough servers to turn that minority into a majority."""
    leader, others = fault.leader, fault.others
    if not _disturbs_nobody(fault):
        return
    yield lambda: has_begun(leader)
    few = fault.voters - fault.majority
    ours, theirs = [leader, *others[: few - 1]], others[few - 1 :]
    fault.only(ours, theirs)
    for node in theirs[: fault.voters - (2 * few - 1)]:
        fault.world.operator.change("remove", node.id)
    yield from fault.next_leader(theirs, leader.server.current_term)
    yield fault.shortest_s


def lost_change(fault: TargetedFault) -> FaultScript:
    """Let a new leader overwrite a membership change that only the old leader has stored (diss. §4.1)."""
    leader, others = fault.leader, fault.others
    if not _disturbs_nobody(fault):
        return
    yield lambda: has_begun(leader)
    fault.only(others)
    fault.world.operator.change("remove", others[0].id)
    successor = yield from fault.next_leader(others, leader.server.current_term)
    fault.only([leader, *others])
    yield lambda: leader.server.log.matches(successor.server.log.last)


def change_before_the_first_commit(fault: TargetedFault) -> FaultScript:
    """Reproduce the 2015 Raft membership bug in a cluster of four.

    The first leader removes a follower, and its successor removes the first leader. Each then has a majority of
    two, and the two majorities are disjoint.
    """
    leader, others, operator = fault.leader, fault.others, fault.world.operator
    if not _disturbs_nobody(fault) or fault.voters != 4:
        return
    yield lambda: has_begun(leader)
    removed = others[0]
    fault.only(others)
    operator.change("remove", removed.id)
    successor = yield from fault.next_leader(others, leader.server.current_term)
    helper = removed if successor is not removed else others[1]
    free = next(node for node in others if node not in (successor, helper))
    fault.only([successor, helper])
    operator.change("remove", leader.id)
    yield fault.shortest_s
    fault.only([leader, free])
    yield from fault.next_leader([leader], successor.server.current_term)
