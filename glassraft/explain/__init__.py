"""Why something does not happen, and what may still come: worked out from folded events alone.

So it is the same for live, recorded and simulated runs:

    moment = Moment.of(fold, running={1, 2, 3})

    why_not_committed(moment, index, term, node=None)   why an entry is not committed, or why the node does not know it
    why_not_leading(moment, node)                       why a node does not lead
    why_standing(moment, node, rule)                    why a node has just begun an election
    why_refused(moment, message)                        why a vote or entries were refused, by the message's id
    why_voted(moment, voter, candidate, rule, ...)      why a node has just given its vote, or refused it
    why_no_vote(moment, message)                        why a candidate got no vote for this request
    why_read_waits(moment, node)                        why a read gets no answer there
    why_not_reached(moment, node, other)                why the one cannot reach the other

    can_vanish(moment, index, term)                     whether an entry can still get lost, and by whom: a Fate
    how_to_lose(moment, index, term)                    the loss, as lines of a scenario that play it
    how_to_keep(moment, index, term)                    what would have it committed, likewise
    who_could_win(moment)                               each node's Chance in an election

    known_by(moment, node)                              what it last heard of each other node
    majorities(moment, index, term)                     who has the entry, who elected the leader, and who did both

Each `why` gives an `Answer`: a question, its conditions in order and a conclusion. moment.py comes first.
"""

from glassraft.explain.cluster_state import ClusterState
from glassraft.explain.commit import why_not_committed
from glassraft.explain.counterexample import how_to_keep, how_to_lose
from glassraft.explain.elections import Chance, who_could_win, why_not_leading, why_standing
from glassraft.explain.entry_loss import Fate, can_vanish
from glassraft.explain.links import why_not_reached
from glassraft.explain.node_knowledge import Known, Majorities, known_by, majorities
from glassraft.explain.node_names import Answer, Condition
from glassraft.explain.reads import why_read_waits
from glassraft.explain.votes import why_no_vote, why_refused, why_voted

__all__ = [
    "Answer",
    "Chance",
    "ClusterState",
    "Condition",
    "Fate",
    "Known",
    "Majorities",
    "can_vanish",
    "how_to_keep",
    "how_to_lose",
    "known_by",
    "majorities",
    "who_could_win",
    "why_no_vote",
    "why_not_committed",
    "why_not_leading",
    "why_not_reached",
    "why_read_waits",
    "why_refused",
    "why_standing",
    "why_voted",
]
