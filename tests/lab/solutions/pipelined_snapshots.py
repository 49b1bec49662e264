"""Production style: pipelining with per-follower states, check quorum, deferred saves and paced snapshots."""

from enum import Enum, auto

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

MAX_BATCH_ENTRIES = 64
MAX_INFLIGHT_REQUESTS = 8
RETRY_HEARTBEATS = 3
CHECK_QUORUM_HEARTBEATS = 12


class State(Enum):
    PROBE = auto()  # The leader searches for the last matching entry, one request at a time.
    REPLICATE = auto()  # The logs match, so next_index advances when entries are sent.
    SNAPSHOT = auto()  # A snapshot is in flight, so the leader sends only empty heartbeats.


class Progress:
    """The leader's flow control state for one follower."""

    def __init__(self):
        self.silent_heartbeats = 0
        self.enter(State.PROBE)

    def enter(self, state):
        self.state = state
        self.inflight = []  # The last index of each unconfirmed request.
        self.stalled_heartbeats = 0

    def has_capacity(self):
        return len(self.inflight) < (MAX_INFLIGHT_REQUESTS if self.state is State.REPLICATE else 1)


class Raft(SnapshotNode):
    def on_start(self):
        self.votes = set()
        self.progress = {}
        self.unsaved = False
        self.restore_from_log()

    @property
    def last_index(self):
        return len(self.log) - 1

    @property
    def snapshot_index(self):
        return self.log.snapshot.last_included_index

    @property
    def quorum(self):
        return (len(self.peers) + 1) // 2 + 1

    def save(self):
        if self.unsaved:
            self.persist()
            self.unsaved = False

    def observe_term(self, term):
        if term > self.current_term:
            self.current_term, self.voted_for, self.role = term, None, "follower"
            self.unsaved = True

    def accept_leader(self, term):
        """Follow the sender of a request, or return False if its term is out of date."""
        self.observe_term(term)
        if term < self.current_term:
            return False
        self.role = "follower"
        self.reset_election_timer()
        return True

    def accept_reply(self, request, reply, role):
        """Adopt a newer term, and return whether the reply belongs to the current term and role."""
        if reply.term > self.current_term:
            self.observe_term(reply.term)
            self.save()
        return self.role == role and request.term == self.current_term

    def commit(self, index):
        self.commit_index = max(self.commit_index, index)
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            self.apply(self.log[self.last_applied])

    # Elections (§5.2)

    def on_election_timeout(self):
        self.observe_term(self.current_term + 1)
        self.role, self.voted_for, self.votes = "candidate", self.id, set()
        self.save()
        self.reset_election_timer()
        for peer in self.peers:
            self.send(peer, RequestVote(self.current_term, self.id, self.last_index, self.log[-1].term))
        self.count_vote(self.id)

    def on_request_vote(self, request):
        self.observe_term(request.term)
        up_to_date = (request.last_log_term, request.last_log_index) >= (self.log[-1].term, self.last_index)
        granted = request.term == self.current_term and self.voted_for in (None, request.candidate_id) and up_to_date
        if granted:
            self.voted_for = request.candidate_id
            self.unsaved = True
            self.reset_election_timer()
        self.save()
        return RequestVoteReply(self.current_term, granted)

    def on_request_vote_reply(self, peer, request, reply):
        if self.accept_reply(request, reply, "candidate") and reply.vote_granted:
            self.count_vote(peer)

    def count_vote(self, voter):
        self.votes.add(voter)
        if len(self.votes) >= self.quorum:
            self.role = "leader"
            self.next_index = dict.fromkeys(self.peers, len(self.log))
            self.match_index = dict.fromkeys(self.peers, 0)
            self.progress = {peer: Progress() for peer in self.peers}
            self.on_command(None)  # The first heartbeat carries a no-op entry (§8).

    # Replication on the leader (§5.3)

    def on_command(self, command):
        self.log.append(Entry(self.current_term, command))
        self.unsaved = True  # advance_commit saves the entry, so that several commands can share one write.
        for peer in self.peers:
            self.replicate(peer)
        self.advance_commit()

    def on_heartbeat_timeout(self):
        active = 1 + sum(progress.silent_heartbeats < CHECK_QUORUM_HEARTBEATS for progress in self.progress.values())
        if active < self.quorum:
            self.role = "follower"
            self.save()
            return
        for peer, progress in self.progress.items():
            progress.silent_heartbeats += 1
            if progress.inflight:
                progress.stalled_heartbeats += 1
            if progress.stalled_heartbeats >= RETRY_HEARTBEATS:
                if progress.state is State.REPLICATE:
                    self.next_index[peer] = self.match_index[peer] + 1
                progress.enter(State.PROBE)
            if not self.replicate(peer):
                self.send_entries(peer, max(self.next_index[peer] - 1, self.snapshot_index), [])

    def replicate(self, peer):
        """Send as much as flow control permits, and return whether anything was sent."""
        progress = self.progress[peer]
        sent = False
        while progress.has_capacity() and self.next_index[peer] <= self.last_index:
            start = self.next_index[peer]
            if start <= self.snapshot_index:
                progress.enter(State.SNAPSHOT)
                progress.inflight.append(self.snapshot_index)
                self.send(peer, InstallSnapshot(self.current_term, self.id, self.log.snapshot))
            else:
                entries = self.log[start : start + MAX_BATCH_ENTRIES]
                progress.inflight.append(start + len(entries) - 1)
                self.send_entries(peer, start - 1, entries)
                if progress.state is State.REPLICATE:
                    self.next_index[peer] += len(entries)
            sent = True
        return sent

    def send_entries(self, peer, prev_index, entries):
        prev_term = self.log[prev_index].term
        self.send(peer, AppendEntries(self.current_term, self.id, prev_index, prev_term, entries, self.commit_index))

    def on_append_entries_reply(self, peer, request, reply):
        if not self.accept_reply(request, reply, "leader"):
            return
        self.progress[peer].silent_heartbeats = 0
        if reply.success:
            self.confirm(peer, request.prev_log_index + len(request.entries))
        elif not self.is_stale_rejection(peer, request):
            self.next_index[peer] = max(self.match_index[peer] + 1, min(self.hinted_index(reply), len(self.log)))
            self.progress[peer].enter(State.PROBE)
            self.replicate(peer)

    def is_stale_rejection(self, peer, request):
        if self.progress[peer].state is State.REPLICATE:
            return request.prev_log_index < self.match_index[peer]
        return self.progress[peer].state is State.SNAPSHOT or request.prev_log_index != self.next_index[peer] - 1

    def hinted_index(self, reply):
        if reply.conflict_term:
            for index in range(self.last_index, self.snapshot_index - 1, -1):
                if self.log[index].term == reply.conflict_term:
                    return index + 1
        return reply.conflict_index

    def confirm(self, peer, index):
        """Record that the follower's log matches up to the index, and continue replication."""
        progress = self.progress[peer]
        if index > self.match_index[peer]:
            self.match_index[peer] = index
            progress.stalled_heartbeats = 0
            self.advance_commit()
        progress.inflight = [last for last in progress.inflight if last > index]
        self.next_index[peer] = max(self.next_index[peer], index + 1)
        probe_succeeded = progress.state is State.PROBE and self.next_index[peer] == index + 1
        snapshot_confirmed = progress.state is State.SNAPSHOT and not progress.inflight
        if probe_succeeded or snapshot_confirmed:
            progress.enter(State.REPLICATE)
        self.replicate(peer)

    def advance_commit(self):
        index = sorted([self.last_index, *self.match_index.values()])[-self.quorum]
        if index > self.commit_index and self.log[index].term == self.current_term:  # §5.4.2
            self.save()  # The leader's own copy counts only if it is saved.
            self.commit(index)

    # Replication on a follower (§5.3)

    def on_append_entries(self, request):
        if not self.accept_leader(request.term):
            reply = AppendEntriesReply(self.current_term, False)
        elif hint := self.find_conflict(request):
            reply = AppendEntriesReply(self.current_term, False, *hint)
        else:
            self.store_entries(request.prev_log_index + 1, request.entries)
            self.commit(min(request.leader_commit, request.prev_log_index + len(request.entries)))
            reply = AppendEntriesReply(self.current_term, True)
        self.save()
        return reply

    def find_conflict(self, request):
        """Return conflict_index and conflict_term, or None if the consistency check passes."""
        index = request.prev_log_index
        if index < self.snapshot_index:
            return self.snapshot_index + 1, 0  # This hint moves next_index forward.
        if index > self.last_index:
            return len(self.log), 0
        term = self.log[index].term
        if term == request.prev_log_term:
            return None
        while index > self.commit_index + 1 and self.log[index - 1].term == term:
            index -= 1
        return index, term

    def has_entry(self, index, term):
        return index <= self.last_index and self.log[index].term == term

    def store_entries(self, start, entries):
        for index, entry in enumerate(entries, start):
            if not self.has_entry(index, entry.term):
                self.log[index:] = entries[index - start :]
                self.unsaved = True
                return

    # Snapshots (§7)

    def on_snapshot(self, snapshot):
        self.log = Log(snapshot, self.log[snapshot.last_included_index + 1 :])
        self.unsaved = True  # The saved log still has the discarded entries, so the write can wait.

    def on_install_snapshot(self, request):
        index, term = request.snapshot.last_included_index, request.snapshot.last_included_term
        # A follower that has the snapshot's last entry ignores the snapshot, and later applies its own entries.
        if self.accept_leader(request.term) and index > self.snapshot_index and not self.has_entry(index, term):
            self.log = Log(request.snapshot, [])
            self.unsaved = True
            self.restore_from_log()
        self.save()
        return InstallSnapshotReply(self.current_term)

    def on_install_snapshot_reply(self, peer, request, reply):
        if self.accept_reply(request, reply, "leader"):
            self.progress[peer].silent_heartbeats = 0
            self.confirm(peer, request.snapshot.last_included_index)

    def restore_from_log(self):
        self.commit_index = self.last_applied = self.snapshot_index
        self.restore(self.log.snapshot)
