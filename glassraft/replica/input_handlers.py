"""The functions that handle each type of input to a node: Raft messages, client requests and notifications.

A handler steps the Raft server or updates the replica. raft_loop.py then persists, sends and applies the result.
"""

from collections.abc import Callable
from typing import Any

from glassraft.raft.assertions import LeaderLacksCommittedEntries
from glassraft.raft.configuration import Address
from glassraft.raft.extensions.check_quorum import last_majority_contact_time
from glassraft.raft.inputs import (
    ChangeMembership,
    LeaderGone,
    RaftInput,
    Read,
    RequestInTransit,
    RequestUndelivered,
    SnapshotDamaged,
    SnapshotFailed,
    SnapshotMade,
    SnapshotNeedReported,
    SnapshotVerified,
    StateMachineSynced,
    TransferLeadership,
)
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    InstallSnapshotReply,
    Message,
    SnapshotMeta,
)
from glassraft.replica import disk_damage
from glassraft.replica.clock_jumps import clock_jump_rejection_reason
from glassraft.replica.command_retries import CommandIdentity, identify_command
from glassraft.replica.loop_inputs import (
    BackgroundWorkFailed,
    CommandRequest,
    DeadlineReached,
    HoldRequest,
    InspectReplicaRequest,
    JobClaimRequest,
    LeadershipTransferRequest,
    MembershipChangeRequest,
    MessageArrived,
    MessageLost,
    MessageMetadata,
    ReadRequest,
    RequestNotServed,
    ShutDown,
    SnapshotTaken,
)
from glassraft.replica.low_disk_handling import submit_rejection_reason
from glassraft.replica.peer_status import PeerStatus
from glassraft.replica.proposals import propose, propose_slept_time
from glassraft.replica.replica import COMMIT_OR_READ_TIMEOUT_S, Replica
from glassraft.replica.slow_replication import on_slow_submission_appended
from glassraft.replica.state_divergence_check import DIVERGENCE_ADVICE_MESSAGE, StateMachineDiverged
from glassraft.util import host_port

COMMANDS_THAT_ADD_JOBS = frozenset({"Submit", "RunSchedule"})
"""The commands that add jobs, and so are rejected when disk space is low. The others finish jobs or free space."""


def _handle_client_command(replica: Replica, item: CommandRequest, now: float) -> None:
    if replica.stopping:
        # A follower has certainly not executed the command, and may be able to redirect the client.
        item.completion.deliver_result(
            RequestNotServed("shutting_down" if replica.server.role == "leader" else "not_leader")
        )
        return
    if replica.server.transfer is not None:
        replica.postponed_requests.append(item)
        return
    machine = replica.queue.machine
    if replica.has_placeholder_queue:  # its state machine version says nothing about the cluster's
        item.completion.deliver_result(RequestNotServed("not_leader"))
    elif machine.capabilities.required_version(item.op) > machine.active_machine_version:
        item.completion.deliver_result(RequestNotServed("too_new"))
    elif replica.slow_replication is not None and replica.slow_replication.must_defer(item.op):
        item.completion.deliver_result(RequestNotServed("held"))
    else:
        _propose_unless_retry(replica, item, now)


def _propose_unless_retry(replica: Replica, item: CommandRequest, now: float) -> None:
    """Let a retry share the entry that this leader has already appended for it, and propose any other command."""
    server = replica.server
    if server.role != "leader" or server.RUNS_STUDENT_CODE or item.slow_in_term:
        return _propose_new_command(replica, item, None, now)
    appended = replica.as_leader().appended_commands
    identity = identify_command(item, server.current_term)
    if identity in appended.unapplied_indexes:
        server.report_appended(item.completion, appended.unapplied_indexes[identity])
    elif identity in appended.results:
        item.completion.deliver_result(appended.results[identity])
    else:
        _propose_new_command(replica, item, identity, now)


def _propose_new_command(replica: Replica, item: CommandRequest, identity: CommandIdentity | None, now: float) -> None:
    server = replica.server
    if item.op in COMMANDS_THAT_ADD_JOBS and (reason := _disk_full_rejection_reason(replica, item, now)):
        item.completion.deliver_result(RequestNotServed("no_room", reason))
    elif reason := clock_jump_rejection_reason(replica, item, now):
        item.completion.deliver_result(RequestNotServed("clock_jumped", reason))
    elif item.slow_in_term and not server.RUNS_STUDENT_CODE:
        _propose_slow_submission(replica, item, now)
    elif propose(replica, item, now):
        if identity is not None:
            replica.as_leader().appended_commands.record_appended(identity, server.log.last_index)
        if item.op == "Submit":
            replica.long_polls.record_job_submission(item.arguments, server.log.last_index)


def _propose_slow_submission(replica: Replica, item: CommandRequest, now: float) -> None:
    """Propose a submission without announcing it to waiting workers, whose leases would run during the delay."""
    if propose(replica, item, now):
        on_slow_submission_appended(replica, item, now)
        if item.starts_held:
            _handle_hold_request(replica, HoldRequest(item.slow_in_term, replica.server.log.last_index, True), now)


