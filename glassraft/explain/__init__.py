"""Explanations of a cluster's behaviour: why something has not happened, and what can still happen.

They are derived only from replayed events, so they work for running, recorded and simulated clusters. Each function
accepts a `ClusterState`, such as `ClusterState.of(fold, running={1, 2, 3})`. The `why_` functions return an
`Answer`: a question, its conditions in order and a conclusion. Read the modules in this order:

    cluster_state.py    the state that all questions are asked about
    node_id_formatting.py       formatting of node IDs
    observations.py     the answers about a student's Raft, which give no reasons
    commit.py           why an entry is not committed
    votes.py            why a node granted or denied a vote, or rejected entries
    elections.py        why a node is not the leader, and which nodes could win an election
    reads.py            why a read is waiting
    node_view_of_peers.py   what a node knows about its peers, why it cannot reach one, and how majorities overlap
    reachable_state_search.py     a search of the states that the messages in flight can lead to
    entry_loss.py       whether an entry can still be lost
    entry_loss_scenarios.py   scenarios that lose or commit an entry
"""

__lazy_modules__ = [
    "glassraft.explain.elections",
    "glassraft.explain.entry_loss",
    "glassraft.explain.entry_loss_scenarios",
    "glassraft.explain.node_view_of_peers",
    "glassraft.explain.reads",
    "glassraft.explain.votes",
]

from glassraft.explain.cluster_state import ClusterState
from glassraft.explain.commit import why_not_committed
from glassraft.explain.elections import ElectionChance, compute_election_chances, why_campaigning, why_not_leader
from glassraft.explain.entry_loss import EntryLossRisk, assess_entry_loss
from glassraft.explain.entry_loss_scenarios import build_commit_scenario, build_loss_scenario
from glassraft.explain.node_id_formatting import Answer, Condition
from glassraft.explain.node_view_of_peers import (
    MajorityOverlap,
    PeerKnowledge,
    find_majority_overlap,
    get_peer_knowledge,
    why_unreachable,
)
from glassraft.explain.reads import why_read_waits
from glassraft.explain.votes import why_no_vote, why_rejected, why_voted

__all__ = [
    "Answer",
    "ClusterState",
    "Condition",
    "ElectionChance",
    "EntryLossRisk",
    "MajorityOverlap",
    "PeerKnowledge",
    "assess_entry_loss",
    "build_commit_scenario",
    "build_loss_scenario",
    "compute_election_chances",
    "find_majority_overlap",
    "get_peer_knowledge",
    "why_campaigning",
    "why_no_vote",
    "why_not_committed",
    "why_not_leader",
    "why_read_waits",
    "why_rejected",
    "why_unreachable",
    "why_voted",
]
