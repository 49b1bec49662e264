"""The handler for each type of input, listed in `HANDLERS`.

A handler steps the Raft server or updates the replica. ready_loop.py then persists, sends and applies the result.
"""

from collections.abc import Callable
from typing import Any

from glassraft.raft.configuration import Address
from glassraft.raft.inputs import (
    ChangeMembership,
    LeaderGone,
    RaftInput,
    Read,
    SnapshotDamaged,
    SnapshotFailed,
    SnapshotMade,
    SnapshotVerified,
    StateMachineSynced,
    TransferLeadership,
    Undelivered,
)
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    InstallSnapshotReply,
    Message,
    SnapshotMeta,
)
from glassraft.replica.digests import WHAT_TO_DO, QueuesDiffer
from glassraft.replica.inputs import (
    ChangeArrived,
    CommandArrived,
    Look,
    MessageArrived,
    MessageLost,
    MessageMetadata,
    NotServed,
    ReadArrived,
    ShutDown,
    SnapshotTaken,
    TakeArrived,
    TimePassed,
    TransferArrived,
    WorkFailed,
)
from glassraft.replica.low_disk import why_no_more
from glassraft.replica.proposals import propose
from glassraft.replica.replica import PENDING_S, Replica
from glassraft.util import host_port

ADDING = frozenset({"Submit", "RunSchedule"})
"""Commands that add jobs and therefore need free space. The others finish jobs or free space."""


def _command(replica: Replica, item: CommandArrived, now: float) -> None:
    if replica.stopping:
        # A follower has certainly not executed the command, and may be able to redirect the client.
        item.completion.resolve(
            NotServed("shutting_down" if replica.server.role == "leader" else "not_leader")
        )
        return
    if replica.server.transfer is not None:
        replica.held.append(item)
        return
    machine = replica.queue.machine
    if machine.capabilities.needs(item.op) > machine.version:
        item.completion.resolve(NotServed("too_new"))
    elif item.op in ADDING and (why := _no_room_for(replica, item, now)):
        item.completion.resolve(NotServed("no_room", why))
    else:
        propose(replica, item, now)
        if item.op == "Submit":
            replica.takes.submitted(item.arguments, replica.server.log.last_index)


def _no_room_for(replica: Replica, item: CommandArrived, now: float) -> str:
    """Return why a leader lacks the space for a command, or "". A retry still gets its stored response."""
    if replica.server.role != "leader":
        return ""
    why = why_no_more(replica, now)
    is_settled = bool(why) and replica.queue.machine.was_answered(item.session, item.number)
    return "" if is_settled else why


def _take(replica: Replica, item: TakeArrived, now: float) -> None:
    if replica.server.role == "leader":
        replica.takes.add(item, replica.server.log.last_index)
    elif replica.server.transfer is not None:
        replica.held.append(item)
    else:
        item.command.completion.resolve(NotServed("not_leader"))


def _message(replica: Replica, item: MessageArrived, now: float) -> None:
    message, origin = item.message, item.origin
    replica.recorder.received(message, origin)
    replica.cluster_clock.heard(message.sender, origin.wall_ms, now)
    if origin.standing is not None and replica.server.role == "leader":
        replica.standings.heard(message.sender, origin.standing, now)
    if origin.digest:
        _compare_queues(replica, message, origin, now)
    elif isinstance(message, AppendEntriesReply):
        replica.digests.agrees(message.sender)
    if item.respond is not None:
        replica.network.expect_reply(item)
    replica.server.step(message, now)
    if message.sender == replica.server.leader_id:
        replica.leader_heard_at = now
        if isinstance(message, AppendEntries) and message.leader_commit <= replica.server.commit_index:
            replica.had_all_at = now


def _compare_queues(replica: Replica, message: Message, origin: MessageMetadata, now: float) -> None:
    digests, server = replica.digests, replica.server
    if isinstance(message, AppendEntries):
        digests.hear_leader(message.sender, origin.applied, origin.digest, now)
    elif server.role == "leader":
        others = digests.hear_follower(message.sender, origin.applied, origin.digest)
        if server.rules.is_majority(others, server.configuration.voters):
            names = ", ".join(f"n{other}" for other in sorted(others))
            raise QueuesDiffer(f"this leader's queue is not that of {names}, a majority: {WHAT_TO_DO}")


