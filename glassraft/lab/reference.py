"""Raft in one sitting: Figure 2 of the paper, with the paper's variable names.

Raft keeps identical logs of commands on several servers. The servers elect a leader, which appends each client
command to its log and replicates it to the others. An entry of the leader's term is committed, with all before
it, once a majority has stored it. Every server applies the committed entries in order. Section numbers refer to "In
Search of an Understandable Consensus Algorithm (Extended Version)" by Ongaro and Ousterhout.

Time is divided into numbered terms, each with at most one leader. The base class `Node` declares the state:

    current_term   the latest term that this server has seen                     survives a crash
    voted_for      the candidate that it voted for in that term, or None         survives a crash
    log            its entries, from index 1 (log[0] is a placeholder of term 0) survives a crash
    role           "follower", "candidate" or "leader"
    commit_index   the last entry that it knows to be committed
    last_applied   the last entry that it has applied to the state machine
    next_index     for each peer, the next entry to send                         on a leader
    match_index    for each peer, the last entry known to be stored there        on a leader

This file has no threads, sockets or clocks. The methods named `on_...` are called one at a time, when a message
arrives or a timer expires. They act on the outside world through four methods of `Node`: `send`, `persist`, `apply`
and `reset_election_timer`. Any message may be lost, delayed, reordered or duplicated.
"""

from glassraft.lab import AppendEntries, AppendEntriesReply, Entry, Node, RequestVote, RequestVoteReply

MAX_ENTRIES_PER_REQUEST = 64


