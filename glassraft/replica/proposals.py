"""The commands that a leader appends to its log.

In addition to client commands, the leader proposes waiting Take requests that can be served, schedules and Ticks
that are due, and an upgrade of the state machine version once every node supports it.
"""

from typing import Final

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import cluster_settings
from glassraft.jobqueue.machine.machine import StateMachine
from glassraft.raft.inputs import Propose
from glassraft.replica.inputs import NOBODY, CommandArrived
from glassraft.replica.low_disk import why_no_more
from glassraft.replica.replica import Replica
from glassraft.replica.schedules import with_first_due

SLEPT_MS: Final = 5_000
"""Minimum jump in cluster time, in milliseconds, that is treated as the hosts having been suspended.

Such a jump expires no job lease, because workers cannot renew leases while they are suspended.
"""


def propose(replica: Replica, item: CommandArrived, now: float) -> None:
    """Timestamp a command with the cluster time and propose it to the Raft server."""
    stamp_ms = replica.cluster_clock.stamp(now, replica.clock.wall_ms())
    slept_ms = replica.cluster_clock.leapt_ms
    if slept_ms > SLEPT_MS:
        text = commands.envelope("Tick", commands.tick(slept_ms), stamp_ms)
        replica.server.step(Propose(NOBODY, text), now)
    replica.server.step(Propose(item.completion, entry_of(item, stamp_ms, replica.queue.machine)), now)


def entry_of(item: CommandArrived, stamp_ms: int, machine: StateMachine) -> str:
    """Return the string that represents a command in a log entry."""
    op, arguments, _, session, number, low = item
    if op == "SetSchedule":
        arguments = with_first_due(arguments, stamp_ms)
    return commands.envelope(op, arguments, stamp_ms, session, number, low, machine.capabilities.needs(op))


def wake_takes(replica: Replica, now: float) -> bool:
    """On a leader, propose the waiting Take requests that can be served. Return True if there were any."""
    if not replica.server.accepts_proposals or replica.stopping:
        return False
    woken = replica.takes.wake(now)
    for command in woken:
        propose(replica, command, now)
    return bool(woken)


def wake(replica: Replica, now: float) -> bool:
    """On a leader, propose due Takes, schedules, Ticks or a version upgrade. Return True if there were any."""
    if not replica.server.accepts_proposals or replica.stopping:
        return False
    woken = wake_takes(replica, now)
    fired = _fire_schedules(replica, now)
    tick_ms = replica.next_tick_ms()
    if tick_ms is not None and tick_ms <= replica.cluster_clock.read_ms(now, replica.clock.wall_ms()):
        propose(replica, CommandArrived("Tick", commands.tick(), NOBODY), now)
        replica.tick_index = replica.server.log.last_index
        return True
    return woken or fired or _raise_version(replica, now)


def _raise_version(replica: Replica, now: float) -> bool:
    """Propose a newer state machine version if every member supports it. Return True if one was proposed."""
    machine = replica.queue.machine
    if machine.capabilities.version <= machine.version or replica.raise_index > machine.applied_index:
        return False
    others = [node for node in replica.server.members if node != replica.server.id]
    version = min(
        [machine.capabilities.version, *([replica.standings.version(others, now)] if others else [])]
    )
    if version <= machine.version:
        return False
    propose(
        replica, CommandArrived("SetMachineVersion", cluster_settings.machine_version(version), NOBODY), now
    )
    replica.raise_index = replica.server.log.last_index
    return True


def _fire_schedules(replica: Replica, now: float) -> bool:
    """Propose the due schedules once earlier firings are applied. Return True if any were proposed."""
    machine = replica.queue.machine
    if replica.firings.next_at_ms(machine) is None:
        return False
    now_ms = replica.cluster_clock.read_ms(now, replica.clock.wall_ms())
    due = replica.firings.due(machine, now, now_ms, why_no_more(replica, now))
    for arguments in due:
        propose(replica, CommandArrived("FireSchedule", arguments, NOBODY), now)
    if due:
        replica.firings.proposed(replica.server.log.last_index)
    return bool(due)
