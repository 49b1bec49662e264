"""The GUI's model of the cluster, built by replaying the nodes' events in chronological order.

Events arrive from several nodes in batches, so drawing them on arrival would be jerky. The model's `now` therefore
lags `DISPLAY_DELAY_S` behind real time, and each event is applied when `now` reaches it. Effects then follow their
causes, and motion is smooth. If events arrive faster than they can be shown, messages are not animated but all
other events are still applied.

Every item is also added to an `EventHistory`, from which past models are rebuilt. The model uses no threads and no
display.
"""

import time
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from glassraft.events import Event, Fold, InvariantChecker, ReplayedNode
from glassraft.events.lab_verdict import LabVerdict
from glassraft.events.network_fault_types import NO_LINK_FAULT, LinkFault
from glassraft.gui.event_sources.base import (
    ConnectionState,
    EventBatchOrStatusUpdate,
    JobQueueOverview,
    NodeConnectionStatus,
)
from glassraft.gui.event_sources.recorded_runs import DownNodeDetector
from glassraft.gui.event_sources.reorder_buffer import ReorderBuffer
from glassraft.gui.event_sources.routine_batches import RoutineBatch, select_events_to_replay
from glassraft.gui.state.client_latency import ClientLatencyTracker
from glassraft.gui.state.elections import ElectionLog
from glassraft.gui.state.event_history import position_after_time
from glassraft.gui.state.fault_statements import ConnectionChanged, DamageInjected
from glassraft.gui.state.leader_changes import DISRUPTION_RULE, LeaderChanges
from glassraft.gui.state.message_animation import (
    LOST_MESSAGE_TRAVEL_FRACTION,
    TRAVEL_FRACTION_IN_FLIGHT,
    MessageAnimator,
)
from glassraft.gui.state.metrics import ClusterMetrics
from glassraft.gui.state.replication_rounds import RoundLog
from glassraft.gui.state.role_timeline import RoleTimeline
from glassraft.gui.state.rule_usage import RuleUse, record_rule_uses
from glassraft.gui.state.scripted_timers import ScriptedTimers
from glassraft.gui.state.submissions import SubmissionLog
from glassraft.gui.state.term_colours import TermColours
from glassraft.narration.history_position import HISTORY_START_POSITION
from glassraft.narration.narrator import EventSentence, Narrator, insert_sentence
from glassraft.narration.node_records import NodeStarted

if TYPE_CHECKING:
    from glassraft.gui.state.event_history import EventHistory, HistoryRecord

DISPLAY_DELAY_S = 0.22
INITIAL_EVENT_BUFFERING_S = 0.4
"""Seconds to collect events from all nodes at startup before applying any, so that they are applied in order."""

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
_MESSAGE_EVENT_TYPES = frozenset(("send", "receive", "lost"))
_EVENTS_PER_DEADLINE_CHECK = 64


