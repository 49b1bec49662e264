"""Fault scripts for elections: delayed votes, duplicated votes and a long but outdated log (§5.2, §5.4.1)."""

from glassraft.raft.messages import Message, RequestVoteReply
from glassraft.simulation.faults.targeted.base import FaultScript, TargetedFault, has_begun


def _is_vote(message: Message) -> bool:
    return isinstance(message, RequestVoteReply) and message.vote_granted and not message.pre_vote


def late_votes(fault: TargetedFault) -> FaultScript:
    """Deliver votes from an earlier term to a candidate that is isolated and has started a new election."""
    fault.only(fault.others)
    votes = fault.hold(_is_vote)
    yield lambda: len(votes.messages) >= fault.majority - 1
    fault.only()
    term, candidate = votes.messages[0].term, fault.world.nodes[votes.messages[0].receiver]
    yield lambda: candidate.server.role == "candidate" and candidate.server.current_term > term
    votes.release()
    yield fault.shortest_s


def doubled_votes(fault: TargetedFault) -> FaultScript:
    """Let only a minority of the voters communicate, and deliver each of their votes twice."""
    few = fault.others[: fault.voters // 2]
    if len(few) < 2:
        return
    fault.only(few)
    votes = fault.hold(_is_vote)
    yield lambda: len(votes.messages) >= len(few) - 1
    votes.release(times=2)
    yield fault.shortest_s


def longer_log(fault: TargetedFault) -> FaultScript:
    """Give an isolated leader a longer but older log than its successor, then let it campaign (§5.4.1)."""
    leader, others = fault.leader, fault.others
    fault.world.all_believe_in(leader)
    fault.only(others)
    successor = yield from fault.next_leader(others, leader.server.current_term)
    yield lambda: has_begun(successor)
    fault.only()
    fault.world.all_believe_in(leader)
    rest = [node for node in others if node is not successor]
    yield lambda: leader.server.log.last_index > max(node.server.log.last_index for node in rest)
    fault.only([leader, *rest])
    yield from fault.next_leader([leader, *rest], successor.server.current_term)
    yield fault.shortest_s
