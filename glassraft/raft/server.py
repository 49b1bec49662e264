"""The Raft server that a node runs: basic Raft (core.py) plus all extensions (extensions/).

`Server` holds one state object per extension, and overrides the methods of `CoreServer` in which an extension takes
part. `INPUT_HANDLERS` lists the function that a node runs for each input.
"""

import math
from collections.abc import Callable, Iterable
from typing import Any

from glassraft.raft import dispatch, inputs, messages
from glassraft.raft.configuration import Configuration, ConfigurationHistory, encode_configuration, parse_configuration
from glassraft.raft.core import CoreServer
from glassraft.raft.extensions import (
    check_quorum,
    compaction,
    flow_control,
    handlers,
    membership,
    pre_vote,
    reads,
    snapshots,
    state_machine_repair,
    transfer,
)
from glassraft.raft.extensions.handlers import wrap_with_peer_and_term_checks
from glassraft.raft.messages import EMPTY_LOG_POSITION, Entry, LogPosition, SnapshotMeta
from glassraft.raft.progress import Progress
from glassraft.raft.ready import Ready, SnapshotInstallation

INPUT_HANDLERS: dict[type, dispatch.Handler] = {
    inputs.TimerTick: handlers.on_tick,
    inputs.Persisted: dispatch.on_persisted,
    inputs.Propose: handlers.on_propose,
    inputs.RequestUndelivered: handlers.on_request_undelivered,
    inputs.EntriesPartlyApplied: handlers.on_entries_partly_applied,
    inputs.ShutdownStarted: handlers.on_shutdown_started,
    inputs.LeaderGone: check_quorum.on_leader_gone,
    inputs.Read: reads.on_read,
    inputs.ChangeMembership: membership.on_change_membership,
    inputs.TransferLeadership: transfer.on_transfer_leadership,
    inputs.PauseReplication: flow_control.on_pause_replication,
    inputs.RequestInTransit: flow_control.on_request_in_transit,
    inputs.SnapshotNeedReported: state_machine_repair.on_snapshot_need_reported,
    inputs.StateMachineSynced: compaction.on_state_machine_synced,
    inputs.SnapshotMade: snapshots.on_snapshot_made,
    inputs.SnapshotFailed: snapshots.on_snapshot_failed,
    inputs.SnapshotVerified: snapshots.on_snapshot_verified,
    inputs.SnapshotDamaged: snapshots.on_snapshot_damaged,
    messages.RequestVote: wrap_with_peer_and_term_checks(handlers.on_request_vote),
    messages.RequestVoteReply: wrap_with_peer_and_term_checks(handlers.on_request_vote_reply),
    messages.AppendEntries: wrap_with_peer_and_term_checks(handlers.on_append_entries),
    messages.AppendEntriesReply: wrap_with_peer_and_term_checks(handlers.on_append_entries_reply),
    messages.InstallSnapshot: wrap_with_peer_and_term_checks(handlers.on_install_snapshot),
    messages.InstallSnapshotReply: wrap_with_peer_and_term_checks(snapshots.on_install_snapshot_reply),
    messages.TimeoutNow: wrap_with_peer_and_term_checks(transfer.on_timeout_now),
    messages.TimeoutNowReply: wrap_with_peer_and_term_checks(transfer.on_timeout_now_reply),
}

SnapshotChunkReader = Callable[[SnapshotMeta, int, int], bytes]
"""A function that takes a local snapshot, an offset and a maximum size, and returns those bytes of the snapshot."""


def _raise_no_snapshot_reader(snapshot: SnapshotMeta, offset: int, size: int) -> bytes:
    raise LookupError(f"the snapshot {snapshot.id} cannot be read: this node has no snapshot reader")


def _encode_without_addresses(configuration: Configuration, now: float) -> str:
    return encode_configuration(configuration, {}, 0)


