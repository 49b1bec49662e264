"""The movement of drawn messages. Real messages take under a millisecond, too little to see.

One rule applies to every message: its effect is not drawn before it has arrived. There are three ways to obey it.

- `playback/slow_motion.py` stops the cluster's clock until the drawing of a message has arrived.
- A scenario is slow enough for each message to be drawn from its `send` event to its `receive` event.
- Otherwise, a message is drawn only if it changes nothing: it is lost, or it is a routine heartbeat or the reply to
  one. These are sampled in whole rounds.

A drawn message waits partway along its link until its fate is known, so a lost message never arrives.
"""

import math
from collections import deque
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final, NamedTuple

from glassraft.events import EventRecord, MessageRecord, ReplayedNode, records
from glassraft.events.messages import AppendEntries

MESSAGE_TRAVEL_TIME_S = 0.65

TRAVEL_FRACTION_IN_FLIGHT, TRAVEL_FRACTION_ON_ARRIVAL = 0.44, 0.97
"""How far along its link a message waits or is lost by the network, and where a still picture shows its arrival."""

LOST_MESSAGE_TRAVEL_FRACTION = 0.82
"""How far along its link a message gets if its receiver is down."""

UNRECEIVED_MESSAGE_DISPLAY_S = 3.0
"""Seconds after which a drawn message that has not been received counts as lost. No event reports a lost reply."""

LOST_MESSAGE_TRAVEL_TIME_S, MAX_SCRIPTED_TRAVEL_TIME_S = 0.3, 0.6
"""The travel time in a scenario of a message that is not received, and the longest of one that is."""

_HEARTBEAT_SAMPLING_INTERVAL_S: Final = 1.4
_SHOWN_MESSAGE_STATS_WINDOW_S: Final = 5.0


class MessageFate(NamedTuple):
    """The time at which a message is received or lost, and the fraction of its link that it travels."""

    at: float
    reach: float = 1.0


NO_MESSAGE_FATES: Mapping[str, MessageFate] = {}

RequestKey = tuple[str, int, int, int]
"""The values that match a reply with its request: (kind, requester, responder, round number)."""


@dataclass(slots=True)
class MessageAnimation:
    """The animation of one message that travels between two nodes. Times are those of the animation clock."""

    flight: MessageRecord
    start: float
    entry_count: int = 0
    """Number of log entries in the message or, for a reply, in its request."""
    duration_s: float = MESSAGE_TRAVEL_TIME_S
    """The time for the whole link, without any wait. The mark of a lost message is shown for as long."""
    end: float = math.inf
    """The time at which the message reaches its receiver or the place of its loss. Infinite while that is unknown."""
    reach: float = 1.0
    receiver_timer: tuple[float, float] | None = None
    """For a routine heartbeat, the start and duration of the election timer that it resets."""

    @property
    def is_lost(self) -> bool:
        return self.reach < 1

    def travelled_fraction(self, now: float) -> float:
        """Return the fraction of the way to the receiver that is covered. It is negative before departure."""
        outbound = min((now - self.start) / self.duration_s, TRAVEL_FRACTION_IN_FLIGHT)
        return min(self.reach, max(outbound, self.reach - (self.end - now) / self.duration_s))

    def finish_trip(self, now: float, reach: float = 1.0, not_before: float = -math.inf) -> None:
        """Let the message continue from where it is at `now` to the fraction `reach` of its link."""
        remaining_s = (reach - self.travelled_fraction(now)) * self.duration_s
        self.reach, self.end = reach, max(now + remaining_s, not_before)

    def is_finished(self, now: float) -> bool:
        if self.is_lost:
            return now >= self.end + self.duration_s
        return now >= self.end and self.flight.received_ts is not None