def _lost(replica: Replica, item: MessageLost, now: float) -> None:
    message = item.message
    replica.recorder.lost(message, item.id, item.why)
    if isinstance(message, AppendEntries | InstallSnapshot):
        replica.server.step(Undelivered(message.receiver, message.round), now)
    elif isinstance(message, AppendEntriesReply | InstallSnapshotReply):
        # For the sender of a request, a lost reply is equivalent to a lost request.
        replica.server.step(Undelivered(message.sender, message.round), now)


def _read(replica: Replica, item: ReadArrived, now: float) -> None:
    if replica.server.role != "leader" and replica.server.transfer is not None:
        replica.held.append(item)
    else:
        replica.server.step(Read(item.completion, now + PENDING_S), now)


def _snapshot_taken(replica: Replica, item: SnapshotTaken, now: float) -> None:
    server, last = replica.server, item.last
    configuration_index, configuration = server.configurations.at(last.index)
    id = f"n{server.id}-{last.term}-{last.index}-{item.sha256[:12]}"
    snapshot = SnapshotMeta(last, id, item.size, item.sha256, configuration, configuration_index)
    server.step(SnapshotMade(snapshot), now)


def _step(replica: Replica, event: RaftInput, now: float) -> None:
    """Pass an input that is already a `RaftInput` to the Raft server unchanged."""
    replica.server.step(event, now)


def _work_failed(replica: Replica, item: WorkFailed, now: float) -> None:
    raise item.error


def _change(replica: Replica, item: ChangeArrived, now: float) -> None:
    if replica.stopping:
        return item.completion.resolve(NotServed("shutting_down"))
    # only the leader is sure to know the current members
    if item.address is not None and replica.server.role == "leader":
        refusal = _why_not_there(replica, item.server, item.address)
        if refusal is not None:
            return item.completion.resolve(refusal)
        replica.addresses[item.server] = item.address
    replica.server.step(ChangeMembership(item.completion, item.change, item.server), now)


def _why_not_there(replica: Replica, server: int, address: Address) -> NotServed | None:
    """Return a rejection if the node is a member at another address or the address is taken, otherwise None."""
    places = {member: replica.addresses.get(member) for member in replica.server.members}
    if server in places:
        return None if places[server] == address else NotServed("already_member")
    for member, place in places.items():
        if place == address:
            return NotServed("address_taken", f"{host_port.to_text(*address)} is the address of n{member}")
    return None


def _transfer(replica: Replica, item: TransferArrived, now: float) -> None:
    if replica.stopping:
        return item.completion.resolve(NotServed("shutting_down"))
    replica.server.step(TransferLeadership(item.completion, item.target), now)


def _look(replica: Replica, item: Look, now: float) -> None:
    item.see(replica)


def _time_passed(replica: Replica, item: TimePassed, now: float) -> None:
    overdue = [index for index, pending in replica.pending.items() if pending.until <= now]
    for index in overdue:
        replica.pending.pop(index).completion.resolve(NotServed("no_quorum"))


def _shut_down(replica: Replica, item: ShutDown, now: float) -> None:
    replica.stopping = True


STEPS: dict[type, Callable[[Replica, Any, float], None]] = {
    MessageArrived: _message,
    MessageLost: _lost,
    CommandArrived: _command,
    TakeArrived: _take,
    ReadArrived: _read,
    ChangeArrived: _change,
    TransferArrived: _transfer,
    Look: _look,
    LeaderGone: _step,
    StateMachineSynced: _step,
    SnapshotTaken: _snapshot_taken,
    SnapshotFailed: _step,
    SnapshotVerified: _step,
    SnapshotDamaged: _step,
    WorkFailed: _work_failed,
    TimePassed: _time_passed,
    ShutDown: _shut_down,
}
