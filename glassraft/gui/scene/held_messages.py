"""Drawing of a playground's messages, each of which is held on its link until the user delivers it."""

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import count
from typing import TYPE_CHECKING

from glassraft.gui.drawing.layout import Box, Ring
from glassraft.gui.drawing.shapes import Circle, DisplayList, Layer, Shape, Spot
from glassraft.gui.narration.phrases import entries
from glassraft.gui.scene import messages
from glassraft.gui.scene.context import RenderContext
from glassraft.gui.state.model import Model
from glassraft.gui.state.traffic import Glide

if TYPE_CHECKING:
    from glassraft.playground.history_tree import Waiting

SHARES = (0.44, 0.3, 0.58, 0.72, 0.17, 0.37, 0.51, 0.65, 0.24, 0.81)
"""Candidate positions for a held message, as fractions of its path, in order of preference."""

APART = 27.0
REACH = 13.0


def places(context: RenderContext, ring: Ring) -> "Iterator[tuple[int, Waiting, float, float]]":
    """Yield (index, message, x, y) for each held message. A message keeps its position unless it gets hidden."""
    waiting = context.here.waiting if context.here else ()
    copies: Counter[str] = Counter()
    keys = []
    for each in waiting:
        copies[each.id] += 1
        keys.append((each.id, copies[each.id]))
    kept = context.view.waits_at
    for key in kept.keys() - set(keys):
        del kept[key]
    taken: list[tuple[float, float]] = []
    hiding = messages.what_hides(context, ring)
    for key, at, each in sorted(
        zip(keys, count(), waiting, strict=False), key=lambda row: row[0] not in kept
    ):
        way = messages.ends(ring, each.sender, each.receiver)
        if way is None:
            continue
        if key not in kept or any(box.holds(*messages.along(way, kept[key])) for box in hiding):
            kept[key] = _best(way, taken, hiding)
        taken.append(messages.along(way, kept[key]))
        yield at, each, *taken[-1]


def _best(way: messages.Ends, taken: list[tuple[float, float]], hiding: Sequence[Box]) -> float:
    """Return the first candidate fraction of a path that is clear of other messages, or else the least crowded."""
    places = [messages.along(way, share) for share in SHARES]
    rooms = [0.0 if any(box.holds(*place) for box in hiding) else _room(place, taken) for place in places]
    at = next((at for at, room in enumerate(rooms) if room >= APART), rooms.index(max(rooms)))
    return SHARES[at]


def _room(place: tuple[float, float], taken: list[tuple[float, float]]) -> float:
    return min((math.dist(place, other) for other in taken), default=math.inf)


def picture(context: RenderContext, ring: Ring) -> DisplayList:
    """Draw the held messages, each with a hit area. A message that was set aside or is hovered has a dashed ring."""
    shapes: list[Shape] = []
    spots: list[Spot] = []
    for at, each, x, y in places(context, ring):
        if context.view.eyes not in (None, each.sender):
            continue  # A node knows only about the messages that it sent.
        spots.append(Spot(("message", at), Box(x - REACH, y - REACH, x + REACH, y + REACH)))
        flight = context.model.fold.messages.get(each.id)
        if flight is None:
            continue
        glide = Glide(flight, 0.0, flight.fields.get("count", 0))
        shapes += messages.glyph(context.theme, glide, x, y, f"w {at}")
        if each.is_aside or context.view.over == ("message", at):
            colour = context.theme.muted if each.is_aside else context.theme.ink
            shapes.append(Circle(f"w {at} ring", x, y, 17, "", colour, 1.5, (4.0, 3.0), layer=Layer.MESSAGES))
    return DisplayList(tuple(shapes), tuple(spots))


def hint(context: RenderContext, what: str, at: int) -> str:
    """Return the hint for a hovered timer (`index` is the node's ID) or held message (`index` is its position)."""
    if what == "timer":
        return f"click: {timer(context.model, at)}"
    assert context.here is not None
    return words(context.model, context.here.waiting[at])


def timer(model: Model, id: int) -> str:
    """Describe what happens when a node's timer expires: a heartbeat or an election timeout."""
    if model.node(id).role == "leader":
        return f"n{id} sends a heartbeat"
    return f"n{id}'s election timer runs out; each heartbeat restarts it"


def arguments(model: Model, message: "Waiting") -> str:
    """Format a message's arguments with the names from Figure 2 of the Raft paper."""
    flight = model.fold.messages.get(message.id)
    if flight is None:
        return ""
    said: dict[str, object] = {"term": flight.term}
    for field, (term_name, index_name) in _POSITIONS.items():
        if field in flight.fields:
            said[index_name], said[term_name] = flight.fields[field][1], flight.fields[field][0]
    for field, name in _NAMES.items():
        if field in flight.fields:
            value = flight.fields[field]
            said[name] = str(value).lower() if isinstance(value, bool) else value
    return ", ".join(f"{name} {value}" for name, value in said.items())


_POSITIONS = {"last": ("lastLogTerm", "lastLogIndex"), "prev": ("prevLogTerm", "prevLogIndex")}
_NAMES = {"count": "entries", "commit": "leaderCommit", "granted": "voteGranted", "success": "success"}
"""The Raft paper's name for each RPC argument, by its field name in events."""


def words(model: Model, message: "Waiting") -> str:
    """Summarise a held message, as in "AppendEntries n1 → n3: entry 3, after 2 of term 2"."""
    flight = model.fold.messages.get(message.id)
    fields = {} if flight is None else flight.fields
    term = 0 if flight is None else flight.term
    said = f"term {term}"
    match message.kind:
        case "RequestVote":
            asks = "would stand in" if fields.get("pre_vote") else "stands in"
            said = f"{asks} term {term}, its log ends at {_position(fields['last'])}"
        case "RequestVoteReply":
            said = f"{'granted' if fields['granted'] else 'refused'} in term {term}"
        case "AppendEntries" if fields["count"]:
            first, last = fields["first"], fields["first"] + fields["count"] - 1
            said = f"{entries(first, last)}, after {_position(fields['prev'])}"
        case "AppendEntries":
            said = f"heartbeat of term {term}, committed up to {fields['commit']}"
        case "AppendEntriesReply":
            said = f"agrees up to {fields['match']}" if fields["success"] else "refused"
    return f"{message.kind} n{message.sender} → n{message.receiver}: {said}"


def _position(position: list[int]) -> str:
    term, index = position
    return f"{index} of term {term}" if index else "the beginning"
