"""Who handles what may happen to a server: one table, and what comes before the meaning of any message (§5.1)."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from glassraft.raft import compaction, election, membership, reads, replication, snapshot, transfer
from glassraft.raft.inputs import (
    ChangeMembership,
    LeaderGone,
    PartlyApplied,
    PauseReplication,
    Persisted,
    Propose,
    Read,
    SnapshotDamaged,
    SnapshotFailed,
    SnapshotMade,
    SnapshotVerified,
    StateMachineSynced,
    Stopping,
    TimerTick,
    TransferLeadership,
    Undelivered,
)
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    InstallSnapshotReply,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
    TimeoutNowReply,
)

if TYPE_CHECKING:
    from glassraft.raft.server import Server

Handler = Callable[["Server", Any], None]


def on_time(server: "Server", event: TimerTick) -> None:
    """A timer may be due (§5.2)."""
    if server.now >= transfer.deadline(server):
        transfer.abort(server, "election_timeout_elapsed")
    if server.role != "leader":
        if server.now >= server.election_deadline:
            _election_time_is_over(server)
    elif server.now >= election.quorum_deadline(server):
        server.become_follower(server.current_term, None, "leads_until")
    elif server.now >= server.heartbeat_due:
        replication.heartbeat(server)


def _election_time_is_over(server: "Server") -> None:
    if membership.may_campaign(server):
        election.time_out(server)
    else:
        server.start_election_timer("may_campaign")


def on_persisted(server: "Server", event: Persisted) -> None:
    """The disk caught up: a server's own vote and its own entries count from now on."""
    server.durable_state = event.hard_state
    if server.log.matches(event.last_log):
        server.durable_index = max(server.durable_index, event.last_log.index)
    server.log.release(server.durable_index, server.log.last_index - server.last_applied)
    election.count_own_vote(server)
    if server.role == "leader":
        replication.advance_commit_index(server)


def on_partly_applied(server: "Server", event: PartlyApplied) -> None:
    """Applying takes long: what is left of it comes with the next Ready."""
    reads.requeue(server, event.reads)
    server.last_applied = event.index


def on_stopping(server: "Server", event: Stopping) -> None:
    """Nobody is left waiting for this server, and it does not begin to lead any more."""
    server.is_stopping = True
    reads.reject_all(server, "shutting_down")
    membership.reject_pending_adds(server, "shutting_down")
    transfer.abort(server, "shutting_down", "shutting_down")


def with_terms(handler: Handler) -> Handler:
    """Before a message means anything: it must be from who is heard here, and a newer term is taken over (§5.1)."""

    def handle(server: "Server", message: Any) -> None:
        if not membership.accepts_message(server, message):
            return
        if server.rules.term_is_newer(message.term, server.current_term) and not election.is_left_alone(
            server, message
        ):
            server.become_follower(message.term, None, "term_is_newer")
        handler(server, message)

    return handle


HANDLERS: dict[type, Handler] = {
    TimerTick: on_time,
    Propose: replication.on_propose,
    Read: reads.on_read,
    ChangeMembership: membership.on_change_membership,
    TransferLeadership: transfer.on_transfer,
    PauseReplication: replication.on_spare,
    Persisted: on_persisted,
    PartlyApplied: on_partly_applied,
    StateMachineSynced: compaction.on_state_machine_synced,
    SnapshotMade: snapshot.on_snapshot_made,
    SnapshotFailed: snapshot.on_snapshot_failed,
    SnapshotVerified: snapshot.on_snapshot_verified,
    SnapshotDamaged: snapshot.on_snapshot_damaged,
    Undelivered: replication.on_undelivered,
    LeaderGone: election.on_leader_gone,
    Stopping: on_stopping,
    RequestVote: with_terms(election.on_request_vote),
    RequestVoteReply: with_terms(election.on_request_vote_reply),
    AppendEntries: with_terms(replication.on_append_entries),
    AppendEntriesReply: with_terms(replication.on_append_entries_reply),
    InstallSnapshot: with_terms(snapshot.on_install_snapshot),
    InstallSnapshotReply: with_terms(snapshot.on_install_snapshot_reply),
    TimeoutNow: with_terms(transfer.on_timeout_now),
    TimeoutNowReply: with_terms(transfer.on_timeout_now_reply),
}
