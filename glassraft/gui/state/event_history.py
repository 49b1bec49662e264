"""The history of all items that a window has received, from which any past state can be rebuilt.

Items are stored in compressed chunks, each with a checkpoint of the model at its start. A past state is rebuilt
by replaying the items after a checkpoint in chronological order, even if some of them arrived late.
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

from glassraft.events import Event, Fold
from glassraft.gui.event_sources.base import Overview, Standing
from glassraft.gui.event_sources.fast_scan import Skimmed

if TYPE_CHECKING:
    from glassraft.gui.state.model import Model

PIECE = 1024
"""Number of items per chunk. Replaying one chunk takes a few tens of milliseconds."""

PIECES_KEPT = 1000
"""Maximum number of chunks retained: about 40 MB, which covers over an hour when idle or minutes under load."""

PIECES_AT_HAND = 5
"""Number of chunks to cache uncompressed, because a panel reads the same ones again in the next frame."""

LEAD_S = 2.0
"""Minimum seconds to replay before a target time, so that messages in flight at that time are included."""

ENTRIES_KEPT = 64
"""Number of entries at the end of each log whose details a checkpoint retains."""

FREQUENT: Final = "AppendEntries"
"""Message kind that checkpoints omit unless in flight. A busy cluster sends thousands, and later ones supersede them.
"""

What = Event | Standing | Overview


class Place(NamedTuple):
    """A position just after a history item: the item's wall-clock time in seconds and its arrival number."""

    at: float
    number: int


BEGINNING: Final = Place(-math.inf, 0)


def end_of(moment: float) -> Place:
    """Return the history position after all items up to and including `timestamp`."""
    return Place(moment, sys.maxsize)


class Thing(NamedTuple):
    """A history item with its wall-clock time in seconds."""

    at: float
    what: What


Row = tuple[float, int, What]
"""A history item as (time, arrival number, item)."""

Kept = tuple[float, int, What | Skimmed]
"""A stored row. It may hold a whole `ScannedBatch` at its first position, which is parsed only on demand."""


class Piece(NamedTuple):
    """A sequence of consecutively received items, compressed once full, with a checkpoint of the preceding model.

    No item in an earlier chunk is later than `start_time`.
    """

    began: float
    model: bytes
    earliest: Place = BEGINNING
    things: bytes = b""


