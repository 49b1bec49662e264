"""Lease time at the displayed moment. The events report it only when an entry is applied.

In between, it advances like a stopwatch that runs while a renewal could commit: a leader reaches a majority, and is
not delaying an uncommitted entry.
"""

from collections import deque
from typing import TYPE_CHECKING, Final

from glassraft.events import EventRecord, EventsMissed, records
from glassraft.gui.model.tracker import EventContext, Tracker, after_replay

if TYPE_CHECKING:
    from glassraft.gui.model.cluster_model import ClusterModel

MAX_REMEMBERED_APPENDS: Final = 64

_LeadershipEvent = (
    records.Role
    | records.State
    | records.Start
    | records.Stop
    | records.Links
    | records.Membership
    | records.SlowReplication
    | EventsMissed
)


class LeaseClock(Tracker):
    """An estimate of the state machine's `job_lease_clock_ms`, which each applied entry corrects."""

    def __init__(self) -> None:
        self.is_running = False
        self._leader = 0
        self._is_scripted = False
        """Whether the events' timestamps only order them, as in a scenario. The leader's own clock then counts."""
        self._leader_mono: float | None = None
        self._stopwatch_s = 0.0
        self._read_at = 0.0
        """The displayed time at which the stopwatch showed `_stopwatch_s`."""
        self._offset_ms: float | None = None
        self._appends: deque[tuple[int, float]] = deque(maxlen=MAX_REMEMBERED_APPENDS)
        """The last index and the stopwatch's reading of each append that has not been applied yet."""

    def read_ms(self, now: float) -> float | None:
        """Return the lease time at a displayed time, or None if no event has reported it."""
        return None if self._offset_ms is None else self._offset_ms + 1000 * self._read_stopwatch(now)

    def record_scripted_time(self, node: int, mono: float) -> None:
        """Follow a reading of a simulated node's clock. A playground also reports those between the events."""
        if self._is_scripted and node == self._leader and mono:
            if self.is_running and self._leader_mono is not None:
                self._stopwatch_s += max(0.0, mono - self._leader_mono)
            self._leader_mono = mono

    def record_applied_entry(self, index: int, lease_time_ms: int, at: float) -> None:
        """Adopt the lease time of an entry, which is that of its append and not of its application at time `at`."""
        while self._appends and self._appends[0][0] < index:
            self._appends.popleft()
        appended_s = self._appends[0][1] if self._appends else self._read_stopwatch(at)
        self._offset_ms = lease_time_ms - 1000 * appended_s

    def follow_leader(self, model: "ClusterModel", since: float) -> None:
        """Start or stop the clock after a change of the nodes or their links, which happened at time `since`."""
        leader = model.leader
        is_running = (
            leader is not None and leader.slow_index <= leader.commit_index and model.reaches_majority(leader.id)
        )
        if is_running != self.is_running:
            self._stopwatch_s = self._read_stopwatch(since)
            self._read_at = max(self._read_at, since)
            self.is_running = is_running
        if leader is None or leader.id != self._leader:
            self._leader = 0 if leader is None else leader.id
            self._leader_mono = None
        if leader is not None:
            self._is_scripted = leader.is_simulated and model.watched_since is None

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Keep the time, which is the best estimate until the next entry is applied."""

    def _read_stopwatch(self, now: float) -> float:
        if not self.is_running or self._is_scripted:
            return self._stopwatch_s
        return self._stopwatch_s + max(0.0, now - self._read_at)

    @after_replay
    def _follow_scripted_time(self, event: EventRecord, context: EventContext) -> None:
        self.record_scripted_time(event.node, event.mono)

    @after_replay
    def _follow_leadership(self, event: _LeadershipEvent, context: EventContext) -> None:
        self.follow_leader(context.model, context.at)

    @after_replay
    def _follow_slow_commit(self, event: records.Commit, context: EventContext) -> None:
        if context.node.slow_index:
            self.follow_leader(context.model, context.at)

    @after_replay
    def _record_append(self, event: records.Append, context: EventContext) -> None:
        if event.node != self._leader or not event.entries:
            return
        while self._appends and self._appends[-1][0] >= event.entries[0].log_index:
            self._appends.pop()  # An earlier leader's entries were overwritten.
        self._appends.append((event.entries[-1].log_index, self._read_stopwatch(context.at)))
