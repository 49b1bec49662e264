"""The GUI's model of the cluster, built by replaying the nodes' events in chronological order.

Events arrive from several nodes in batches, so drawing them on arrival would be jerky. The model's `now` therefore
lags `DISPLAY_DELAY_S` behind real time, and each event is applied when `now` reaches it. Effects then follow their
causes, and motion is smooth. If events arrive faster than they can be shown, messages are not animated but all
other events are still applied.

Every item is also added to an `EventHistory`, from which past models are rebuilt. The model uses no threads and no
display.
"""

import math
import time
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from glassraft.events import Fold, InvariantChecker, ReplayedNode, records
from glassraft.events.gaps import EventsMissed, GapDetector
from glassraft.events.network_fault_types import NO_LINK_FAULT, LinkFault
from glassraft.events.records import EventRecord, Verdict
from glassraft.events.replay import record_last_message
from glassraft.gui.event_sources.base import (
    ConnectionState,
    EventBatchOrStatusUpdate,
    JobQueueOverview,
    NodeConnectionStatus,
    WorkerStatus,
)
from glassraft.gui.event_sources.recorded_runs import DownNodeDetector
from glassraft.gui.event_sources.reorder_buffer import ReorderBuffer
from glassraft.gui.event_sources.routine_batches import RoutineBatch, select_events_to_replay
from glassraft.gui.model.client_latency import ClientLatencyTracker
from glassraft.gui.model.elections import ElectionLog
from glassraft.gui.model.event_history import position_after_time
from glassraft.gui.model.leader_changes import LeaderChanges
from glassraft.gui.model.message_animation import (
    LOST_MESSAGE_TRAVEL_FRACTION,
    TRAVEL_FRACTION_IN_FLIGHT,
    MessageAnimator,
)
from glassraft.gui.model.metrics import ClusterMetrics
from glassraft.gui.model.notable_events import NotableEvents
from glassraft.gui.model.replication_rounds import RoundLog
from glassraft.gui.model.role_timeline import RoleTimeline
from glassraft.gui.model.rule_usage import RuleUsage
from glassraft.gui.model.scripted_timers import ScriptedTimers
from glassraft.gui.model.submission_history import SubmissionHistory
from glassraft.gui.model.submissions import SubmissionLog
from glassraft.gui.model.term_colours import TermColours
from glassraft.gui.model.tracker import EventContext, Handlers, Tracker, after_replay, before_replay, find_handlers
from glassraft.gui.model.user_requests import MAX_RETAINED_REQUESTS, UserRequest
from glassraft.gui.model.worker_changes import WorkerChanges
from glassraft.gui.model.workers import Workers
from glassraft.gui.statements.fault_statements import ConnectionChanged, DamageInjected, ProcessEnded
from glassraft.narration.attempt_statements import WorkerChanged
from glassraft.narration.history_position import HISTORY_START_POSITION
from glassraft.narration.narrator import EventSentence, Narrator, insert_sentence
from glassraft.narration.node_records import NodeStarted
from glassraft.narration.statement import Statement

if TYPE_CHECKING:
    from glassraft.gui.model.event_history import EventHistory, HistoryRecord

DISPLAY_DELAY_S = 0.22
INITIAL_EVENT_BUFFERING_S = 0.4
"""Seconds to collect events from all nodes at startup before applying any, so that they are applied in order."""

PAUSE_START_UNCERTAINTY_S = 0.3
"""Seconds for which a node may still log events after the unanswered poll to which its pause is dated."""

MAX_EVENT_DESCRIPTIONS = 2000
MAX_EVENT_BACKLOG_TO_ANIMATE = 4000
"""Maximum number of a node's events that may await display. With more, its messages are not animated."""

MAX_ANIMATED_MESSAGE_AGE_S = 1.0

MESSAGE_EXPIRY_S = 5.0
"""Seconds, beyond any injected delay, after which a message that a running node has not received counts as lost."""

EVENT_REPLAY_CPU_BUDGET_S = 0.008
"""Default seconds of CPU time that one update of the model may spend on replaying events."""

EVENT_TIME_PER_CATCH_UP_BATCH_S = 0.05
"""Seconds by which a lagging model advances at a time, so that each frame shows a consistent past state."""

MAX_RESTART_DURATION_S = 10.0
"""Seconds after a restart was requested for which a node that has not reported yet counts as starting."""

_STATE_BY_FAULT: Mapping[str, ConnectionState] = {"kill": "refusing", "pause": "silent", "resume": "running"}
_MESSAGE_EVENT_TYPES = (records.MessageEvent, records.Lost)
_EVENTS_PER_DEADLINE_CHECK = 64


