"""Playback control, which lets a window pause, rewind and replay the cluster's history or follow the present.

The present model continues to receive events while the past is shown. That includes an episode in a running cluster,
which is an election or a round of replication: the window replays it in slow motion and then catches up. The user's
actions apply to the present, so each of them ends the replay, and the window reports what was skipped.

While a leader really replicates slowly, nothing is replayed, so that the user can act on the moment shown.

After a pause, the window continues from the paused frame. It catches up by skipping the idle time between milestones.
"""

import math
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final

from glassraft.gui.event_sources.base import ConnectionState, NodeConnectionStatus
from glassraft.gui.event_sources.reorder_buffer import MAX_EVENT_DELIVERY_DELAY_S
from glassraft.gui.model.cluster_model import DISPLAY_DELAY_S, ClusterModel
from glassraft.gui.model.elections import Election
from glassraft.gui.model.event_history import EventHistory, TimestampedHistoryRecord, position_after_time
from glassraft.gui.model.message_animation import NO_MESSAGE_FATES, MessageAnimator, MessageFate
from glassraft.gui.playback import milestones
from glassraft.gui.playback.skipped_events import SeenMoment
from glassraft.gui.playback.slow_motion import ClientCall, Episode, SlowMotionReplay, find_next_episode
from glassraft.gui.statements.past_statements import PastEvent
from glassraft.gui.statements.skip_statements import EventsSkipped
from glassraft.narration.history_position import HISTORY_START_POSITION, HistoryPosition
from glassraft.narration.narrator import EventSentence

PLAYBACK_SPEEDS: Final = (1.0, 1 / 3, 0.1, 0.01)
"""Playback speeds as fractions of real time. Slow motion is needed because messages take under a millisecond."""

READING_TIME_PER_WORD_S: Final = 0.2
"""Seconds for which playback pauses per word of a scenario script's comment, so that the user can read it."""

CATCH_UP_SPEED: Final = 4.0
"""Multiple of real time at which the window catches up with a running cluster after an episode."""

HURRY_LAG_S, MAX_LAG_S = 6.0, 15.0
"""Seconds of lag behind a running cluster above which slow motion speeds up, and above which it is abandoned."""

MAX_CATCH_UP_S: Final = 30.0
"""Seconds after a pause for which the window plays what it has missed, before it skips the rest."""

FIRST_TIMEOUT_LEAD_S, FIRST_TIMEOUT_SPEED = 0.55, 0.25
"""Seconds before a cluster's first election from which it is shown, and the speed until the election starts."""

MAX_CATCH_UP_ITEMS_PER_FRAME: Final = 500
"""Number of events in one frame above which a cluster is too busy to catch up with, so that the window skips ahead."""

MAX_SLOW_MOTION_STEP_S: Final = 0.5
"""Maximum seconds by which one frame advances slow motion, so that a window that stalls skips no part of it."""


