"""A replay of the event history that shows elections in causal order, slowly enough to follow.

An election takes milliseconds, but a message is drawn travelling for most of a second. On a single clock, the winner
would be crowned while its requests were still leaving it. This replay therefore has two clocks. The animation clock
moves the drawn messages and always runs. The cluster's clock stops before a message of an election is received, until
the drawing of that message has arrived. It also stops briefly at the timeout, the changes of role and the first commit.

No change of state is reordered or omitted, so every frame shows roles, votes and logs that the cluster really had.
"""

from collections import Counter
from typing import Final

from glassraft.events import Event, MessageRecord
from glassraft.gui.state.cluster_model import ClusterModel
from glassraft.gui.state.event_history import EventHistory, HistoryRecord, position_after_time
from glassraft.gui.state.message_animation import ELECTION_REQUEST_KINDS, MessageAnimation
from glassraft.narration.history_position import HistoryPosition

MILESTONE_PAUSE_S: Final = 0.45
"""Seconds for which the cluster's clock stops at a timeout, a new candidate, a new leader and its first commit."""

SLOW_MOTION_LINGER_S: Final = 0.25
"""Seconds for which slow motion outlasts a stop of the clock. This bridges the disk writes between two messages."""

MAX_BROADCAST_DURATION_S: Final = 0.05
"""Seconds within which a node's consecutive requests of one kind count as one broadcast."""

MAX_SLOWED_APPENDS_PER_FOLLOWER: Final = 3
"""Number of a new leader's AppendEntries to one follower that are slowed, in case its first commit never comes."""