class Raft(Node):
    def on_start(self) -> None:
        self.votes: set[int] = set()  # The servers that voted for this candidate in its current term.
        self.majority = (len(self.peers) + 1) // 2 + 1

    @property
    def last_log_index(self) -> int:
        return len(self.log) - 1

    # Rules for all servers

    def observe_term(self, term: int) -> None:
        """Become a follower if a request or reply carries a newer term (§5.1)."""
        if term > self.current_term:
            self.current_term = term
            self.voted_for = None
            self.role = "follower"
            self.persist()

    def apply_committed_entries(self) -> None:
        """Apply each committed entry once, in log order (§5.3)."""
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            self.apply(self.log[self.last_applied])

    # Leader election (§5.2)

    def on_election_timeout(self) -> None:
        """Start an election, because no leader has been in contact or the last election had no winner."""
        self.role = "candidate"
        self.current_term += 1
        self.voted_for = self.id
        self.persist()
        self.votes = {self.id}
        self.reset_election_timer()  # If the vote is split, the timer starts another election.
        for peer in self.peers:
            self.send(peer, RequestVote(self.current_term, self.id, self.last_log_index, self.log[-1].term))
        self.count_votes()  # In a cluster of one, the candidate's own vote is a majority.

    def on_request_vote(self, request: RequestVote) -> RequestVoteReply:
        self.observe_term(request.term)
        if request.term < self.current_term:
            return RequestVoteReply(self.current_term, vote_granted=False)

        # One vote per term means at most one leader per term, because any two majorities overlap.
        may_vote = self.voted_for in (None, request.candidate_id)
        # The election restriction (§5.4.1). Every majority includes a server that stores all committed entries, and
        # that server refuses a candidate whose log is behind its own. The last terms are compared first.
        is_up_to_date = (request.last_log_term, request.last_log_index) >= (self.log[-1].term, self.last_log_index)
        if not (may_vote and is_up_to_date):
            return RequestVoteReply(self.current_term, vote_granted=False)

        self.voted_for = request.candidate_id
        self.persist()  # Otherwise this server could vote again in this term after a crash.
        self.reset_election_timer()  # Only a granted vote resets it, so a stale candidate cannot delay better ones.
        return RequestVoteReply(self.current_term, vote_granted=True)

    def on_request_vote_reply(self, peer: int, request: RequestVote, reply: RequestVoteReply) -> None:
        self.observe_term(reply.term)
        if self.role != "candidate" or request.term != self.current_term:
            return  # The reply belongs to an election that is over.
        if reply.vote_granted:
            self.votes.add(peer)  # A set, because the network can duplicate a reply.
            self.count_votes()

    def count_votes(self) -> None:
        """Become the leader if a majority has voted for this candidate."""
        if len(self.votes) >= self.majority:
            self.role = "leader"
            # next_index is an optimistic guess, which rejections correct. match_index is what is known for certain.
            self.next_index = dict.fromkeys(self.peers, self.last_log_index + 1)
            self.match_index = dict.fromkeys(self.peers, 0)
            self.on_heartbeat_timeout()

    # Log replication: the leader (§5.3)

    def on_command(self, command: object) -> None:
        self.log.append(Entry(self.current_term, command))
        self.persist()
        for peer in self.peers:
            # A follower that is further behind receives this entry after it has replied to the earlier ones.
            if self.next_index[peer] == self.last_log_index:
                self.send_append_entries(peer)
        self.advance_commit_index()

    def on_heartbeat_timeout(self) -> None:
        """Prevent elections, and resend any entries that were lost."""
        for peer in self.peers:
            self.send_append_entries(peer)

    def send_append_entries(self, peer: int) -> None:
        """Send the entries from `next_index` on, with the index and term of the entry before them."""
        first = self.next_index[peer]
        request = AppendEntries(
            term=self.current_term,
            leader_id=self.id,
            prev_log_index=first - 1,
            prev_log_term=self.log[first - 1].term,
            entries=self.log[first : first + MAX_ENTRIES_PER_REQUEST],
            leader_commit=self.commit_index,
        )
        self.send(peer, request)

    def on_append_entries_reply(self, peer: int, request: AppendEntries, reply: AppendEntriesReply) -> None:
        self.observe_term(reply.term)
        if self.role != "leader" or request.term != self.current_term:
            # The request was sent in an earlier term, and the logs may have changed since. Testing reply.term would
            # not be enough: a follower that rejects an old request replies with its own term, which may be current.
            return

        old_next_index = self.next_index[peer]
        if reply.success:
            # The reply confirms only what its request contained, and a late reply must not undo a newer one.
            self.match_index[peer] = max(self.match_index[peer], request.prev_log_index + len(request.entries))
            self.next_index[peer] = max(old_next_index, self.match_index[peer] + 1)
            self.advance_commit_index()
        elif request.prev_log_index == old_next_index - 1:
            # Any other rejection is stale: it answers a request from before next_index last changed.
            # Figure 2 decrements next_index by one. The follower's hint skips a whole term (end of §5.3).
            self.next_index[peer] = max(reply.conflict_index, self.match_index[peer] + 1)

        if self.next_index[peer] != old_next_index and self.next_index[peer] <= self.last_log_index:
            self.send_append_entries(peer)

    def advance_commit_index(self) -> None:
        """Commit the last entry that a majority stores, if it is from the current term."""
        stored = sorted([self.last_log_index, *self.match_index.values()], reverse=True)
        index = stored[self.majority - 1]
        # A later leader can still overwrite an older term's entry, even if a majority stores it (§5.4.2, Figure 8).
        # Such an entry is committed only indirectly, together with a later entry of the current term.
        if index > self.commit_index and self.log[index].term == self.current_term:
            self.commit_index = index
            self.apply_committed_entries()

    # Log replication: the follower (§5.3)

    def on_append_entries(self, request: AppendEntries) -> AppendEntriesReply:
        self.observe_term(request.term)
        if request.term < self.current_term:
            return AppendEntriesReply(self.current_term, success=False)

        # The sender is the leader of this term, so a candidate has lost its election.
        self.role = "follower"
        self.reset_election_timer()

        # The consistency check, which applies to heartbeats too. If both logs have the same term at prev_log_index,
        # they are identical up to there (the Log Matching Property).
        prev = request.prev_log_index
        if prev > self.last_log_index:
            return AppendEntriesReply(self.current_term, success=False, conflict_index=self.last_log_index + 1)
        if self.log[prev].term != request.prev_log_term:
            return AppendEntriesReply(self.current_term, success=False, conflict_index=self.first_index_of_term(prev))

        for index, entry in enumerate(request.entries, start=prev + 1):
            # Delete entries only if they conflict. A delayed request must not remove those that a later one added.
            if index <= self.last_log_index and self.log[index].term != entry.term:
                del self.log[index:]
            if index > self.last_log_index:
                self.log.append(entry)
        self.persist()  # The leader counts this reply towards a majority, so the entries must survive a crash.

        # Entries beyond those in this request have not been checked, and may differ from the leader's.
        last_new_index = prev + len(request.entries)
        self.commit_index = max(self.commit_index, min(request.leader_commit, last_new_index))
        self.apply_committed_entries()
        return AppendEntriesReply(self.current_term, success=True)

    def first_index_of_term(self, index: int) -> int:
        """Return the index of the first entry that has the same term as the entry at `index`."""
        while self.log[index - 1].term == self.log[index].term:
            index -= 1
        return index
