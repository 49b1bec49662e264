"""A node's Raft loop: pass inputs to Raft, persist, send, apply, and respond to clients.

Each iteration passes a batch of inputs to the Raft server and then performs the effects that its `Ready` lists, in
the order that safety requires (see raft/ready.py). A client gets its response once its command is applied.

The disk, queue, network and clock are injected, so the simulator runs this same code and can crash it between any
two effects by raising an exception. This module never waits for an input and uses no threads; see raft_loop_threads.py.
"""

import math
from collections.abc import Iterable, Sequence

from glassraft.raft.core import APPLY_BATCH_ENTRIES
from glassraft.raft.inputs import EntriesPartlyApplied, ShutdownStarted, TimerTick
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Entry, Message, RequestVoteReply
from glassraft.raft.ready import ProposalAppended, Ready
from glassraft.replica import low_disk_handling
from glassraft.replica.idle_periods import IdlePeriod
from glassraft.replica.input_handlers import HANDLER_BY_INPUT_TYPE
from glassraft.replica.loop_inputs import (
    CommandApplied,
    CommandRequest,
    Input,
    LeadershipTransferResult,
    MessageMetadata,
    ReadConfirmed,
    RequestNotServed,
)
from glassraft.replica.proposals import detect_stall, propose_due_commands, propose_waiting_job_claims
from glassraft.replica.replica import COMMIT_OR_READ_TIMEOUT_S, PendingProposal, Replica
from glassraft.replica.worker_long_polls import JobLongPolls

SQLITE_COMMIT_INTERVAL_S = 0.1
"""Seconds for which applied commands are collected in one SQLite transaction. A client's read commits it at once."""

APPLY_TIME_LIMIT_S = 0.05
"""Seconds after which one iteration of the Raft loop stops applying log entries: half a heartbeat interval.

This lets a busy node keep sending messages, and keeps it from treating its leader's old messages as recent.
"""

ENTRIES_PER_TIME_LIMIT_CHECK = 4
"""Log entries applied between two checks of the time limit. One entry with 1,000 jobs takes up to 0.1 s."""

MAX_RAFT_OUTPUTS_PER_ITERATION = 20
"""Maximum times that one loop iteration collects Raft's output. On a busy single node, each time can cause more."""

_TIMER_TICK = TimerTick()


def run_once(replica: Replica, inputs: Iterable[Input]) -> bool:
    """Run one iteration of a node's Raft loop: pass all inputs to Raft, then persist, send and apply the results.

    Return True if work remains because the iteration applied a full batch of entries or reached
    `APPLY_TIME_LIMIT_S` or `MAX_RAFT_OUTPUTS_PER_ITERATION`. The caller must then call again, with any new inputs.

    Errors from the disk or the queue propagate. The node must then stop; no acknowledged command is lost.
    """
    now = replica.clock.monotonic()
    if replica.server.role == "leader":
        detect_stall(replica, now)
        low_disk_handling.handle_low_disk(replica, now)
        transfer_leadership_if_unreachable(replica, now)
    for item in inputs:
        if type(item) is not CommandRequest:  # consecutive commands share one trace event
            _record_trace_events(replica)
        HANDLER_BY_INPUT_TYPE[type(item)](replica, item, now)
    replica.server.step(_TIMER_TICK, now)
    if replica.long_polls.has_new_requests and replica.server.accepts_proposals and not replica.stopping:
        propose_waiting_job_claims(replica, now)
    has_more = True
    for _ in range(MAX_RAFT_OUTPUTS_PER_ITERATION):
        if replica.postponed_requests and replica.server.transfer is None:
            _resume_postponed_requests(replica, now)
        if replica.slow_replication is not None:
            replica.slow_replication.advance(now)
        ready = replica.server.ready()
        _record_trace_events(replica)
        all_applied = ready.is_empty or _process_raft_output(replica, ready, now)
        if replica.leadership is not None and replica.server.role != "leader":
            _end_leadership(replica)  # before another leader's entries are applied at their indexes
        if not all_applied or len(ready.committed) >= APPLY_BATCH_ENTRIES:
            break
        has_output = replica.server.may_have_output and ready.may_produce_more_work
        if not has_output and not propose_due_commands(replica, now):
            has_more = False
            break
    if replica.stopping:
        _fail_waiting_requests(replica, now)
    if replica.queue_commit_due <= now:
        _commit_sqlite_transaction(replica)
    if replica.server.role == "leader":
        replica.as_leader().health.check(replica, now)
    _record_trace_events(replica)  # include the last proposals, since the flush may write the full state
    replica.recorder.counters.iterations += 1
    replica.recorder.writer.flush()  # last, so that writing events never delays a message
    return has_more


def _resume_postponed_requests(replica: Replica, now: float) -> None:
    """Serve or redirect the client requests that were postponed during a leadership transfer."""
    held, replica.postponed_requests = replica.postponed_requests, []
    for item in held:
        HANDLER_BY_INPUT_TYPE[type(item)](replica, item, now)


