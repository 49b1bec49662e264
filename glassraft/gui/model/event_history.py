"""The history of the events and node statuses that a window has received, from which past states are rebuilt.

Items are stored in compressed chunks, each with a checkpoint of the model at its start. A past state is rebuilt by
replaying the items after a checkpoint in chronological order, even if some of them arrived late.
"""

import json
import math
import pickle
import sys
import zlib
from bisect import bisect_left, bisect_right, insort
from copy import copy
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from glassraft.events import Event, EventRecord, Fold, decode_event, records
from glassraft.gui.event_sources.base import JobQueueOverview, NodeConnectionStatus, WorkerStatus
from glassraft.gui.event_sources.routine_batches import RoutineBatch
from glassraft.gui.model.job_catalog import JobCatalog
from glassraft.narration.history_position import HISTORY_START_POSITION, HistoryPosition

if TYPE_CHECKING:
    from glassraft.gui.model.cluster_model import ClusterModel

HISTORY_RECORDS_PER_CHUNK = 1024
"""Number of events stored in each chunk of the history. Replaying one chunk takes a few tens of milliseconds."""

MAX_HISTORY_CHUNKS = 1000
"""Maximum number of event chunks retained: about 40 MB, which covers over an hour when idle or minutes under load."""

MAX_CACHED_CHUNKS = 5
"""Number of event chunks to cache uncompressed, because a panel reads the same ones again in the next frame."""

PLAYBACK_SEEK_PREROLL_S = 2.0
"""Minimum seconds to replay before a target time, so that messages in flight at that time are included."""

MAX_LOG_ENTRIES_PER_CHECKPOINT = 64
"""Number of entries at the end of each node's Raft log whose kind and operation a model checkpoint retains."""

RPC_KIND_OMITTED_FROM_CHECKPOINTS: Final = "AppendEntries"
"""The kind of message that checkpoints omit unless in flight, because thousands are sent and soon superseded."""

HistoryRecord = EventRecord | NodeConnectionStatus | WorkerStatus | JobQueueOverview


def position_after_time(timestamp: float) -> HistoryPosition:
    """Return the history position after all items up to and including `timestamp`."""
    return HistoryPosition(timestamp, sys.maxsize)


class TimestampedHistoryRecord(NamedTuple):
    """An event, node status or queue overview, with its wall-clock time in seconds."""

    at: float
    item: HistoryRecord


NumberedHistoryRecord = tuple[float, int, HistoryRecord]

StoredHistoryRecord = tuple[float, int, HistoryRecord | RoutineBatch | Event]
"""An item as a chunk stores it: (time, arrival number, item). A batch of events stays unparsed until it is read."""


class HistoryChunk(NamedTuple):
    """A block of consecutively received events, with a checkpoint of the cluster model from just before them.

    A chunk is compressed once it is full. No item in an earlier chunk is later than `start_time`.
    """

    start_time: float
    checkpoint: bytes
    earliest: HistoryPosition = HISTORY_START_POSITION
    compressed_rows: bytes = b""