class Playback:
    """A window's playback position and speed in the event history. `model` is the cluster state to draw."""

    def __init__(
        self,
        present: ClusterModel,
        history: EventHistory,
        *,
        live: bool,
        fates: Mapping[str, MessageFate] = NO_MESSAGE_FATES,
    ) -> None:
        """Start at the present. For a recorded scenario, `fates` is the result of `find_message_fates`."""
        self.present = present
        self.model = present
        self.is_playing = False
        self.speed = PLAYBACK_SPEEDS[0]
        self._history, self._live = history, live
        self._fates = fates
        self._position = HISTORY_START_POSITION
        self._reading_pause_s = 0.0
        self._replay: SlowMotionReplay | None = None
        self._is_trailing = False
        """Whether the window lags behind a running cluster because of an episode or a pause, not a rewind."""
        self._is_making_up_for_pause = False
        """Whether the window trails because of a pause, so that its lag is no reason to hurry."""
        self._shown_until = -math.inf
        self._missed_election: Election | None = None
        """The election that a cluster held before the window opened, while it is being shown."""
        self._is_pause_of_present = False
        """Whether the user paused a running cluster and has at most stepped forward since."""
        self._paused_at = math.inf
        """The displayed time when the user last resumed playback."""
        self._resumed_at = math.inf
        """The present's time when the user last resumed playback."""
        self._seen: SeenMoment | None = None
        """The picture from which the window skipped, for as long as events from before `_skipped_at` can arrive."""
        self._skipped_at = -math.inf
        self._skipped_events: EventsSkipped | None = None

    @property
    def is_showing_present(self) -> bool:
        """Whether the window follows the newest state, even if slow motion delays it, rather than the past."""
        return self.model is self.present or self._is_trailing

    @property
    def is_pause_of_present(self) -> bool:
        """Whether the user paused a running cluster, and has not rewound since."""
        return self._is_pause_of_present

    @property
    def is_in_slow_motion(self) -> bool:
        """Whether an episode is being played in slow motion."""
        return self._replay is not None and self._replay.is_slowed and (self._is_trailing or self.is_playing)

    @property
    def lag_s(self) -> float | None:
        """Seconds by which the picture of a running cluster is behind, or None if it is not."""
        if self.model is self.present or self.present.watched_since is None:
            return None
        return self.present.now - self.model.now

    @property
    def client_call(self) -> ClientCall | None:
        """The request of a client that began the latest episode of the replay, if any."""
        return None if self._replay is None else self._replay.call

    @property
    def is_scripted_scenario(self) -> bool:
        """Whether a scripted scenario is being played, in which script commands rather than the clock fire timers."""
        return self._fates is not NO_MESSAGE_FATES

    def event_descriptions(self) -> Sequence[EventSentence]:
        """Return the retained event descriptions up to the displayed time."""
        if self.model is self.present:
            return self.present.sentences
        return [each for each in self.present.sentences if each.history_position <= self._position]

    def list_notable_events(self) -> Sequence[PastEvent]:
        """Return the last few notable events up to the displayed time."""
        return self.present.notable_events.list_latest(None if self.model is self.present else self._position)

    def list_all_notable_events(self) -> Sequence[PastEvent]:
        """Return all retained notable events up to the displayed time."""
        return self.present.notable_events.list_all(None if self.model is self.present else self._position)

    def violated_invariants(self) -> Sequence[str]:
        """Return the names of the invariants that were violated up to the displayed time."""
        violations = self.present.violations
        return [
            each.violated_invariant
            for each in violations
            if self.model is self.present or each.history_position <= self._position
        ]

    def history_items_between(self, start: float, end: float, limit: int) -> list[TimestampedHistoryRecord]:
        """Return the last `limit` events and statuses between two times, which may be later than the displayed time."""
        return self._history.records_between_positions(position_after_time(start), position_after_time(end), limit)

    def can_rebuild(self, position: HistoryPosition) -> bool:
        """Return whether the history still has a position, and the messages that led to it."""
        return not self._history.has_discarded(position.at - self._history.lead_in_s)

    def model_at_position(self, position: HistoryPosition) -> ClusterModel:
        """Return a model of the cluster at a history position, without changing what is displayed."""
        if self._history.start_time is None:
            return self.model
        model, items = self._history.load_checkpoint(position)
        self._replay_history_items(model, items, position.at)
        return model

    # Navigation

    def go_to_present(self) -> None:
        """Show the newest state, skipping any episode that has not been shown yet."""
        self._shown_until = self.present.now
        self._show_present()

    def skip_to_present(self, acted_at: float = -math.inf) -> None:
        """Show the newest state because the user acts, and keep what was missed for `take_skipped_events`.

        `acted_at` is the wall-clock time of an action on a running cluster. The present model is `DISPLAY_DELAY_S`
        behind it, or more if the window has stalled.
        """
        is_blurred = self.model.now < self.model.rounds.crowded_until  # No single entry can be followed then.
        if self.model.now and not is_blurred:
            self._seen = SeenMoment(self.model)
            self._skipped_at = max(acted_at, self.present.now + DISPLAY_DELAY_S)
            self._note_skipped_events()
        self.go_to_present()

    def _note_skipped_events(self) -> None:
        """Compare the skipped picture with all that is known so far about the cluster at the time of the skip."""
        if self._seen is None:
            return
        known = self.present if self.present.now < self._skipped_at else self._rebuild_model_of_skip_if_changed()
        if known is not None:
            self._skipped_events = self._seen.find_skipped_events(known) or self._skipped_events
        if self.present.now > self._skipped_at + MAX_EVENT_DELIVERY_DELAY_S:
            self._seen = None

    def _rebuild_model_of_skip_if_changed(self) -> ClusterModel | None:
        """Return the cluster at the time of the skip, unless no earlier event has arrived since the last call."""
        if self._history.take_earliest_new_time() > self._skipped_at:
            return None
        return self.model_at_position(position_after_time(self._skipped_at))

    def take_skipped_events(self) -> EventsSkipped | None:
        """Return any new report of what had already happened when the picture skipped. Call this in every frame."""
        self._note_skipped_events()
        skipped = self._skipped_events
        self._skipped_events = None
        return skipped

    def _show_present(self) -> None:
        self.model, self.is_playing = self.present, False
        self._replay, self._is_trailing, self._missed_election = None, False, None
        self._is_pause_of_present = False
        self._is_making_up_for_pause = False

    def toggle_pause(self) -> None:
        """Pause or resume playback. At the end of a recorded run, play it from the beginning."""
        self._reading_pause_s = 0.0
        if self._is_trailing:
            self._is_trailing, self._is_pause_of_present = False, True
        elif not self.is_showing_present:
            self._toggle_playing_the_past()
        elif self._live:
            self.pause_running_cluster_at(self.present.now)
        else:
            self.seek(self._history.start_time or self.present.now)
            self.is_playing = True

    def pause_running_cluster_at(self, timestamp: float) -> None:
        """Pause at a time from which Resume catches up with a running cluster, instead of playing its past."""
        self.seek(timestamp)
        self._is_pause_of_present = True

    def _toggle_playing_the_past(self) -> None:
        """Pause or play the past. After a pause of a running cluster at normal speed, trail the present again."""
        self._paused_at = self.model.now
        self._resumed_at = self.present.now
        if self.is_playing or not self._is_pause_of_present or self.speed != PLAYBACK_SPEEDS[0]:
            self.is_playing = not self.is_playing
            return
        self._replay = self._replay or SlowMotionReplay(self.model, self._position, self.present, self._history)
        self._is_trailing = True
        self._is_making_up_for_pause = True

    def seek(self, timestamp: float) -> None:
        """Pause at a wall-clock time in seconds, or at the nearest time that the history covers."""
        earliest = self._history.start_time
        if earliest is None:
            return
        self.is_playing = False
        self._is_pause_of_present = False
        timestamp = min(max(timestamp, earliest), self.present.now)
        self._show_history_position(position_after_time(timestamp))
        self.model.traffic.place_messages_for_paused_view(self.model.fold.messages.values(), timestamp, timestamp)

    def step_to_next_or_previous_event(self, by: int, *, major_only: bool = False) -> None:
        """Move to the next (`by=1`) or previous (`by=-1`) listed event. With `major_only`, skip minor events."""
        if self._history.start_time is None:
            return
        current, first = self._history.last if self.model is self.present else self._position, self._history.first
        stops = {each.history_position for each in self.present.sentences if each.is_major_event or not major_only}
        stops |= self._find_unlisted_exits()
        later = [each for each in stops if each > current and each >= first]
        earlier = [each for each in stops if first <= each < current]
        if by < 0:
            self._is_pause_of_present = False
            self._pause_at(max(earlier, default=first), stops)
        elif later:
            self._pause_at(min(later), stops)
        else:
            self.go_to_present()

    def _find_unlisted_exits(self) -> set[HistoryPosition]:
        """Return the positions of the kills and stops that later sentences have displaced from the event list."""
        if not self.present.is_event_list_full:
            return set()
        listed_from = self.present.sentences[0].ts
        markers = (marker for timeline in self.present.timelines.values() for marker in timeline.markers)
        return {position_after_time(each.ts) for each in markers if each.kind != "candidate" and each.ts < listed_from}

    def _pause_at(self, position: HistoryPosition, stops: Collection[HistoryPosition]) -> None:
        """Pause at a position in the history.

        `stops` holds all positions at which stepping pauses. The picture shows only the messages that were sent or
        received between the previous stop and this one.
        """
        self.is_playing = False
        self._show_history_position(position)
        before = max((each for each in stops if each < position), default=self._history.first)
        if not self.is_scripted_scenario:
            self.model.traffic.animations.clear()
        self.model.traffic.place_messages_for_paused_view(self.model.fold.messages.values(), before.at, position.at)

    def advance_playback_time(self, elapsed_s: float) -> None:
        """Advance playback by `elapsed_s` seconds of real time, unless it is paused."""
        if not self.is_playing:
            return
        if self._history.has_discarded(self.model.now):
            return self._skip_ahead(None, must_report=True)
        if self._reading_pause_s > 0:
            self._reading_pause_s -= elapsed_s
            return
        before = self._position
        timestamp = self.model.now + elapsed_s * self.speed
        if not self.is_scripted_scenario:
            self._replay = self._replay or SlowMotionReplay(self.model, self._position, self.present, self._history)
            self._advance_replay(self._replay, elapsed_s, self.speed)
            if self._has_played_enough(self._replay):
                return self.skip_to_present()
            has_ended = self._replay.has_reached_present
        elif not (has_ended := timestamp >= self.present.now):
            self._show_history_position(position_after_time(timestamp))
        if has_ended:
            self.go_to_present()
        else:
            self._reading_pause_s = READING_TIME_PER_WORD_S * self._count_script_comment_words(before)

    def _has_played_enough(self, replay: SlowMotionReplay) -> bool:
        """Return whether all that preceded Resume was played. Playback would never reach a running cluster."""
        return self.lag_s is not None and not replay.is_slowed and self.model.now >= self._resumed_at

    # Slow motion of a running cluster

    def follow_present(self, elapsed_s: float) -> None:
        """Follow a running cluster for `elapsed_s` seconds: slow down for its episodes, and then catch up.

        Call this between updating the present model and drawing, so that no frame reveals an episode's result early.
        """
        if not self.is_showing_present or self.present.watched_since is None:
            return
        if self._is_trailing and self._history.has_discarded(self.model.now):
            return self._skip_ahead(None, must_report=True)
        step_s = min(elapsed_s, MAX_SLOW_MOTION_STEP_S)
        if self._is_making_up_for_pause and self._replay is not None and self._missed_election is None:
            return self._make_up_for_pause(self._replay, step_s)
        if self.present.is_replicating_slowly:
            return self.skip_to_present() if self._is_trailing else self.go_to_present()
        if (replay := self._replay) is not None:
            if self._missed_election is None:
                self._trail_present(replay, step_s)
            else:
                self._show_missed_election(self._missed_election, replay, step_s)
            self._shown_until = max(self._shown_until, replay.shown_until)
        if self._missed_election is not None:
            return
        episode = find_next_episode(self.present, max(self._shown_until, self.present.watched_since))
        if episode is not None and episode.start <= self.model.now:
            self._start_slow_motion(episode.start, episode)
        if self.present.now - self.model.now > MAX_LAG_S:
            self.go_to_present()

    def _trail_present(self, replay: SlowMotionReplay, elapsed_s: float) -> None:
        """Advance the replay, faster if it is far behind. End it once it has caught up, or if it cannot."""
        hurry = max(1.0, (self.present.now - self.model.now) / HURRY_LAG_S) ** 2
        count = self._advance_replay(replay, elapsed_s * hurry, CATCH_UP_SPEED)
        if replay.has_reached_present or (count > MAX_CATCH_UP_ITEMS_PER_FRAME and not replay.is_slowed):
            self._show_present()

    def _make_up_for_pause(self, replay: SlowMotionReplay, elapsed_s: float) -> None:
        """Play the time around the milestones that a pause has missed, and skip the idle time between them."""
        milestone = milestones.find_next_milestone(self.present, self.model.now)
        is_lingering = replay.is_slowed or milestones.is_lingering(self.present, self._paused_at, self.model.now)
        is_idle = (milestone or self.present.now) - self.model.now > milestones.MAX_PLAYED_GAP_S
        is_next_copy_live = milestone is None and self.present.is_replicating_slowly  # The user may want to act on it.
        if (is_idle or is_next_copy_live) and not is_lingering:
            has_hold_ended = self.model.is_replicating_slowly and not self.present.is_replicating_slowly
            return self._skip_ahead(milestone, must_report=has_hold_ended)
        speed = CATCH_UP_SPEED if milestone is None and not is_lingering else 1.0
        self._advance_replay(replay, elapsed_s, speed)
        if replay.has_reached_present:
            self.go_to_present()
        elif self._cannot_make_up_for_pause(replay):
            self._skip_ahead(None, must_report=True)

    def _cannot_make_up_for_pause(self, replay: SlowMotionReplay) -> bool:
        """Return whether the cluster is too busy, or too much has happened. Neither interrupts what is slowed."""
        if replay.is_slowed or self.model.is_replicating_slowly:
            return False
        is_busy = self.model.now < self.model.rounds.crowded_until
        return is_busy or self.present.now > self._resumed_at + MAX_CATCH_UP_S

    def _skip_ahead(self, milestone: float | None, *, must_report: bool) -> None:
        """Skip to just before the time `milestone`, or else to the present.

        Anything of note in between is reported. With `must_report`, so is a skip over nothing of note.
        """
        seen_at = self.model.now
        seen = SeenMoment(self.model)
        if milestone is None:
            self.go_to_present()
        else:
            self._start_slow_motion(milestone - milestones.LEAD_IN_S, None)
        self._skipped_events = seen.find_skipped_events(self.model)
        if self._skipped_events is None and must_report:
            self._skipped_events = EventsSkipped(seen_at, self.model.now, None, None)

    def start_missed_election(self) -> None:
        """Play a running cluster's first election from its beginning, if it began before the window opened."""
        election, watched_since = self.present.elections.first_since_startup, self.present.watched_since
        if election is None or watched_since is None or not self.is_showing_present:
            return
        start = max(election.start - FIRST_TIMEOUT_LEAD_S, self.present.start_time or 0.0)
        if self._shown_until == -math.inf and start < min(election.start, watched_since):
            self._start_slow_motion(start, None)
            self._missed_election = election

    def _show_missed_election(self, election: Election, replay: SlowMotionReplay, elapsed_s: float) -> None:
        """Advance until a leader has committed an entry, however far behind that is, and then skip to the present."""
        if self.present.elections.next_slowed(election.start + MAX_LAG_S) is not None:
            return self._show_present()  # A much later election has made this one irrelevant.
        speed = FIRST_TIMEOUT_SPEED if self.model.now < election.start else 1.0
        self._advance_replay(replay, elapsed_s, speed)
        followed = {node.leader_id for node in self.model.fold.nodes.values() if node.leader_id}
        if any(self.model.node_availability(id) == "unknown" for id in followed):
            return self._show_present()  # The winner no longer has its events from that time.
        leader = self.model.leader
        is_decided = leader is not None and leader.term_at(leader.commit_index) == leader.term
        if not replay.is_slowed and (is_decided or self.model.now > election.start + MAX_LAG_S):
            self._show_present()

    def _start_slow_motion(self, timestamp: float, episode: Episode | None) -> None:
        """Show the cluster at `timestamp`, where `episode` starts, and trail the present from there."""
        self.present.stop_merging_event_descriptions()
        self._position = position_after_time(timestamp)
        self.model, items = self._history.load_checkpoint(self._position, with_lead_in=False)
        self._replay_history_items(self.model, items, timestamp)
        self.model.traffic = MessageAnimator()  # The effects of earlier messages are already visible.
        self._replay = SlowMotionReplay(self.model, self._position, self.present, self._history)
        self._replay.begin(episode)
        self._is_trailing, self._shown_until = True, timestamp

    def _advance_replay(self, replay: SlowMotionReplay, elapsed_s: float, speed: float) -> int:
        """Advance `replay` and display its state. Return the number of events and statuses that were replayed."""
        count = replay.advance(elapsed_s, speed, skips_backlog=self._is_trailing or self._is_pause_of_present)
        self._position = replay.position
        if self._live:  # A kill is detected late and backdated, possibly to a time that the replay has passed.
            self.model.adopt_statuses(
                {id: status for id, status in self.present.statuses.items() if status.since < self.model.now}
            )
        else:
            self._mark_killed_nodes(self.model, self.model.now)
        return count

    def _count_script_comment_words(self, before: HistoryPosition) -> int:
        new = (each for each in self.present.sentences if before < each.history_position <= self._position)
        return sum(len(each.text.split()) for each in new if each.is_comment)

    def _show_history_position(self, position: HistoryPosition) -> None:
        """Display the cluster at a history position. To go back or far ahead, replay from a checkpoint."""
        self._reading_pause_s = 0.0
        model = self.model
        if model is self.present:
            model.stop_merging_event_descriptions()  # Keeps the sentences that are already listed from changing.
        is_reusable = model is not self.present and self._replay is None and not self._history.has_discarded(model.now)
        if not is_reusable or position < self._position or position.at > model.now + self._history.lead_in_s:
            model, items = self._history.load_checkpoint(position)
            model.traffic = MessageAnimator(self._fates)
        else:
            items = self._history.records_between_positions(self._position, position)
        self._replay_history_items(model, items, position.at)
        self.model = model
        self._position = position
        self._replay, self._is_trailing = None, False
        self._is_making_up_for_pause = False

    def _replay_history_items(
        self, model: ClusterModel, items: Iterable[TimestampedHistoryRecord], timestamp: float
    ) -> None:
        for at, item in items:
            animate = at > timestamp - self._history.lead_in_s
            if animate:
                model.set_displayed_time(at)
            model.apply_history_item(at, item, animate=animate)
        model.set_displayed_time(timestamp)
        self._mark_nodes_before_their_first_event(model)
        for id, node in model.fold.nodes.items():  # A node's `start` event does not reveal whose code it runs.
            node.runs_student_code = self.present.node(id).runs_student_code
        if not self._live:
            self._mark_killed_nodes(model, timestamp)

    def _mark_nodes_before_their_first_event(self, model: ClusterModel) -> None:
        """Mark the nodes whose events from this time are missing, which only their first remaining event reveals."""
        for id in self.present.nodes_missing_first_events.intersection(model.node_ids):
            if model.process_state(id) == "unknown":
                model.fold.add_node(id).has_missed_events = True

    def _mark_killed_nodes(self, model: ClusterModel, timestamp: float) -> None:
        """Mark the nodes that were down at `timestamp`, using later events: only a restart reveals a kill."""
        statuses = {}
        for id, timeline in self.present.timelines.items():
            if timestamp < timeline.discarded_until:
                continue
            state: ConnectionState = (
                "running" if timeline.was_alive_at(timestamp) or not model.node(id).last_seq else "refusing"
            )
            if state == "refusing" or model.process_state(id) != "paused":
                statuses[id] = NodeConnectionStatus(id, state, timestamp)
        model.adopt_statuses(statuses)
