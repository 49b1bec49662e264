"""Writing of one node's events, as numbered JSON lines, to a rotating file and an in-memory ring buffer.

The first line of each file is a `state` event with the node's full state. A torn last line is removed when the
file is reopened. Once the file is open, disk errors never stop the node. records.py defines the fields.
"""

import json.encoder
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Protocol

from glassraft.events.heartbeat_filter import MAX_OMITTED_EVENTS, BufferedEvent, HeartbeatFilter
from glassraft.events.rotating_log_files import EventFile
from glassraft.util.json_encoder import make_encoder
from glassraft.util.non_raising_logging import log_warning

DISK_WRITE_RETRY_INTERVAL_S = 1.0
"""Seconds to wait before retrying a failed write to the event file. Until then, events are counted and dropped."""


class EventObserver(Protocol):
    """A consumer of a writer's events, such as the node's readable log. Its methods must not raise errors."""

    def record(self, events: Sequence[BufferedEvent], flushed_at: float) -> None: ...

    def close(self) -> None: ...


class EventWriter:
    """The writer of one node's event log. All methods are thread-safe.

    `write` numbers an event, advances the Lamport clock and buffers the event. `flush` writes the buffer with one
    system call and no fsync: a killed process loses only unflushed events, and a power loss a few more.

    `whole_state` returns `term` and the fields of a `state` event, which the writer adds automatically. It is
    called on the caller's thread by the first `write`, after a `start` event and by `flush`, so flush only from
    the thread that owns the node's state.

    The file rotates at `max_bytes`, and `keep` rotated files are retained. `ring` is the number of lines in the
    ring buffer that `since` reads. If `path` is None, only the ring buffer is used. `StorageError` is raised if
    the file cannot be opened. Later disk errors are logged once, and `dropped` counts the lost events.

    Without `log_heartbeats`, routine heartbeats go only to the ring buffer. `observer` gets the events of each flush.
    """

    def __init__(
        self,
        node: int,
        path: Path | None,
        *,
        max_bytes: int,
        keep: int,
        ring: int,
        whole_state: Callable[[], dict[str, object]],
        now: Callable[[], float] = time.time,
        mono: Callable[[], float] = time.monotonic,
        log_heartbeats: bool = True,
        observer: EventObserver | None = None,
    ) -> None:
        self._node_json_fragment = f',"node":{node},"seq":'
        self._max_bytes = max_bytes
        self._get_full_state = whole_state
        self._now = now
        self._mono = mono
        self._lock = threading.Lock()  # Guards the counters, the buffer and the ring buffer.
        self._io_lock = threading.Lock()  # Guards the file. Acquire it before `_lock`, never after.
        self._file = EventFile(path, keep) if path is not None else None
        last = self._file.last_event if self._file else None
        self._seq = last.seq if last else 0
        self._clock = last.clock if last else 0
        self._filter = None if log_heartbeats else HeartbeatFilter(self._seq)
        if last and not log_heartbeats:  # The previous process may have served later events from its ring buffer.
            self._seq += MAX_OMITTED_EVENTS
        self._flushed_seq = self._seq
        self._first_seq = self._seq + 1
        self._last_state_seq = 0
        self._state_due = self._file is None or self._file.size == 0
        self._buffer: list[BufferedEvent] = []
        self._observer = observer
        self._unobserved: list[BufferedEvent] = []
        self._ring: list[str] = [""] * max(ring, 2)
        self._rotate_at_bytes = max_bytes
        self._retry_at: float | None = None
        self._has_warned = False
        self.dropped = 0

    @property
    def clock(self) -> int:
        """The Lamport clock: the maximum of the last event's clock and the clocks of received messages."""
        return self._clock

    @property
    def seq(self) -> int:
        return self._seq

    def heard(self, clock: int) -> None:
        """Advance the Lamport clock to that of a received message.

        This node's later events are then ordered after the message.
        """
        if clock > self._clock:
            with self._lock:
                self._clock = max(self._clock, clock)

    def write(self, event: str, term: int, /, why: str = "", **fields: object) -> None:
        """Number and buffer one event. `event` is a key of `EVENT_TYPES`, and `fields` are that type's fields.

        Serialization is deferred until `flush`, so that it does not delay responses. The caller must not mutate
        the field values before then.
        """
        if self._state_due:
            self._write_full_node_state_event()
        with self._lock:
            self._buffer_event(event, term, why, fields)
        if event == "start":
            self._write_full_node_state_event()

    def write_encoded(self, event: str, term: int, fields: str) -> None:
        """Buffer an event like `write`, but with `fields` already encoded as a compact ASCII JSON object."""
        if self._state_due:
            self._write_full_node_state_event()
        with self._lock:
            self._buffer_event(event, term, "", fields)

    def flush(self) -> None:
        """Write the buffered events to the file and the in-memory ring buffer. Rotate the file if it is too large."""
        with self._io_lock:
            if self._seq - self._last_state_seq >= len(self._ring) // 2:
                self._write_full_node_state_event()
            if self._file is None:
                self._drain_buffer()
            elif self._retry_at is not None:
                self._retry_write_if_due(self._file)
            elif self._file.size >= self._rotate_at_bytes or self._file.is_moved_or_deleted():
                self._rotate_file(self._file)
            else:
                self._append_lines_to_file(self._file, self._drain_buffer())
            if self._observer is not None:
                self._observer.record(self._unobserved, self._mono())
            self._unobserved = []

    def write_state(self) -> None:
        """Log the node's full state as an event, for example to show that it was alive at the end of a recording."""
        self._write_full_node_state_event()

    def since(self, seq: int, limit: int) -> tuple[list[str], int]:
        """Return up to `limit` flushed events after sequence number `seq` as JSON lines, and the next call's `seq`.

        A `seq` of 0 requests the events since the node last started. If the first requested event is older than the
        ring buffer or beyond the end of this log, the result starts at the latest `state` event instead. That event
        is never more than half a ring buffer old.
        """
        size = len(self._ring)
        with self._lock:
            oldest = max(self._first_seq, self._seq - size + 1)
            first = seq + 1
            if seq == 0 or self._filter is not None:  # With a filter, the numbers jump at a restart.
                first = max(first, self._first_seq)
            if not oldest <= first <= self._flushed_seq + 1:
                first = self._last_state_seq
                if not oldest <= first <= self._flushed_seq:
                    return [], seq
            end = min(first + max(limit, 0), self._flushed_seq + 1)
            return [self._ring[number % size] for number in range(first, end)], end - 1

    def close(self) -> None:
        """Flush and close the file. Later events are written only to the ring buffer."""
        self.flush()
        with self._io_lock:
            if self._file is not None:
                self._file.close()
                self._file = None
            if self._observer is not None:
                self._observer.close()
                self._observer = None

    def _buffer_event(self, event: str, term: int, why: str, fields: dict[str, object] | str) -> None:
        """Number, timestamp and buffer one event. The caller must hold `_lock`."""
        self._seq += 1
        self._clock += 1
        self._buffer.append((self._seq, self._clock, self._now(), self._mono(), event, term, why, fields))

    def _buffer_full_node_state_event(self, fields: dict[str, object]) -> None:
        term = fields.pop("term", 0)
        # Encode immediately, because the node's state keeps changing.
        self._buffer_event("state", int(term) if isinstance(term, int) else 0, "", _encode_fields_as_json(fields))
        self._last_state_seq = self._seq

    def _serialize_buffer(self) -> list[str]:
        """Move the buffered events to the ring buffer, and return the lines for the file. Hold `_lock` for this."""
        lines = []
        for seq, clock, ts, mono, name, term, why, fields in self._buffer:
            encoded = fields if isinstance(fields, str) else _encode_fields_as_json(fields)
            reason = f',"why":{_encode_json_string(why)}' if why else ""
            rest = "}" if encoded == "{}" else "," + encoded[1:]
            line = (
                f'{{"ts":{ts:.6f},"mono":{mono:.6f},"clock":{clock}{self._node_json_fragment}{seq}'
                f',"event":"{name}","term":{term}{reason}{rest}'
            )
            self._ring[seq % len(self._ring)] = line
            lines.append(line)
        events, self._buffer = self._buffer, []
        self._unobserved += events
        self._flushed_seq = self._seq
        return lines if self._filter is None else self._filter.select(events, lines)

    def _write_full_node_state_event(self) -> None:
        self._state_due = False
        fields = dict(self._get_full_state())
        with self._lock:
            self._buffer_full_node_state_event(fields)

    def _drain_buffer(self) -> list[str]:
        """Move the buffered events to the in-memory ring buffer, and return them as JSON lines."""
        with self._lock:
            return self._serialize_buffer()

    def _drain_buffer_and_capture_state(self) -> tuple[list[str], str]:
        """Empty the buffer. Return its events as JSON lines, and a line with the node's full state just after them."""
        fields = dict(self._get_full_state())
        with self._lock:
            self._buffer_full_node_state_event(fields)
            *lines, state = self._serialize_buffer()
        return lines, state

    def _rotate_file(self, file: EventFile) -> None:
        lines, state = self._drain_buffer_and_capture_state()
        if not self._append_lines_to_file(file, lines):
            return
        try:
            file.rotate()
            self._rotate_at_bytes = self._max_bytes
        # Windows cannot rename a file that is being read. Keep appending, and retry later.
        except OSError as error:
            self._rotate_at_bytes = file.size + self._max_bytes // 4
            self._warn_once_about_disk_error(error, file, "the file will exceed its size limit until it can be rotated")
        self._append_lines_to_file(file, [state])

    def _retry_write_if_due(self, file: EventFile) -> None:
        """After a disk error, drop the buffered events. If a retry is due, end the gap with a full `state` event."""
        if self._retry_at is None or self._mono() < self._retry_at:
            self.dropped += len(self._drain_buffer())
            return
        lines, state = self._drain_buffer_and_capture_state()
        self.dropped += len(lines)
        self._retry_at = None
        self._append_lines_to_file(file, [state])

    def _append_lines_to_file(self, file: EventFile, lines: list[str]) -> bool:
        if not lines:
            return True
        try:
            file.append(("\n".join(lines) + "\n").encode("ascii"))
        except OSError as error:
            self._warn_once_about_disk_error(error, file, "events are dropped until the file can be written again")
            self._record_failed_write(len(lines))
            return False
        return True

    def _record_failed_write(self, line_count: int) -> None:
        self.dropped += line_count
        self._retry_at = self._mono() + DISK_WRITE_RETRY_INTERVAL_S

    def _warn_once_about_disk_error(self, error: OSError, file: EventFile, consequence: str) -> None:
        if not self._has_warned:
            self._has_warned = True
            log_warning(f"events: {error.strerror or error} ({file.path}); the node keeps running, but {consequence}")


_encode_strict_json = make_encoder(default=str)
_encode_json_string: Callable[[str], str] = json.encoder.encode_basestring_ascii


def _encode_fields_as_json(fields: dict[str, object]) -> str:
    """Encode `fields` as a JSON object. Values that JSON cannot represent (inf, nan) become strings."""
    try:
        return _encode_strict_json(fields)
    except ValueError:
        return _encode_strict_json({name: _make_json_safe(value) for name, value in fields.items()})


def _make_json_safe(value: object) -> object:
    try:
        _encode_strict_json({"value": value})
    except ValueError:
        return repr(value)
    return value
