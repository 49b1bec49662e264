"""The rule of docs/guarantees.md that job leases age while the cluster has a leader, and only then.

The reference model trusts the idle time in a new leader's no-op entry. These checks compare it with simulated time.
"""

from typing import TYPE_CHECKING, Final

from glassraft.jobqueue.commands.commands import parse_idle_ms
from glassraft.jobqueue.machine import state_machine
from glassraft.raft.extensions.check_quorum import last_majority_contact_time
from glassraft.raft.messages import EMPTY_LOG_POSITION, AppendEntries, AppendEntriesReply, Entry, LogPosition, Message
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.settings import MAX_CLOCK_RATE, MIN_CLOCK_RATE

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node

ROUNDING_S: Final = 0.002

_Idle = tuple[LogPosition, float]
"""A leader's last entry, and the seconds for which the leader has had a majority since it sent that entry."""

_NEVER_IDLE: Final[_Idle] = (EMPTY_LOG_POSITION, 0.0)


class LeaseTimeChecks:
    """A check that a no-op ages leases by at most the old leader's time, and by at least what its successor saw."""

    def __init__(self) -> None:
        self._led_from_s: dict[LogPosition, float] = {}
        self._led_until_s: dict[LogPosition, float] = {}
        """These two give the times of a leader's first and last request while its log ended with an entry."""
        self._idle_by_heartbeat: dict[tuple[int, int, int], _Idle] = {}
        """The key is (term, round, receiver)."""
        self._idle_by_process: dict[tuple[int, int], _Idle] = {}
        """The latest heartbeat to which a process has replied. The key is (node, incarnation)."""
        self._idle_by_term: dict[int, _Idle] = {}
        """The last idle period that the leader of each term had seen before its election."""
        self._last_applied = EMPTY_LOG_POSITION

    def on_message_sent(self, node: "Node", message: Message) -> None:
        if isinstance(message, AppendEntries) and node.server.role == "leader":
            self._on_request_sent(node, message)
        elif isinstance(message, AppendEntriesReply):
            idle = self._idle_by_heartbeat.pop((message.term, message.round, node.id), None)
            if idle is not None:
                self._idle_by_process[node.id, node.incarnation] = idle

    def _on_request_sent(self, leader: "Node", request: AppendEntries) -> None:
        server = leader.server
        last = server.log.last
        now_s = leader.world.time.now
        led_from_s = self._led_from_s.setdefault(last, now_s)
        self._led_until_s[last] = now_s
        seen = self._idle_by_process.get((leader.id, leader.incarnation), _NEVER_IDLE)
        self._idle_by_term.setdefault(request.term, seen)
        if _must_report_idle_time(leader):
            silence_s = max(0.0, server.now - last_majority_contact_time(server)) / MIN_CLOCK_RATE
            idle = (last, now_s - led_from_s - silence_s)
            self._idle_by_heartbeat[request.term, request.round, request.receiver] = idle

    def on_entry_applied(self, entry: Entry) -> None:
        """Check a no-op entry when the first node applies it."""
        previous = self._last_applied
        if entry.index <= previous.index:
            return
        self._last_applied = LogPosition(entry.term, entry.index)
        if entry.kind != "noop":
            return
        aged_s = parse_idle_ms(entry.command) / 1000
        led_s = self._led_until_s.get(previous, 0.0) - self._led_from_s.get(previous, 0.0)
        if aged_s > led_s * MAX_CLOCK_RATE + ROUNDING_S:
            raise PropertyViolation(
                "No lease is lost to an outage",
                f"entry {entry.index} ages leases by {aged_s:.3f} s, but the old leader was idle for {led_s:.3f} s",
            )
        seen_entry, seen_s = self._idle_by_term.get(entry.term, _NEVER_IDLE)
        if seen_entry == previous and aged_s < seen_s * MIN_CLOCK_RATE - ROUNDING_S:
            raise PropertyViolation(
                "Leases age under a leader",
                f"entry {entry.index} ages leases by {aged_s:.3f} s, but the old leader was idle for {seen_s:.3f} s",
            )


def _must_report_idle_time(leader: "Node") -> bool:
    """Return whether leases are ageing, and no entry or regular Tick is about to record that."""
    machine = leader.machine
    if machine.applied_index < leader.server.log.last_index or not machine.has_running_jobs:
        return False
    tick_ms = leader.running_replica.next_time_advance_due_ms()
    return tick_ms is None or tick_ms > machine.now_ms + state_machine.TICK_INTERVAL_WHILE_JOBS_RUN_MS
