"""The turn: step all, persist, then send, apply, release.

One turn takes what has arrived, lets the server step all of it, and does what its `Ready` asks for,
in the one order that is safe, which is numbered there (raft/ready.py). Whoever waited for a command is
told once it is applied.

It is given its disk, its queue, its network and its clock. So a simulator runs the same
code, and cuts it between any two effects by raising from one of them. Nothing in here
blocks or knows a thread; who runs it, and when, is driver.py.
"""

from collections.abc import Iterable, Sequence

from glassraft.raft.configuration import parse_addresses
from glassraft.raft.inputs import PartlyApplied, Stopping, TimerTick
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Entry, Message
from glassraft.raft.ready import Ready
from glassraft.raft.server import APPLY_BATCH_ENTRIES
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
"""Applied commands share a commit of the queue's file for so long; a read is not kept waiting for it."""

LONG_TURN_S = 0.05
"""Once a turn has taken so long, no more is applied in it: half a heartbeat, so that a node which has much to do is
still heard, and does not take for fresh what its leader said before."""

APPLIED_AT_ONCE = 4
"""Commands between two looks at the clock: one of a thousand jobs takes up to a tenth of a second."""

ROUNDS_A_TURN = 20
"""A turn's Ready leads to the next, without end on a node alone whose jobs come due by the thousand."""


def run_once(replica: Replica, inputs: Iterable[Input]) -> bool:
    """Step everything that has arrived, and do what comes of it, until nothing is left to do.

    True when it stopped before that, after a large batch of entries to apply, LONG_TURN_S or ROUNDS_A_TURN:
    a node that has much to do takes in what has arrived meanwhile. Call again then, with or without
    arrivals.

    Raises what the disk or the queue raise: then the node must stop, and what was not acknowledged
    was not promised.
    """
    now = replica.clock.monotonic()
    if replica.server.role == "leader":
        low_disk.look_after(replica, now)
        unreachable_leader.look_after(replica, now)
    for item in inputs:
        if type(item) is not CommandArrived:  # commands that come together are noted together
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
        if replica.server.role != "leader":  # before another leader's entries are applied in place of theirs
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
    _note_down(replica)  # what its last round proposed: the flush may write the whole state
    replica.recorder.counters.turns += 1
    replica.recorder.writer.flush()  # when the messages are gone: no event holds one up
    return has_more


def _go_on_with_held(replica: Replica, now: float) -> None:
    """The lead is handed over, or stays here: each is served, or told who leads."""
    held, replica.held = replica.held, []
    for item in held:
        STEPS[type(item)](replica, item, now)


def _process_ready(replica: Replica, ready: Ready, now: float) -> bool:
    """What a Ready asks for, in its order. False where not all that is committed was applied."""
    if ready.members_changed:
        replica.meet_members(ready.entries)
    _send(replica, ready.messages_now)
    if ready.must_persist:
        began = replica.clock.monotonic()
        _persist(replica, ready)
        replica.recorder.counters.saves.add(replica.clock.monotonic() - began)
        replica.server.step(replica.disk.persisted(replica.server.log.last), now)
        _note_down(replica)
    for chunk in ready.chunks:  # after an installation: they are of a later snapshot, which takes its place
        replica.snapshots.write(chunk)
    _send(replica, ready.messages_after)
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


def _persist(replica: Replica, ready: Ready) -> None:
    if ready.install is None:
        return replica.disk.save(ready.hard_state, ready.truncate_from, ready.entries)
    # A kill before the disk's transaction leaves the old file in use, one after it the new.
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
    """Compaction and snapshots (§7): a stride goes from the log, and what takes its time is begun."""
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
    """What the server noted becomes events, before anything else does."""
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
    """Apply them, and tell who waits for that. False where the turn got too long, so that some are left."""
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
    """This node does not lead (any longer): the clients must go elsewhere.

    Where it handed its lead over, they are told once the next leader is heard, so that they need not look for it.
    """
    if replica.server.transfer is None:
        waiting, replica.pending = replica.pending, {}
        for pending in waiting.values():
            pending.completion.resolve(NotServed("deposed"))
        replica.takes.refuse_all("not_leader")
    replica.tick_index = 0  # a Tick of this leadership may be gone with it
    replica.raise_index = 0
    replica.firings.forget()
    replica.standings.forget()
    replica.digests.lead_no_longer()
    replica.overview.forget()


def _tell_everybody_to_go(replica: Replica, now: float) -> None:
    """The node stops: what could be finished is, and nobody else waits any longer."""
    replica.server.step(Stopping(), now)  # gives up a hand-over, for which others may wait
    _go_on_with_held(replica, now)
    waiting, replica.pending = replica.pending, {}
    for pending in waiting.values():
        pending.completion.resolve(NotServed("shutting_down"))
    replica.takes.refuse_all("shutting_down")
    _note_down(replica)
    _process_ready(replica, replica.server.ready(), now)
