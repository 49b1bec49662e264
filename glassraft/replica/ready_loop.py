"""The Ready loop: step the inputs, persist, send, apply, and respond to clients.

Each iteration passes a batch of inputs to the Raft server and then performs the effects that its `Ready` lists,
in the order that safety requires (see raft/ready.py). A client gets its response once its command is applied.

The disk, queue, network and clock are injected, so the simulator runs this same code and can crash it between any
two effects by raising an exception. This module never waits for an input and uses no threads; see driver.py.
"""

from collections.abc import Iterable, Sequence

from glassraft.raft.configuration import parse_addresses
from glassraft.raft.core import APPLY_BATCH_ENTRIES
from glassraft.raft.inputs import PartlyApplied, Stopping, TimerTick
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Entry, Message
from glassraft.raft.ready import Ready
from glassraft.replica import low_disk, unreachable_leader
from glassraft.replica.handlers import STEPS
from glassraft.replica.inputs import (
    Applied,
    CommandArrived,
    Confirmed,
    Input,
    MessageMetadata,
    NotServed,
    TransferCompleted,
)
from glassraft.replica.long_polls import LongPolls
from glassraft.replica.proposals import wake, wake_takes
from glassraft.replica.replica import NEVER, PENDING_S, Pending, Replica

QUEUE_COMMIT_S = 0.1
"""Seconds for which applied commands are batched into one commit of the queue file. Reads commit at once."""

LONG_TURN_S = 0.05
"""Seconds after which an iteration stops applying entries: half a heartbeat interval.

This lets a busy node keep sending messages, and keeps it from treating its leader's old messages as recent.
"""

APPLIED_AT_ONCE = 4
"""Entries applied between two checks of the clock. One entry with 1,000 jobs takes up to 0.1 s."""

ROUNDS_A_TURN = 20
"""Maximum `Ready` batches per iteration. On a busy single-node cluster, each batch can cause another."""


def run_once(replica: Replica, inputs: Iterable[Input]) -> bool:
    """Run one iteration: step all inputs, then perform the resulting effects.

    Return True if work remains because the iteration applied a full batch of entries or reached
    `APPLY_TIME_LIMIT_S` or `MAX_READY_ROUNDS`. The caller must then call again, with any new inputs.

    Errors from the disk or the queue propagate. The node must then stop; no acknowledged command is lost.
    """
    now = replica.clock.monotonic()
    if replica.server.role == "leader":
        low_disk.look_after(replica, now)
        unreachable_leader.look_after(replica, now)
    for item in inputs:
        if type(item) is not CommandArrived:  # consecutive commands share one trace event
            _note_down(replica)
        STEPS[type(item)](replica, item, now)
    replica.server.step(TimerTick(), now)
    if replica.takes.has_news:
        wake_takes(replica, now)
    has_more = True
    for _ in range(ROUNDS_A_TURN):
        if replica.held and replica.server.transfer is None:
            _go_on_with_held(replica, now)
        ready = replica.server.ready()
        _note_down(replica)
        all_applied = ready.is_empty or _process_ready(replica, ready, now)
        if replica.server.role != "leader":  # before another leader's entries are applied at their indexes
            _tell_those_who_wait_for_a_leader(replica)
        if not all_applied or len(ready.committed) >= APPLY_BATCH_ENTRIES:
            break
        if not ready.may_trigger_more and not wake(replica, now):
            has_more = False
            break
    if replica.stopping:
        _tell_everybody_to_go(replica, now)
    if replica.commit_due <= now:
        _commit_queue(replica)
    if replica.server.role == "leader":
        replica.overview.look(replica, now)
    _note_down(replica)  # include the last proposals, since the flush may write the full state
    replica.recorder.counters.turns += 1
    replica.recorder.writer.flush()  # last, so that writing events never delays a message
    return has_more


def _go_on_with_held(replica: Replica, now: float) -> None:
    """Serve or redirect the requests that were held during a leadership transfer."""
    held, replica.held = replica.held, []
    for item in held:
        STEPS[type(item)](replica, item, now)


def _process_ready(replica: Replica, ready: Ready, now: float) -> bool:
    """Perform the effects of a `Ready` in order. Return False if committed entries remain to be applied."""
    if ready.members_changed:
        replica.meet_members(ready.entries)
    _persist_and_send(replica, ready, now)
    for placed in ready.appended:
        replica.pending[placed.index] = Pending(placed.completion, now + PENDING_S)
    for refused in ready.rejected:
        refused.completion.resolve(NotServed(refused.why))
    all_applied = not ready.committed or _apply(replica, ready.committed, now)
    if not all_applied:
        replica.server.step(PartlyApplied(replica.queue.machine.applied_index, ready.reads), now)
    elif ready.reads:
        _commit_queue(replica)
        for completion in ready.reads:
            completion.resolve(Confirmed(replica.queue.machine.applied_index))
    for done in ready.transferred:
        done.completion.resolve(TransferCompleted(done.leader_id, done.term))
    _look_after_log(replica, ready)
    return all_applied


def _persist_and_send(replica: Replica, ready: Ready, now: float) -> None:
    """Update stable storage before sending the messages that depend on it (Figure 2)."""
    _send(replica, ready.messages_now)
    if ready.must_persist:
        began = replica.clock.monotonic()
        _persist(replica, ready)
        replica.recorder.counters.saves.add(replica.clock.monotonic() - began)
        replica.server.step(replica.disk.persisted(replica.server.log.last), now)
        _note_down(replica)
    for chunk in ready.chunks:  # after the installation, since these belong to a later snapshot
        replica.snapshots.write(chunk)
    _send(replica, ready.messages_after)


