"""What each arrival means to a node: nothing is done yet, but the server has stepped it.

STEPS has all of them by type. Next: turn.py, which does what comes of it.
"""

from collections.abc import Callable
from typing import Any

from glassraft.raft.configuration import Address
from glassraft.raft.inputs import (
    ChangeMembership,
    Event,
    LeaderGone,
    Read,
    SnapshotDamaged,
    SnapshotFailed,
    SnapshotMade,
    SnapshotVerified,
    StateMachineSynced,
    Transfer,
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
    Origin,
    ReadArrived,
    ShutDown,
    SnapshotTaken,
    TakeArrived,
    TimePassed,
    TransferArrived,
    Unserved,
    WorkFailed,
)
from glassraft.replica.low_disk import why_no_more
from glassraft.replica.proposals import propose
from glassraft.replica.replica import PENDING_S, Replica
from glassraft.util import host_port

ADDING = frozenset({"Submit", "RunSchedule"})
"""Commands that a leader takes only while there is room. All else goes on: it makes room, or ends what runs."""


def _command(replica: Replica, arrival: CommandArrived, now: float) -> None:
    if replica.stopping:
        # Who does not lead has surely done nothing, and may know who does.
        arrival.ticket.settle(Unserved("shutting_down" if replica.server.role == "leader" else "not_leader"))
        return
    if replica.server.hand_over is not None:
        replica.held.append(arrival)
        return
    machine = replica.queue.machine
    if machine.repertoire.needs(arrival.op) > machine.version:
        arrival.ticket.settle(Unserved("too_new"))
    elif arrival.op in ADDING and (why := _no_room_for(replica, arrival, now)):
        arrival.ticket.settle(Unserved("no_room", why))
    else:
        propose(replica, arrival, now)
        if arrival.op == "Submit":
            replica.takes.submitted(arrival.arguments, replica.server.log.last_index)


def _no_room_for(replica: Replica, arrival: CommandArrived, now: float) -> str:
    """Why a leader does not take this command; what was answered before gets its answer in any case."""
    if replica.server.role != "leader":
        return ""
    why = why_no_more(replica, now)
    is_settled = bool(why) and replica.queue.machine.was_answered(arrival.session, arrival.number)
    return "" if is_settled else why


def _take(replica: Replica, arrival: TakeArrived, now: float) -> None:
    if replica.server.role == "leader":
        replica.takes.add(arrival, replica.server.log.last_index)
    elif replica.server.hand_over is not None:
        replica.held.append(arrival)
    else:
        arrival.command.ticket.settle(Unserved("not_leader"))


def _message(replica: Replica, arrival: MessageArrived, now: float) -> None:
    message, origin = arrival.message, arrival.origin
    replica.recorder.received(message, origin)
    replica.cluster_clock.heard(message.sender, origin.wall_ms, now)
    if origin.standing is not None and replica.server.role == "leader":
        replica.standings.heard(message.sender, origin.standing, now)
    if origin.digest:
        _compare_queues(replica, message, origin, now)
    elif isinstance(message, AppendEntriesReply):
        replica.digests.agrees(message.sender)
    if arrival.respond is not None:
        replica.network.expect_reply(arrival)
    replica.server.step(message, now)
    if message.sender == replica.server.leader_id:
        replica.leader_heard_at = now
        if isinstance(message, AppendEntries) and message.leader_commit <= replica.server.commit_index:
            replica.had_all_at = now


def _compare_queues(replica: Replica, message: Message, origin: Origin, now: float) -> None:
    digests, server = replica.digests, replica.server
    if isinstance(message, AppendEntries):
        digests.hear_leader(message.sender, origin.applied, origin.digest, now)
    elif server.role == "leader":
        others = digests.hear_follower(message.sender, origin.applied, origin.digest)
        if server.rules.is_majority(others, server.configuration.voters):
            names = ", ".join(f"n{other}" for other in sorted(others))
            raise QueuesDiffer(f"this leader's queue is not that of {names}, a majority: {WHAT_TO_DO}")


def _lost(replica: Replica, arrival: MessageLost, now: float) -> None:
    message = arrival.message
    replica.recorder.lost(message, arrival.id, arrival.why)
    if isinstance(message, AppendEntries | InstallSnapshot):
        replica.server.step(Undelivered(message.receiver, message.round), now)
    elif isinstance(message, AppendEntriesReply | InstallSnapshotReply):
        # For the one who asked, that is the same.
        replica.server.step(Undelivered(message.sender, message.round), now)


def _read(replica: Replica, arrival: ReadArrived, now: float) -> None:
    if replica.server.role != "leader" and replica.server.hand_over is not None:
        replica.held.append(arrival)
    else:
        replica.server.step(Read(arrival.ticket, now + PENDING_S), now)


def _snapshot_taken(replica: Replica, arrival: SnapshotTaken, now: float) -> None:
    server, last = replica.server, arrival.last
    configuration_index, configuration = server.configurations.at(last.index)
    id = f"n{server.id}-{last.term}-{last.index}-{arrival.sha256[:12]}"
    snapshot = SnapshotMeta(last, id, arrival.size, arrival.sha256, configuration, configuration_index)
    server.step(SnapshotMade(snapshot), now)


def _step(replica: Replica, event: Event, now: float) -> None:
    """What came of work beside the turns is an event of the server's own."""
    replica.server.step(event, now)


def _work_failed(replica: Replica, arrival: WorkFailed, now: float) -> None:
    raise arrival.error


def _change(replica: Replica, arrival: ChangeArrived, now: float) -> None:
    if replica.stopping:
        return arrival.ticket.settle(Unserved("shutting_down"))
    if arrival.address is not None and replica.server.role == "leader":  # others may know old members
        refusal = _why_not_there(replica, arrival.server, arrival.address)
        if refusal is not None:
            return arrival.ticket.settle(refusal)
        replica.addresses[arrival.server] = arrival.address
    replica.server.step(ChangeMembership(arrival.ticket, arrival.change, arrival.server), now)


def _why_not_there(replica: Replica, server: int, address: Address) -> Unserved | None:
    """A member stays where it is, and no other server can be there."""
    places = {member: replica.addresses.get(member) for member in replica.server.members}
    if server in places:
        return None if places[server] == address else Unserved("already_member")
    for member, place in places.items():
        if place == address:
            return Unserved("address_taken", f"{host_port.to_text(*address)} is the address of n{member}")
    return None


def _transfer(replica: Replica, arrival: TransferArrived, now: float) -> None:
    if replica.stopping:
        return arrival.ticket.settle(Unserved("shutting_down"))
    replica.server.step(Transfer(arrival.ticket, arrival.target), now)


def _look(replica: Replica, arrival: Look, now: float) -> None:
    arrival.see(replica)


def _time_passed(replica: Replica, arrival: TimePassed, now: float) -> None:
    overdue = [index for index, pending in replica.pending.items() if pending.until <= now]
    for index in overdue:
        replica.pending.pop(index).ticket.settle(Unserved("no_quorum"))


def _shut_down(replica: Replica, arrival: ShutDown, now: float) -> None:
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
