"""The steps that the extensions add before and after the handlers of basic Raft.

`INPUT_HANDLERS` in server.py lists the handler for each input. A handler here that has the name of one in
dispatch.py, election.py or replication.py calls it, unless an extension has dealt with the input.
"""

from typing import TYPE_CHECKING, Any

from glassraft.raft import dispatch, election, inputs, messages, replication
from glassraft.raft.dispatch import Handler
from glassraft.raft.extensions import (
    check_quorum,
    compaction,
    flow_control,
    lost_entries,
    membership,
    pipelining,
    pre_vote,
    reads,
    snapshots,
    state_machine_repair,
    transfer,
)

if TYPE_CHECKING:
    from glassraft.raft.server import Server


def wrap_with_peer_and_term_checks(handler: Handler) -> Handler:
    """Wrap a message handler, so that it ignores unknown senders and first adopts a higher term (§5.1)."""
    check_term_and_handle = dispatch.with_term_check(handler)

    def handle(server: "Server", message: Any) -> None:
        if not membership.accepts_message_sender(server, message):
            return
        if should_keep_current_term(server, message):
            handler(server, message)
        else:
            check_term_and_handle(server, message)

    return handle


def should_keep_current_term(server: "Server", message: messages.Message) -> bool:
    """Return True for a pre-vote, and for a vote request that would disrupt a live leader."""
    return not server.rules.carries_real_term(message) or (
        isinstance(message, messages.RequestVote) and check_quorum.ignores_vote_request(server, message)
    )


def on_tick(server: "Server", event: inputs.TimerTick) -> None:
    """Check the deadlines of leadership transfer and check-quorum, and then the timers of basic Raft."""
    if server.transfer is not None and server.now >= server.transfer.deadline:
        transfer.abort_leadership_transfer(server, "election_timeout_elapsed")
    if server.role == "leader" and server.now >= check_quorum.step_down_deadline(server):
        server.become_follower(server.current_term, None, "leads_until")
    else:
        dispatch.on_tick(server, event)


def on_election_timeout(server: "Server") -> None:
    """Start a pre-vote or an election, unless this server may not campaign."""
    if not membership.may_campaign(server):
        server.start_election_timer("may_campaign")
    elif server.settings.pre_vote:
        pre_vote.start(server)
    else:
        election.start_election(server, "election_timeout_elapsed")


def on_heartbeat_timer(server: "Server") -> None:
    """Schedule a heartbeat, and run the timeouts that the extensions check once per heartbeat."""
    transfer.on_heartbeat_timer(server)
    reads.reject_overdue_reads(server)
    membership.expire_removed_peers(server)
    replication.heartbeat(server)
    for _, progress in server.followers():
        snapshots.expire_transfer(server, progress)


def on_propose(server: "Server", event: inputs.Propose) -> None:
    """Append a command, unless leadership is being transferred or too many entries are uncommitted."""
    if server.role == "leader":
        if server.transfer is not None:
            return server.reject(event.completion, "transferring")
        if flow_control.has_too_many_uncommitted_entries(server):
            return server.reject(event.completion, "full")
        server.flow_control.proposed_bytes += len(event.command)
    replication.on_propose(server, event)


def on_request_vote(server: "Server", request: messages.RequestVote) -> None:
    """Handle a vote or pre-vote request. Deny it if this server is still joining, or has a live leader."""
    deny = pre_vote.deny_pre_vote if request.pre_vote else election.deny_vote
    if server.rules.term_is_stale(request.term, server.current_term):
        deny(server, request, "term_is_stale")
    elif not server.rules.configuration_has_voters(server.configuration):
        deny(server, request, "knows_its_cluster")
    elif not server.rules.log_reaches_join_point(server.log.last, server.joined_after):
        deny(server, request, "log_reaches_joining")
    elif check_quorum.ignores_vote_request(server, request):
        deny(server, request, "leader_is_alive")
    elif request.pre_vote:
        pre_vote.on_request(server, request)
    else:
        election.on_request_vote(server, request)


def on_request_vote_reply(server: "Server", reply: messages.RequestVoteReply) -> None:
    if reply.pre_vote:
        pre_vote.on_reply(server, reply)
    else:
        election.on_request_vote_reply(server, reply)


def on_append_entries(server: "Server", request: messages.AppendEntries) -> None:
    if request.prev_log.index <= server.commit_index:
        lost_entries.check_entries_against_committed(server, request)
    replication.on_append_entries(server, compaction.skip_compacted_entries(server, request))


def on_install_snapshot(server: "Server", request: messages.InstallSnapshot) -> None:
    lost_entries.check_snapshot_against_committed(server, request)
    snapshots.on_install_snapshot(server, request)


def on_append_entries_reply(server: "Server", reply: messages.AppendEntriesReply) -> None:
    """Update a follower's progress, and pass the reply on to the extensions that depend on it."""
    progress = server.progress_of(reply.sender)
    if progress is None or not replication.is_current_reply(server, reply):
        return
    if not server.rules.reply_is_from_current_member(reply.round, progress.first_round):
        return
    is_suspect = not reply.success or progress.lost_entry is not None
    if is_suspect and not lost_entries.screen_reply(server, progress, reply):
        return
    if reply.match_index > progress.match_index:
        progress.match_known_in_round = server.round
    progress.last_reply_at = server.now
    if progress.round_in_flight == reply.round:
        progress.round_trip_s = server.now - progress.sent_at
    pipelining.record_round_trip(server, progress, reply)
    reads.record_lease_renewal_acknowledged(progress, reply.round)
    if reply.sender in server.membership.removed_peers:  # It counts towards no majority.
        replication.update_progress(server, progress, reply)
        snapshots.on_append_entries_reply(server, progress, reply)
        membership.on_removed_peer_reply(server, reply)
    else:
        replication.on_append_entries_reply(server, reply)
        snapshots.on_append_entries_reply(server, progress, reply)
        if progress.wants_snapshot:
            state_machine_repair.continue_transfer(server, reply.sender, progress)
        reads.record_leadership_confirmation(server, reply)
        membership.on_learner_progress(server, reply.sender)
    if progress.pipeline.batches:
        pipelining.on_append_entries_reply(server, progress, reply)


def on_request_undelivered(server: "Server", event: inputs.RequestUndelivered) -> None:
    replication.on_request_undelivered(server, event)
    snapshots.on_chunk_undelivered(server, event)
    if (progress := server.progress_of(event.peer)) is not None:
        pipelining.on_request_failed(server, progress, event.round)


def on_entries_partly_applied(server: "Server", event: inputs.EntriesPartlyApplied) -> None:
    """Return the entries that the caller has not applied yet, and the reads behind them, to the next `Ready`."""
    reads.requeue_unserved_reads(server, event.reads)
    server.last_applied = event.index


def on_shutdown_started(server: "Server", event: inputs.ShutdownStarted) -> None:
    """Reject all pending requests. The server starts no more elections."""
    server.is_stopping = True
    reads.reject_all_pending_reads(server, "shutting_down")
    membership.reject_pending_adds(server, "shutting_down")
    transfer.abort_leadership_transfer(server, "shutting_down", "shutting_down")