class ClusterModel:
    """The cluster's state as known from its events. `now` is the displayed wall-clock time in seconds."""

    def __init__(self, members: Sequence[int], history: "EventHistory | None" = None) -> None:
        self._history = history
        self._position = HISTORY_START_POSITION
        self._members = self.voters = tuple(members)
        self._members_term = 0
        """The term of the leader that reported the current members, or 0 if no leader has."""
        self.fold = Fold()
        self.invariants: InvariantChecker | None = InvariantChecker()
        """The checker of Raft's invariants. None in a model rebuilt for playback, whose events were checked before."""
        self.violations: list[EventSentence] = []
        """The event list entries that report violations of Raft's invariants. They are never discarded."""
        self.verdict: LabVerdict | None = None
        """The lab's latest verdict, if a student's Raft has broken a rule."""
        self.timelines: dict[int, RoleTimeline] = {id: RoleTimeline() for id in members}
        self.client_latency = ClientLatencyTracker()
        self.elections, self.rounds = ElectionLog(), RoundLog()
        self.leader_changes = LeaderChanges()
        self.submissions = SubmissionLog()
        self.link_fault_at: float | None = None
        """The time at which a node last reported a fault in one of its links, even if that has been healed."""
        self.term_colours = TermColours()
        self.traffic = MessageAnimator()
        self.metrics = ClusterMetrics()
        self.last_rule_uses: dict[str, RuleUse] = {}
        """The most recent application of each Raft rule, by the rule's name."""
        self.sentences: deque[EventSentence] = deque(maxlen=MAX_EVENT_DESCRIPTIONS)
        self.statuses: dict[int, NodeConnectionStatus] = {}
        self.scripted_timers = ScriptedTimers()
        self.damaged_entries: dict[int, frozenset[int]] = {}
        """The indexes of each node's log entries that a script has damaged, whether or not the node has noticed."""
        self.restart_requests: dict[int, float] = {}
        """The time at which the user last restarted each node. A real process needs a while until it reports."""
        self.now = self._target_time = self._advanced_at = 0.0
        self.start_time: float | None = None
        self.version = 0
        """A change counter, incremented on every update of the model other than the passing of time."""
        self._narrator = Narrator(shortens_job_ids=True)
        self._buffer = ReorderBuffer()
        self._down_detector = DownNodeDetector()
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
    def commit_index(self) -> int:
        """The highest commit index on any node. An entry that one node knows to be committed is committed for all."""
        return max((node.commit_index for node in self.fold.nodes.values()), default=0)

    @property
    def is_replicating_slowly(self) -> bool:
        """Whether a leader that can commit sends an entry to one follower at a time, as an injected fault."""
        leader = self.leader
        return leader is not None and leader.slow_index > 0 and self._reaches_majority(leader.id)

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
        """Return a node's state: "running", or a key of `NODE_STATE_LABELS`.

        A node that is removed for its repair is not "outside", because it is about to rejoin.
        """
        node, status = self.node(id), self.statuses.get(id)
        if self._members_term and id not in self._members and node.repair is None:
            return "outside"
        connection = status.state if status else "running"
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
        return "running" if node.alive else "unknown"

    def is_node_starting(self, id: int, shown: "ClusterModel") -> bool:
        """Return whether the user has restarted a node that is still down in `shown`.

        `shown` is the model on the screen, which may trail this one.
        """
        requested_at, status = self.restart_requests.get(id), shown.statuses.get(id)
        if requested_at is None or status is None:
            return False
        return status.since <= requested_at and shown.now < requested_at + MAX_RESTART_DURATION_S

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

    def _reaches_majority(self, id: int) -> bool:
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
        """Buffer new events and node statuses until their display time. Job queue overviews are applied at once."""
        for item in items:
            if isinstance(item, JobQueueOverview):
                self.apply_history_item(self.now, item, animate=False)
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
            self.apply_history_item(
                at,
                item,
                animate=at > self._target_time - MAX_ANIMATED_MESSAGE_AGE_S and backlog < MAX_EVENT_BACKLOG_TO_ANIMATE,
            )
            done += 1
            if done % _EVENTS_PER_DEADLINE_CHECK == 0 and _processor_time_s() > deadline:
                return False
        return True

    def load_recorded_events(self, events: Iterator[Event], budget_s: float = 0.04) -> bool:
        """Replay a recorded run's events for up to `budget_s` seconds. Return True once all have been replayed."""
        deadline = time.perf_counter() + budget_s
        for count, event in enumerate(events, start=1):
            at = self._buffer.assign_display_time(event)
            self.now = max(self.now, at)
            self.apply_history_item(at, event, animate=False)
            self._down_detector.record_event(event)
            if count % _EVENTS_PER_DEADLINE_CHECK == 0 and time.perf_counter() > deadline:
                return False
        self._add_event_descriptions(self._narrator.report_pending_commits())
        for id, since in self._last_active.items():  # A waiting node is silent although it runs.
            if self.is_node_running(id) and self._down_detector.was_down_at_end_of_run(id, self.now - since):
                self.apply_history_item(since, NodeConnectionStatus(id, "refusing", since), animate=False)
        return True

    def apply_playground_step(self, events: Iterable[Event], timers: Mapping[int, float]) -> None:
        """Apply and describe the events of one step in a playground. `timers` are the election timers after it."""
        for event in events:
            self.now = max(self.now, event["ts"])
            self.apply_history_item(event["ts"], event, animate=True)
        self.scripted_timers.record_step_end(self.now, timers)
        self._add_event_descriptions(self._narrator.report_pending_commits())
        self.stop_merging_event_descriptions()

    def apply_history_item(self, at: float, item: "HistoryRecord | RoutineBatch", *, animate: bool) -> None:
        """Add an event or status from time `at` to the history and apply it. `animate` enables message animation."""
        # There is no state to return to before the first timestamp.
        if self._history is not None and self.now:
            self._position = self._history.add(at, item, self)
        if isinstance(item, NodeConnectionStatus):
            self._apply_node_connection_status(item)
        elif isinstance(item, JobQueueOverview):
            self.metrics.record_queue_overview(item)
            self.version += 1
        elif isinstance(item, RoutineBatch):
            self._apply_routine_batch(item)
        else:
            self._apply_event(item, at, animate=animate)

    def _apply_routine_batch(self, batch: RoutineBatch) -> None:
        self.traffic.animations.clear()  # The summary does not reveal whether these messages arrived.
        if self.invariants is not None:
            self.invariants.go_on_at(batch.node, batch.seq)
        for event in select_events_to_replay(batch, self.node(batch.node)):
            self._apply_event(event, batch.last_ts, animate=True)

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

    def _apply_event(self, event: Event, at: float, *, animate: bool) -> None:
        id, name = event["node"], event["event"]
        if self.start_time is None or at < self.start_time:  # A node that is contacted later may report earlier events.
            self.start_time = at
        if name == "fault":
            return self._apply_fault(event, at)
        if "unnoticed" in event:  # A script wrote it, so the node may not be running.
            return self._replay_event(event, name, at, animate=animate)
        if "pid" in event:
            self._detect_node_restart(id, event, at)
        if (status := self.statuses.get(id)) and self._shows_node_running_again(event, at, status):
            self._apply_node_connection_status(NodeConnectionStatus(id, "running", at))
        if name == "append" and id in self.damaged_entries:
            self.damaged_entries[id] -= {entry[0] for entry in event["entries"]}
        self._last_active[id] = at
        record_rule_uses(self.last_rule_uses, event, self.fold, at)
        if name == "lab_verdict":
            self.verdict = LabVerdict.from_event(event)
        self.elections.record_event(event, at)
        self._record_round(event, at)
        # The sender's own event file may end before it sent this message.
        if name == "receive" and event["from"] in self._last_active:
            self._last_active[event["from"]] = max(self._last_active[event["from"]], event["sent_ts"])
        if name in _MESSAGE_EVENT_TYPES and not animate:
            if name != "send" or "why" in event or event["kind"] == "RequestVote" or self.is_handler_test:
                self._narrate_event(event, at)  # Other messages produce no sentences.
            if name != "send" and event["id"] in self.fold.messages:
                self.fold.apply(event)  # Otherwise a message whose send was animated would stay in flight.
            self._check_invariants(event, at)
            return  # A message event does not change the node's state.
        if name == "answer" and event["outcome"] == "ok":  # This is a busy cluster's most frequent event.
            self.fold.apply(event)
            self.client_latency.record_response_event(event, at)
            self._check_invariants(event, at)
            return
        self._replay_event(event, name, at, animate=animate)
        node = self.fold.nodes.get(id)
        if node is None:
            return
        self.submissions.record_event(event, node)
        if name == "links" and node.ways:
            self.link_fault_at = at
        if name in ("role", "state", "membership"):
            self._update_members(node)
        if name in ("role", "state", "term"):
            self.term_colours.record_node(node)
        if name == "answer":
            self.client_latency.record_response_event(event, at)
        if self.watched_since is None:  # The timers of a running cluster follow its clock.
            self.scripted_timers.record_event(event, at)
        if name == "timer" and event["kind"] == "election":
            self._max_election_timeout_s = max(self._max_election_timeout_s, event["duration"])
        timeline = self.timelines.get(id)
        if timeline is None:
            timeline = self.timelines[id] = RoleTimeline()
        if name == "stop":
            timeline.end_span(at, "stopped")
        elif node.alive and not self._is_paused_after_event(id, timeline, at):
            timeline.record_role(at, node.term, node.role, repair_stage=node.repair.stage if node.repair else "")
        if name == "role" and event["role"] == "candidate":
            timeline.add_marker(at, "candidate", event["term"])

    def _record_round(self, event: Event, at: float) -> None:
        leader = self.fold.nodes.get(event["node"])
        if leader is None or leader.role != "leader":
            return
        if event["event"] == "append":
            self.rounds.record_append(event, at)
        elif event["event"] == "slow_replication":
            self.rounds.record_slow_step(at)
        is_old_data = event["event"] == "send" and event.get("count") and event.get("first", 0) <= leader.commit_index
        if is_old_data and self.is_node_running(event["to"]) and self.can_communicate(leader.id, event["to"]):
            self.rounds.record_catch_up(event, at, leader)

    def _shows_node_running_again(self, event: Event, at: float, status: NodeConnectionStatus) -> bool:
        """Return whether an event proves that a killed or paused node runs. Polling would detect that only later."""
        if status.state == "refusing":
            return event["event"] in ("start", "damage") and at >= status.since
        # A script writes comments and cut links to the file of a paused node too.
        return status.state == "silent" and at > status.since and event["event"] not in ("state", "remark", "links")

    def _apply_fault(self, event: Event, at: float) -> None:
        """Apply a kill, a pause, a resumption or damage at the moment at which a script or the launcher caused it."""
        id, state = event["node"], _STATE_BY_FAULT.get(event["kind"])
        self._replay_event(event, "fault", at, animate=False)
        if state is not None:
            self._last_active[id] = at
            self._apply_node_connection_status(NodeConnectionStatus(id, state, at))
        elif event["kind"] == "damage":
            self.damaged_entries[id] = frozenset(event["indexes"])
            self._narrate_fault(DamageInjected(id, event["text"]), at)

    def _replay_event(self, event: Event, name: str, at: float, *, animate: bool) -> None:
        self._narrate_event(event, at)
        if disruption := self.leader_changes.record_event(event, self.fold, at, self._reaches_majority):
            sentence = self._narrator.create_sentence(
                at, event["node"], event["term"], disruption, DISRUPTION_RULE, position=self._position
            )
            insert_sentence(self.sentences, sentence)
        self.metrics.record_event(event, self.fold)
        # Nodes are polled separately, so a message's receipt may have been applied before its send.
        received = self.fold.messages.get(event["id"]) if name == "send" else None
        self.fold.apply(event)
        if received is not None:
            self.fold.messages[received.id].received_ts = received.received_ts
        self._check_invariants(event, at)
        self.version += 1
        if name == "links":
            self.traffic.end_past_messages(self.now)
        elif animate and name in ("send", "lost") and (flight := self.fold.messages.get(event["id"])) is not None:
            obstacle = self.find_obstacle(flight.src, flight.dst)
            if name == "send":
                self.traffic.record_sent(flight, self.now, self.node(flight.dst), obstacle)
            elif obstacle is None:
                self.traffic.record_lost(flight, self.now)

    def _narrate_event(self, event: Event, at: float) -> None:
        for sentence in self._narrator.narrate(event, self.fold, at, self._position):
            insert_sentence(self.sentences, sentence)

    def stop_merging_event_descriptions(self) -> None:
        """Freeze the existing event descriptions, so that similar later events are not merged into them."""
        self._narrator.end_commit_summary()

    def _check_invariants(self, event: Event, at: float) -> None:
        """Check Raft's invariants after an event, and add a description of each violation to the event list."""
        node = self.fold.nodes.get(event["node"])
        if self.invariants is not None and node is not None:
            for violation in self.invariants.take(event, node):
                if self.is_handler_test:  # The invariants concern a whole cluster.
                    return
                sentence = replace(
                    self._narrator.describe_violation(event, violation, at), history_position=self._position
                )
                insert_sentence(self.sentences, sentence)
                self.violations.append(sentence)

    def _update_members(self, node: ReplayedNode) -> None:
        """Adopt a node's view of the membership if it is the most reliable so far.

        The view of the newest leader wins. Until a leader is known, any node's view is adopted.
        """
        term = node.term if node.role == "leader" else 0
        if node.members and term >= self._members_term:
            self._members, self._members_term = (*node.members, *node.learners), term
            self.voters = tuple(node.members)

    def _is_paused_after_event(self, id: int, timeline: RoleTimeline, at: float) -> bool:
        """Return whether a paused node is still paused after one of its events.

        An event normally shows that the node has resumed. It does not if it predates the pause, or if a script wrote
        it.
        """
        span = timeline.current_span
        return (
            span is not None and span.paused and (at <= self.statuses[id].since or self.statuses[id].state == "silent")
        )

    def _detect_node_restart(self, id: int, event: Event, at: float) -> None:
        """Record a kill if an event comes from a new process and the node's previous process did not stop cleanly."""
        node, timeline, pid = self.fold.nodes.get(id), self.timelines.get(id), event["pid"]
        if node is None or timeline is None or node.pid in (0, pid) or node.is_restart_for_repair(event):
            return
        if node.alive and timeline.current_span is not None:
            killed_at = self._last_active[id]
            timeline.end_span(killed_at, "killed")
            kill = ConnectionChanged(id, "refusing", runs_student_code=node.runs_student_code)
            self._add_backdated_event_description(
                self._narrator.create_sentence(killed_at, id, node.term, kill, is_major_event=True)
            )
        if event["event"] == "state":  # The `start` event was no longer available.
            restart = NodeStarted(id, is_restart=True, pid=pid)
            self._add_event_descriptions(
                [self._narrator.create_sentence(at, id, event["term"], restart, position=self._position)]
            )

    def _apply_node_connection_status(self, status: NodeConnectionStatus) -> None:
        id, previous, was_killed = status.node, self.statuses.get(status.node), self._status_shows_node_killed(status)
        if previous is not None and previous.state == "refusing" and status.state == "silent":
            return  # A dead node cannot be paused. It is still starting, or another program has its port.
        self.statuses[id] = status
        if (previous.state if previous else None) == status.state:
            return
        self.version += 1
        self.traffic.end_past_messages(self.now)
        if status.state != "running":
            self.leader_changes.forget_side_effects()
        node, timeline = self.node(id), self.timelines.setdefault(id, RoleTimeline())
        last_active = self._last_active.get(id, status.since)
        change = ConnectionChanged(id, status.state, status.error, node.runs_student_code)
        if status.state == "silent" and timeline.current_span is not None:
            timeline.record_role(last_active, node.term, node.role, paused=True)
            self._narrate_fault(change, status.since)
        elif status.state == "running" and previous is not None and previous.state == "silent":
            if timeline.current_span is not None:
                timeline.record_role(status.since, node.term, node.role)
            self._narrate_fault(change, status.since)
            self._narrator.on_node_back_online(id)
        elif was_killed:
            self.submissions.record_exit(id, "killed")
            timeline.end_span(status.since, "killed")
            self._narrate_fault(change, status.since)
        elif status.state in ("unreachable", "closed"):
            self._narrate_fault(change, status.since)

    def _narrate_fault(self, fault: ConnectionChanged | DamageInjected, at: float) -> None:
        self._add_event_descriptions(self._narrator.report_pending_commits())
        term = self.node(fault.node).term
        sentence = self._narrator.create_sentence(
            at, fault.node, term, fault, is_major_event=True, position=self._position
        )
        insert_sentence(self.sentences, sentence)

    def _status_shows_node_killed(self, status: NodeConnectionStatus) -> bool:
        timeline = self.timelines.get(status.node)
        was_running = self.node(status.node).alive and timeline is not None and timeline.current_span is not None
        return status.state == "refusing" and was_running

    def _is_node_paused(self, id: int) -> bool:
        span = self.timelines[id].current_span
        return span is not None and span.paused

    def _add_backdated_event_description(self, sentence: EventSentence) -> None:
        """Insert the description of a belatedly discovered event into the event list, at the time it occurred."""
        insert_sentence(self.sentences, replace(sentence, history_position=position_after_time(sentence.ts)))

    def _add_event_descriptions(self, sentences: Iterable[EventSentence]) -> None:
        for sentence in sentences:
            insert_sentence(self.sentences, sentence)


def _processor_time_s() -> float:
    """Return this thread's processor time. Pyodide cannot measure it, so there this is the elapsed time."""
    return time.thread_time() if hasattr(time, "thread_time") else time.perf_counter()
