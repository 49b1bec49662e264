"""The summary of a busy cluster's events, which saves CPU time because the window replays only a few of them.

While one leader commits entries, events are routine: each only advances the last log index, the commit index, the
last applied index or a follower's match index. Replaying the last event of each kind therefore gives the same state
as replaying all of them.

`adaptive_poll_rate.py` decides when to do this. The event history replays the other events if the user goes back in
time.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Sequence
from copy import copy
from dataclasses import dataclass
from typing import Any, Final

from glassraft.events import EventRecord, EventsMissed, ReplayedNode, records
from glassraft.events.job_changes import merge_apply_events

COMMIT_LATENCY_SAMPLES_PER_BATCH: Final = 3
"""Number of a leader's last `append` and `commit` events to replay in order to measure commit latency."""

_ALWAYS_ROUTINE: Final = frozenset(
    (
        records.Commit,
        records.Apply,
        records.Progress,
        records.State,
        records.Batch,
        records.Bulk,
        records.Schedule,
        records.Declaration,
        records.CustomCommand,
        records.Compact,
        records.Lost,
        records.Timer,
    )
)
_UNSERVED_OUTCOMES: Final = frozenset(("no_quorum", "outcome_unknown", "timeout", "busy", "shutting_down"))


@dataclass(frozen=True, slots=True)
class RoutineBatch:
    """The first `count` events of the JSON list `text`, all of one node. `seq` numbers the last; times are seconds."""

    node: int
    text: str
    count: int
    seq: int
    first_ts: float
    last_ts: float
    summary: Sequence[EventRecord]
    """A few events that change the node's state as the whole batch would."""


def are_routine(events: Sequence[EventRecord], expected_count: int) -> bool:
    """Return whether no event is missing, and all belong to normal replication."""
    return len(events) == expected_count and all(map(_is_routine, events))


def _is_routine(event: EventRecord) -> bool:
    match event:
        case records.MessageEvent():  # A rejection has a reason.
            return event.kind in ("AppendEntries", "AppendEntriesReply") and not event.why
        case records.Append():
            return all(entry.kind == "command" for entry in event.entries)
        case records.Answer():
            return event.outcome not in _UNSERVED_OUTCOMES
    return type(event) in _ALWAYS_ROUTINE


def make_routine_batch(text: str, events: Sequence[EventRecord], until: float) -> RoutineBatch | None:
    """Make a batch of the `events` of `text` up to the time `until`, the same for all nodes, if there are any."""
    count = bisect_right(events, until, key=lambda event: event.ts)
    if not count:
        return None
    last = events[count - 1]
    return RoutineBatch(last.node, text, count, last.seq, events[0].ts, last.ts, _summarise(events[:count]))


def select_events_to_replay(batch: RoutineBatch, node: ReplayedNode) -> Sequence[EventRecord]:
    """Return the batch's summary. Every node changes the same jobs, so only a leader's changes are included."""
    if node.role == "leader":
        return batch.summary
    return [
        records.AppliedRange.wrap(vars(event)) if isinstance(event, records.Apply) else event for event in batch.summary
    ]


def _summarise(events: Sequence[EventRecord]) -> list[EventRecord]:
    by_type: defaultdict[type, list[Any]] = defaultdict(list)
    for event in events:
        by_type[type(event)].append(event)

    def select[RecordT: EventRecord](record_type: type[RecordT]) -> list[RecordT]:
        return by_type[record_type]

    sample_count = COMMIT_LATENCY_SAMPLES_PER_BATCH if select(records.Progress) else 1
    appends = select(records.Append)
    summary: list[EventRecord] = [*appends[:1]]  # The first one may begin the node's log.
    summary += appends[1:][-sample_count:]
    summary += select(records.Compact)[-1:]
    if commits := select(records.Commit):
        first, *others = commits[-sample_count:]
        first = copy(first)
        first.was = commits[0].was
        summary += [first, *others]
    if applies := select(records.Apply):
        summary.append(merge_apply_events(applies))
    summary += select(records.Lost)[-1:]
    summary += select(records.Timer)[-1:]
    summary += {event.sender: event for event in select(records.Receive)}.values()
    summary += {event.peer: event for event in select(records.Progress)}.values()
    if served := [event for event in select(records.Answer) if event.outcome == "ok" and event.index is not None]:
        summary.append(max(served, key=lambda event: event.ms))
    summary.append(EventsMissed.ending_at(events[-1], events[-1].seq, next_event=None))
    return summary