def _disk_full_rejection_reason(replica: Replica, item: CommandRequest, now: float) -> str:
    """Return why a leader rejects a command for lack of disk space, or "". A duplicate is never rejected."""
    if replica.server.role != "leader":
        return ""
    reason = submit_rejection_reason(replica, now)
    is_retry = bool(reason) and replica.queue.machine.has_session_response(item.session, item.number)
    return "" if is_retry else reason


def _handle_job_claim_request(replica: Replica, item: JobClaimRequest, now: float) -> None:
    fault = replica.slow_replication
    if fault is not None and item.report is not None and fault.blocks_commits:
        item.command.completion.deliver_result(RequestNotServed("held"))
    elif replica.server.role == "leader":
        if item.report is not None:
            _handle_client_command(replica, item.report, now)
        if fault is not None and fault.blocks_commits:
            replica.long_polls.add(item, fault.index - 1)  # No claim follows that entry, so the poll can expire.
        else:
            replica.long_polls.add(item, replica.server.log.last_index)
    elif replica.server.transfer is not None:
        replica.postponed_requests.append(item)
    else:
        item.command.completion.deliver_result(RequestNotServed("not_leader"))


def _handle_raft_message(replica: Replica, item: MessageArrived, now: float) -> None:
    message, metadata = item.message, item.metadata
    replica.recorder.record_received_message(message, metadata)
    replica.cluster_clock.add_sample(message.sender, metadata.wall_ms, now)
    if metadata.idle is not None:
        replica.idle_periods.record(metadata.idle)
    if metadata.status is not None and isinstance(message, AppendEntriesReply):
        _record_peer_status(replica, message, metadata.status, now)
    if metadata.lost_entry is not None and not replica.is_rejoining:
        disk_damage.check_lost_entry_notice(replica.server, message, metadata.lost_entry)
    if metadata.digest:
        _compare_state_machine_hashes(replica, message, metadata, now)
    elif isinstance(message, AppendEntriesReply) and replica.leadership is not None:
        replica.leadership.diverged_followers.discard(message.sender)  # It may have been replaced.
    if item.respond is not None:
        replica.network.remember_request_for_reply(item)
    try:
        replica.server.step(message, now)
    except LeaderLacksCommittedEntries as violation:
        raise disk_damage.committed_entries_lost(replica.server.id, violation) from None
    if message.sender == replica.server.leader_id:
        replica.leader_contact_at = now
        has_all = isinstance(message, AppendEntries) and message.leader_commit <= replica.server.commit_index
        if has_all and not replica.has_placeholder_queue:
            replica.caught_up_at = now
    elif isinstance(message, AppendEntriesReply) and replica.server.role == "leader":
        if message.success:
            _record_majority_contact(replica, now)
        else:
            replica.health.check_soon_if_repair_changed(replica, message.sender)


def _record_majority_contact(replica: Replica, now: float) -> None:
    """On a leader, record when a majority last confirmed it. After it steps down, its copy ages from that time."""
    server = replica.server
    replica.leader_contact_at = min(now, last_majority_contact_time(server))
    if server.rules.read_may_start(server.log, server.commit_index, server.current_term):
        replica.caught_up_at = replica.leader_contact_at


def _record_peer_status(replica: Replica, reply: AppendEntriesReply, status: PeerStatus, now: float) -> None:
    """On a leader, record the status of a follower, unless it comes from an earlier member with the same ID."""
    server = replica.server
    progress = server.progress.get(reply.sender)
    if progress is None or not server.rules.reply_is_from_current_member(reply.round, progress.first_round):
        return
    replica.as_leader().peer_statuses.record_peer_status(reply.sender, status, now)
    if status.needs_snapshot != progress.wants_snapshot:
        server.step(SnapshotNeedReported(reply.sender, status.needs_snapshot), now)
    replica.health.check_soon_if_repair_changed(replica, reply.sender)


def _compare_state_machine_hashes(replica: Replica, message: Message, metadata: MessageMetadata, now: float) -> None:
    digests, server = replica.digests, replica.server
    if isinstance(message, AppendEntries):
        digests.compare_with_leader(message.sender, metadata.applied, metadata.digest, now)
    elif server.role == "leader":
        mismatched = replica.as_leader().diverged_followers
        if message.sender not in mismatched and digests.differs(metadata.applied, metadata.digest):
            mismatched.add(message.sender)
            replica.on_state_mismatch()
        if server.rules.is_majority(mismatched, server.configuration.voters):
            names = ", ".join(f"n{other}" for other in sorted(mismatched))
            raise StateMachineDiverged(
                f"this leader's state machine has diverged from that of a majority ({names}): "
                f"{DIVERGENCE_ADVICE_MESSAGE}"
            )


def _handle_message_lost(replica: Replica, item: MessageLost, now: float) -> None:
    message = item.message
    replica.recorder.record_lost_message(message, item.id, item.reason)
    if isinstance(message, AppendEntries | InstallSnapshot):
        replica.server.step(RequestUndelivered(message.receiver, message.round), now)
    elif isinstance(message, AppendEntriesReply | InstallSnapshotReply):
        # For the sender of a request, a lost reply is equivalent to a lost request.
        replica.server.step(RequestUndelivered(message.sender, message.round), now)


