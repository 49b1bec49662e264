"""My Raft. The handout describes the interface and the stages, and Figure 2 of the paper is the specification.

`Node` provides these attributes:
    id, peers                            this node's ID, and the IDs of the other nodes
    role                                 "follower", "candidate" or "leader"
    current_term, voted_for, log         persistent state; log[0] is a placeholder, so real entries start at index 1
    commit_index, last_applied           volatile state
    next_index, match_index              a leader's volatile state, in dictionaries by peer ID

It provides these methods:
    send(peer, request)                  send a RequestVote or an AppendEntries; the reply arrives in a later call
    reset_election_timer()               restart the election timer with a new random timeout
    persist()                            save current_term, voted_for and log (needed from stage 3 on)
    apply(entry)                         pass the next committed entry to the state machine

Entries and messages are named tuples:
    Entry(term, command)
    RequestVote(term, candidate_id, last_log_index, last_log_term)
    RequestVoteReply(term, vote_granted)
    AppendEntries(term, leader_id, prev_log_index, prev_log_term, entries, leader_commit)
    AppendEntriesReply(term, success, conflict_index=0, conflict_term=0)
"""

from glassraft.lab import AppendEntries, AppendEntriesReply, Entry, Node, RequestVote, RequestVoteReply  # noqa: F401


class Raft(Node):
    def on_start(self) -> None:
        """Initialise your own attributes. The saved term, vote and log have already been restored."""

    # Leader election (§5.2)

    def on_election_timeout(self) -> None:
        """Start an election. The timer expires once per reset, and never on a leader."""

    def on_request_vote(self, request: RequestVote) -> RequestVoteReply:
        """Decide whether to vote for a candidate. Stage 4 adds the election restriction (§5.4.1)."""
        return RequestVoteReply(self.current_term, vote_granted=False)

    def on_request_vote_reply(self, peer: int, request: RequestVote, reply: RequestVoteReply) -> None:
        """Handle `peer`'s reply to `request`. It may be a duplicate, or belong to an earlier election."""

    # Heartbeats (§5.2) and log replication (§5.3)

    def on_heartbeat_timeout(self) -> None:
        """Send AppendEntries to every peer. The lab calls this periodically on a leader."""

    def on_command(self, command: object) -> None:
        """Append a client's command to the log and replicate it (stage 2). Only a leader receives commands."""

    def on_append_entries(self, request: AppendEntries) -> AppendEntriesReply:
        """Handle a leader's heartbeat (stage 1) and its entries (stage 2)."""
        return AppendEntriesReply(self.current_term, success=False)

    def on_append_entries_reply(self, peer: int, request: AppendEntries, reply: AppendEntriesReply) -> None:
        """Handle `peer`'s reply to `request`. It may be a duplicate, out of order, or from an earlier term."""
