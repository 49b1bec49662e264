"""Coups against elections: votes that come late or twice, and a log that is long but old (§5.2, §5.4.1)."""

from glassraft.raft.messages import Message, RequestVoteReply
from glassraft.simulation.faults.targeted.base import FaultScript, TargetedFault, has_begun


def _is_vote(message: Message) -> bool:
    return isinstance(message, RequestVoteReply) and message.vote_granted and not message.pre_vote


def late_votes(fault: TargetedFault) -> FaultScript:
    """A candidate is given the votes of its last term when it stands, unheard, in the next one."""
    fault.only(fault.others)
    votes = fault.hold(_is_vote)
    yield lambda: len(votes.messages) >= fault.majority - 1
    fault.only()
    term, candidate = votes.messages[0].term, fault.world.nodes[votes.messages[0].receiver]
    yield lambda: candidate.server.role == "candidate" and candidate.server.current_term > term
    votes.release()
    yield fault.shortest_s


def doubled_votes(fault: TargetedFault) -> FaultScript:
    """Fewer than a majority hear each other, but each vote arrives twice."""
    few = fault.others[: fault.voters // 2]
    if len(few) < 2:
        return
    fault.only(few)
    votes = fault.hold(_is_vote)
    yield lambda: len(votes.messages) >= len(few) - 1
    votes.release(times=2)
    yield fault.shortest_s


def longer_log(fault: TargetedFault) -> FaultScript:
    """A leader that nobody hears has more and more entries; those of its successor are fewer, but newer (§5.4.1)."""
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