class EventHistory:
    """A bounded store of events, node statuses and queue overviews, ordered by time rather than by arrival."""

    def __init__(self, lead_in_s: float = PLAYBACK_SEEK_PREROLL_S) -> None:
        """Create an empty history. A replay starts at least `lead_in_s` seconds before its target time."""
        self.lead_in_s = lead_in_s
        self.first = self.last = HISTORY_START_POSITION
        """The bounds of the history: `first` is the earliest replayable position, and `last` follows the last item."""
        self._length = 0
        self._earliest_new_time = math.inf
        self._is_truncated = False
        """Whether old chunks have been discarded. If so, late items can no longer extend the history backwards."""
        self._chunks: list[HistoryChunk] = []
        self._current_rows: list[StoredHistoryRecord] = []
        self._current_chunk_offset = 0
        self._chunk_cache: dict[int, list[NumberedHistoryRecord]] = {}
        """Recently read chunks, keyed by the arrival number of their earliest item."""
        self._catalog = JobCatalog()
        """The present model's catalog, which checkpoints omit and rebuilt models share."""

    @property
    def start_time(self) -> float | None:
        """The earliest time that can be replayed, or None if the history is empty."""
        return self.first.at if self._chunks else None

    def has_discarded(self, timestamp: float) -> bool:
        """Return whether items after `timestamp` may have been discarded, so that no replay can continue from it."""
        return self._is_truncated and timestamp < self.first.at

    def add(self, at: float, item: HistoryRecord | RoutineBatch, model: "ClusterModel") -> HistoryPosition:
        """Store an event or status before it is applied to `model`, and return its position in the history."""
        if not self._current_rows or self._length - self._current_chunk_offset >= HISTORY_RECORDS_PER_CHUNK:
            self._start_new_chunk(max(at, self.last.at), model)
        position = end = HistoryPosition(at, self._length + 1)
        if isinstance(item, RoutineBatch):
            position, end = (position._replace(at=item.first_ts), position._replace(number=self._length + item.count))
            item = replace(item, summary=())  # A replay parses the text, which needs much less memory.
        self._length = end.number
        if position.at < self._earliest_new_time:
            self._earliest_new_time = position.at
        if position.number == 1 or (position < self.first and not self._is_truncated):
            self.first = position
        if position > self.last:
            self._current_rows.append((position.at, position.number, item))
        else:  # The item arrived out of order.
            insort(self._current_rows, (*position, item))
        if end > self.last:
            self.last = end
        return end

    def take_earliest_new_time(self) -> float:
        """Return the time of the earliest item that was added since the last call, or infinity if there is none."""
        earliest = self._earliest_new_time
        self._earliest_new_time = math.inf
        return earliest

    def _start_new_chunk(self, at: float, model: "ClusterModel") -> None:
        if self._chunks:
            earliest = self._earliest_position_in_chunk(len(self._chunks) - 1)
            self._chunks[-1] = self._chunks[-1]._replace(
                compressed_rows=_compress_rows(self._current_rows), earliest=earliest
            )
        self._current_rows, self._current_chunk_offset = [], self._length
        self._catalog = model.metrics.catalog
        self._chunks.append(HistoryChunk(at, _pickle_and_compress(_make_model_checkpoint(model))))
        if len(self._chunks) > MAX_HISTORY_CHUNKS:
            del self._chunks[0]
            self._is_truncated = True
            self.first = HistoryPosition(self._chunks[0].start_time, 0)

    def load_checkpoint(
        self, end: HistoryPosition, *, with_lead_in: bool = True
    ) -> "tuple[ClusterModel, list[TimestampedHistoryRecord]]":
        """Return a saved model from `lead_in_s` or more before `end`, if possible, and the items to replay on it.

        `with_lead_in=False` selects the latest model before `end`, which is quicker if the cluster was busy.
        """
        start = end.at - self.lead_in_s if with_lead_in else end.at
        number = max(0, bisect_right(self._chunks, start, key=_chunk_start_time) - 1)
        model: ClusterModel = pickle.loads(zlib.decompress(self._chunks[number].checkpoint))
        model.metrics.catalog = self._catalog
        return model, _without_numbers(self._find_records_in_range(number, HISTORY_START_POSITION, end))

    def records_between_positions(
        self, start: HistoryPosition, end: HistoryPosition, limit: int = sys.maxsize
    ) -> list[TimestampedHistoryRecord]:
        """Return the last `limit` items after position `start`, up to and including position `end`."""
        return _without_numbers(self._find_records_in_range(0, start, end, limit))

    def numbered_records_between(self, start: HistoryPosition, end: HistoryPosition) -> list[NumberedHistoryRecord]:
        """Return the items in (`start`, `end`] with their arrival numbers.

        The numbers let a replay stop after any item.
        """
        return self._find_records_in_range(0, start, end)

    def _find_records_in_range(
        self, first: int, start: HistoryPosition, end: HistoryPosition, limit: int = sys.maxsize
    ) -> list[NumberedHistoryRecord]:
        """Return the last `limit` items in (`start`, `end`], searching the chunks from index `first` onwards."""
        lower, upper = (start.at, start.number + 1), (end.at, end.number + 1)
        found: list[NumberedHistoryRecord] = []
        for number in range(len(self._chunks) - 1, first - 1, -1):
            is_before_start = number + 1 < len(self._chunks) and self._chunks[number + 1].start_time < start.at
            if is_before_start or len(found) >= limit:
                break
            if self._earliest_position_in_chunk(number) <= end:
                rows = self._read_chunk(number)
                found += rows[bisect_left(rows, lower) : bisect_left(rows, upper)]
        found.sort()
        return found[-limit:]

    def _earliest_position_in_chunk(self, number: int) -> HistoryPosition:
        chunk = self._chunks[number]
        return chunk.earliest if chunk.compressed_rows else HistoryPosition(*self._current_rows[0][:2])

    def _read_chunk(self, number: int) -> list[NumberedHistoryRecord]:
        chunk = self._chunks[number]
        if not chunk.compressed_rows:
            return _parse_event_batches(self._current_rows)
        key = chunk.earliest.number
        found = self._chunk_cache.pop(key, None)
        if found is None:
            found = _parse_event_batches(pickle.loads(zlib.decompress(chunk.compressed_rows)))
            if len(self._chunk_cache) >= MAX_CACHED_CHUNKS:
                del self._chunk_cache[next(iter(self._chunk_cache))]
        self._chunk_cache[key] = found
        return found


