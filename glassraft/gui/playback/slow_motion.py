"""A replay of the event history that shows elections and replication in causal order, slowly enough to follow.

An election or a round of replication takes milliseconds, but a message is drawn travelling for most of a second. On a
single clock, an entry would be committed while its requests were still leaving the leader. This replay therefore has
two clocks. The animation clock moves the drawn messages and always runs. The cluster's clock stops before a drawn
message is received, until its drawing has arrived. It also stops briefly at milestones, such as a commit.

No change of state is reordered or omitted, so every frame shows roles, votes and logs that the cluster really had.
"""

import math
from collections import Counter
from dataclasses import dataclass
from typing import Final

from glassraft.events import EventRecord, MessageRecord, records
from glassraft.events.messages import AppendEntries
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.elections import Election
from glassraft.gui.model.event_history import EventHistory, HistoryRecord, position_after_time
from glassraft.gui.model.message_animation import (
    MESSAGE_TRAVEL_TIME_S,
    MessageAnimation,
    RequestKey,
    find_place_of_loss,
    make_request_key,
)
from glassraft.gui.model.replication_rounds import Round
from glassraft.narration.history_position import HistoryPosition

MILESTONE_PAUSE_S: Final = 0.45
"""Seconds for which the cluster's clock stops at a timeout, a change of role and a new leader's first commit."""

REQUEST_PAUSE_S: Final = 0.9
"""Seconds for which it stops when a request is appended and when it is committed. Each has a sentence to read."""

REPLY_INTERVAL_S: Final = 0.3
"""Seconds between the arrivals of two replies, so that the viewer can count them up to a majority."""

SLOW_MOTION_LINGER_S: Final = 0.25
"""Seconds for which slow motion outlasts a stop of the clock. This bridges the disk writes between two messages."""

LOOK_AHEAD_S: Final = 0.05
"""Seconds of history that are searched for the rest of a broadcast, and for the fate of the drawn messages."""

MAX_SLOWED_APPENDS_PER_FOLLOWER: Final = 3
"""Number of a round's requests to one follower that are slowed, in case the follower never catches up."""

Episode = Election | Round


def find_next_episode(model: ClusterModel, after: float) -> Episode | None:
    """Return the first election or round of replication to show in slow motion that starts later than `after`."""
    found = model.elections.next_slowed(after), model.rounds.next_slowed(after)
    return min((each for each in found if each is not None), key=lambda each: each.start, default=None)


@dataclass(slots=True)
class ClientCall:
    """The request that began a round, and its response. Times are those of the animation clock."""

    round: Round
    sent_at: float
    answered_at: float = math.inf
    outcome: str = ""
    """The `outcome` of the leader's `answer` event, or "" before that."""