class SlowMotionReplay:
    """Advances `model`, a past state of the cluster at `position`, through the history that `present` has recorded."""

    def __init__(
        self, model: ClusterModel, position: HistoryPosition, present: ClusterModel, history: EventHistory
    ) -> None:
        self.model, self.position = model, position
        self.shown_until = position.at
        """The start time of the latest election that this replay has reached."""
        self._present, self._history = present, history
        self._clock = self._stopped_until = self._slow_until = model.now
        """The animation clock, and its readings at which the cluster's clock restarts and slow motion ends."""
        self._awaited = {
            id: each
            for id, each in model.traffic.animations.items()
            if each.is_election_message and each.flight.under_way
        }
        """The drawn messages whose receipt must wait for their animation, by message ID."""
        self._due_replies: dict[tuple[str, int, int], int] = {}
        """The number of entries in each received request that was awaited, by its reply's (kind, sender, receiver)."""
        self._sent_early: set[str] = set()
        """The IDs of the requests that were drawn with the first of their broadcast, before their own `send` event."""
        self._append_counts: Counter[tuple[int, int]] = Counter()
        """The number of AppendEntries that were slowed, by (term, follower)."""

    @property
    def is_slowed(self) -> bool:
        """Whether an election is being shown in slow motion."""
        return self._clock < self._slow_until

    @property
    def has_reached_present(self) -> bool:
        """Whether nothing is left to show, not even a message in flight."""
        return self.model.now >= self._present.now and not self.is_slowed and not self._awaited

    def pause_at_timeout(self) -> None:
        """Stop the cluster's clock briefly, because an election starts at the displayed time."""
        self.shown_until = self.model.now
        self._stop_until(self._clock + MILESTONE_PAUSE_S)

    def advance(self, elapsed_s: float, speed: float) -> int:
        """Advance by `elapsed_s` seconds on screen, and return the number of events and statuses that were replayed.

        `speed` is the rate of the cluster's clock while it runs. It is limited to real time during an election.
        """
        is_slowed, count = self.is_slowed, 0
        self._clock += elapsed_s * (1.0 if is_slowed else min(1.0, speed))
        self.model.traffic.clock = self._clock
        if self._clock >= self._stopped_until:
            count = self._replay_until(self.model.now + elapsed_s * (min(1.0, speed) if is_slowed else speed))
        self.model.set_displayed_time(self.model.now)
        self._awaited = {id: each for id, each in self._awaited.items() if id in self.model.traffic.animations}
        return count

    def _replay_until(self, target: float) -> int:
        """Replay up to time `target`, or until the cluster's clock has to stop. Return the number of items replayed."""
        model, election = self.model, self._present.elections.next_slowed(max(self.shown_until, self.model.now))
        target = min(target, self._present.now, target if election is None else election.start)
        records = self._history.numbered_records_between(self.position, position_after_time(target))
        for count, (at, number, item) in enumerate(records):
            if self._must_wait_for(item):
                return count
            model.now, self.position = at, HistoryPosition(at, number)
            if not isinstance(item, dict):
                model.apply_history_item(at, item, animate=True)
            elif item["event"] != "send" or item["id"] not in self._sent_early:
                model.apply_history_item(at, item, animate=True)
                self._pace_event(item, at)
        if self._clock >= self._stopped_until:
            model.now, self.position = target, position_after_time(target)
            if election is not None and target == election.start:
                self.pause_at_timeout()
        return len(records)

    def _must_wait_for(self, item: HistoryRecord) -> bool:
        """Return whether the clock must stop before `item`.

        It stops at a milestone, and while the message that `item` receives is still travelling.
        """
        if isinstance(item, dict) and item["event"] == "receive" and (animation := self._awaited.get(item["id"])):
            self._stopped_until = max(self._stopped_until, animation.arrival)
        return self._clock < self._stopped_until

    def _pace_event(self, event: Event, at: float) -> None:
        """After an event was applied, draw the message that it sent, or pause if it is a milestone of an election."""
        match event["event"]:
            case "send":
                self._draw_message(self.model.fold.messages[event["id"]], at)
                if event["id"] in self._awaited and not event["kind"].endswith("Reply"):
                    self._draw_rest_of_broadcast(event, at)
            case "receive" if animation := self._awaited.pop(event["id"], None):
                flight = animation.flight
                if not flight.kind.endswith("Reply"):
                    self._due_replies[f"{flight.kind}Reply", flight.dst, flight.src] = animation.entry_count
                self._slow_until = max(self._slow_until, self._clock + SLOW_MOTION_LINGER_S)
            case "role" | "commit" if self._is_milestone(event, at):
                self._stop_until(self._clock + MILESTONE_PAUSE_S)

    def _is_milestone(self, event: Event, at: float) -> bool:
        if event["event"] == "commit" and self.model.node(event["node"]).role != "leader":
            return False
        election = self._present.elections.slowed_attempt_of(event["node"], at)
        if election is None:
            return False
        return at == election.first_commit_at if event["event"] == "commit" else event["role"] != "follower"

    def _draw_message(self, flight: MessageRecord, at: float) -> None:
        """Animate a message if it is part of an election. In slow motion, hide others: they trail their effects."""
        entry_count = self._due_replies.pop((flight.kind, flight.src, flight.dst), None)
        if entry_count is None and self._is_slowed_request(flight, at):
            entry_count = flight.fields.get("count", 0)
            self._append_counts[flight.term, flight.dst] += flight.kind == "AppendEntries"
        if entry_count is not None:
            animation = MessageAnimation(flight, self._clock, entry_count)
            self._awaited[flight.id] = self.model.traffic.animations[flight.id] = animation
            self._slow_until = max(self._slow_until, animation.arrival + SLOW_MOTION_LINGER_S)
        elif self.is_slowed:
            self.model.traffic.animations.pop(flight.id, None)

    def _draw_rest_of_broadcast(self, first: Event, at: float) -> None:
        """Let the requests of one broadcast leave together. On a busy host, one arrives before the next is sent."""
        end = position_after_time(at + MAX_BROADCAST_DURATION_S)
        for _, item in self._history.records_between_positions(self.position, end):
            if isinstance(item, dict) and item["node"] == first["node"]:
                if item["event"] != "send" or item["kind"] != first["kind"]:
                    return
                self._sent_early.add(item["id"])
                self.model.fold.apply(item)
                self._draw_message(self.model.fold.messages[item["id"]], at)

    def _is_slowed_request(self, flight: MessageRecord, at: float) -> bool:
        """Return whether a message asks for a vote, or replicates a new leader's log before its first commit."""
        if flight.kind not in (*ELECTION_REQUEST_KINDS, "AppendEntries"):
            return False
        candidate = flight.dst if flight.kind == "TimeoutNow" else flight.src
        election = self._present.elections.slowed_attempt_of(candidate, at)
        if election is None or flight.kind != "AppendEntries":
            return election is not None
        return (
            election.won_term == flight.term
            and (election.first_commit_at is None or at < election.first_commit_at)
            and self._append_counts[flight.term, flight.dst] < MAX_SLOWED_APPENDS_PER_FOLLOWER
            and not any(
                (each.flight.kind, each.flight.dst) == (flight.kind, flight.dst) for each in self._awaited.values()
            )
        )

    def _stop_until(self, clock: float) -> None:
        self._stopped_until = clock
        self._slow_until = max(self._slow_until, clock + SLOW_MOTION_LINGER_S)
