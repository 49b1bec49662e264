"""The selection and timing of message animations. Real messages take under a millisecond, too little to see.

An animated message travels along its link for `MESSAGE_TRAVEL_TIME_S`, and a reply departs when its request's animation
has arrived. Only recorded messages are shown. If there are too many, whole rounds are sampled with their replies,
and the window shows the sampling ratio. Votes are exempt from sampling. In a recorded scenario, messages are slow
enough to be animated with their actual durations.

These animations trail the effects of their messages. For elections, `slow_motion.py` delays the effects instead.
"""

from collections import deque
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from glassraft.events import Event, MessageRecord

MESSAGE_TRAVEL_TIME_S = 0.65
LOST_MESSAGE_TRAVEL_FRACTION = 0.82
TRAVEL_FRACTION_IN_FLIGHT, TRAVEL_FRACTION_ON_ARRIVAL = 0.5, 0.97
LOSS_EFFECT_DURATION_S = 0.7
UNRECEIVED_MESSAGE_DISPLAY_S = 3.0
"""Seconds for which a message is drawn next to its receiver while it is neither received nor known to be lost."""

MIN_GAP_BETWEEN_ANIMATIONS_S = 0.14
"""Minimum seconds between the starts of two animations from one node to another, so that they do not overlap."""

MAX_ANIMATION_START_DELAY_S = MESSAGE_TRAVEL_TIME_S + 0.5
"""Maximum seconds by which a message's animation may be postponed. If it would start later, it is skipped."""

LOST_MESSAGE_TRAVEL_TIME_S = 0.3
"""Seconds for which a lost message is animated in a recorded scenario. Other messages take their actual time."""

NO_MESSAGE_ARRIVAL_TIMES: Mapping[str, float] = {}

ELECTION_REQUEST_KINDS = ("RequestVote", "TimeoutNow")

_MESSAGE_SAMPLING_INTERVALS_S = {"beat": 1.4, "append": 0.8, "lost": 2.0}
_SHOWN_MESSAGE_STATS_WINDOW_S = 5.0
_MAX_ACTIVE_ANIMATIONS = 120


@dataclass(slots=True)
class MessageAnimation:
    """The animation of one message that travels between two nodes. `flight` records if it was received or lost."""

    flight: MessageRecord
    start: float
    entry_count: int = 0
    """Number of log entries in the message or, for a reply, in its request."""
    loss_shown_at: float | None = None
    duration_s: float = MESSAGE_TRAVEL_TIME_S
    linger_s: float = UNRECEIVED_MESSAGE_DISPLAY_S

    @property
    def arrival(self) -> float:
        """The time at which the drawn message reaches its receiver."""
        return self.start + self.duration_s

    @property
    def is_election_message(self) -> bool:
        return self.flight.kind.startswith(ELECTION_REQUEST_KINDS)

    def travelled_fraction(self, now: float) -> float:
        """Return the fraction of the way to the receiver that is covered: at most 1, and negative before departure."""
        return min(1.0, (now - self.start) / self.duration_s)

    def is_finished(self, now: float) -> bool:
        if self.loss_shown_at is not None:
            return now >= self.loss_shown_at + LOSS_EFFECT_DURATION_S
        return now >= self.arrival + (0.0 if self.flight.received_ts is not None else self.linger_s)


