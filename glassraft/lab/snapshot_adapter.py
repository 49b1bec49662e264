"""The part of the adapter that runs a `SnapshotNode` (§7).

The student's `Snapshot` is only a position in the log. Its contents are in the job queue's database, from which the
node creates a file to send (snapshot_transfer.py). `on_snapshot` is called whenever such a file is complete.

The job queue always includes the student's snapshot. If the student accepts one that is ahead of the queue, the
received file replaces the queue and the log in one transaction. Any other snapshot only compacts the log: in memory at
once, and on disk when the student has persisted it and the queue has been synced.
"""

from collections.abc import Iterable
from typing import Any

from glassraft.lab import snapshot_transfer
from glassraft.lab.adapter import WHY, StartStudent, StudentServer, snapshot_at
from glassraft.lab.snapshot_interface import InstallSnapshot, InstallSnapshotReply, Snapshot
from glassraft.lab.student_node import CallResult
from glassraft.raft import inputs
from glassraft.raft import messages as wire
from glassraft.raft.extensions import compaction, snapshots
from glassraft.raft.ready import Ready, SnapshotInstallation


class SnapshotStudentServer(StudentServer):
    """A `StudentServer` that also takes, sends and installs snapshots."""

    HAS_SNAPSHOTS = True

    def __init__(self, id: int, members: Iterable[int], start_student: StartStudent, **options: Any) -> None:
        self._copied_snapshot_index = 0
        self._verified: snapshots.IncomingSnapshot | None = None
        super().__init__(id, members, start_student, **options)
        self._disk_base_index = self.log.base.index

    # Inputs

    def _on_snapshot_input(self, event: inputs.RaftInput) -> None:
        match event:
            case wire.InstallSnapshot() if event.sender in self.peers:
                self._on_chunk(event)
            case wire.InstallSnapshotReply():
                self._on_chunk_reply(event)
            case inputs.SnapshotMade():
                snapshots.on_snapshot_made(self, event)
                if self._copied_snapshot_index < event.snapshot.last.index <= self._applied_count:
                    self._call("on_snapshot", snapshot_at(event.snapshot.last))
            case inputs.SnapshotFailed():
                snapshots.on_snapshot_failed(self, event)
                self.snapshots.local = None  # The attempt has deleted the previous file.
            case inputs.SnapshotVerified():
                incoming = self.snapshots.incoming
                if incoming is not None and incoming.is_verifying and incoming.snapshot == event.snapshot:
                    self._verified = incoming
            case inputs.SnapshotDamaged():
                snapshots.on_snapshot_damaged(self, event)
            case inputs.StateMachineSynced():
                compaction.on_state_machine_synced(self, event)

    @property
    def _received_file(self) -> wire.SnapshotMeta | None:
        """The file that is ready to be installed, unless another transfer has replaced it."""
        return self._verified.snapshot if self._verified and self._verified is self.snapshots.incoming else None

    def _on_chunk(self, message: wire.InstallSnapshot) -> None:
        """Store a chunk, or call the student's handler if the file is complete or cannot be needed."""
        leader, file = message.sender, message.snapshot
        may_need_file = message.term >= self.current_term and file.last.index > self.last_applied
        if may_need_file and file != self._received_file:
            if self.role != "leader":  # Each chunk is a sign of life (§7), which the student's code does not see.
                self.restart_election_timer(WHY)
            term, offset, is_handled = self.current_term, snapshots.store_chunk(self, message), False
        else:
            request = InstallSnapshot(message.term, leader, snapshot_at(file.last))
            result = self.student.call("on_install_snapshot", request)
            self._carry_out(result, leader if message.term == self.student.raft.current_term else None)
            term, offset, is_handled = result.reply.term, file.size, True
        self.send(wire.InstallSnapshotReply(self.id, leader, term, message.round, offset, is_handled, WHY))

    def _on_chunk_reply(self, message: wire.InstallSnapshotReply) -> None:
        request = self._requests.find_install_snapshot(message.sender, message.round)
        if request is None:
            return
        snapshot_transfer.on_reply(self, self._requests, request, message)
        if message.installed:
            self._call("on_install_snapshot_reply", message.sender, request, InstallSnapshotReply(message.term))

    # Copying what a handler did

    def _copy_snapshot(self, result: CallResult) -> None:
        restored = [each for each in result.applied if isinstance(each, Snapshot)]
        if not restored and self.student.log.snapshot.last_included_index == self._copied_snapshot_index:
            return
        self._check_snapshot_order(result)
        self._copied_snapshot_index = self.student.log.snapshot.last_included_index
        index, term, _ = max([self.student.log.snapshot, *restored])
        last = wire.LogPosition(term, index)
        if index > self.last_applied:
            self._install(last)
        elif index > self.log.base.index:
            self._compact(last)

    def _check_snapshot_order(self, result: CallResult) -> None:
        """Check that neither the log nor the state machine has gone back, and that the two still connect."""
        index, applied = self.student.log.snapshot.last_included_index, self._applied_count
        if index < self._copied_snapshot_index:
            raise self.student.error(
                f"A snapshot up to index {index} has replaced a newer one, up to index {self._copied_snapshot_index}. "
                "An InstallSnapshot can arrive late or twice, so ignore one that brings nothing new (§7).",
                "log",
            )
        for each in result.applied:
            if isinstance(each, Snapshot) and each.last_included_index < applied:
                raise self.student.error(
                    f"restore() was given a snapshot up to index {each.last_included_index}, but index {applied} has "
                    "already been applied. Never move the state machine back (§7).",
                    "restore",
                )
            applied = each.last_included_index if isinstance(each, Snapshot) else applied + 1
        if applied < index:
            raise self.student.error(
                f"The log's snapshot ends at index {index}, but the state machine is at index {applied}. Call "
                "restore(self.log.snapshot) in on_start, and after installing a snapshot (Figure 13, step 8).",
                "log",
            )

    def _compact(self, last: wire.LogPosition) -> None:
        if not self.log.has_matching_entry(last):
            raise self.student.error(
                f"The snapshot ends with an entry of term {last.term} at index {last.index}, where this node has "
                "applied another. An earlier mistake has broken State Machine Safety (Figure 3).",
                "log",
            )
        self.trace("compact", WHY, first=last.index + 1, was=self.log.first_index, base_term=last.term)
        self.log.compact(last.index)

    def _install(self, last: wire.LogPosition) -> None:
        file = self._received_file
        if file is None or file.last != last or self.role == "leader":
            raise self.student.error(
                "Only a follower may install a snapshot, and only if the request's term is not out of date. Compare "
                "the terms first (Figure 13, step 1).",
                "log",
            )
        saved = self.student.saved_log
        if last.index >= len(saved) or saved[last.index].term != last.term:
            raise self.student.error(
                f"The saved log lacks the snapshot up to index {last.index}. Assign Log(snapshot, entries) to "
                "self.log and call persist() before replying, because the leader will not send it again (§7).",
                "log",
            )
        self.install_snapshot(file)
        self.snapshots.incoming = None
        # The disk may lag behind the saved log, so the entries that the student has kept are written again.
        self.next_ready.install = SnapshotInstallation(file, keeps_log=False)
        self._disk_base_index = self._disk_last_index = last.index
        self._disk_outdated_from = last.index + 1

    def _send_snapshot(self, peer: int, request: InstallSnapshot) -> None:
        snapshot_transfer.send_chunk(self, self._requests, peer, request)

    # Output

    def ready(self) -> Ready:
        if self._is_snapshot_due():
            snapshots.request_snapshot_creation(self)
        ready = super().ready()
        index, term, _ = self.student.saved_log.snapshot
        if self._disk_base_index < index <= self.compaction.synced_index:
            ready.compact_to, self._disk_base_index = wire.LogPosition(term, index), index
        elif self._disk_base_index < index and not self.compaction.sync_in_progress:
            ready.sync_wanted = self.compaction.sync_in_progress = True
        return ready

    def _is_snapshot_due(self) -> bool:
        """Return True if `kept_entries` entries have been applied since the last snapshot.

        A leader first lets its responsive followers catch up, for at most `kept_for_snapshot` further entries.
        Otherwise each snapshot could restart a transfer, or discard the entries that its receiver needs next.
        """
        settings, file = self.settings, self.snapshots.local
        previous = max(self.log.base.index, file.last.index if file else 0)
        excess = self.last_applied - previous - self.log.scale_entry_count_by_average_size(settings.kept_entries)
        if excess < 0 or self._applied_count < self.last_applied:
            return False
        return excess >= self.log.scale_entry_count_by_average_size(settings.kept_for_snapshot) or all(
            progress.match_index >= self.last_applied or self.now - progress.last_reply_at > settings.election_longest_s
            for progress in self.progress.values()
        )