def _process_raft_output(replica: Replica, ready: Ready, now: float) -> bool:
    """Persist, send and apply Raft's output, in that order. Return False if committed entries remain unapplied."""
    if ready.members_changed:
        replica.update_peers(ready.entries)
    _persist_and_send(replica, ready, now)
    for appended in ready.appended:
        _add_pending_proposal(replica, appended, now)
    for rejected in ready.rejected:
        rejected.completion.deliver_result(RequestNotServed(rejected.why))
    all_applied = not ready.committed or _apply_entries(replica, ready.committed, now)
    if not all_applied:
        replica.server.step(EntriesPartlyApplied(replica.queue.machine.applied_index, ready.reads), now)
    elif ready.reads:
        _commit_sqlite_transaction(replica)
        for completion in ready.reads:
            completion.deliver_result(ReadConfirmed(replica.queue.machine.applied_index))
    for transfer in ready.transferred:
        transfer.completion.deliver_result(LeadershipTransferResult(transfer.leader_id, transfer.term))
    _handle_compaction(replica, ready)
    return all_applied


def _add_pending_proposal(replica: Replica, appended: ProposalAppended, now: float) -> None:
    pending = replica.pending_proposals.get(appended.index)
    if pending is None:
        fault = replica.slow_replication
        timeout_starts_at = fault.hold_lapses_at if fault is not None and fault.is_held else now
        pending = PendingProposal(appended.completion, timeout_starts_at + COMMIT_OR_READ_TIMEOUT_S)
    else:
        pending = pending._replace(retries=(*pending.retries, appended.completion))
    replica.pending_proposals[appended.index] = pending


def _persist_and_send(replica: Replica, ready: Ready, now: float) -> None:
    """Update stable storage before sending the messages that depend on it (Figure 2)."""
    for message in ready.messages_now:
        _send_message(replica, message)
    if ready.must_persist:
        began = replica.clock.monotonic()
        _persist_raft_state(replica, ready)
        replica.recorder.counters.save_durations.add(replica.clock.monotonic() - began)
        replica.server.step(replica.disk.make_write_completed_event(replica.server.log.last), now)
        _record_trace_events(replica)
    for chunk in ready.chunks:  # after the installation, since these belong to a later snapshot
        replica.snapshots.write_chunk(chunk)
    for message in ready.messages_after:
        _send_message(replica, message)


def _persist_raft_state(replica: Replica, ready: Ready) -> None:
    if ready.install is None:
        return replica.disk.save_hard_state_and_log(ready.hard_state, ready.truncate_from, ready.entries)
    # The transaction in `disk.install` switches files atomically: a crash before it leaves the old file in use.
    file, configuration = replica.snapshots.install_file(ready.install.snapshot)
    replica.disk.install_snapshot(
        ready.hard_state, ready.truncate_from, ready.entries, ready.install, file, configuration
    )
    replica.queue.switch_to_snapshot_file(file)
    replica.queue_commit_due = math.inf
    machine = replica.queue.machine
    replica.digests.record_own_hash(machine.applied_index, machine.state_digest)
    replica.long_polls.reject_all("not_leader")
    replica.long_polls = JobLongPolls(machine, replica.now_ms)
    replica.job_notifier.wake_all()
    replica.snapshots.remove_pre_snapshot_databases()
    replica.addresses.update(replica.read_addresses(configuration))
    replica.update_peers()
    if replica.has_placeholder_queue:
        replica.has_placeholder_queue = False
        replica.status_timer.make_due()
        replica.recorder.record_repair("done", f"replaced the queue with a snapshot at index {machine.applied_index}")


def _handle_compaction(replica: Replica, ready: Ready) -> None:
    """Compact the log and start the disk syncs and snapshot work that the Raft server's output requests (§7)."""
    if ready.compact_to is not None:
        replica.disk.compact(ready.compact_to)
    if ready.sync_wanted:
        _commit_sqlite_transaction(replica)
        replica.snapshots.start_database_sync(replica.queue.machine.applied_index)
    if ready.drop_snapshot:
        replica.snapshots.delete_outgoing_snapshot()
    if ready.snapshot_wanted:
        _commit_sqlite_transaction(replica)
        replica.snapshots.create()
    if ready.verify_snapshot is not None:
        replica.snapshots.verify_incoming_file(ready.verify_snapshot)


def _record_trace_events(replica: Replica) -> None:
    """Move the Raft server's trace events to the event log, so that they precede any later events."""
    if replica.server.trace_events:
        replica.recorder.record_trace_events(replica.server.take_trace_events())


