"""Event recorders for simulated nodes, which write either real event files or, much faster, nothing.

Both kinds pass the server's trace events to the world, so recording does not change the run.
"""

from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from glassraft.events.writer import EventWriter
from glassraft.jobqueue.machine.machine import Outcome
from glassraft.raft.messages import Entry, Message
from glassraft.raft.ready import TraceEvent
from glassraft.replica.inputs import MessageMetadata
from glassraft.replica.recorder import Recorder

FILE_BYTES = 64 * 1024 * 1024
"""Size in bytes at which an event file would rotate. No run reaches it, so each node writes one file."""

TellNotes = Callable[[Sequence[TraceEvent]], None]


class SilentWriter(EventWriter):
    """An event writer that discards all events."""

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


class WatchedRecorder(Recorder):
    """A recorder that also passes the server's trace events to a callback."""

    def __init__(
        self, node: int, writer: EventWriter, term: Callable[[], int], life: str, tell: TellNotes
    ) -> None:
        super().__init__(node, writer, term, life)
        self._tell = tell

    def notes(self, notes: Iterable[TraceEvent]) -> None:
        noted = list(notes)
        super().notes(noted)
        self._tell(noted)


class SilentRecorder(WatchedRecorder):
    """A recorder that passes trace events to a callback but writes nothing."""

    def next_message_id(self) -> str:
        """Return an empty message ID, because no events are recorded."""
        return ""

    def sent(self, message: Message, id: str) -> None: ...
    def received(self, message: Message, origin: MessageMetadata) -> None: ...
    def lost(self, message: Message, id: str, why: str) -> None: ...
    def applied(self, entries: Sequence[Entry], outcomes: Sequence[Outcome]) -> None: ...
    def notes(self, notes: Iterable[TraceEvent]) -> None:
        self._tell(list(notes))


def event_writer(
    folder: Path | None,
    node: int,
    whole_state: Callable[[], dict[str, object]],
    now: Callable[[], float],
    mono: Callable[[], float],
) -> EventWriter:
    """Return a writer for node-N.jsonl in `directory` that uses the given clocks, or a null writer for None."""
    if folder is None:
        return SilentWriter()
    return EventWriter(
        node,
        folder / f"node-{node}.jsonl",
        max_bytes=FILE_BYTES,
        keep=0,
        ring=1 << 16,
        whole_state=whole_state,
        now=now,
        mono=mono,
    )
