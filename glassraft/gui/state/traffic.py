"""The selection and timing of message animations. Real messages take under a millisecond, too little to see.

An animated message travels along its link for `TRAVEL_TIME_S`, and a reply departs when its request's animation
has arrived. Only recorded messages are shown. If there are too many, whole rounds are sampled with their replies,
and the window shows the sampling ratio. Votes are exempt from sampling. In a recorded scenario, messages are slow
enough to be animated with their actual durations.
"""

from collections import deque
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from glassraft.events import Event, Flight

GLIDE_S = 0.65
BURST_AT = 0.82
HALF_WAY, ARRIVED = 0.5, 0.97
BURST_S = 0.7
PATIENCE_S = 3.0
"""Seconds for which a message that is neither received nor known to be lost stays in front of its receiver."""

GAP_S = 0.14
"""Minimum seconds between two departures in one link direction, so that the messages do not overlap."""

LATEST_S = GLIDE_S + 0.5
"""Maximum seconds between a message's event and the start of its animation. Later messages are not shown."""

LOST_AFTER_S = 0.3
"""Seconds for which a lost message travels in a recorded scenario, where arrival times are known."""

NOT_KNOWN: Mapping[str, float] = {}

_SLOT_S = {"beat": 1.4, "append": 0.8, "lost": 2.0}
_COUNTED_S = 5.0
_MAX_GLIDES = 120


@dataclass(slots=True)
class Glide:
    """The animation of one message. `flight` records whether the message was received or lost."""

    flight: Flight
    start: float
    entries: int = 0
    """Number of log entries in the message or, for a reply, in its request."""
    burst: float | None = None
    takes_s: float = GLIDE_S
    waits_s: float = PATIENCE_S

    def share(self, now: float) -> float:
        """Return the fraction of the link that the message has travelled: at most 1, and negative before departure."""
        return min(1.0, (now - self.start) / self.takes_s)

    def is_over(self, now: float) -> bool:
        if self.burst is not None:
            return now >= self.burst + BURST_S
        end = self.start + self.takes_s
        return now >= end + (0.0 if self.flight.received_ts is not None else self.waits_s)


