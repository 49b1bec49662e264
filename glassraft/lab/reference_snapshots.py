"""Log compaction (§7 and Figure 13 of the paper), as an extension of reference.py.

A log cannot grow forever. Each server therefore replaces the entries that it has applied with a snapshot of its state
machine. If a follower needs entries that the leader has discarded, the leader sends its snapshot instead.

In a `SnapshotNode`, `self.log` is a `Log`: a snapshot and the entries after it, which keep their indexes. Of the last
entry in the snapshot, only the term remains. The consistency check and the election restriction need no more than that.
"""

from glassraft.lab import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    InstallSnapshotReply,
    Log,
    Snapshot,
    SnapshotNode,
)
from glassraft.lab.reference import Raft as BasicRaft


class Raft(SnapshotNode, BasicRaft):
    @property
    def snapshot_index(self) -> int:
        return self.log.snapshot.last_included_index

    # Rules for all servers

    def on_start(self) -> None:
        super().on_start()
        self.restore_state_machine()

    def restore_state_machine(self) -> None:
        """Continue from the snapshot, which contains only committed entries."""
        self.restore(self.log.snapshot)
        self.commit_index = self.last_applied = self.snapshot_index

    def on_snapshot(self, snapshot: Snapshot) -> None:
        self.log = Log(snapshot, self.log[snapshot.last_included_index + 1 :])
        self.persist()  # This also frees the disk space of the discarded entries.

    # The leader

    def send_append_entries(self, peer: int) -> None:
        if self.next_index[peer] <= self.snapshot_index:
            self.send(peer, InstallSnapshot(self.current_term, self.id, self.log.snapshot))
        else:
            super().send_append_entries(peer)

    def on_install_snapshot_reply(self, peer: int, request: InstallSnapshot, reply: InstallSnapshotReply) -> None:
        self.observe_term(reply.term)
        if (self.role, self.current_term) != ("leader", request.term):
            return

        # The reply confirms the snapshot in its request. This server may have taken a newer one since.
        installed = request.snapshot.last_included_index
        self.match_index[peer] = max(self.match_index[peer], installed)
        if self.next_index[peer] <= installed:
            self.next_index[peer] = installed + 1
            self.send_append_entries(peer)

    # The follower

    def on_install_snapshot(self, request: InstallSnapshot) -> InstallSnapshotReply:
        self.observe_term(request.term)
        if request.term == self.current_term:
            self.role = "follower"  # The request is also a heartbeat.
            self.reset_election_timer()
            # A late or duplicated request must not take the state machine back.
            if request.snapshot.last_included_index > self.commit_index:
                self.install(request.snapshot)
        return InstallSnapshotReply(self.current_term)

    def install(self, snapshot: Snapshot) -> None:
        """Replace the state machine and the start of the log with the leader's snapshot."""
        index = snapshot.last_included_index
        # If the snapshot is a prefix of the log, the later entries stay, because the leader may have counted them
        # towards a majority. Otherwise they follow an entry that conflicts with a committed one.
        is_prefix = index <= self.last_log_index and self.log[index].term == snapshot.last_included_term
        self.log = Log(snapshot, self.log[index + 1 :] if is_prefix else [])
        self.persist()  # The leader will not send these entries again.
        self.restore_state_machine()

    def on_append_entries(self, request: AppendEntries) -> AppendEntriesReply:
        # The entries in the snapshot are committed, so they match the current leader's, and can be skipped.
        skipped = self.snapshot_index - request.prev_log_index
        if skipped > 0:
            request = request._replace(
                prev_log_index=self.snapshot_index,
                prev_log_term=self.log.snapshot.last_included_term,
                entries=request.entries[skipped:],
            )
        return super().on_append_entries(request)

    def first_index_of_term(self, index: int) -> int:
        if self.log[index].term == self.log.snapshot.last_included_term:
            return self.snapshot_index + 1  # The term begins in the snapshot.
        return super().first_index_of_term(index)
