"""A literal Raft: Figures 2 and 13 step by step, with the conflict-term hint of §5.3."""

from glassraft.lab import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    InstallSnapshot,
    InstallSnapshotReply,
    Log,
    RequestVote,
    RequestVoteReply,
    SnapshotNode,
)

MAX_ENTRIES_PER_REQUEST = 64


class Raft(SnapshotNode):
    def on_start(self):
        self.votes = set()
        self.restore_from_snapshot()

    def last_log_index(self):
        return len(self.log) - 1

    def last_log_term(self):
        return self.log[self.last_log_index()].term

    def snapshot_index(self):
        return self.log.snapshot.last_included_index

    def has_entry(self, index, term):
        return self.snapshot_index() <= index <= self.last_log_index() and self.log[index].term == term

    def indexes_of_term(self, term):
        return [index for index in range(self.snapshot_index(), len(self.log)) if self.log[index].term == term]

    def is_majority(self, count):
        return 2 * count > len(self.peers) + 1

    # Rules for all servers

    def apply_committed(self):
        while self.commit_index > self.last_applied:
            self.last_applied += 1
            self.apply(self.log[self.last_applied])

    def adopt_newer_term(self, term):
        if term > self.current_term:
            self.current_term = term
            self.voted_for = None
            self.role = "follower"
            self.persist()

    # Elections (§5.2)

    def on_election_timeout(self):
        self.role = "candidate"
        self.current_term += 1
        self.voted_for = self.id
        self.votes = {self.id}
        self.persist()
        self.reset_election_timer()
        for peer in self.peers:
            self.send(peer, RequestVote(self.current_term, self.id, self.last_log_index(), self.last_log_term()))
        self.become_leader_if_elected()

    def on_request_vote(self, request):
        self.adopt_newer_term(request.term)
        if request.term < self.current_term:
            return RequestVoteReply(self.current_term, False)
        up_to_date = (request.last_log_term, request.last_log_index) >= (self.last_log_term(), self.last_log_index())
        if self.voted_for in (None, request.candidate_id) and up_to_date:
            self.voted_for = request.candidate_id
            self.persist()
            self.reset_election_timer()
            return RequestVoteReply(self.current_term, True)
        return RequestVoteReply(self.current_term, False)

    def on_request_vote_reply(self, peer, request, reply):
        self.adopt_newer_term(reply.term)
        if self.role == "candidate" and request.term == self.current_term and reply.vote_granted:
            self.votes.add(peer)
            self.become_leader_if_elected()

    def become_leader_if_elected(self):
        if self.is_majority(len(self.votes)):
            self.role = "leader"
            self.next_index = {peer: self.last_log_index() + 1 for peer in self.peers}
            self.match_index = dict.fromkeys(self.peers, 0)
            self.replicate_to_all()

    # Replication on the leader (§5.3)

    def on_heartbeat_timeout(self):
        self.replicate_to_all()

    def on_command(self, command):
        self.log.append(Entry(self.current_term, command))
        self.persist()
        self.replicate_to_all()
        self.advance_commit_index()

    def replicate_to_all(self):
        for peer in self.peers:
            self.replicate_to(peer)

    def replicate_to(self, peer):
        start = self.next_index[peer]
        if start <= self.snapshot_index():
            self.send(peer, InstallSnapshot(self.current_term, self.id, self.log.snapshot))
            return
        entries = self.log[start : start + MAX_ENTRIES_PER_REQUEST]
        prev_log_term = self.log[start - 1].term
        self.send(peer, AppendEntries(self.current_term, self.id, start - 1, prev_log_term, entries, self.commit_index))

    def on_append_entries_reply(self, peer, request, reply):
        self.adopt_newer_term(reply.term)
        if self.role != "leader" or request.term != self.current_term:
            return
        if reply.success:
            self.record_match(peer, request.prev_log_index + len(request.entries))
        elif request.prev_log_index == self.next_index[peer] - 1:
            # Bypass all of the follower's entries of the conflicting term, except those that the leader shares.
            shared = self.indexes_of_term(reply.conflict_term) if reply.conflict_term else []
            hint = shared[-1] + 1 if shared else reply.conflict_index
            self.next_index[peer] = max(self.match_index[peer] + 1, min(hint, request.prev_log_index))
            self.replicate_to(peer)

    def record_match(self, peer, index):
        if index <= self.match_index[peer]:
            return
        self.match_index[peer] = index
        self.next_index[peer] = index + 1
        self.advance_commit_index()
        if self.last_log_index() >= self.next_index[peer]:
            self.replicate_to(peer)

    def advance_commit_index(self):
        for index in range(self.last_log_index(), self.commit_index, -1):
            replicas = 1 + sum(match >= index for match in self.match_index.values())
            # Only an entry of the current term is committed by counting replicas (§5.4.2).
            if self.is_majority(replicas) and self.log[index].term == self.current_term:
                self.commit_index = index
                break
        self.apply_committed()

    # Replication on a follower (§5.3)

    def on_append_entries(self, request):
        self.adopt_newer_term(request.term)
        # Step 1.
        if request.term < self.current_term:
            return AppendEntriesReply(self.current_term, False)
        self.role = "follower"
        self.reset_election_timer()
        # Step 2. Entries inside the snapshot are committed, so they match the leader's.
        prev_index = request.prev_log_index
        if prev_index > self.last_log_index():
            return AppendEntriesReply(self.current_term, False, len(self.log), 0)
        if prev_index >= self.snapshot_index() and not self.has_entry(prev_index, request.prev_log_term):
            conflict_term = self.log[prev_index].term
            return AppendEntriesReply(self.current_term, False, self.indexes_of_term(conflict_term)[0], conflict_term)
        for index, entry in enumerate(request.entries, prev_index + 1):
            if index <= self.snapshot_index():
                continue
            # Step 3.
            if index <= self.last_log_index() and self.log[index].term != entry.term:
                del self.log[index:]
            # Step 4.
            if index > self.last_log_index():
                self.log.append(entry)
        self.persist()
        # Step 5. It can lower commitIndex, which the handout allows only as far as the snapshot.
        if request.leader_commit > self.commit_index:
            last_new_index = prev_index + len(request.entries)
            self.commit_index = max(self.snapshot_index(), min(request.leader_commit, last_new_index))
        self.apply_committed()
        return AppendEntriesReply(self.current_term, True)

    # Snapshots (§7)

    def on_snapshot(self, snapshot):
        self.compact_log(snapshot)

    def compact_log(self, snapshot):
        self.log = Log(snapshot, self.log[snapshot.last_included_index + 1 :])
        self.persist()
        # Even a node's own snapshot can be ahead of commitIndex, if step 5 of AppendEntries has lowered it.
        self.commit_index = max(self.commit_index, snapshot.last_included_index)

    def restore_from_snapshot(self):
        self.restore(self.log.snapshot)
        self.commit_index = self.last_applied = self.snapshot_index()

    def on_install_snapshot(self, request):
        self.adopt_newer_term(request.term)
        # Step 1. Steps 2 to 4 assemble chunks, which the lab does not use.
        if request.term < self.current_term:
            return InstallSnapshotReply(self.current_term)
        self.role = "follower"
        self.reset_election_timer()
        snapshot = request.snapshot
        # Step 5 replaces only a snapshot with a smaller index.
        if snapshot.last_included_index <= self.snapshot_index():
            return InstallSnapshotReply(self.current_term)
        # Step 6. Figure 13 omits the restore, but discarded entries can no longer be applied.
        if self.has_entry(snapshot.last_included_index, snapshot.last_included_term):
            self.compact_log(snapshot)
            if self.last_applied < snapshot.last_included_index:
                self.restore_from_snapshot()
            return InstallSnapshotReply(self.current_term)
        # Steps 7 and 8.
        self.log = Log(snapshot, [])
        self.persist()
        self.restore_from_snapshot()
        return InstallSnapshotReply(self.current_term)

    def on_install_snapshot_reply(self, peer, request, reply):
        self.adopt_newer_term(reply.term)
        if self.role == "leader" and request.term == self.current_term:
            self.record_match(peer, request.snapshot.last_included_index)
