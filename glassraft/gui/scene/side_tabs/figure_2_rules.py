"""The rules of Figure 2 of the Raft paper, in our own sentences and with the paper's variable names."""

from collections.abc import Sequence
from typing import Final, NamedTuple


class RaftRule(NamedTuple):
    """One rule: the heading under which it is listed, its wording, and its name in `model/rule_usage.py`."""

    role: str
    description: str
    name: str
    function_name: str = ""
    """The name of the function that implements the rule, if it differs from `name`."""


FIGURE_2_RULES: Final[Sequence[RaftRule]] = (
    RaftRule(
        "Persistent state",
        "Save currentTerm, votedFor and log[] to disk before replying to an RPC.",
        "persists_before_reply",
        "on_persisted",
    ),
    RaftRule(
        "All nodes",
        "While commitIndex > lastApplied, increment lastApplied and apply log[lastApplied] to the state machine.",
        "applied_in_order",
        "may_apply_up_to",
    ),
    RaftRule(
        "All nodes",
        "If a request or reply carries a term above currentTerm, set currentTerm to it, clear votedFor and"
        " become a follower.",
        "term_is_newer",
    ),
    RaftRule(
        "On receiving RequestVote",
        "Deny the vote if the request's term is below currentTerm.",
        "vote_term_is_stale",
        "on_request_vote",
    ),
    RaftRule(
        "On receiving RequestVote",
        "Grant the vote only if votedFor is empty or equals candidateId: one vote per term.",
        "may_grant_vote",
    ),
    RaftRule(
        "On receiving RequestVote",
        "Grant it only if the candidate's log is at least as up to date as this node's: compare lastLogTerm,"
        " then lastLogIndex.",
        "candidate_log_is_up_to_date",
    ),
    RaftRule(
        "On receiving AppendEntries",
        "Reject the request if its term is below currentTerm.",
        "append_term_is_stale",
        "on_append_entries",
    ),
    RaftRule(
        "On receiving AppendEntries",
        "Reject it unless the log has an entry at prevLogIndex with the term prevLogTerm: the consistency check.",
        "log_holds_previous_entry",
    ),
    RaftRule(
        "On receiving AppendEntries",
        "If an entry has the index of a new entry but another term, delete it and all entries after it.",
        "entry_conflicts",
    ),
    RaftRule(
        "On receiving AppendEntries",
        "Append those of the request's entries[] that the log does not have yet.",
        "appends_new_entries",
        "_merge_entries",
    ),
    RaftRule(
        "On receiving AppendEntries",
        "If leaderCommit > commitIndex, raise commitIndex to leaderCommit, but not beyond the request's last entry.",
        "follower_commit_index",
    ),
    RaftRule(
        "Followers",
        "Reply to candidates with term and voteGranted, and to leaders with term and success.",
        "replies_to_requests",
        "on_request_vote",
    ),
    RaftRule(
        "Followers",
        "Reset the election timer on AppendEntries from the current leader, and remember its leaderId.",
        "leader_resets_timer",
        "follow_leader",
    ),
    RaftRule(
        "Followers",
        "Reset the election timer when granting a vote, but not when denying one.",
        "vote_resets_timer",
        "on_request_vote",
    ),
    RaftRule(
        "Followers", "When the election timeout expires, become a candidate.", "election_timeout_elapsed", "on_tick"
    ),
    RaftRule(
        "Candidates",
        "Start an election: increment currentTerm, set votedFor to this node, reset the election timer and"
        " send RequestVote to all other nodes.",
        "starts_election",
        "become_candidate",
    ),
    RaftRule("Candidates", "With votes from a majority, become the leader.", "is_majority"),
    RaftRule(
        "Candidates",
        "On AppendEntries from the leader of this term, become a follower.",
        "heard_leader_of_its_term",
        "follow_leader",
    ),
    RaftRule(
        "Candidates",
        "If the election timeout expires again, start a new election.",
        "restarts_election",
        "start_election",
    ),
    RaftRule(
        "Leaders",
        "Once elected, set each follower's nextIndex to the last log index + 1 and its matchIndex to 0.",
        "initialises_next_index",
        "become_leader",
    ),
    RaftRule(
        "Leaders",
        "Send every follower a heartbeat at once, and again whenever idle, so that no election timeout expires.",
        "sends_heartbeats",
        "heartbeat",
    ),
    RaftRule(
        "Leaders",
        "Append a client's command to the log, and respond once it has been applied.",
        "appends_client_command",
        "on_propose",
    ),
    RaftRule(
        "Leaders",
        "If the last log index is at least a follower's nextIndex, send it AppendEntries with the entries"
        " from nextIndex on.",
        "sends_missing_entries",
        "send_append_entries",
    ),
    RaftRule(
        "Leaders",
        "If the follower accepts them, advance its nextIndex and matchIndex.",
        "advances_match_index",
        "update_progress",
    ),
    RaftRule(
        "Leaders",
        "If its consistency check fails, decrease its nextIndex and retry.",
        "decrements_next_index",
        "next_index_after_refusal",
    ),
    RaftRule(
        "Leaders",
        "Raise commitIndex to the highest index N that a majority stores (matchIndex ≥ N), but only if"
        " log[N].term equals currentTerm.",
        "commit_index_by_majority",
    ),
    RaftRule(
        "Leaders, beyond Figure 2",
        "Start each term by appending a no-op entry (§8).",
        "opens_term_with_empty_entry",
        "append_noop",
    ),
    RaftRule(
        "Leaders, beyond Figure 2",
        "Retry indefinitely if a follower does not reply (§5.5).",
        "retried_for_ever",
        "on_request_undelivered",
    ),
)