def _handle_linearizable_read(replica: Replica, item: ReadRequest, now: float) -> None:
    if replica.server.role != "leader" and replica.server.transfer is not None:
        replica.postponed_requests.append(item)
    else:
        replica.server.step(Read(item.completion, now + COMMIT_OR_READ_TIMEOUT_S), now)


def _handle_snapshot_taken(replica: Replica, item: SnapshotTaken, now: float) -> None:
    server, last = replica.server, item.last
    configuration_index, configuration = server.configurations.at(last.index)
    id = f"n{server.id}-{last.term}-{last.index}-{item.sha256[:12]}"
    snapshot = SnapshotMeta(last, id, item.size, item.sha256, configuration, configuration_index)
    server.step(SnapshotMade(snapshot), now)


def _forward_to_raft(replica: Replica, event: RaftInput, now: float) -> None:
    """Pass an input to the Raft server unchanged, for input types that the server handles itself."""
    replica.server.step(event, now)


def _handle_background_failure(replica: Replica, item: BackgroundWorkFailed, now: float) -> None:
    raise item.error


def _handle_membership_change(replica: Replica, item: MembershipChangeRequest, now: float) -> None:
    if replica.stopping:
        return item.completion.deliver_result(RequestNotServed("shutting_down"))
    # only the leader is sure to know the current members
    if item.address is not None and replica.server.role == "leader":
        rejection = _check_address_conflict(replica, item.server, item.address)
        if rejection is not None:
            return item.completion.deliver_result(rejection)
        replica.addresses[item.server] = item.address
    propose_slept_time(replica, now)
    replica.server.step(ChangeMembership(item.completion, item.change, item.server), now)


def _check_address_conflict(replica: Replica, server: int, address: Address) -> RequestNotServed | None:
    """Reject adding a node that is a member at another address, or whose address is in use. Otherwise return None."""
    addresses = {member: replica.addresses.get(member) for member in replica.server.members}
    if server in addresses:
        return None if addresses[server] == address else RequestNotServed("already_member")
    for member, member_address in addresses.items():
        if member_address == address:
            return RequestNotServed(
                "address_taken", f"{host_port.format_address(*address)} is the address of n{member}"
            )
    return None


def _handle_leadership_transfer(replica: Replica, item: LeadershipTransferRequest, now: float) -> None:
    if replica.stopping:
        return item.completion.deliver_result(RequestNotServed("shutting_down"))
    if replica.slow_replication is not None:
        replica.slow_replication.end("transfer", now)
    replica.server.step(TransferLeadership(item.completion, item.target), now)


def _handle_hold_request(replica: Replica, item: HoldRequest, now: float) -> None:
    fault = replica.slow_replication
    if fault is None or (fault.term, fault.index) != (item.term, item.index):
        return
    if item.is_held:
        fault.hold(now, item.follower)
        _restart_proposal_timeouts(replica, fault.hold_lapses_at)
    elif fault.is_held:
        fault.release_hold(now)
        _restart_proposal_timeouts(replica, now)


def _restart_proposal_timeouts(replica: Replica, hold_ends_at: float) -> None:
    """Keep a hold from counting towards the timeout of the clients that wait behind it."""
    deadline = hold_ends_at + COMMIT_OR_READ_TIMEOUT_S
    for index, pending in replica.pending_proposals.items():
        replica.pending_proposals[index] = pending._replace(deadline=deadline)


def _run_inspection_callback(replica: Replica, item: InspectReplicaRequest, now: float) -> None:
    item.callback(replica)


def _expire_proposals(replica: Replica, item: DeadlineReached, now: float) -> None:
    overdue = [index for index, pending in replica.pending_proposals.items() if pending.deadline <= now]
    for index in overdue:
        replica.pending_proposals.pop(index).deliver_result(RequestNotServed("no_quorum"))


def _handle_shutdown(replica: Replica, item: ShutDown, now: float) -> None:
    replica.stopping = True


HANDLER_BY_INPUT_TYPE: dict[type, Callable[[Replica, Any, float], None]] = {
    MessageArrived: _handle_raft_message,
    MessageLost: _handle_message_lost,
    CommandRequest: _handle_client_command,
    JobClaimRequest: _handle_job_claim_request,
    ReadRequest: _handle_linearizable_read,
    MembershipChangeRequest: _handle_membership_change,
    LeadershipTransferRequest: _handle_leadership_transfer,
    HoldRequest: _handle_hold_request,
    InspectReplicaRequest: _run_inspection_callback,
    RequestInTransit: _forward_to_raft,
    LeaderGone: _forward_to_raft,
    StateMachineSynced: _forward_to_raft,
    SnapshotTaken: _handle_snapshot_taken,
    SnapshotFailed: _forward_to_raft,
    SnapshotVerified: _forward_to_raft,
    SnapshotDamaged: _forward_to_raft,
    BackgroundWorkFailed: _handle_background_failure,
    DeadlineReached: _expire_proposals,
    ShutDown: _handle_shutdown,
}