class Server(CoreServer):
    """One member of a cluster, running Raft with all extensions.

    Args:
        id: This server's ID.
        members: The cluster's initial voters, including this server.
        history: The configurations in the log and the snapshot, oldest first, each with the index of its entry.
            If it is given, `members` is ignored.
        write_configuration: Given a configuration and the time, returns the command of its log entry.
        read_chunk: Reads part of the local snapshot.
        needs_snapshot: Whether the state machine is lost. `applied` is then ignored.
        joined_after: If this server joined with new files: an entry that was committed at that time, and not before
            the removal of any earlier member with this ID. Pass it at every start until the log has reached it.
        **options: The keyword arguments of `CoreServer`.
    """

    INPUT_HANDLERS = INPUT_HANDLERS

    RUNS_STUDENT_CODE = False
    """True in the lab's subclass, whose decisions are made by a student's code."""

    HAS_SNAPSHOTS = True
    """False for a student's Raft without the snapshot stage."""

    def __init__(
        self,
        id: int,
        members: Iterable[int],
        *,
        history: Iterable[tuple[int, Configuration]] = (),
        write_configuration: Callable[[Configuration, float], str] = _encode_without_addresses,
        read_chunk: SnapshotChunkReader = _raise_no_snapshot_reader,
        needs_snapshot: bool = False,
        joined_after: LogPosition = EMPTY_LOG_POSITION,
        **options: Any,
    ) -> None:
        self.write_configuration = write_configuration
        self.read_chunk = read_chunk
        self.configurations = ConfigurationHistory(history or [(0, Configuration(tuple(sorted(members))))])
        self.is_stopping = False
        self.joined_after = joined_after
        self.needs_snapshot = needs_snapshot
        """True until a server that has lost its state machine installs a snapshot."""

        self.pre_vote = pre_vote.PreVoteState()
        self.check_quorum = check_quorum.CheckQuorumState()
        self.flow_control = flow_control.FlowControlState()
        self.reads = reads.PendingReadQueue()
        self.membership = membership.MembershipState()
        self.transfer: transfer.LeadershipTransfer | None = None
        self.compaction = compaction.CompactionState()
        self.snapshots = snapshots.SnapshotTransferState()

        super().__init__(id, self.configuration.members, **options)
        self.compaction.synced_index = self.log.base.index
        self._enter_term(self.rules.term_on_joining(self.current_term, joined_after), "term_on_joining")
        if needs_snapshot:  # Only committed entries are compacted. While `last_applied` stays here, no more are.
            self.commit_index = self.last_applied = self.log.base.index
        if self.settings.lease_reads:
            # A leader that contacted this server just before it restarted may still count it (diss. §6.4.1).
            self.check_quorum.leader_contact_at = self.now

    @property
    def configuration(self) -> Configuration:
        """The newest configuration in the log, whether or not it is committed (diss. §4.1)."""
        return self.configurations.newest

    @property
    def voters(self) -> tuple[int, ...]:
        return self.rules.electorate(self.configurations.newest)

    @property
    def accepts_proposals(self) -> bool:
        """True if this server is the leader and is not transferring leadership."""
        return self.role == "leader" and self.transfer is None

    # Input and output

    @property
    def next_deadline(self) -> float:
        deadline = super().next_deadline
        if self.transfer is not None:
            deadline = min(deadline, transfer.leadership_transfer_deadline(self))
        if self.role == "leader":
            return min(deadline, self.flow_control.entries_due, check_quorum.step_down_deadline(self))
        return deadline

    def ready(self) -> Ready:
        ready = super().ready()
        if self.reads.pending:
            ready.reads = reads.take_reads_ready_to_serve(self)
        batch = self.log.scale_entry_count_by_average_size(self.settings.compact_entries)
        ready.compact_to = compaction.discard_oldest_entries_if_due(self, batch)
        ready.sync_wanted = compaction.needs_state_machine_sync(self, batch)
        ready.drop_snapshot = self.snapshots.local is not None and snapshots.drop_snapshot_if_unused(self)
        return ready

    @property
    def may_have_output(self) -> bool:
        """True if completing the last `Ready` left something to persist, apply or serve in the next one."""
        may_apply = self.rules.may_apply_up_to(self.commit_index, self.durable_index) > self.last_applied
        return may_apply or self._unsaved_from is not None or bool(self.reads.pending)

    def _take_next_entries_to_apply(self) -> tuple[Entry, ...]:
        return super()._take_next_entries_to_apply() if self.rules.may_apply_entries(self.needs_snapshot) else ()

    # Role changes

    def become_follower(self, term: int, leader_id: int | None, why: str) -> None:
        steps_down = self.role != "follower"
        super().become_follower(term, leader_id, why)
        self.pre_vote.current = None
        if steps_down:
            membership.on_step_down(self)
            reads.reject_all_pending_reads(self, "not_leader")

    def become_leader(self, why: str) -> None:
        transfer.abort_leadership_transfer(self, "elected_again")
        self.pre_vote.current = None
        self.check_quorum.next_check_at = 0.0
        self.flow_control.paused_followers = frozenset()
        self.reads.lease_revoked = False
        membership.track_learner_catch_up(self)
        super().become_leader(why)

    def vote_for(self, candidate: int, why: str) -> None:
        super().vote_for(candidate, why)
        self.pre_vote.current = None

    def forget_leader(self, why: str) -> None:
        """Stop regarding any server as the leader of the current term."""
        if self.leader_id is not None:
            self.leader_id = None
            self.trace("leader", why, leader_id=None)

    def _on_new_leader(self, why: str) -> None:
        super()._on_new_leader(why)
        transfer.finish_leadership_transfer(self)

    # The leader's view of its followers

    def new_progress(self) -> Progress:
        progress = super().new_progress()
        progress.created_at = self.now
        progress.last_reply_at = self.now  # Check-quorum gives a new follower an election timeout to reply.
        return progress

    def followers(self) -> Iterable[tuple[int, Progress]]:
        """Return the other members, and the removed servers that do not know of their removal (diss. §4.2.2)."""
        removed = self.membership.removed_peers
        if not removed:
            return self.progress.items()
        return [*self.progress.items(), *((id, peer.progress) for id, peer in removed.items())]

    def progress_of(self, peer: int) -> Progress | None:
        removed = self.membership.removed_peers.get(peer)
        return self.progress.get(peer) if removed is None else removed.progress

    def replicate(self) -> None:
        """Send the requests that are due, and step down if this leader's own removal is committed."""
        is_removed = membership.is_removed(self)
        if is_removed:
            self.on_heartbeat_timeout()  # It shows the followers that the removal is committed.
        flow_control.send_to_followers(self)
        if self.transfer is not None:
            transfer.send_timeout_now(self)
        if is_removed:
            transfer.nominate_successor(self)
            self.become_follower(self.current_term, None, "removed_leader_steps_down")

    # The log

    def append(self, *entries: Entry) -> None:
        super().append(*entries)
        for entry in entries:
            if entry.kind == "configuration":
                self.configurations.append(entry.index, parse_configuration(entry.command))
                membership.use_newest_configuration(self, "appended")

    def truncate(self, first: int, why: str) -> None:
        super().truncate(first, why)
        if self.configurations.truncate(first):
            membership.use_newest_configuration(self, why)

    def commit(self, index: int, why: str, holders: list[int] | None = None) -> None:
        super().commit(index, why, holders)
        membership.notify_removed_peers(self)

    def install_snapshot(self, meta: SnapshotMeta) -> None:
        """Replace the log, up to the snapshot's last entry, with a verified snapshot (§7).

        If the log contains that entry, the entries after it are retained. Otherwise the whole log is discarded.
        """
        last = meta.last
        keeps_log = self.rules.keeps_log_after_snapshot(self.log, last)
        if keeps_log:
            self.log.compact(last.index)
            if self._unsaved_from is not None:
                first = max(self._unsaved_from, self.log.first_index)
                self._unsaved_from = first if first <= self.log.last_index else None
        else:
            self.assertions.check_leader_never_truncates_log(self.role == "leader", self.log.first_index)
            self.log.reset_to_snapshot(last)
            self._unsaved_from = self.next_ready.truncate_from = None
            self.durable_index = last.index
        self.durable_index = max(self.durable_index, last.index)
        self.commit_index = max(self.commit_index, last.index)
        self.last_applied = self.compaction.synced_index = last.index
        self.needs_snapshot = False
        self.next_ready.install = SnapshotInstallation(meta, keeps_log)
        self.trace(
            "install",
            "log_goes_on_after_snapshot" if keeps_log else "snapshot_is_ahead",
            index=last.index,
            base_term=last.term,
            id=meta.id,
            size=meta.size,
            keeps_log=keeps_log,
        )
        if keeps_log:
            self.configurations.compact(last.index)
        else:
            self.configurations.reset(meta.configuration_index, meta.configuration)
            membership.use_newest_configuration(self, "snapshot_is_ahead")

    # Timers

    def on_heartbeat_timeout(self) -> None:
        handlers.on_heartbeat_timer(self)

    def on_election_timeout(self) -> None:
        handlers.on_election_timeout(self)

    def election_timeout_range(self) -> tuple[float, float]:
        if self.now < self.check_quorum.fast_election_until:
            return self.settings.hurry_shortest_s, self.settings.hurry_longest_s
        return super().election_timeout_range()

    def record_leader_contact(self) -> None:
        self.check_quorum.leader_contact_at = self.now
        if self.check_quorum.fast_election_until == -math.inf:
            super().record_leader_contact()
        else:  # The running timer may be a short one, so draw a new timeout.
            self.check_quorum.fast_election_until = -math.inf
            self.start_election_timer("heard_leader")