class MessageAnimator:
    """Selects and schedules the messages to animate. Callers must report every message in chronological order."""

    def __init__(self, arrival_times: Mapping[str, float] = NO_MESSAGE_ARRIVAL_TIMES) -> None:
        """Create an animator. For a recorded scenario, `arrival_times` maps message IDs to their receive times."""
        self._arrival_times = arrival_times
        self.animations: dict[str, MessageAnimation] = {}
        self.clock: float | None = None
        """The time of the animations during a slow-motion replay, or None if they follow the cluster's time."""
        self._claimed_slots: dict[tuple[str, int, int], int] = {}
        self._request_arrivals: dict[tuple[str, int, int, int], tuple[float, int]] = {}
        self._last_departures: dict[tuple[int, int], float] = {}
        self._counts_per_second: deque[list[int]] = deque(maxlen=int(_SHOWN_MESSAGE_STATS_WINDOW_S))

    def animation_time(self, now: float) -> float:
        """Return the time on the animations' clock when the cluster's displayed time is `now`."""
        return now if self.clock is None else self.clock

    def record_sent(self, flight: MessageRecord, now: float) -> None:
        """Record a sent message, and animate it if it belongs to the sample of messages that is shown."""
        now = self.animation_time(now)
        if self._arrival_times:
            arrives = self._arrival_times.get(flight.id, now + LOST_MESSAGE_TRAVEL_TIME_S)
            entries = flight.fields.get("count", 0)
            self.animations[flight.id] = MessageAnimation(
                flight, now, entries, duration_s=arrives - now, linger_s=LOST_MESSAGE_TRAVEL_TIME_S
            )
            return
        animation = (
            self._make_reply_animation(flight, now)
            if flight.kind.endswith("Reply")
            else self._make_request_animation(flight, now)
        )
        shown = animation is not None and self._schedule_animation(animation, now)
        self._update_shown_message_stats(now, shown)
        if animation is not None and shown and not flight.kind.endswith("Reply"):
            self._request_arrivals[_request_reply_pairing_key(flight)] = (
                animation.start + MESSAGE_TRAVEL_TIME_S,
                animation.entry_count,
            )

    def record_lost(self, flight: MessageRecord, now: float) -> None:
        """Record a lost message. A sample of the losses is animated, even of messages that were skipped when sent."""
        now = self.animation_time(now)
        if flight.id not in self.animations and self._claim_animation_time_slot("lost", flight, now):
            self._schedule_animation(MessageAnimation(flight, now, flight.fields.get("count", 0)), now)

    def advance_animation(self, now: float) -> None:
        """Advance to time `now`: start the explosion effect of lost messages, and remove finished animations."""
        now = self.animation_time(now)
        for animation in self.animations.values():
            if (
                animation.loss_shown_at is None
                and animation.flight.lost is not None
                and animation.travelled_fraction(now) >= LOST_MESSAGE_TRAVEL_FRACTION
            ):
                animation.loss_shown_at = now
        for id in [id for id, animation in self.animations.items() if animation.is_finished(now)]:
            del self.animations[id]
        if len(self._request_arrivals) > 2 * _MAX_ACTIVE_ANIMATIONS:
            self._request_arrivals = {key: row for key, row in self._request_arrivals.items() if row[0] > now - 1}

    def remove_delivered_election_messages(self) -> None:
        """Stop drawing the election messages that have been received.

        This is called after a jump to a time at which their effects are already shown.
        """
        if not self._arrival_times:
            self.animations = {
                id: each
                for id, each in self.animations.items()
                if not each.is_election_message or each.flight.received_ts is None
            }

    def place_messages_for_paused_view(self, before: float, now: float) -> None:
        """Position the animated messages for a still picture of what happened between times `before` and `now`.

        Messages received in that period are at their receiver, earlier ones are removed, and those in flight are
        halfway. An effect therefore never appears before its cause.
        """
        if self._arrival_times:  # Scenario messages are already animated with their actual durations.
            return
        for id, animation in list(self.animations.items()):
            received = animation.flight.received_ts
            if (received or animation.flight.sent_ts) <= before and not animation.flight.under_way:
                del self.animations[id]
                continue
            progress = LOST_MESSAGE_TRAVEL_FRACTION if animation.flight.lost is not None else TRAVEL_FRACTION_IN_FLIGHT
            animation.start = now - animation.duration_s * (
                TRAVEL_FRACTION_ON_ARRIVAL if received is not None else progress
            )
        self.advance_animation(now)

    def messages_per_animated_message(self, now: float) -> int:
        """Return N such that about one in N recent messages was animated."""
        now = self.animation_time(now)
        counted = [row for row in self._counts_per_second if row[0] > now - _SHOWN_MESSAGE_STATS_WINDOW_S - 1]
        shown, total = sum(row[1] for row in counted), sum(row[2] for row in counted)
        return max(1, round(total / shown)) if shown else max(1, total)

    def _schedule_animation(self, animation: MessageAnimation, now: float) -> bool:
        """Queue an animation behind others between the same nodes. Return False if too late or too many are active."""
        link = animation.flight.src, animation.flight.dst
        animation.start = max(animation.start, self._last_departures.get(link, 0.0) + MIN_GAP_BETWEEN_ANIMATIONS_S)
        if len(self.animations) >= _MAX_ACTIVE_ANIMATIONS or animation.start > now + MAX_ANIMATION_START_DELAY_S:
            return False
        self._remove_superseded_animations(animation, now)
        self._last_departures[link] = animation.start
        self.animations[animation.flight.id] = animation
        return True

    def _remove_superseded_animations(self, animation: MessageAnimation, now: float) -> None:
        """Remove older animations of the same message kind that are still drawn waiting at the same receiver."""
        new = animation.flight
        for id, each in list(self.animations.items()):
            old = each.flight
            if (old.src, old.dst, old.kind) == (new.src, new.dst, new.kind) and each.travelled_fraction(now) >= 1:
                del self.animations[id]

    def _make_request_animation(self, flight: MessageRecord, now: float) -> MessageAnimation | None:
        """Return an animation for a request, or None for an AppendEntries that is skipped to limit their number."""
        entries = flight.fields.get("count", 0)
        needs_slot = flight.kind == "AppendEntries"
        if needs_slot and not self._claim_animation_time_slot("append" if entries else "beat", flight, now):
            return None
        return MessageAnimation(flight, now, entries)

    def _make_reply_animation(self, flight: MessageRecord, now: float) -> MessageAnimation | None:
        """Return an animation for a reply, or None if its request was not animated."""
        arrival = self._request_arrivals.pop(_request_reply_pairing_key(flight), None)
        return None if arrival is None else MessageAnimation(flight, max(now, arrival[0]), arrival[1])

    def _claim_animation_time_slot(self, category: str, flight: MessageRecord, now: float) -> bool:
        """Allow one animation per time slot, message category and node pair. Return False if the slot is used up.

        All pairs share the slot boundaries, so the messages of one round are sampled together.
        """
        slot, key = int(now / _MESSAGE_SAMPLING_INTERVALS_S[category]), (category, flight.src, flight.dst)
        if self._claimed_slots.get(key) == slot:
            return False
        self._claimed_slots[key] = slot
        return True

    def _update_shown_message_stats(self, now: float, shown: bool) -> None:
        second = int(now)
        if not self._counts_per_second or self._counts_per_second[-1][0] != second:
            self._counts_per_second.append([second, 0, 0])
        self._counts_per_second[-1][1] += shown
        self._counts_per_second[-1][2] += 1


def find_arrival_times(events: Iterable[Event]) -> Mapping[str, float]:
    return {event["id"]: event["ts"] for event in events if event["event"] == "receive"}


def _request_reply_pairing_key(flight: MessageRecord) -> tuple[str, int, int, int]:
    """Return the values that match a reply with its request: (kind, requester, responder, round number)."""
    kind = flight.kind.removesuffix("Reply")
    requester, responder = (flight.src, flight.dst) if kind == flight.kind else (flight.dst, flight.src)
    return kind, requester, responder, flight.fields.get("round", 0)