class EventHistory:
    """A bounded store of events, node statuses and queue overviews, ordered by time rather than by arrival."""

    def __init__(self, lead_s: float = LEAD_S) -> None:
        """Create an empty history. A replay starts at least `lead_in_s` seconds before its target time."""
        self.lead_s = lead_s
        self.first = self.last = BEGINNING
        """The earliest position that can be replayed, and the position after the last item."""
        self._length = 0
        self._has_forgotten = False
        """Whether a chunk has been discarded. If so, an item that arrives late cannot move `first` back."""
        self._pieces: list[Piece] = []
        self._newest: list[Kept] = []
        self._newest_from = 0
        """Number of items received before the current chunk."""
        self._unpacked: dict[int, list[Row]] = {}
        """Recently read chunks, keyed by the arrival number of their earliest item."""

    @property
    def begins(self) -> float | None:
        """The earliest time that can be replayed, or None if the history is empty."""
        return self.first.at if self._pieces else None

    def add(self, at: float, what: What | Skimmed, model: "Model") -> Place:
        """Add an item that is about to be applied to `model`, and return the position after it."""
        if not self._newest or self._length - self._newest_from >= PIECE:
            self._begin_piece(max(at, self.last.at), model)
        place = end = Place(at, self._length + 1)
        if isinstance(what, Skimmed):
            place, end = place._replace(at=what.begins), place._replace(number=self._length + what.count)
        self._length = end.number
        if place.number == 1 or (place < self.first and not self._has_forgotten):
            self.first = place
        if place > self.last:
            self._newest.append((*place, what))
        else:  # The item arrived out of order.
            insort(self._newest, (*place, what))
        self.last = max(self.last, end)
        return end

    def _begin_piece(self, at: float, model: "Model") -> None:
        if self._pieces:
            earliest = self._earliest(len(self._pieces) - 1)
            self._pieces[-1] = self._pieces[-1]._replace(things=_packed(self._newest), earliest=earliest)
        self._newest, self._newest_from = [], self._length
        self._pieces.append(Piece(at, _packed(_lean(model))))
        if len(self._pieces) > PIECES_KEPT:
            del self._pieces[0]
            self._has_forgotten = True
            self.first = Place(self._pieces[0].began, 0)

    def again(self, end: Place) -> "tuple[Model, list[Thing]]":
        """Return a checkpoint from at least `lead_in_s` before `end` if possible, and the items to replay up to
        `end`.
        """
        number = max(0, bisect_right(self._pieces, end.at - self.lead_s, key=_began) - 1)
        model: Model = pickle.loads(zlib.decompress(self._pieces[number].model))
        return model, self._found(number, BEGINNING, end)

    def between(self, start: Place, end: Place, most: int = sys.maxsize) -> list[Thing]:
        """Return the last `limit` items after position `start`, up to and including position `end`."""
        return self._found(0, start, end, most)

    def _found(self, first: int, start: Place, end: Place, most: int = sys.maxsize) -> list[Thing]:
        """Return the last `limit` items in (`start`, `end`], searching the chunks from index `first` onwards."""
        after, behind = (start.at, start.number + 1), (end.at, end.number + 1)
        found: list[Row] = []
        for number in range(len(self._pieces) - 1, first - 1, -1):
            is_over = number + 1 < len(self._pieces) and self._pieces[number + 1].began < start.at
            if is_over or len(found) >= most:
                break
            if self._earliest(number) <= end:
                rows = self._rows(number)
                found += rows[bisect_left(rows, after) : bisect_left(rows, behind)]
        found.sort()
        return [Thing(at, what) for at, _, what in found[-most:]]

    def _earliest(self, number: int) -> Place:
        piece = self._pieces[number]
        return piece.earliest if piece.things else Place(*self._newest[0][:2])

    def _rows(self, number: int) -> list[Row]:
        piece = self._pieces[number]
        if not piece.things:
            return _all_read(self._newest)
        key = piece.earliest.number
        found = self._unpacked.pop(key, None)
        if found is None:
            found = _all_read(pickle.loads(zlib.decompress(piece.things)))
            if len(self._unpacked) >= PIECES_AT_HAND:
                del self._unpacked[next(iter(self._unpacked))]
        self._unpacked[key] = found
        return found


def _all_read(kept: list[Kept]) -> list[Row]:
    rows: list[Row] = []
    for at, first, what in kept:
        if isinstance(what, Skimmed):
            rows += [
                (event["ts"], number, event) for number, event in enumerate(json.loads(what.text), first)
            ]
        else:
            rows.append((at, first, what))
    return sorted(rows)


def _began(piece: Piece) -> float:
    return piece.began


def _packed(what: Any) -> bytes:
    return zlib.compress(pickle.dumps(what, pickle.HIGHEST_PROTOCOL), 1)


def _lean(model: "Model") -> "Model":
    """Return a copy of the model with only the state needed to replay later events. It takes a few kilobytes."""
    lean = copy(model)
    lean.forget_past()
    fold = lean.fold = Fold()
    for id, node in model.fold.nodes.items():
        last = node.last_index
        indexes = range(last - ENTRIES_KEPT + 1, last + 1)
        recent = {index: node.recent[index] for index in indexes if index in node.recent}
        fold.nodes[id] = replace(node, recent=recent)
    kept = []
    for flight in reversed(model.fold.messages.values()):
        if flight.sent_ts < model.now - LEAD_S:
            break
        if flight.under_way or not flight.kind.startswith(FREQUENT):
            kept.append((flight.id, flight))
    fold.messages.update(reversed(kept))
    return lean
