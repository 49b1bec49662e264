"""Event recorders for simulated nodes, which either write event files as real nodes do or, for speed, nothing.

Both kinds pass the server's trace events to the world, so recording does not change the run.
"""

from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from glassraft.events.writer import EventWriter
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.raft.messages import Entry, Message
from glassraft.raft.ready import TraceEvent
from glassraft.replica.event_recorder import EventRecorder
from glassraft.replica.loop_inputs import MessageMetadata

MAX_EVENT_FILE_BYTES = 64 * 1024 * 1024
"""Size in bytes at which an event file would rotate. No run reaches it, so each node writes one file."""

EVENT_RING_SIZE = 1 << 16

TraceEventCallback = Callable[[Sequence[TraceEvent]], None]


class NullEventWriter(EventWriter):
    def __init__(self) -> None:
        self.dropped = 0

    @property
    def clock(self) -> int:
        """The Lamport clock, which is always 0 because there are no events to order."""
        return 0

    @property
    def seq(self) -> int:
        """The event sequence number, which is always 0 because nothing is written."""
        return 0

    def heard(self, clock: int) -> None: ...
    def write(self, event: str, term: int, /, why: str = "", **fields: object) -> None: ...
    def write_encoded(self, event: str, term: int, fields: str) -> None: ...
    def write_state(self) -> None: ...
    def flush(self) -> None: ...
    def close(self) -> None: ...


class CallbackEventRecorder(EventRecorder):
    """An event recorder that also passes the Raft server's trace events to a callback, for the simulator's checks."""

    def __init__(
        self,
        node: int,
        writer: EventWriter,
        term: Callable[[], int],
        incarnation: str,
        on_trace_events: TraceEventCallback,
    ) -> None:
        super().__init__(node, writer, term, incarnation)
        self._on_trace_events = on_trace_events

    def record_trace_events(self, events: Iterable[TraceEvent]) -> None:
        event_list = list(events)
        super().record_trace_events(event_list)
        self._on_trace_events(event_list)


class TraceForwardingNullRecorder(CallbackEventRecorder):
    """A recorder that passes trace events to a callback but writes nothing."""

    def next_message_id(self) -> str:
        """Return an empty message ID, because no events are recorded."""
        return ""

    def record_sent_message(self, message: Message, id: str) -> None: ...
    def record_received_message(self, message: Message, metadata: MessageMetadata) -> None: ...
    def record_lost_message(self, message: Message, id: str, reason: str) -> None: ...
    def record_applied_entries(self, entries: Sequence[Entry], outcomes: Sequence[EntryApplyResult]) -> None: ...
    def record_trace_events(self, events: Iterable[TraceEvent]) -> None:
        self._on_trace_events(list(events))


def make_event_writer(
    directory: Path | None,
    node: int,
    whole_state: Callable[[], dict[str, object]],
    now: Callable[[], float],
    mono: Callable[[], float],
) -> EventWriter:
    """Return a writer for a node's event file in `directory`, or one that discards events if `directory` is None."""
    if directory is None:
        return NullEventWriter()
    return EventWriter(
        node,
        directory / f"node-{node}.jsonl",
        max_bytes=MAX_EVENT_FILE_BYTES,
        keep=0,
        ring=EVENT_RING_SIZE,
        whole_state=whole_state,
        now=now,
        mono=mono,
    )