class MessageAnimator:
    """The messages that are being drawn. Callers must report every message in chronological order."""

    def __init__(self, fates: Mapping[str, MessageFate] = NO_MESSAGE_FATES) -> None:
        """Create an animator. For a scenario, `fates` is the result of `find_message_fates`."""
        self._fates, self._is_scripted = fates, fates is not NO_MESSAGE_FATES
        self.animations: dict[str, MessageAnimation] = {}
        self.clock: float | None = None
        """The time of the animations during a slow-motion replay, or None if they follow the cluster's time."""
        self._claimed_slots: dict[tuple[int, int, bool], int] = {}
        self._counts_per_second: deque[list[int]] = deque(maxlen=int(_SHOWN_MESSAGE_STATS_WINDOW_S))

    def animation_time(self, now: float) -> float:
        """Return the time on the animations' clock when the cluster's displayed time is `now`."""
        return now if self.clock is None else self.clock

    def record_sent(self, flight: MessageRecord, now: float, receiver: ReplayedNode, obstacle: float | None) -> None:
        """Record a sent message, and animate it if that cannot show its effect first.

        `obstacle` is the fraction of the link at which the message will certainly be lost, if it will.
        """
        now = self.animation_time(now)
        if self._is_scripted:
            self.animations[flight.id] = self._make_scripted_animation(flight, now)
            return
        if flight.kind.endswith("Reply"):
            animation = self._make_reply_animation(flight, now)
        else:
            animation = self._make_request_animation(flight, now, receiver, is_doomed=obstacle is not None)
        self._update_shown_message_stats(now, animation is not None)
        if animation is not None:
            self.animations[flight.id] = animation
            if obstacle is not None:
                animation.finish_trip(now, obstacle)

    def record_lost(self, flight: MessageRecord, now: float) -> None:
        """Mark a sample of the losses on a working link. These messages do not travel, as a retry may have arrived."""
        now = self.animation_time(now)
        is_new = not self._is_scripted and flight.lost is not None and flight.id not in self.animations
        if is_new and self._claim_time_slot(flight, now, is_loss=True):
            reach = find_place_of_loss(flight.lost)
            self.animations[flight.id] = MessageAnimation(flight, now, end=now, reach=reach)

    def advance_animation(self, now: float) -> None:
        """Advance to time `now`: release the messages whose fate has become known, and remove finished animations."""
        now = self.animation_time(now)
        for each in () if self._is_scripted else self.animations.values():
            if each.end < math.inf:
                continue
            if each.flight.received_ts is not None:
                each.finish_trip(now)
            elif each.flight.lost is not None or now > each.start + UNRECEIVED_MESSAGE_DISPLAY_S:
                each.finish_trip(now, find_place_of_loss(each.flight.lost))
        self.animations = {id: each for id, each in self.animations.items() if not each.is_finished(now)}

    def end_past_messages(self, now: float) -> None:
        """Remove the messages that were already received, and mark the lost ones, because the situation has changed."""
        if not self._is_scripted:
            self.animations = {id: each for id, each in self.animations.items() if each.flight.received_ts is None}
            for each in self.animations.values():
                each.end = min(each.end, self.animation_time(now)) if each.is_lost else each.end

    def place_messages_for_paused_view(self, messages: Iterable[MessageRecord], before: float, now: float) -> None:
        """Add the messages between times `before` and `now` to a still picture, except for routine heartbeats.

        A message is at its receiver if it was received in that period, and otherwise on its way or where it was lost.
        """
        if self._is_scripted:
            return
        newest: dict[tuple[str, int, int], MessageAnimation] = {}
        entry_counts: dict[RequestKey, int] = {}
        for flight in messages:
            count = entry_counts.setdefault(make_request_key(flight), flight.contents.count)
            is_routine = flight.kind.startswith("AppendEntries") and not count and not flight.contents.is_rejection
            if not is_routine and (flight.under_way or (flight.received_ts or flight.sent_ts) > before):
                fraction = TRAVEL_FRACTION_IN_FLIGHT if flight.received_ts is None else TRAVEL_FRACTION_ON_ARRIVAL
                animation = MessageAnimation(flight, now - fraction * MESSAGE_TRAVEL_TIME_S, count)
                if flight.received_ts is not None:
                    animation.end = animation.start + MESSAGE_TRAVEL_TIME_S
                elif flight.lost is not None:
                    animation.end, animation.reach = now, find_place_of_loss(flight.lost)
                newest[flight.kind, flight.src, flight.dst] = animation
        self.animations |= {each.flight.id: each for each in newest.values()}

    def find_displayed_timer(self, node: ReplayedNode) -> tuple[float, float]:
        """Return the start and duration of a node's timer, ignoring a reset by a heartbeat that is still travelling."""
        latest = node.heard.get(node.leader_id or 0)
        animation = None if latest is None else self.animations.get(latest.id)
        return (animation and animation.receiver_timer) or (node.timer_started, node.timer_duration)

    def messages_per_animated_message(self, now: float) -> int:
        """Return N such that about one in N recent messages was animated."""
        now = self.animation_time(now)
        counted = [row for row in self._counts_per_second if row[0] > now - _SHOWN_MESSAGE_STATS_WINDOW_S - 1]
        shown, total = sum(row[1] for row in counted), sum(row[2] for row in counted)
        return max(1, round(total / shown)) if shown else max(1, total)

    def _make_scripted_animation(self, flight: MessageRecord, now: float) -> MessageAnimation:
        animation = MessageAnimation(flight, now, flight.contents.count, LOST_MESSAGE_TRAVEL_TIME_S)
        if (fate := self._fates.get(flight.id)) is not None:  # Otherwise the script still withholds the message.
            if fate.reach == 1:
                animation.duration_s = max(1e-6, min(fate.at - now, MAX_SCRIPTED_TRAVEL_TIME_S))
                animation.end = fate.at
            else:
                animation.finish_trip(now, fate.reach, not_before=fate.at)
        return animation

    def _make_request_animation(
        self, flight: MessageRecord, now: float, receiver: ReplayedNode, *, is_doomed: bool
    ) -> MessageAnimation | None:
        if not is_doomed and not _is_routine_heartbeat(flight, receiver):
            return None
        if flight.kind != "RequestVote" and not self._claim_time_slot(flight, now, is_loss=False):
            return None
        timer = receiver.timer_started, receiver.timer_duration
        return MessageAnimation(flight, now, flight.contents.count, receiver_timer=timer)

    def _make_reply_animation(self, flight: MessageRecord, now: float) -> MessageAnimation | None:
        """Return an animation that departs when the routine heartbeat that `flight` accepts has arrived, if any."""
        if flight.kind != "AppendEntriesReply" or flight.contents.is_rejection:
            return None
        key = make_request_key(flight)
        for each in self.animations.values():
            if each.receiver_timer is not None and make_request_key(each.flight) == key:
                return MessageAnimation(flight, max(now, each.start + each.duration_s))
        return None

    def _claim_time_slot(self, flight: MessageRecord, now: float, *, is_loss: bool) -> bool:
        """Allow one animation per time slot and link. Return False if the slot is used up.

        All links share the slot boundaries, so the messages of one round are sampled together.
        """
        slot, key = int(now / _HEARTBEAT_SAMPLING_INTERVAL_S), (flight.src, flight.dst, is_loss)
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