class Traffic:
    """The set of animated messages. It must be notified of every message in chronological order."""

    def __init__(self, arrivals: Mapping[str, float] = NOT_KNOWN) -> None:
        """Create an empty set. For a recorded scenario, `arrival_times` maps message IDs to their receive times."""
        self._known = arrivals
        self.glides: dict[str, Glide] = {}
        self._slots: dict[tuple[str, int, int], int] = {}
        self._arrivals: dict[tuple[str, int, int, int], tuple[float, int]] = {}
        self._lanes: dict[tuple[int, int], float] = {}
        self._seconds: deque[list[int]] = deque(maxlen=int(_COUNTED_S))

    def sent(self, flight: Flight, now: float) -> None:
        """Record a sent message, and animate it if it is sampled."""
        if self._known:
            arrives = self._known.get(flight.id, now + LOST_AFTER_S)
            entries = flight.fields.get("count", 0)
            self.glides[flight.id] = Glide(flight, now, entries, takes_s=arrives - now, waits_s=LOST_AFTER_S)
            return
        glide = self._reply(flight, now) if flight.kind.endswith("Reply") else self._request(flight, now)
        shown = glide is not None and self._sets_out(glide, now)
        self._count(now, shown)
        if glide is not None and shown and not flight.kind.endswith("Reply"):
            self._arrivals[_round(flight)] = glide.start + GLIDE_S, glide.entries

    def lost(self, flight: Flight, now: float) -> None:
        """Record a lost message. Losses are sampled separately, so one may be shown although its send was not."""
        if flight.id not in self.glides and self._is_turn("lost", flight, now):
            self._sets_out(Glide(flight, now, flight.fields.get("count", 0)), now)

    def advance(self, now: float) -> None:
        """Advance to time `now`: start the burst effect of lost messages, and remove finished animations."""
        for glide in self.glides.values():
            if glide.burst is None and glide.flight.lost is not None and glide.share(now) >= BURST_AT:
                glide.burst = now
        for id in [id for id, glide in self.glides.items() if glide.is_over(now)]:
            del self.glides[id]
        if len(self._arrivals) > 2 * _MAX_GLIDES:
            self._arrivals = {key: row for key, row in self._arrivals.items() if row[0] > now - 1}

    def stand_between(self, before: float, now: float) -> None:
        """Position the messages for a paused view of the step from `before` to `now`.

        Messages received during the step are at their receiver, earlier ones are removed, and those in flight are
        halfway. An effect therefore never appears before its cause.
        """
        if self._known:  # Scenario messages are already animated with their actual durations.
            return
        for id, glide in list(self.glides.items()):
            received = glide.flight.received_ts
            if (received or glide.flight.sent_ts) <= before and not glide.flight.under_way:
                del self.glides[id]
                continue
            lost = BURST_AT if glide.flight.lost is not None else HALF_WAY
            glide.start = now - glide.takes_s * (ARRIVED if received is not None else lost)
        self.advance(now)

    def one_in(self, now: float) -> int:
        """Return N such that about one in N recent messages was animated."""
        counted = [row for row in self._seconds if row[0] > now - _COUNTED_S - 1]
        shown, total = sum(row[1] for row in counted), sum(row[2] for row in counted)
        return max(1, round(total / shown)) if shown else max(1, total)

    def _sets_out(self, glide: Glide, now: float) -> bool:
        """Schedule an animation after the previous one on its link. Return False if it is too late or too many
        are active.
        """
        lane = glide.flight.src, glide.flight.dst
        glide.start = max(glide.start, self._lanes.get(lane, 0.0) + GAP_S)
        if len(self.glides) >= _MAX_GLIDES or glide.start > now + LATEST_S:
            return False
        self._make_way(glide, now)
        self._lanes[lane] = glide.start
        self.glides[glide.flight.id] = glide
        return True

    def _make_way(self, glide: Glide, now: float) -> None:
        """Remove older messages of the same kind that wait in front of the same unresponsive receiver."""
        new = glide.flight
        for id, each in list(self.glides.items()):
            old = each.flight
            if (old.src, old.dst, old.kind) == (new.src, new.dst, new.kind) and each.share(now) >= 1:
                del self.glides[id]

    def _request(self, flight: Flight, now: float) -> Glide | None:
        """Return an animation for a request, or None if it is an AppendEntries that is not sampled."""
        entries = flight.fields.get("count", 0)
        waits_its_turn = flight.kind == "AppendEntries"
        if waits_its_turn and not self._is_turn("append" if entries else "beat", flight, now):
            return None
        return Glide(flight, now, entries)

    def _reply(self, flight: Flight, now: float) -> Glide | None:
        """Return an animation for a reply, or None if its request was not animated."""
        arrival = self._arrivals.pop(_round(flight), None)
        return None if arrival is None else Glide(flight, max(now, arrival[0]), arrival[1])

    def _is_turn(self, what: str, flight: Flight, now: float) -> bool:
        """Claim the current time slot for one message per category and link. Return False if it is already taken.

        All links share the slot boundaries, so the messages of one round are sampled together.
        """
        slot, key = int(now / _SLOT_S[what]), (what, flight.src, flight.dst)
        if self._slots.get(key) == slot:
            return False
        self._slots[key] = slot
        return True

    def _count(self, now: float, shown: bool) -> None:
        second = int(now)
        if not self._seconds or self._seconds[-1][0] != second:
            self._seconds.append([second, 0, 0])
        self._seconds[-1][1] += shown
        self._seconds[-1][2] += 1


def arrivals_in(events: Iterable[Event]) -> Mapping[str, float]:
    return {event["id"]: event["ts"] for event in events if event["event"] == "receive"}


def _round(flight: Flight) -> tuple[str, int, int, int]:
    """Return the key that a request shares with its reply: (kind, requester, responder, round)."""
    kind = flight.kind.removesuffix("Reply")
    asks, answers = (flight.src, flight.dst) if kind == flight.kind else (flight.dst, flight.src)
    return kind, asks, answers, flight.fields.get("round", 0)
