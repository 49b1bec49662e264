"""The detection of missing events, which are reported as a record in their place.

Events are missing if a window opens late or falls behind, if a file was rotated away or is damaged, and if a reader
skips a part on purpose. A conclusion that depends on having seen every event must be dropped at an `EventsMissed`.
"""

from typing import Self

from glassraft.events.records import EventRecord, Start, State


class EventsMissed(EventRecord):
    """A node's events after sequence number `seq` are missing, up to the time `ts`.

    No file contains this record, and it has no term or Lamport clock.
    """

    next_event: EventRecord | None
    """The event that ends the gap, or None if the missing events were routine and a summary has replaced them."""

    @classmethod
    def ending_at(cls, end: EventRecord, last_seq: int, next_event: EventRecord | None) -> Self:
        return cls.wrap({"ts": end.ts, "node": end.node, "seq": last_seq, "next_event": next_event})

    @property
    def is_sign_of_life(self) -> bool:
        return self.next_event is None

    @property
    def is_state_lost(self) -> bool:
        """Whether the node's state stays unknown, because no `state` event follows at once, as it does at a start."""
        return not isinstance(self.next_event, State | Start | None)

    @property
    def begins_new_run(self) -> bool:
        """Whether the sequence numbers start again, because the cluster was recreated."""
        return self.next_event is not None and self.next_event.seq < self.seq


class GapDetector:
    """Finds the gaps in each node's sequence numbers. Heartbeats that a file omits on purpose are not a gap."""

    def __init__(self) -> None:
        self._last_seqs: dict[int, int] = {}

    def insert_gap(self, event: EventRecord) -> tuple[EventRecord, ...]:
        """Return a node's next event, preceded by an `EventsMissed` if it does not follow the previous one."""
        last_seq = self._last_seqs.get(event.node, 0)
        self._last_seqs[event.node] = seq = event.seq
        if last_seq <= seq <= last_seq + 1 + event.omitted:  # An event of the launcher repeats the node's last number.
            return (event,)
        return EventsMissed.ending_at(event, last_seq, event), event

    def resume_after(self, node: int, seq: int) -> None:
        """Treat a node's events up to `seq` as seen."""
        self._last_seqs[node] = seq