class SlowMotionReplay:
    """Advances `model`, a past state of the cluster at `position`, through the history that `present` has recorded."""

    def __init__(
        self, model: ClusterModel, position: HistoryPosition, present: ClusterModel, history: EventHistory
    ) -> None:
        self.model, self.position = model, position
        self.shown_until = position.at
        """The start time of the latest episode that this replay has reached."""
        self.call: ClientCall | None = None
        self._present, self._history = present, history
        self._clock = self._stopped_until = self._slow_until = model.now
        """The animation clock, and its readings when the cluster's clock restarts and when slow motion ends."""
        self._last_reply_arrival = model.now
        model.traffic.clock = self._clock
        self._round: Round | None = None
        self._awaited = {id: each for id, each in model.traffic.animations.items() if each.flight.under_way}
        """The drawn messages whose receipt must wait for their animation, by message ID."""
        self._due_replies: dict[RequestKey, int] = {}
        """The number of entries in each received request whose reply is to be drawn."""
        self._sent_early: set[str] = set()
        """The IDs of the requests that were drawn with the first of their broadcast, before their own `send` event."""
        self._request_counts: Counter[int] = Counter()
        """The number of the round's requests that were slowed, by follower."""

    @property
    def is_slowed(self) -> bool:
        """Whether an episode is being shown in slow motion."""
        return self._clock < self._slow_until

    @property
    def has_reached_present(self) -> bool:
        """Whether nothing is left to show, not even a message in flight."""
        return self.model.now >= self._present.now and not self.is_slowed and not self._awaited

    def begin(self, episode: Episode | None) -> None:
        """Stop the cluster's clock at the start of an episode: briefly, or until a client's request has arrived."""
        self.shown_until, self.call = self.model.now, None
        self.model.traffic.end_past_messages(self.model.now)
        self._stop_for(MILESTONE_PAUSE_S)
        if isinstance(episode, Round):
            self._begin_round(episode)

    def _begin_round(self, round: Round) -> None:
        self._round, self._request_counts = round, Counter()
        if round.operation:
            self.call = ClientCall(round, self._clock)
            self._stop_for(MESSAGE_TRAVEL_TIME_S)

    def advance(self, elapsed_s: float, speed: float, *, skips_backlog: bool) -> int:
        """Advance by `elapsed_s` seconds on screen, and return the number of events and statuses that were replayed.

        `speed` is the rate of the cluster's clock while it runs. It is limited to real time during an episode.
        With `skips_backlog`, a round is not slowed if a later one is already waiting.
        """
        is_slowed, count = self.is_slowed, 0
        self._clock += elapsed_s * (1.0 if is_slowed else min(1.0, speed))
        self.model.traffic.clock = self._clock
        if self._clock >= self._stopped_until:
            target = self.model.now + elapsed_s * (min(1.0, speed) if is_slowed else speed)
            count = self._replay_until(target, skips_backlog)
        self._look_up_fates()
        self.model.set_displayed_time(self.model.now)
        self._awaited = {id: each for id, each in self._awaited.items() if id in self.model.traffic.animations}
        return count

    def _replay_until(self, target: float, skips_backlog: bool) -> int:
        """Replay up to time `target`, or until the cluster's clock has to stop. Return the number of items replayed."""
        model, episode = self.model, find_next_episode(self._present, max(self.shown_until, self.model.now))
        target = min(target, self._present.now, target if episode is None else episode.start)
        items = self._history.numbered_records_between(self.position, position_after_time(target))
        for count, (at, number, item) in enumerate(items):
            if self._must_wait_for(item):
                return count
            model.now, self.position = at, HistoryPosition(at, number)
            if not isinstance(item, EventRecord):
                model.apply_history_item(at, item, animate=True)
            elif not isinstance(item, records.Send) or item.id not in self._sent_early:
                model.apply_history_item(at, item, animate=True)
                self._pace_event(item, at)
        if self._clock >= self._stopped_until:
            model.now, self.position = target, position_after_time(target)
            if episode is not None and target == episode.start:
                self.shown_until = target
                if not (skips_backlog and isinstance(episode, Round) and self._present.rounds.has_later(target)):
                    self.begin(episode)
        return len(items)

    def _must_wait_for(self, item: HistoryRecord) -> bool:
        """Return whether the clock must stop before `item`.

        It stops at a milestone, and while the message that `item` receives or loses is still travelling.
        """
        if (animation := self._settle_fate(item)) is not None:
            self._stop_for(animation.end - self._clock)
        return self._clock < self._stopped_until

    def _look_up_fates(self) -> None:
        """Let the drawn messages continue without waiting if the history shows that they are received or lost soon."""
        if any(each.end == math.inf for each in self._awaited.values()):
            end = position_after_time(self.position.at + LOOK_AHEAD_S)
            for _, item in self._history.records_between_positions(self.position, end):
                self._settle_fate(item)

    def _settle_fate(self, item: HistoryRecord) -> MessageAnimation | None:
        """If `item` receives or loses a drawn message, send that on to its end and return its animation."""
        if not isinstance(item, records.Receive | records.Lost):
            return None
        animation = self._awaited.get(item.id)
        if animation is None or animation.end < math.inf:
            return animation
        if isinstance(item, records.Lost):
            animation.finish_trip(self._clock, find_place_of_loss(item.why))
        elif animation.flight.kind.endswith("Reply"):  # Replies arrive one after another.
            animation.finish_trip(self._clock, not_before=self._last_reply_arrival + REPLY_INTERVAL_S)
            self._last_reply_arrival = animation.end
        else:
            animation.finish_trip(self._clock)
        return animation

    def _pace_event(self, event: EventRecord, at: float) -> None:
        """After an event was applied, draw the message that it sent, or pause if it is a milestone."""
        id, call = event.node, self.call
        match event:
            case records.Send():
                self._draw_message(self.model.fold.messages[event.id], at)
                if event.id in self._awaited and not event.kind.endswith("Reply"):
                    self._draw_rest_of_broadcast(event, at)
            case records.Receive() if animation := self._awaited.pop(event.id, None):
                flight = animation.flight
                if not flight.kind.endswith("Reply") and (flight.kind != "AppendEntries" or animation.entry_count):
                    self._due_replies[make_request_key(flight)] = animation.entry_count
            case records.Role() if event.role != "follower" and self._present.elections.slowed_attempt_of(id, at):
                self._stop_for(MILESTONE_PAUSE_S)
                if event.role == "leader":  # Its first entry is the no-op.
                    self._begin_round(Round(at, id, event.term, self.model.node(id).last_index + 1))
            case records.Append() | records.Commit() | records.Truncate() if self._is_milestone(event):
                self._stop_for(MILESTONE_PAUSE_S if call is None else REQUEST_PAUSE_S)
            case records.Answer() if call is not None and not call.outcome and self._is_response(event, call.round):
                call.answered_at, call.outcome = self._clock, event.outcome
                self._stop_for(MESSAGE_TRAVEL_TIME_S)

    def _is_milestone(self, event: records.Append | records.Commit | records.Truncate) -> bool:
        """Return whether the leader appends the round's request or commits the round, or a follower deletes entries."""
        round = self._round
        if round is None or isinstance(event, records.Truncate):
            return self.is_slowed
        if event.node != round.leader:
            return False
        if isinstance(event, records.Commit):
            return event.was < round.entry_index <= event.index
        return bool(round.operation) and any(entry.log_index == round.entry_index for entry in event.entries)

    def _is_response(self, event: records.Answer, round: Round) -> bool:
        """Return whether an `answer` event responds to a round's request."""
        is_due = event.outcome != "ok" or self.model.node(round.leader).commit_index >= round.entry_index
        return is_due and event.node == round.leader and event.method.startswith(round.operation)

    def _draw_message(self, flight: MessageRecord, at: float) -> None:
        """Animate a message if it is part of an episode. In slow motion, hide all others."""
        traffic = self.model.traffic
        entry_count = self._due_replies.pop(make_request_key(flight), None) if flight.kind.endswith("Reply") else None
        if entry_count is None and (self._is_slowed_vote_request(flight, at) or self._is_slowed_replication(flight)):
            entry_count = flight.contents.count
            self._request_counts[flight.dst] += 1
        if entry_count is None:
            if self.is_slowed:
                traffic.animations.pop(flight.id, None)
            return
        if not self.is_slowed:
            traffic.end_past_messages(self.model.now)
        animation = traffic.animations[flight.id] = MessageAnimation(flight, self._clock, entry_count)
        self._slow_until = max(self._slow_until, self._clock + MESSAGE_TRAVEL_TIME_S + SLOW_MOTION_LINGER_S)
        if (obstacle := self.model.find_obstacle(flight.src, flight.dst)) is None:
            self._awaited[flight.id] = animation
        else:
            animation.finish_trip(self._clock, obstacle)
            self._request_counts[flight.dst] = MAX_SLOWED_APPENDS_PER_FOLLOWER  # Retries would fail in the same way.

    def _draw_rest_of_broadcast(self, first: records.Send, at: float) -> None:
        """Let the requests of one broadcast leave together. On a busy host, one arrives before the next is sent."""
        end = position_after_time(at + LOOK_AHEAD_S)
        for _, item in self._history.records_between_positions(self.position, end):
            if isinstance(item, EventRecord) and item.node == first.node and not isinstance(item, records.Lost):
                if not isinstance(item, records.Send) or item.kind != first.kind:
                    return
                self._sent_early.add(item.id)
                self.model.fold.apply_to_node(item, self.model.fold.add_node(item.node))
                self._draw_message(self.model.fold.messages[item.id], at)

    def _is_slowed_vote_request(self, flight: MessageRecord, at: float) -> bool:
        """Return whether a message starts a slowed election, or asks for a vote in one."""
        candidate = {"RequestVote": flight.src, "TimeoutNow": flight.dst}.get(flight.kind)
        return candidate is not None and self._present.elections.slowed_attempt_of(candidate, at) is not None

    def _is_slowed_replication(self, flight: MessageRecord) -> bool:
        """Return whether a request brings a follower the round's entry, or the news that a job's entry is committed."""
        round, follower = self._round, self.model.node(flight.dst)
        if (
            round is None
            or (flight.src, flight.term) != (round.leader, round.term)
            or flight.kind not in ("AppendEntries", "InstallSnapshot")
            or follower.commit_index >= round.entry_index
            or self._request_counts[flight.dst] >= MAX_SLOWED_APPENDS_PER_FOLLOWER
            or any(each.flight.dst == flight.dst and not each.is_lost for each in self._awaited.values())
        ):
            return False
        if follower.term_at(round.entry_index) != self.model.node(round.leader).term_at(round.entry_index):
            return bool(flight.contents.count)
        request = flight.contents
        return bool(round.operation) and isinstance(request, AppendEntries) and request.commit >= round.entry_index

    def _stop_for(self, duration_s: float) -> None:
        self._stopped_until = max(self._stopped_until, self._clock + duration_s)
        self._slow_until = max(self._slow_until, max(self._clock, self._stopped_until) + SLOW_MOTION_LINGER_S)
