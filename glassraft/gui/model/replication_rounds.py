"""The rounds of replication that are shown in slow motion: a client's request, and a follower that catches up."""

import math
from bisect import bisect_right, insort
from collections import deque
from typing import Final, NamedTuple

from glassraft.events import EventsMissed, records
from glassraft.events.messages import AppendEntries
from glassraft.gui.model.tracker import EventContext, Tracker, before_replay
from glassraft.narration.node_and_job_wording import BOOKKEEPING_OPERATIONS


class Request(NamedTuple):
    """The sender of a kind of request, and the verb that describes it."""

    sender: str
    verb: str


REQUESTS_BY_OPERATION: Final = {
    "Submit": Request("client", "submit"),
    "Cancel": Request("client", "cancel"),
    "Retry": Request("client", "retry"),
    "Take": Request("worker", "claim"),
    "Complete": Request("worker", "complete"),
    "Fail": Request("worker", "fail"),
    "Release": Request("worker", "release"),
}
"""The operations that change a job's state on request."""

MAX_RETAINED_ROUNDS: Final = 1000

MAX_ROUNDS_PER_INTERVAL, CROWDED_INTERVAL_S = 6, 3.0
"""More rounds than this within that many seconds are too many to follow, so none of them is slowed."""

ROUND_LEAD_IN_S: Final = 1e-4
"""Seconds by which a round's start is backdated, so that it precedes the round's first event."""


class Round(NamedTuple):
    """The replication of a leader's log up to `entry_index`. `start` is in wall-clock seconds."""

    start: float
    leader: int
    term: int
    entry_index: int
    operation: str = ""
    """The operation that a client requested, or "" if the round has no request."""


class RoundLog(Tracker):
    """The most recent rounds in order of their start."""

    def __init__(self) -> None:
        self._rounds: list[Round] = []
        self._recent_starts: deque[float] = deque(maxlen=MAX_ROUNDS_PER_INTERVAL + 1)
        self._active_at = -math.inf
        """The time of the latest request, round or step of slow replication."""
        self.crowded_until = -math.inf
        """The time until which the traffic counts as too heavy to draw."""

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Keep everything, because each round begins with a single event."""

    @before_replay
    def _record_append(self, event: records.Append, context: EventContext) -> None:
        """Begin a round if a leader's new entries include a client's request.

        A worker's request only counts as traffic. It is replicated in the same way, and every job has several.
        """
        if context.node.role != "leader" or context.node.has_missed_events:
            return
        requests = [entry for entry in event.entries if entry.operation in REQUESTS_BY_OPERATION]
        for index, term, _, operation in requests:
            if REQUESTS_BY_OPERATION[operation].sender == "client":
                return self._begin(Round(context.at - ROUND_LEAD_IN_S, event.node, term, index, operation))
        if requests:
            self._count_traffic(context.at)

    @before_replay
    def _record_slow_step(self, event: records.SlowReplication, context: EventContext) -> None:
        """Note a step of slow replication, so that the followers that it delays do not seem to catch up."""
        if context.node.role == "leader":
            self._active_at = context.at

    @before_replay
    def _record_catch_up(self, event: records.Send, context: EventContext) -> None:
        """Begin a round if a leader sends a snapshot, or entries that were committed without their receiver."""
        leader = context.node
        if leader.role != "leader" or context.at < self._active_at + CROWDED_INTERVAL_S:
            return  # Soon after a request, the follower is merely the last to get a new entry.
        message = event.message
        first = message.first if isinstance(message, AppendEntries) else 0
        missed = range(first, min(first + message.count, leader.commit_index + 1))
        if not missed or all(leader.recent.get(index, ("", ""))[1] in BOOKKEEPING_OPERATIONS for index in missed):
            return
        if context.model.is_node_running(event.to) and context.model.can_communicate(leader.id, event.to):
            self._begin(Round(context.at - ROUND_LEAD_IN_S, leader.id, leader.term, leader.commit_index))

    def next_slowed(self, after: float) -> Round | None:
        """Return the first round that starts later than `after`."""
        position = bisect_right(self._rounds, after, key=_start_time)
        return self._rounds[position] if position < len(self._rounds) else None

    def has_later(self, after: float) -> bool:
        """Return whether another round, or traffic that is too heavy to draw, comes later than `after`."""
        return self.next_slowed(after) is not None or self.crowded_until > after

    def _begin(self, round: Round) -> None:
        self._count_traffic(round.start)
        if round.start > self.crowded_until:
            insort(self._rounds, round, key=_start_time)
            del self._rounds[:-MAX_RETAINED_ROUNDS]

    def _count_traffic(self, at: float) -> None:
        self._active_at = at
        starts = self._recent_starts
        starts.append(at)
        if len(starts) > MAX_ROUNDS_PER_INTERVAL and at < starts[0] + CROWDED_INTERVAL_S:
            self.crowded_until = at + CROWDED_INTERVAL_S
            del self._rounds[bisect_right(self._rounds, starts[0], key=_start_time) :]


def _start_time(round: Round) -> float:
    return round.start