def _without_numbers(rows: list[NumberedHistoryRecord]) -> list[TimestampedHistoryRecord]:
    return [TimestampedHistoryRecord(at, item) for at, _, item in rows]


def _parse_event_batches(stored: list[StoredHistoryRecord]) -> list[NumberedHistoryRecord]:
    rows: list[NumberedHistoryRecord] = []
    for at, first, item in stored:
        if isinstance(item, dict):
            rows.append((at, first, decode_event(item)))
        elif isinstance(item, RoutineBatch):
            events = map(decode_event, json.loads(item.text)[: item.count])
            rows += [(event.ts, number, event) for number, event in enumerate(events, first)]
        else:
            rows.append((at, first, item))
    return sorted(rows)


def _chunk_start_time(chunk: HistoryChunk) -> float:
    return chunk.start_time


def _compress_rows(rows: list[StoredHistoryRecord]) -> bytes:
    """Store events as dictionaries, which are pickled and loaded much faster than objects."""
    types = set(records.RECORD_TYPES.values())
    return _pickle_and_compress(
        [(at, number, vars(item) if type(item) in types else item) for at, number, item in rows]
    )


def _pickle_and_compress(value: Any) -> bytes:
    return zlib.compress(pickle.dumps(value, pickle.HIGHEST_PROTOCOL), 1)


def _make_model_checkpoint(model: "ClusterModel") -> "ClusterModel":
    """Return a copy of the model with only the state needed to replay later events. It takes a few kilobytes."""
    checkpoint = copy(model)
    checkpoint.discard_history_and_display_state()
    checkpoint.metrics = replace(model.metrics, catalog=JobCatalog())
    fold = checkpoint.fold = Fold()
    for id, node in model.fold.nodes.items():
        last = node.last_index
        indexes = range(last - MAX_LOG_ENTRIES_PER_CHECKPOINT + 1, last + 1)
        recent = {index: node.recent[index] for index in indexes if index in node.recent}
        fold.nodes[id] = replace(node, recent=recent)
    kept = []
    for flight in reversed(model.fold.messages.values()):
        if flight.sent_ts < model.now - PLAYBACK_SEEK_PREROLL_S:
            break
        if flight.under_way or not flight.kind.startswith(RPC_KIND_OMITTED_FROM_CHECKPOINTS):
            kept.append((flight.id, flight))
    fold.messages.update(reversed(kept))
    return checkpoint