def _send_message(replica: Replica, message: Message) -> None:
    machine = replica.queue.machine
    id = replica.recorder.next_message_id()
    replica.recorder.record_sent_message(message, id)
    is_heartbeat = isinstance(message, AppendEntries) and not message.entries
    # Under steady load, a deferred follower gets no empty heartbeats, only entries that the leader has applied.
    is_catching_up = isinstance(message, AppendEntries) and message.prev_log.index < machine.applied_index
    status = lost_entry = None
    applied, digest = (machine.applied_index, machine.state_digest) if is_heartbeat or is_catching_up else (0, "")
    if is_heartbeat and (progress := replica.server.progress.get(message.receiver)):
        lost_entry = progress.lost_entry
    elif isinstance(message, AppendEntriesReply):
        status = replica.status_report_if_due(message.receiver, replica.clock.monotonic())
        if replica.digests.mismatch is not None:
            _, applied, digest, _ = replica.digests.mismatch
    clock, wall_ms = replica.recorder.writer.clock, replica.clock.wall_ms()
    idle = _find_idle_period_to_report(replica, message)
    replica.network.send(message, MessageMetadata(id, clock, wall_ms, applied, digest, status, lost_entry, idle))


def _find_idle_period_to_report(replica: Replica, message: Message) -> IdlePeriod | None:
    if isinstance(message, AppendEntries):
        return replica.idle_periods.measure(replica.server, replica.queue.machine)
    return replica.idle_periods.latest if isinstance(message, RequestVoteReply) else None


def _apply_entries(replica: Replica, entries: Sequence[Entry], now: float) -> bool:
    """Apply committed entries and respond to their clients. Return False if time ran out before the last one."""
    outcomes = list(replica.queue.apply_entries(entries[:ENTRIES_PER_TIME_LIMIT_CHECK]))
    while len(outcomes) < len(entries) and replica.clock.monotonic() - now < APPLY_TIME_LIMIT_S:
        outcomes += replica.queue.apply_entries(entries[len(outcomes) : len(outcomes) + ENTRIES_PER_TIME_LIMIT_CHECK])
    all_applied = len(outcomes) == len(entries)
    entries = entries[: len(outcomes)]
    replica.queue_commit_due = min(replica.queue_commit_due, now + SQLITE_COMMIT_INTERVAL_S)
    replica.recorder.record_applied_entries(entries, outcomes)
    machine = replica.queue.machine
    replica.digests.record_own_hash(machine.applied_index, machine.state_digest)
    for entry, outcome in zip(entries, outcomes, strict=True):
        if outcome.limit_reached and replica.server.role == "leader" and entry.term == replica.server.current_term:
            replica.on_limit_reached(outcome.limit_reached)
        if replica.leadership is not None:
            replica.leadership.appended_commands.record_applied(entry.index, outcome)
        proposal = replica.pending_proposals.pop(entry.index, None)
        if proposal is not None:
            proposal.deliver_result(CommandApplied(entry.index, outcome))
    events = replica.job_notifier.waiters_for_finished_jobs(outcomes)
    if events:
        _commit_sqlite_transaction(replica)
        for event in events:
            event.set()
    return all_applied


def _commit_sqlite_transaction(replica: Replica) -> None:
    replica.queue.commit_transaction()
    replica.queue_commit_due = math.inf


def _end_leadership(replica: Replica) -> None:
    """Drop a former leader's state, and fail the requests that wait for it.

    A leadership transfer delays this until the new leader is known, so that the requests can be redirected.
    """
    if replica.server.transfer is None:
        replica.leadership = None
        waiting, replica.pending_proposals = replica.pending_proposals, {}
        for pending in waiting.values():
            pending.deliver_result(RequestNotServed("deposed"))
        replica.long_polls.reject_all("not_leader")


def _fail_waiting_requests(replica: Replica, now: float) -> None:
    """Fail every request that is still waiting, because the node is shutting down."""
    replica.server.step(ShutdownStarted(), now)  # aborts any leadership transfer, which held requests wait for
    _resume_postponed_requests(replica, now)
    waiting, replica.pending_proposals = replica.pending_proposals, {}
    for pending in waiting.values():
        pending.deliver_result(RequestNotServed("shutting_down"))
    replica.long_polls.reject_all("shutting_down")
    _record_trace_events(replica)
    _process_raft_output(replica, replica.server.ready(), now)


def transfer_leadership_if_unreachable(replica: Replica, now: float) -> None:
    """Transfer leadership if the voters that can still connect to this leader, counting itself, are not a majority.

    A firewall or a wrong DNS entry then keeps clients and workers out too, while the heartbeats prevent an election.
    Followers detect this in service/leader_failure_detector.py and report it in their `PeerStatus`.
    """
    blocked = replica.as_leader().peer_statuses.followers_unable_to_reach_leader(now)
    if not blocked:
        return
    voters = replica.server.configuration.voters
    if not replica.server.rules.is_majority([id for id in voters if id not in blocked], voters):
        low_disk_handling.try_transfer_leadership(replica, now)