def _persist(replica: Replica, ready: Ready) -> None:
    if ready.install is None:
        return replica.disk.save(ready.hard_state, ready.truncate_from, ready.entries)
    # The transaction in `disk.install` switches files atomically: a crash before it leaves the old file in use.
    file, configuration = replica.snapshots.put_in_place(ready.install.snapshot)
    replica.disk.install(
        ready.hard_state, ready.truncate_from, ready.entries, ready.install, file, configuration
    )
    replica.queue.go_on_from(file)
    replica.commit_due = NEVER
    machine = replica.queue.machine
    replica.digests.remember(machine.applied_index, machine.digest)
    replica.takes.refuse_all("not_leader")
    replica.takes = LongPolls(machine, replica.now_ms)
    replica.watchers.look_again()
    replica.snapshots.remove_left()
    replica.addresses.update(parse_addresses(configuration))
    replica.meet_members()


def _look_after_log(replica: Replica, ready: Ready) -> None:
    """Compact the log and start the background syncs and snapshot work that `ready` requests (§7)."""
    if ready.compact_to is not None:
        replica.disk.compact(ready.compact_to)
    if ready.sync_wanted:
        _commit_queue(replica)
        replica.snapshots.sync(replica.queue.machine.applied_index)
    if ready.drop_snapshot:
        replica.snapshots.drop()
    if ready.snapshot_wanted:
        _commit_queue(replica)
        replica.snapshots.make()
    if ready.verify_snapshot is not None:
        replica.snapshots.check(ready.verify_snapshot)


def _note_down(replica: Replica) -> None:
    """Move the Raft server's trace events to the event log, so that they precede any later events."""
    if replica.server.trace_events:
        replica.recorder.notes(replica.server.take_trace_events())


def _send(replica: Replica, messages: Sequence[Message]) -> None:
    machine = replica.queue.machine
    for message in messages:
        id = replica.recorder.next_message_id()
        replica.recorder.sent(message, id)
        is_heartbeat = isinstance(message, AppendEntries) and not message.entries
        standing = None
        applied, digest = (machine.applied_index, machine.digest) if is_heartbeat else (0, "")
        if isinstance(message, AppendEntriesReply):
            standing = replica.standing(message.receiver, replica.clock.monotonic())
            if replica.digests.difference is not None:
                _, applied, digest, _ = replica.digests.difference
        replica.network.send(
            message,
            MessageMetadata(
                id,
                replica.recorder.writer.clock,
                replica.clock.wall_ms(),
                applied,
                digest,
                standing,
            ),
        )


def _apply(replica: Replica, entries: Sequence[Entry], now: float) -> bool:
    """Apply committed entries and respond to their clients. Return False if time ran out before the last one."""
    outcomes = list(replica.queue.apply(entries[:APPLIED_AT_ONCE]))
    while len(outcomes) < len(entries) and replica.clock.monotonic() - now < LONG_TURN_S:
        outcomes += replica.queue.apply(entries[len(outcomes) : len(outcomes) + APPLIED_AT_ONCE])
    all_applied = len(outcomes) == len(entries)
    entries = entries[: len(outcomes)]
    replica.commit_due = min(replica.commit_due, now + QUEUE_COMMIT_S)
    replica.recorder.applied(entries, outcomes)
    machine = replica.queue.machine
    replica.digests.remember(machine.applied_index, machine.digest)
    for entry, outcome in zip(entries, outcomes, strict=True):
        waiting = replica.pending.pop(entry.index, None)
        if waiting is not None:
            waiting.completion.resolve(Applied(entry.index, outcome))
    finished = replica.watchers.waiting_for(outcomes)
    if finished:
        _commit_queue(replica)
        for event in finished:
            event.set()
    return all_applied


def _commit_queue(replica: Replica) -> None:
    replica.queue.commit()
    replica.commit_due = NEVER


def _tell_those_who_wait_for_a_leader(replica: Replica) -> None:
    """Fail the requests that need a leader, and reset the state that only a leader keeps.

    During a leadership transfer, the requests are kept until the new leader is known, so they can be redirected.
    """
    if replica.server.transfer is None:
        waiting, replica.pending = replica.pending, {}
        for pending in waiting.values():
            pending.completion.resolve(NotServed("deposed"))
        replica.takes.refuse_all("not_leader")
    replica.tick_index = 0  # a Tick proposed in the old term may be overwritten
    replica.raise_index = 0
    replica.firings.forget()
    replica.standings.forget()
    replica.digests.lead_no_longer()
    replica.overview.forget()


def _tell_everybody_to_go(replica: Replica, now: float) -> None:
    """Fail every request that is still waiting, because the node is shutting down."""
    replica.server.step(Stopping(), now)  # aborts any leadership transfer, which held requests wait for
    _go_on_with_held(replica, now)
    waiting, replica.pending = replica.pending, {}
    for pending in waiting.values():
        pending.completion.resolve(NotServed("shutting_down"))
    replica.takes.refuse_all("shutting_down")
    _note_down(replica)
    _process_ready(replica, replica.server.ready(), now)
