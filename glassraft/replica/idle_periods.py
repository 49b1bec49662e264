"""How job leases keep ageing across a leader change, although a stable leader appends no Ticks.

Leases must not age during an outage, and the log alone cannot show when one began: the old leader may have been
idle since its last entry. While jobs run, its heartbeats therefore report how long it has been idle. Each node keeps
the latest report, and includes it in its replies to vote requests. The next leader writes the duration into its
no-op entry, and the state machine counts only the rest of the time between the two entries as the outage.

Reports are not stored on disk, so a restart of all nodes loses them, and leases then last longer. To prevent repeated
restarts from extending a lease forever, a leader that was elected without a report appends regular Ticks for a while.
It sends no reports during that time, so that its successor does the same.

A leader also appends a Tick after each idle second while jobs run if it has no follower to remember a report, or if
some node does not support reports. So do lessons and the playground, whose scripts and links refer to log indexes.
Except in those two, a leader that has stalled appends a Tick with `slept_ms`, which excludes the stall from lease time.
"""

from typing import NamedTuple

from glassraft.jobqueue.machine.state_machine import StateMachine
from glassraft.jobqueue.machine.state_machine_versions import STATE_MACHINE_V8
from glassraft.raft.extensions.check_quorum import last_majority_contact_time
from glassraft.raft.server import Server


class IdlePeriod(NamedTuple):
    """A report that a leader had a majority, and nothing to commit, for `duration_ms` after a log entry.

    The entry is committed, so its index identifies it. A later report compares as greater.
    """

    entry_index: int
    duration_ms: int


class IdlePeriodTracker:
    """The latest idle period that a node knows of. On a leader, the tracker also measures the current one."""

    def __init__(self) -> None:
        self.is_enabled = True
        """False in scripted scenarios, whose transcripts and answers contain the indexes of regular Ticks."""
        self.latest: IdlePeriod | None = None
        self.stalled_ms = 0
        """The time for which this leader was stalled or delayed a commit, until a Tick has excluded it from leases."""
        self._last_entry = (0, 0)
        self._last_entry_sent_at = 0.0
        self._was_elected_without_report = False
        self._tick_until_ms = 0

    def record(self, period: IdlePeriod) -> None:
        self.latest = period if self.latest is None else max(self.latest, period)

    def measure(self, server: Server, machine: StateMachine) -> IdlePeriod | None:
        """Return the idle period for a leader to report in an AppendEntries, or None if it is busy or no job runs."""
        last = server.log.last
        if last != self._last_entry:
            self._last_entry = last
            self._last_entry_sent_at = server.now
        if machine.applied_index < last.index or not machine.has_running_jobs or server.role != "leader":
            return None
        if self.needs_regular_ticks(server, machine):
            return None
        idle_s = min(server.now, last_majority_contact_time(server)) - self._last_entry_sent_at
        period = IdlePeriod(last.index, int(max(idle_s, 0.0) * 1000))
        self.record(period)
        return period

    def begin_term(self, last_index: int) -> int:
        """Return for how many milliseconds the old leader was idle after `last_index`, for a new leader's no-op."""
        self._was_elected_without_report = self.latest is None
        self._tick_until_ms = 0
        self.stalled_ms = 0  # The no-op counts it as part of the outage.
        if self.latest is None or self.latest.entry_index != last_index:
            return 0
        return self.latest.duration_ms

    def needs_regular_ticks(self, server: Server, machine: StateMachine) -> bool:
        """Return whether a leader that has applied its no-op must append regular Ticks while jobs run.

        It must if older nodes would ignore its reports, or if no other voter could remember them. If it was elected
        without a report, it must until the first lease that it inherited is due. After a stall, it must append
        one, because a report would count the stall as idle time.
        """
        if self._was_elected_without_report:
            self._was_elected_without_report = False
            self._tick_until_ms = machine.next_lease_expiry_ms() or 0
        can_report = machine.active_machine_version >= STATE_MACHINE_V8 and len(server.voters) > 1
        return not (self.is_enabled and can_report) or machine.now_ms < self._tick_until_ms or self.stalled_ms > 0