class ClusterModel(Tracker):
    """The cluster's state as known from its events. `now` is the displayed wall-clock time in seconds."""

    def __init__(self, members: Sequence[int], history: "EventHistory | None" = None) -> None:
        self._history = history
        self.position = HISTORY_START_POSITION
        """The position in the history of the item that was added last."""
        self._members = self.voters = tuple(members)
        self._members_term = 0
        """The term of the leader that reported the current members, or 0 if no leader has."""
        self.fold = Fold()
        self.invariants: InvariantChecker | None = InvariantChecker()
        """The checker of Raft's invariants. None in a model rebuilt for playback, whose events were checked before."""
        self.violations: list[EventSentence] = []
        """The event list entries that report violations of Raft's invariants. They are never discarded."""
        self.verdict: Verdict | None = None
        """The lab's latest verdict, if a student's Raft has broken a rule."""
        self.timelines: dict[int, RoleTimeline] = {id: RoleTimeline() for id in members}
        self.client_latency = ClientLatencyTracker()
        self.elections, self.rounds = ElectionLog(), RoundLog()
        self.leader_changes = LeaderChanges()
        self.notable_events = NotableEvents()
        self.submissions = SubmissionLog()
        self._submission_history = SubmissionHistory()
        self.link_fault_at: float | None = None
        """The time at which a node last reported a fault in one of its links, even if that has been healed."""
        self.term_colours = TermColours()
        self.traffic = MessageAnimator()
        self.metrics = ClusterMetrics()
        self.workers = Workers()
        self.worker_changes = WorkerChanges()
        self.rule_usage = RuleUsage()
        self.sentences: deque[EventSentence] = deque(maxlen=MAX_EVENT_DESCRIPTIONS)
        self.statuses: dict[int, NodeConnectionStatus] = {}
        self.nodes_missing_first_events: set[int] = set()
        """The nodes whose oldest known event is later than their start, for example because a file was rotated away."""
        self.scripted_timers = ScriptedTimers()
        self.damaged_entries: dict[int, frozenset[int]] = {}
        """The indexes of each node's log entries that a script has damaged, whether or not the node has noticed."""
        self.restart_requests: dict[int, float] = {}
        """The time at which the user last restarted each node. A real process needs a while until it reports."""
        self.user_requests: deque[UserRequest] = deque(maxlen=MAX_RETAINED_REQUESTS)
        self._start_failed_at: dict[int, float] = {}
        self.now = self._target_time = self._advanced_at = 0.0
        self.start_time: float | None = None
        self.version = 0
        """A change counter, incremented on every update of the model other than the passing of time."""
        self._narrator = Narrator(shortens_job_ids=True)
        self._buffer = ReorderBuffer()
        self._gap_detector = GapDetector()
        self._handlers: dict[type, Handlers] = {}
        self._down_detector = DownNodeDetector()
        self._last_logged_at: dict[int, float] = {}
        self._last_active: dict[int, float] = {}
        """The time of each node's last known activity, from its own events or from messages that others received."""
        self.watched_since: float | None = None
        """The wall-clock time at which the model began to follow a running cluster, or None if it has not."""
        self._max_election_timeout_s = 0.0
        self._messages_expired_at = 0.0

    @property
    def node_ids(self) -> tuple[int, ...]:
        """The sorted IDs of all members and of all other nodes that have written events."""
        return tuple(sorted({*self._members, *self.fold.nodes}))

    @property
    def runs_student_code(self) -> bool:
        """Whether a node runs a student's Raft, to which Glassraft's reasons do not apply."""
        return any(node.runs_student_code for node in self.fold.nodes.values())

    @property
    def is_handler_test(self) -> bool:
        """Whether this is one of the lab's handler tests, which plays the part of some of the nodes."""
        nodes = self.fold.nodes
        return any(
            node.runs_student_code and node.is_simulated and len(node.members) > len(nodes) for node in nodes.values()
        )

    @property
    def majority(self) -> int:
        return len(self.voters) // 2 + 1

    @property
    def leaders(self) -> list[ReplayedNode]:
        """The running nodes that regard themselves as the leader, with the lowest term first."""
        leaders = [node for node in self.fold.nodes.values() if node.role == "leader" and self.is_node_running(node.id)]
        return sorted(leaders, key=lambda node: node.term)

    @property
    def leader(self) -> ReplayedNode | None:
        """The running leader with the highest term, or None."""
        return max(self.leaders, key=lambda node: node.term, default=None)

    @property
    def paused_old_leader(self) -> ReplayedNode | None:
        """A paused node that regards itself as the leader although a running node leads a later term, or None."""
        leader = self.leader
        if leader is None:
            return None
        old = (node for node in self.fold.nodes.values() if node.role == "leader" and node.term < leader.term)
        paused = (node for node in old if self.node_availability(node.id) == "paused" and not node.has_missed_events)
        return max(paused, key=lambda node: node.term, default=None)

    @property
    def may_gap_hide_leader(self) -> bool:
        """Whether the nodes with missing events are needed to know who leads, and whether it has a majority."""
        if not self.nodes_in_gap:
            return False
        terms = {node.term for node in (*self.nodes_in_gap, *self.leaders)}
        return len(terms) > 1 or self.leader is None or not self.reaches_majority(self.leader.id)

    @property
    def nodes_in_gap(self) -> list[ReplayedNode]:
        """The nodes that may be running, but whose state is unknown because events are missing."""
        nodes = self.fold.nodes.values()
        return [
            each
            for each in nodes
            if each.has_missed_events and self.node_availability(each.id) in ("unknown", "paused")
        ]

    def is_state_unknown(self, id: int) -> bool:
        """Return whether a node's events are missing: some of them, or all although a real node has heard from it."""
        if self.node(id).has_missed_events:
            return True
        if self.process_state(id) != "unknown":
            return False
        return any(id in peer.heard and not peer.is_simulated for peer in self.fold.nodes.values())

    @property
    def is_event_list_full(self) -> bool:
        """Whether each new sentence displaces the oldest, so that `sentences` may lack the start of the run."""
        return len(self.sentences) >= MAX_EVENT_DESCRIPTIONS

    @property
    def commit_index(self) -> int:
        """The highest commit index on any node. An entry that one node knows to be committed is committed for all."""
        return max((node.commit_index for node in self.fold.nodes.values()), default=0)

    @property
    def is_replicating_slowly(self) -> bool:
        """Whether a leader that can commit sends an entry to one follower at a time, as an injected fault."""
        leader = self.leader
        return leader is not None and leader.slow_index > 0 and self.reaches_majority(leader.id)

    def has_leader_died_before_reporting(self, id: int) -> bool:
        """Return whether a node went down as leader, and other nodes hold entries that it had not yet reported."""
        node = self.node(id)
        if self.is_node_running(id) or node.role != "leader":
            return False
        return any(other.term_at(node.last_index + 1) == node.term for other in self.fold.nodes.values())

    @property
    def max_election_timeout_s(self) -> float:
        """The longest election timeout seen so far, to which the drawings of all nodes' timers are scaled."""
        return self._max_election_timeout_s or 1.0

    @property
    def event_replay_lag_s(self) -> float:
        """Seconds by which the model lags behind the received events, beyond the intentional display delay."""
        oldest = self._buffer.oldest_event_time
        return 0.0 if oldest is None else max(0.0, self._target_time - oldest)

    def node(self, id: int) -> ReplayedNode:
        """Return a node's replayed state, which is empty if the node has no events yet."""
        return self.fold.nodes.get(id) or ReplayedNode(id)

    def node_availability(self, id: int) -> str:
        """Return how to draw a node: "outside" if it is not a member, and otherwise its `process_state`."""
        is_omitted = self._members_term and id not in self._members
        if is_omitted and not _still_takes_part(self.node(id), self.statuses.get(id)):
            return "outside"
        return self.process_state(id)

    def process_state(self, id: int) -> str:
        """Return a node's process state, regardless of membership: "running", or a key of `NODE_STATE_LABELS`."""
        node, status = self.node(id), self.statuses.get(id)
        connection = status.state if status else "running"
        if self.has_failed_to_start(id):
            return "down"
        if connection == "silent":
            return "paused"
        if connection == "unreachable":
            return "unreachable"
        if node.last_seq and not node.alive:
            return "stopped"
        if connection == "refusing":
            return "killed" if node.last_seq else "down"
        if node.is_waiting_for_removal:
            return "waiting"
        return "running" if node.alive and not node.has_missed_events else "unknown"

    def is_node_starting(self, id: int, shown: "ClusterModel") -> bool:
        """Return whether the user has restarted a node that is still down in `shown`.

        `shown` is the model on the screen, which may trail this one.
        """
        requested_at, status = self.restart_requests.get(id), shown.statuses.get(id)
        if requested_at is None or status is None:
            return False
        return status.since <= requested_at and shown.now < requested_at + MAX_RESTART_DURATION_S

    def has_failed_to_start(self, id: int) -> bool:
        """Return whether a node has logged nothing since one of its processes exited without serving."""
        return id in self._start_failed_at and self._start_failed_at[id] >= self._last_logged_at.get(id, 0.0)

    def is_node_running(self, id: int) -> bool:
        return self.node_availability(id) == "running"

    def is_link_cut(self, one: int, other: int) -> bool:
        """Return whether fault injection blocks all messages between two nodes in both directions."""
        return self.link_fault(one, other).is_cut and self.link_fault(other, one).is_cut

    def can_communicate(self, one: int, other: int) -> bool:
        """Return whether messages can pass between two nodes in both directions, so that an RPC can complete."""
        return not (self.link_fault(one, other).is_cut or self.link_fault(other, one).is_cut)

    def find_reachable_voters(self, id: int) -> list[int]:
        """Return the running voters with which a node can communicate, including itself."""
        return [other for other in self.voters if self.is_node_running(other) and self.can_communicate(id, other)]

    def reaches_majority(self, id: int) -> bool:
        return len(self.find_reachable_voters(id)) >= self.majority

    def has_link_fault(self, one: int, other: int) -> bool:
        """Return whether delay or loss is injected into the messages between two nodes in either direction."""
        return self.link_fault(one, other) != NO_LINK_FAULT or self.link_fault(other, one) != NO_LINK_FAULT

    def link_fault(self, src: int, dst: int) -> LinkFault:
        """Return the delay and loss injected into messages from `src` to `dst`: the worst that either node reports."""
        if not self.node(src).ways and not self.node(dst).ways:  # Every frame asks this about every link.
            return NO_LINK_FAULT
        ends = [id for id in (src, dst) if (src, dst) in self.node(id).ways]
        faults = [self.node(id).ways[src, dst] for id in ends if self.node_availability(id) in ("running", "paused")]
        return LinkFault(*map(max, zip(*faults, strict=True))) if faults else NO_LINK_FAULT

    def find_obstacle(self, src: int, dst: int) -> float | None:
        """Return the fraction of the link at which a cut or a dead receiver stops every message, or None."""
        if self.link_fault(src, dst).is_cut:
            return TRAVEL_FRACTION_IN_FLIGHT
        return LOST_MESSAGE_TRAVEL_FRACTION if self.node_availability(dst) in ("killed", "stopped", "down") else None

    def network_links_of_node(self, id: int) -> list[tuple[int, int]]:
        """Return the network links between a node and the other members, omitting those whose ends are both down."""
        others = [other for other in self.node_ids if other != id and self.node_availability(other) != "outside"]
        is_up = self.node_availability(id) in ("running", "paused", "waiting")
        return [(id, other) for other in others if is_up or self.node_availability(other) in ("running", "paused")]

    def seconds_since_node_activity(self, id: int) -> float | None:
        """Return the seconds since a node's last known activity, or None if it has had none."""
        last_active = self._last_active.get(id)
        return None if last_active is None else max(0.0, self.now - last_active)

    def enqueue_event_source_items(self, items: Iterable[EventBatchOrStatusUpdate]) -> None:
        """Buffer new events and statuses until their display time.

        Job queue overviews are applied at once. So are the statuses of workers at the start, for the first frame.
        """
        for item in items:
            if isinstance(item, JobQueueOverview) or (isinstance(item, WorkerStatus) and not self.now):
                self.apply_history_item(self.now, item, animate=False)
            elif isinstance(item, WorkerStatus):
                self._buffer.put(replace(item, since=max(item.since, self.now)))  # The past must not change.
            else:
                self._buffer.put(item)

    def advance_to_wall_time(self, wall_time: float, budget_s: float = EVENT_REPLAY_CPU_BUDGET_S) -> None:
        """Apply the buffered events up to `wall_time` minus the display delay, using at most `budget_s` of CPU time.

        The budget counts only this thread's CPU time, because otherwise the model would never catch up on a busy host.
        """
        if self.watched_since is None:
            self.watched_since = wall_time
        if wall_time < self.watched_since + INITIAL_EVENT_BUFFERING_S:
            return
        self._target_time = max(self.now, wall_time - DISPLAY_DELAY_S)
        deadline = _processor_time_s() + budget_s
        is_late = True
        while is_late:
            oldest = self._buffer.oldest_event_time
            is_late = oldest is not None and oldest < self._target_time - MAX_ANIMATED_MESSAGE_AGE_S
            self.now = max(
                self.now,
                oldest + EVENT_TIME_PER_CATCH_UP_BATCH_S if is_late and oldest is not None else self._target_time,
            )
            if not self._apply_due_events(deadline) or _processor_time_s() > deadline:
                break
        self.traffic.advance_animation(self.now)
        self._add_event_descriptions(self._narrator.report_overdue_commits(self.now))
        if self.now >= self._messages_expired_at + 1.0:
            self._expire_messages()

    def _expire_messages(self) -> None:
        """Mark overdue messages as lost. No event reports them if the sender was killed or if events were skipped."""
        self._messages_expired_at = self.now
        for flight in self.fold.messages.values():
            if flight.under_way and self.node_availability(flight.dst) not in ("paused", "unreachable"):
                delay_s = self.link_fault(flight.src, flight.dst).delay_ms / 1000
                if self.now > flight.sent_ts + delay_s + MESSAGE_EXPIRY_S:
                    flight.lost = "timed out"

    @property
    def has_due_events(self) -> bool:
        """Whether any buffered event or node status has reached its display time but has not been applied."""
        oldest = self._buffer.oldest_event_time
        return oldest is not None and oldest <= self._target_time

    def _apply_due_events(self, deadline: float) -> bool:
        """Apply the buffered events up to the displayed time. Return False if the CPU time deadline passed first."""
        done = 0
        while (popped := self._buffer.pop_due_event(self.now)) is not None:
            (at, item), backlog = popped
            if (
                isinstance(item, NodeConnectionStatus)
                and self._status_shows_node_killed(item)
                and not self._is_node_paused(item.node)
            ):
                at = self._last_active.get(item.node, at)  # A kill is detected late, so backdate it.
                item = replace(item, since=at)
            self._apply_new_item(
                at,
                item,
                animate=at > self._target_time - MAX_ANIMATED_MESSAGE_AGE_S and backlog < MAX_EVENT_BACKLOG_TO_ANIMATE,
            )
            done += 1
            if done % _EVENTS_PER_DEADLINE_CHECK == 0 and _processor_time_s() > deadline:
                return False
        return True

    def load_recorded_events(self, events: Iterator[EventRecord], budget_s: float = 0.04) -> bool:
        """Replay a recorded run's events for up to `budget_s` seconds. Return True once all have been replayed."""
        deadline = time.perf_counter() + budget_s
        for count, event in enumerate(events, start=1):
            at = self._buffer.assign_display_time(event)
            if at > self.now:
                self.now = at
            self._apply_new_item(at, event, animate=False)
            self._down_detector.record_event(event)
            if count % _EVENTS_PER_DEADLINE_CHECK == 0 and time.perf_counter() > deadline:
                return False
        self._add_event_descriptions(self._narrator.report_pending_commits())
        for id, since in self._last_active.items():
            if self._is_expected_to_log(id) and self._down_detector.was_down_at_end_of_run(id, self.now - since):
                self.apply_history_item(since, NodeConnectionStatus(id, "refusing", since), animate=False)
        return True

    def _is_expected_to_log(self, id: int) -> bool:
        """Return whether silence means that a node died. It does not if the node awaits or knows of its removal."""
        return self.is_node_running(id) or (self.process_state(id) == "running" and id in self.node(id).members)

    def apply_playground_step(self, events: Iterable[EventRecord], timers: Mapping[int, float]) -> None:
        """Apply and describe the events of one step in a playground. `timers` are the election timers after it."""
        for event in events:
            self.now = max(self.now, event.ts)
            self._apply_new_item(event.ts, event, animate=True)
        self.scripted_timers.record_step_end(self.now, timers)
        self._add_event_descriptions(self._narrator.report_pending_commits())
        self.stop_merging_event_descriptions()

    def _apply_new_item(self, at: float, item: "HistoryRecord | RoutineBatch", *, animate: bool) -> None:
        """Apply an item from the source. Any gap before it becomes part of the history, so that a replay has it too."""
        items = self._gap_detector.insert_gap(item) if isinstance(item, EventRecord) else (item,)
        for each in items:
            self.apply_history_item(at, each, animate=animate)

    def apply_history_item(self, at: float, item: "HistoryRecord | RoutineBatch", *, animate: bool) -> None:
        """Add an event or status from time `at` to the history and apply it. `animate` enables message animation."""
        # There is no state to return to before the first timestamp.
        if self._history is not None and self.now:
            self.position = self._history.add(at, item, self)
        if isinstance(item, EventRecord):
            self._apply_event(item, at, animate=animate)
        elif isinstance(item, NodeConnectionStatus):
            self._apply_node_connection_status(item)
        elif isinstance(item, WorkerStatus):
            self._apply_worker_status(item, at)
        elif isinstance(item, JobQueueOverview):
            self.metrics.record_queue_overview(item)
            self.version += 1
        else:
            self._apply_routine_batch(item)

    def _apply_worker_status(self, status: WorkerStatus, at: float) -> None:
        """Adopt a worker's state, and describe its change as a recording's `worker` event would be."""
        self.workers.record_status(status)
        self.version += 1
        if change := self.worker_changes.record_state(status.name, at, self):
            fact = WorkerChanged(change.worker, "start" if change.kind == "restart" else change.kind, "")
            term = max((node.term for node in self.fold.nodes.values()), default=0)
            sentence = self._narrator.create_sentence(at, 0, term, fact, is_major_event=True, position=self.position)
            self._add_sentence(sentence)

    def _apply_routine_batch(self, batch: RoutineBatch) -> None:
        self.traffic.animations.clear()  # The summary does not reveal whether these messages arrived.
        self._gap_detector.resume_after(batch.node, batch.seq)
        for event in select_events_to_replay(batch, self.node(batch.node)):
            self._apply_event(event, batch.last_ts, animate=True)

    def adopt_statuses(self, statuses: Mapping[int, NodeConnectionStatus]) -> None:
        """Adopt node statuses that only later events have revealed. Lease time stopped with the last node to die."""
        self.statuses.update(statuses)
        down = (id for id, status in statuses.items() if status.state != "running")
        since = max((self._last_active.get(id, self.now) for id in down), default=self.now)
        self.workers.clock.follow_leader(self, since)

    def set_displayed_time(self, timestamp: float) -> None:
        """Set the displayed time. All events up to `timestamp` must already have been applied."""
        self.now = timestamp
        self.traffic.advance_animation(timestamp)

    def discard_history_and_display_state(self) -> None:
        """Discard the history, timelines, narration and animations, which replaying later events does not need."""
        self._history = self.invariants = None
        self.timelines, self.sentences, self.violations = {}, deque(maxlen=0), []
        self.client_latency, self.elections, self.rounds = ClientLatencyTracker(), ElectionLog(), RoundLog()
        self.traffic, self._narrator = MessageAnimator(), Narrator(shortens_job_ids=True)
        self._buffer, self.scripted_timers = ReorderBuffer(), ScriptedTimers()
        self.notable_events = NotableEvents()
        self._submission_history = SubmissionHistory()
        self._handlers = {}
        self.user_requests = deque()

    @property
    def _trackers(self) -> Sequence[Tracker]:
        return (
            self,
            self.rule_usage,
            self.elections,
            self.rounds,
            self.leader_changes,
            self.notable_events,
            self.metrics,
            self.workers.clock,
            self.workers,
            self.worker_changes,
            self.submissions,
            self._submission_history,
            self.term_colours,
            self.client_latency,
            self.scripted_timers,
        )

    def _apply_event(self, event: EventRecord, at: float, *, animate: bool) -> None:
        """Replay an event, and pass it to every handler whose annotation accepts it."""
        if self.start_time is None or at < self.start_time:  # A node that is contacted later may report earlier events.
            self.start_time = at
        handlers = self._handlers.get(type(event))
        if handlers is None:
            handlers = self._handlers[type(event)] = find_handlers(self._trackers, type(event))
        context = EventContext(self, self.fold.add_node(event.node), at, _is_visible(event, animate))
        for handle in handlers.before_replay:
            handle(event, context)
        self._replay_event(event, context)
        for handle in handlers.after_replay:
            handle(event, context)
        if context.is_visible:
            self.version += 1

    def _replay_event(self, event: EventRecord, context: EventContext) -> None:
        if not isinstance(event, _MESSAGE_EVENT_TYPES):
            return self.fold.apply_to_node(event, context.node)
        known = self.fold.messages.get(event.id)
        if not isinstance(event, records.Send):
            if context.is_visible or known is not None:  # A message whose send was drawn must not stay in flight.
                self.fold.apply_to_node(event, context.node)
            elif isinstance(event, records.Receive):
                record_last_message(context.node, event)
        elif context.is_visible:
            self.fold.apply_to_node(event, context.node)
            if known is not None:  # Nodes are polled separately, so the receipt may have been applied first.
                self.fold.messages[event.id].received_ts = known.received_ts

    # The model's own handlers

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Leave the gap blank in the timeline. If the node was down, it has started by the end of the gap."""
        if event.next_event is None:
            return
        if not event.seq and not isinstance(event.next_event, records.Start):
            self.nodes_missing_first_events.add(event.node)
        timeline = self.timelines.get(event.node)
        if timeline and (span := timeline.current_span) and not span.paused:
            timeline.record_role(max(span.start, self._last_logged_at.get(event.node, span.start)), span.term, None)
        status = self.statuses.get(event.node)
        if status and status.state == "refusing" and context.at >= status.since:
            self._apply_node_connection_status(NodeConnectionStatus(event.node, "running", context.at))

    @before_replay
    def _detect_node_restart(self, event: records.Start | records.State, context: EventContext) -> None:
        """Record a kill if an event comes from a new process and the node's previous process did not stop cleanly."""
        node = context.node
        timeline = self.timelines.get(node.id)
        if timeline is None or not event.pid or node.pid in (0, event.pid) or node.is_restart_for_repair(event):
            return
        is_crash = not node.has_missed_events or (isinstance(event, records.Start) and event.last_run == "abrupt")
        if is_crash and node.alive and timeline.current_span is not None:
            killed_at = self._last_active[node.id]
            timeline.end_span(killed_at, "killed")
            kill = ConnectionChanged(node.id, "refusing", runs_student_code=node.runs_student_code)
            self._add_backdated_event_description(
                self._narrator.create_sentence(killed_at, node.id, node.term, kill, is_major_event=True)
            )
        if isinstance(event, records.State):  # The `start` event was no longer available.
            self.add_statement(NodeStarted(node.id, is_restart=True, pid=event.pid), event, context.at)

    @before_replay
    def _record_activity(self, event: EventRecord, context: EventContext) -> None:
        if event.is_sign_of_life:
            status = self.statuses.get(event.node)
            if status is not None and _shows_node_running_again(event, context.at, status):
                self._apply_node_connection_status(NodeConnectionStatus(event.node, "running", context.at))
            self._last_active[event.node] = self._last_logged_at[event.node] = context.at

    @before_replay
    def _record_activity_of_sender(self, event: records.Receive, context: EventContext) -> None:
        sender = event.sender
        if event.sent_ts > self._last_active.get(sender, math.inf):  # The sender's file may end before this message.
            self._last_active[sender] = event.sent_ts

    @before_replay
    def _narrate_event(self, event: EventRecord, context: EventContext) -> None:
        is_student = context.node.runs_student_code
        if context.is_visible or _may_have_sentence(event, is_student) or (is_student and self.is_handler_test):
            for sentence in self._narrator.narrate(event, self.fold, context.at, self.position):
                self._add_sentence(sentence)

    @after_replay
    def _check_invariants(self, event: EventRecord, context: EventContext) -> None:
        """Check Raft's invariants after an event, and add a description of each violation to the event list."""
        if self.invariants is None:
            return
        for violation in self.invariants.check(event, context.node):
            if not self.is_handler_test:  # The invariants concern a whole cluster.
                sentence = self._narrator.describe_violation(event, violation, context.at)
                sentence = replace(sentence, history_position=self.position)
                self._add_sentence(sentence)
                self.violations.append(sentence)

    @after_replay
    def _apply_fault(self, event: records.Fault, context: EventContext) -> None:
        """Apply a kill, a pause, a resumption or damage at the moment at which a script or the launcher caused it."""
        if state := _STATE_BY_FAULT.get(event.kind):
            self._last_active[event.node] = context.at
            status = NodeConnectionStatus(
                event.node, state, context.at, exit_reason=event.text, is_failed_start=self._is_failed_start(event)
            )
            self._apply_node_connection_status(status)
        elif event.kind == "damage":
            self.damaged_entries[event.node] = frozenset(event.indexes)
            self._narrate_fault(DamageInjected(event.node, event.text), context.at)

    def _is_failed_start(self, event: records.Fault) -> bool:
        """Return whether the launcher reports the error of a process that has logged no event."""
        node = self.node(event.node)
        was_down = self.node_availability(node.id) in ("killed", "stopped", "down") and not node.has_failed
        return was_down and bool(event.text) and event.process not in (None, node.pid)

    @after_replay
    def _forget_overwritten_damage(self, event: records.Append, context: EventContext) -> None:
        if event.node in self.damaged_entries:
            self.damaged_entries[event.node] -= {entry.log_index for entry in event.entries}

    @after_replay
    def _record_verdict(self, event: records.LabVerdict, context: EventContext) -> None:
        self.verdict = event

    @after_replay
    def _record_timeout(self, event: records.Timer, context: EventContext) -> None:
        if event.kind == "election":
            self._max_election_timeout_s = max(self._max_election_timeout_s, event.duration)

    @after_replay
    def _record_link_change(self, event: records.Links, context: EventContext) -> None:
        self.traffic.end_past_messages(self.now)
        if context.node.ways:
            self.link_fault_at = context.at

    @after_replay
    def _animate_message(self, event: records.Send | records.Lost, context: EventContext) -> None:
        if context.is_visible and (flight := self.fold.messages.get(event.id)) is not None:
            obstacle = self.find_obstacle(flight.src, flight.dst)
            if isinstance(event, records.Send):
                self.traffic.record_sent(flight, self.now, self.node(flight.dst), obstacle)
            elif obstacle is None:
                self.traffic.record_lost(flight, self.now)

    @after_replay
    def _update_members(self, event: records.Role | records.State | records.Membership, context: EventContext) -> None:
        """Adopt a node's view of the membership if it is the most reliable so far.

        The view of the newest leader wins. Until a leader is known, any node's view is adopted.
        """
        node = context.node
        term = node.term if node.role == "leader" else 0
        if node.members and term >= self._members_term:
            self._members, self._members_term = (*node.members, *node.learners), term
            self.voters = tuple(node.members)

    @after_replay
    def _update_timeline(self, event: EventRecord, context: EventContext) -> None:
        if not context.is_visible or not event.is_sign_of_life:
            return
        node = context.node
        timeline = self.timelines.get(node.id)
        if timeline is None:
            timeline = self.timelines[node.id] = RoleTimeline()
        if isinstance(event, records.Stop):
            timeline.end_span(context.at, "stopped")
        elif node.alive and not self._is_paused_after_event(node.id, timeline, context.at):
            stage = node.repair.stage if node.repair else ""
            timeline.record_role(context.at, node.term, _get_known_role(node), repair_stage=stage)
        if isinstance(event, records.Role) and event.role == "candidate":
            timeline.add_marker(context.at, "candidate", event.term)

    def _is_paused_after_event(self, id: int, timeline: RoleTimeline, at: float) -> bool:
        """Return whether a paused node is still paused after one of its events.

        An event normally shows that the node has resumed. It does not if it predates the pause, or if a script wrote
        it.
        """
        span = timeline.current_span
        return (
            span is not None and span.paused and (at <= self.statuses[id].since or self.statuses[id].state == "silent")
        )

    def _apply_node_connection_status(self, status: NodeConnectionStatus) -> None:
        id, previous, was_killed = status.node, self.statuses.get(status.node), self._status_shows_node_killed(status)
        if previous is not None and previous.state == "refusing" and status.state == "silent":
            return  # A dead node cannot be paused. It is still starting, or another program has its port.
        self.statuses[id] = status
        if status.is_failed_start:
            self._start_failed_at[id] = status.since
        elif (previous.state if previous else None) == status.state:
            return
        self.version += 1
        self.workers.clock.follow_leader(self, status.since)
        self.traffic.end_past_messages(self.now)
        if status.state != "running":
            self.leader_changes.forget_side_effects()
        node, timeline = self.node(id), self.timelines.setdefault(id, RoleTimeline())
        last_active = self._last_active.get(id, status.since)
        change = self._describe_status(status)
        if status.state == "silent" and timeline.current_span is not None:
            timeline.record_role(last_active, node.term, _get_known_role(node), paused=True)
            self._narrate_fault(change, status.since)
        elif status.state == "running" and previous is not None and previous.state == "silent":
            if timeline.current_span is not None:
                timeline.record_role(status.since, node.term, _get_known_role(node))
            self._narrate_fault(change, status.since)
            self._narrator.on_node_back_online(id)
        elif was_killed:
            self.submissions.record_exit(id, "killed")
            timeline.end_span(status.since, "killed")
            self._narrate_fault(change, status.since)
        elif status.state in ("unreachable", "closed") or status.is_failed_start:
            self._narrate_fault(change, status.since)

    def _describe_status(self, status: NodeConnectionStatus) -> ConnectionChanged | ProcessEnded:
        id = status.node
        if status.exit_reason:
            return ProcessEnded(id, status.exit_reason, status.is_failed_start)
        was_damaged = id in self.damaged_entries
        return ConnectionChanged(id, status.state, status.error, self.node(id).runs_student_code, was_damaged)

    def _narrate_fault(self, fault: ConnectionChanged | ProcessEnded | DamageInjected, at: float) -> None:
        self._add_event_descriptions(self._narrator.report_pending_commits())
        term = self.node(fault.node).term
        sentence = self._narrator.create_sentence(
            at, fault.node, term, fault, is_major_event=True, position=self.position
        )
        self._add_sentence(sentence)

    def _status_shows_node_killed(self, status: NodeConnectionStatus) -> bool:
        timeline = self.timelines.get(status.node)
        was_running = self.node(status.node).alive and timeline is not None and timeline.current_span is not None
        return status.state == "refusing" and was_running

    def _is_node_paused(self, id: int) -> bool:
        span = self.timelines[id].current_span
        return span is not None and span.paused

    def add_statement(self, statement: Statement, event: EventRecord, at: float, rule: str = "") -> None:
        """Add a conclusion from the event that is being applied to the event list."""
        sentence = self._narrator.create_sentence(at, event.node, event.term, statement, rule, position=self.position)
        self._add_sentence(sentence)

    def stop_merging_event_descriptions(self) -> None:
        """Freeze the existing event descriptions, so that similar later events are not merged into them."""
        self._narrator.end_commit_summary()

    def _add_backdated_event_description(self, sentence: EventSentence) -> None:
        """Insert the description of a belatedly discovered event into the event list, at the time it occurred."""
        self._add_sentence(replace(sentence, history_position=position_after_time(sentence.ts)))

    def _add_event_descriptions(self, sentences: Iterable[EventSentence]) -> None:
        for sentence in sentences:
            self._add_sentence(sentence)

    def _add_sentence(self, sentence: EventSentence) -> None:
        insert_sentence(self.sentences, sentence)
        self.notable_events.record_sentence(sentence, self)


