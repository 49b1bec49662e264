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
from dataclasses import dataclass
from operator import itemgetter
from typing import Final

from glassraft.events import Event, ReplayedNode
from glassraft.narration.records import decode_append, merge_apply_events

COMMIT_LATENCY_SAMPLES_PER_BATCH: Final = 3
"""Number of a leader's last `append` and `commit` events to replay in order to measure commit latency."""

_ALWAYS_ROUTINE: Final = frozenset(
    ("commit", "apply", "progress", "state", "batch", "bulk", "schedule", "compact", "lost", "timer")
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
    summary: Sequence[Event]
    """A few events that change the node's state as the whole batch would."""


def are_routine(events: Sequence[Event], expected_count: int) -> bool:
    """Return whether no event is missing, and all belong to normal replication."""
    return len(events) == expected_count and all(map(_is_routine, events))


def _is_routine(event: Event) -> bool:
    match event["event"]:
        case "send" | "receive":  # A rejection has a reason.
            return event["kind"] in ("AppendEntries", "AppendEntriesReply") and "why" not in event
        case "append":
            return all(entry.operation not in ("Noop", "Configuration") for entry in decode_append(event))
        case "answer":
            return event["outcome"] not in _UNSERVED_OUTCOMES
        case name:
            return name in _ALWAYS_ROUTINE


def make_routine_batch(text: str, events: Sequence[Event], until: float) -> RoutineBatch | None:
    """Make a batch of the `events` of `text` up to the time `until`, the same for all nodes, if there are any."""
    count = bisect_right(events, until, key=itemgetter("ts"))
    if not count:
        return None
    last = events[count - 1]
    summary = [{**event, "seq": last["seq"]} for event in _summarise(events[:count])]
    return RoutineBatch(last["node"], text, count, last["seq"], events[0]["ts"], last["ts"], summary)


def select_events_to_replay(batch: RoutineBatch, node: ReplayedNode) -> Sequence[Event]:
    """Return the batch's summary. Every node changes the same jobs, so only a leader's changes are included."""
    if node.role == "leader":
        return batch.summary
    return [{field: value for field, value in event.items() if field != "jobs"} for event in batch.summary]


def _summarise(events: Sequence[Event]) -> list[Event]:
    by_type: defaultdict[str, list[Event]] = defaultdict(list)
    for event in events:
        by_type[event["event"]].append(event)
    sample_count = COMMIT_LATENCY_SAMPLES_PER_BATCH if by_type["progress"] else 1
    appends = by_type["append"]
    summary = appends[:1]  # The first one may begin the node's log.
    summary += appends[1:][-sample_count:]
    summary += by_type["compact"][-1:]
    if commits := by_type["commit"]:
        first, *others = commits[-sample_count:]
        summary += [{**first, "was": commits[0]["was"]}, *others]
    if applies := by_type["apply"]:
        summary.append(merge_apply_events(applies))
    summary += by_type["lost"][-1:]
    summary += by_type["timer"][-1:]
    summary += {event["from"]: event for event in by_type["receive"]}.values()
    summary += {event["peer"]: event for event in by_type["progress"]}.values()
    if served := [event for event in by_type["answer"] if event["outcome"] == "ok" and "index" in event]:
        summary.append(max(served, key=itemgetter("ms")))
    # This shows that the node is alive, even if no other event was selected.
    summary.append({"event": "skimmed", "node": events[-1]["node"], "ts": events[-1]["ts"]})
    return summary