def find_message_fates(events: Iterable[EventRecord]) -> Mapping[str, MessageFate]:
    """Return the fate of each message that a scenario delivers or loses, by message ID."""
    fates: dict[str, MessageFate] = {}
    for event in events:
        if isinstance(event, records.Lost):  # A request that was received is also reported as lost if its reply is.
            fates.setdefault(event.id, MessageFate(event.ts, find_place_of_loss(event.why)))
        elif isinstance(event, records.Receive) and (event.id not in fates or fates[event.id].reach < 1):
            fates[event.id] = MessageFate(event.ts)
    return fates


def find_place_of_loss(reason: str | None) -> float:
    """Return the fraction of its link that a lost message travels, given the reason in its `lost` event."""
    return LOST_MESSAGE_TRAVEL_FRACTION if reason == "connection refused" else TRAVEL_FRACTION_IN_FLIGHT


def make_request_key(flight: MessageRecord) -> RequestKey:
    kind = flight.kind.removesuffix("Reply")
    requester, responder = (flight.src, flight.dst) if kind == flight.kind else (flight.dst, flight.src)
    return kind, requester, responder, flight.contents.round


def _is_routine_heartbeat(flight: MessageRecord, receiver: ReplayedNode) -> bool:
    """Return whether a request has no effect on its receiver except to reset its election timer."""
    request = flight.contents
    if not isinstance(request, AppendEntries) or request.count:
        return False
    term, index = request.prev
    follows_sender = (receiver.term, receiver.leader_id) == (flight.term, flight.src)
    has_previous_entry = index < receiver.first_log_index or receiver.term_at(index) == term
    return follows_sender and has_previous_entry and request.commit <= receiver.commit_index