def _still_takes_part(node: ReplayedNode, status: NodeConnectionStatus | None) -> bool:
    """Return whether to draw a node like a member, although the newest leader's configuration omits it.

    A node under repair is about to rejoin, and a leader leads until its removal is committed (diss. §4.2.2). A
    simulation also shows the nodes that have not learned of their removal, because they can still win an election.
    """
    if node.repair is not None:
        return True
    connection = status.state if status else "running"
    if connection not in ("running", "silent") or not node.alive or node.has_missed_events:
        return False
    return node.role == "leader" or (node.is_simulated and (node.role == "candidate" or node.id in node.members))


def _get_known_role(node: ReplayedNode) -> str | None:
    return None if node.has_missed_events else node.role


def _is_visible(event: EventRecord, animate: bool) -> bool:
    if isinstance(event, _MESSAGE_EVENT_TYPES):
        return animate
    return not isinstance(event, records.Answer) or event.outcome != "ok"


def _may_have_sentence(event: EventRecord, is_student: bool) -> bool:
    """Return whether the narrator needs an event that changes nothing in the picture."""
    if isinstance(event, records.Send):
        return bool(event.why) or event.kind == "RequestVote"
    if isinstance(event, records.Receive):
        return is_student or event.kind.endswith("Reply")
    return isinstance(event, records.Lost)


def _shows_node_running_again(event: EventRecord, at: float, status: NodeConnectionStatus) -> bool:
    """Return whether an event proves that a killed or paused node runs. Polling would detect that only later."""
    if status.state == "refusing":
        return isinstance(event, records.Start | records.Damage) and at >= status.since
    uncertainty_s = PAUSE_START_UNCERTAINTY_S if status.error else 0.0  # Only a poll reports an error.
    if status.state != "silent" or at <= status.since + uncertainty_s:
        return False
    # A script writes comments and cut links to the file of a paused node too.
    return not isinstance(event, records.State | records.Remark | records.Links)


def _processor_time_s() -> float:
    """Return this thread's processor time. Pyodide cannot measure it, so there this is the elapsed time."""
    return time.thread_time() if hasattr(time, "thread_time") else time.perf_counter()
