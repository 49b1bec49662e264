"""All that the window has seen happen, so that any moment of it can be seen again.

It is kept in pieces, packed, each with the model as it was when the piece began: a moment is found
by folding what came after that, in the order in which it happened, though some of it came in late.
Next: playback.py, which goes to and fro on it.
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
"""Things in a piece: folding them again takes a few hundredths of a second."""

PIECES_KEPT = 1000
"""A million things take some 40 MB: more than an hour of an idle cluster, minutes of a busy one."""

PIECES_AT_HAND = 5
"""So many are kept unpacked: what a panel shows of them, it shows again with the next frame."""

LEAD_S = 2.0
"""So long before a moment the folding begins at least: what is on its way then had set out."""

ENTRIES_KEPT = 64
"""Of so many entries at a log's end a past moment knows what they did."""

FREQUENT: Final = "AppendEntries"
"""A busy cluster has thousands of them in two seconds: of those that have come in, later ones tell as much."""

What = Event | Standing | Overview


class Place(NamedTuple):
    """A place on the tape, right after something: when it happened (wall clock, seconds), and its number of all."""

    at: float
    number: int


BEGINNING: Final = Place(-math.inf, 0)


def end_of(moment: float) -> Place:
    """Right after all that had happened by then."""
    return Place(moment, sys.maxsize)


class Thing(NamedTuple):
    """Something that happened, and when (wall clock, seconds)."""

    at: float
    what: What


Row = tuple[float, int, What]
"""A place, and what happened there."""

Kept = tuple[float, int, What | Skimmed]
"""The same, or the first place of what was skimmed: that is read when somebody wants to see it."""


class Piece(NamedTuple):
    """Things that came in one after the other, packed once there are PIECE of them, and the model before them.

    All that came in before is of `began` or earlier.
    """

    began: float
    model: bytes
    earliest: Place = BEGINNING
    things: bytes = b""


class EventHistory:
    """Things in the order of their time, whenever they came in."""

    def __init__(self, lead_s: float = LEAD_S) -> None:
        """`lead_s`: so long before a moment the folding begins at least."""
        self.lead_s = lead_s
        self.first = self.last = BEGINNING
        """The earliest place that can be seen again, and the one after all of them."""
        self._length = 0
        self._has_forgotten = False
        """Whether what came first is gone: then nothing before it can be seen, though it comes in late."""
        self._pieces: list[Piece] = []
        self._newest: list[Kept] = []
        self._newest_from = 0
        """How many things came in before those."""
        self._unpacked: dict[int, list[Row]] = {}
        """Pieces that were looked at last, by the numbers of their first things."""

    @property
    def begins(self) -> float | None:
        """The earliest moment that can be seen again; None before anything has happened."""
        return self.first.at if self._pieces else None

    def add(self, at: float, what: What | Skimmed, model: "Model") -> Place:
        """This happens to the model as it is; where it stands, or ends."""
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
        else:  # it came in late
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
        """A model of `lead_s` before that place, or earlier, and what happened from there on."""
        number = max(0, bisect_right(self._pieces, end.at - self.lead_s, key=_began) - 1)
        model: Model = pickle.loads(zlib.decompress(self._pieces[number].model))
        return model, self._found(number, BEGINNING, end)

    def between(self, start: Place, end: Place, most: int = sys.maxsize) -> list[Thing]:
        """What happened from one place to another; the last of it if it is too much."""
        return self._found(0, start, end, most)

    def _found(self, first: int, start: Place, end: Place, most: int = sys.maxsize) -> list[Thing]:
        """Of the pieces from the first on, what lies in between."""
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
    """The model without what no later moment needs: a picture of it takes a few kilobytes."""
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
