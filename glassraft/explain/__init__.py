"""Explanations of a cluster's behaviour: why something has not happened, and what can still happen.

They are derived only from replayed events, so they work for live, recorded and simulated runs. Each function
accepts a `ClusterState`, such as `ClusterState.of(fold, running={1, 2, 3})`. The `why_` functions return an
`Answer`: a question, its conditions in order and a conclusion. Read the modules in this order:

    cluster_state.py    the state that all questions are asked about
    node_names.py       formatting of node IDs
    commit.py           why an entry is not committed
    votes.py            why a node granted or denied a vote, or rejected entries
    elections.py        why a node is not the leader, and which nodes could win an election
    reads.py            why a read is waiting
    links.py            why one node cannot reach another
    node_knowledge.py   what a node knows about its peers, and how majorities overlap
    reachability.py     a search of the states that the messages in flight can lead to
    entry_loss.py       whether an entry can still be lost
    counterexample.py   scenarios that lose or commit an entry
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
