"""The window's model of the cluster, built by replaying a source's items in chronological order.

Events arrive from several nodes in batches, so drawing them on arrival would be jerky. The model's `now`
therefore lags `DISPLAY_DELAY_S` behind real time, and each event is applied when `now` reaches it. Effects then
follow their causes, and motion is smooth. If events arrive faster than they can be shown, messages are not
animated but all other events are still applied.

Every item is also added to an `EventHistory`, from which past models are rebuilt. The model uses no threads and
no display.
"""

import time
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from glassraft.events import Event, Flight, Fold, Invariants, NodeFold
from glassraft.events.link_faults import WHOLE, LinkFault
from glassraft.gui.event_sources.base import Item, Overview, Standing
from glassraft.gui.event_sources.end_of_run import Endings
from glassraft.gui.event_sources.fast_scan import Skimmed, gist
from glassraft.gui.event_sources.reorder_buffer import Arrivals
from glassraft.gui.narration.narrator import Narrator, Sentence, insert
from glassraft.gui.state.client_latency import Calls
from glassraft.gui.state.event_history import BEGINNING, end_of
from glassraft.gui.state.metrics import Measures
from glassraft.gui.state.role_timeline import Lane
from glassraft.gui.state.traffic import Traffic

if TYPE_CHECKING:
    from glassraft.gui.state.event_history import EventHistory, What

DELAY_S = 0.18
SETTLE_S = 0.4
"""Seconds to wait at startup for all responsive nodes, so that their earlier events are applied in order."""

MAX_SENTENCES = 2000
HURRY_ABOVE = 4000
"""Number of buffered events of a node above which its messages are not animated."""

FOLLOWED_S = 1.0
"""Maximum age of a message that is still animated."""

BUDGET_S = 0.008
"""Default CPU time that one call of `Model.advance` spends on replaying events."""

CATCH_UP_S = 0.05
"""Seconds by which a lagging model advances per step, so that each frame shows a consistent past state."""

_MESSAGES = frozenset(("send", "receive", "lost"))
_LOOK_EVERY = 64


class Model:
    """The cluster's state as known from its events. `now` is the displayed wall-clock time in seconds."""

    def __init__(self, members: Sequence[int], history: "EventHistory | None" = None) -> None:
        self._history = history
        self._position = BEGINNING
        """The position in the event history of the item that is being applied."""
        self._members = self.voters = tuple(members)
        self._members_term = 0
        """The term of the leader that reported the current members, or 0 if no leader has."""
        self.fold = Fold()
        self.invariants: Invariants | None = Invariants()
        """The invariant checker. None in a past model, whose events the present model has already checked."""
        self.alarms: list[Sentence] = []
        """The sentences that report invariant violations. They are never discarded."""
        self.lanes: dict[int, Lane] = {id: Lane() for id in members}
        self.calls = Calls()
        self.traffic = Traffic()
        self.measures = Measures()
        self.sentences: deque[Sentence] = deque(maxlen=MAX_SENTENCES)
        self.standings: dict[int, Standing] = {}
        self.now = self._due = self._advanced_at = 0.0
        self.zero: float | None = None
        self.version = 0
        """A counter that increases whenever anything but the time changes."""
        self._narrator = Narrator()
        self._arrivals = Arrivals()
        self._endings = Endings()
        self._reached: dict[int, float] = {}
        """The time of each node's last known activity, from its own events or from messages that others received."""
        self._begun: float | None = None
        self._longest_timer = 0.0

    @property
    def ids(self) -> tuple[int, ...]:
        """The sorted IDs of all members and of all other nodes that have written events."""
        return tuple(sorted({*self._members, *self.fold.nodes}))

    @property
    def leader(self) -> NodeFold | None:
        """The running leader with the highest term, or None."""
        leaders = [node for node in self.fold.nodes.values() if node.role == "leader" and self.runs(node.id)]
        return max(leaders, key=lambda node: node.term, default=None)

    @property
    def commit_index(self) -> int:
        """The highest commit index on any node. An entry that one node knows to be committed is committed for all."""
        return max((node.commit_index for node in self.fold.nodes.values()), default=0)

    def is_cut_short(self, id: int) -> bool:
        """Return whether a leader that is down appended entries that its events omit but other nodes hold."""
        node = self.node(id)
        if self.runs(id) or node.role != "leader":
            return False
        return any(other.term_at(node.last_index + 1) == node.term for other in self.fold.nodes.values())

    @property
    def longest_timer_s(self) -> float:
        """The longest election timeout seen so far, used as the common scale of all timer arcs."""
        return self._longest_timer or 1.0

    @property
    def behind_s(self) -> float:
        """Seconds by which the model lags behind the received events, in addition to `DISPLAY_DELAY_S`."""
        oldest = self._arrivals.oldest
        return 0.0 if oldest is None else max(0.0, self._due - oldest)

    def node(self, id: int) -> NodeFold:
        """Return a node's replayed state, which is empty if the node has no events yet."""
        return self.fold.nodes.get(id) or NodeFold(id)

    def state(self, id: int) -> str:
        """Return a node's state: running, killed, stopped, paused, unreachable, down, unknown or outside (removed)."""
        if self._members_term and id not in self._members:
            return "outside"
        node, standing = self.node(id), self.standings.get(id)
        met = standing.state if standing else "running"
        if met == "silent":
            return "paused"
        if met == "unreachable":
            return "unreachable"
        if node.last_seq and not node.alive:
            return "stopped"
        if met == "refusing":
            return "killed" if node.last_seq else "down"
        return "running" if node.alive else "unknown"

    def runs(self, id: int) -> bool:
        return self.state(id) == "running"

    def is_cut(self, one: int, other: int) -> bool:
        """Return whether fault injection has cut the link between two nodes in both directions."""
        return self.way(one, other).is_cut and self.way(other, one).is_cut

    def is_disturbed(self, one: int, other: int) -> bool:
        """Return whether a fault is injected on the link between two nodes in either direction."""
        return self.way(one, other) != WHOLE or self.way(other, one) != WHOLE

    def way(self, src: int, dst: int) -> LinkFault:
        """Return the fault injected on messages from `src` to `dst`, combining the worst settings of both nodes."""
        ends = [id for id in (src, dst) if (src, dst) in self.node(id).ways]
        ways = [self.node(id).ways[src, dst] for id in ends if self.state(id) in ("running", "paused")]
        return LinkFault(*map(max, zip(*ways, strict=True))) if ways else WHOLE

    def links_of(self, id: int) -> list[tuple[int, int]]:
        """Return a node's links to other members, except links with both ends down, which cannot be configured."""
        there = [other for other in self.ids if other != id and self.state(other) != "outside"]
        runs = self.state(id) in ("running", "paused")
        return [(id, other) for other in there if runs or self.state(other) in ("running", "paused")]

    def last_heard_s(self, id: int) -> float | None:
        """Return the seconds since a node's last known activity, or None if it has had none."""
        heard = self._reached.get(id)
        return None if heard is None else max(0.0, self.now - heard)

    def put(self, items: Iterable[Item]) -> None:
        """Accept items from a source. Queue overviews apply immediately; other items are buffered until due."""
        for item in items:
            if isinstance(item, Overview):
                self.happens(self.now, item, following=False)
            else:
                self._arrivals.put(item)

    def advance(self, wall: float, budget_s: float = BUDGET_S) -> None:
        """Apply the buffered items up to `wall_time` minus the display delay, using at most `budget_s` of CPU time.

        The budget counts only this thread's CPU time, because otherwise the model would never catch up on a busy
        host.
        """
        if self._begun is None:
            self._begun = wall
        if wall < self._begun + SETTLE_S:
            return
        self._due = max(self.now, wall - DELAY_S)
        deadline = time.thread_time() + budget_s
        is_late = True
        while is_late:
            oldest = self._arrivals.oldest
            is_late = oldest is not None and oldest < self._due - FOLLOWED_S
            self.now = max(self.now, oldest + CATCH_UP_S if is_late and oldest is not None else self._due)
            if not self._take_what_is_due(deadline) or time.thread_time() > deadline:
                break
        self.traffic.advance(self.now)
        self._tell(self._narrator.due(self.now))

    @property
    def has_more(self) -> bool:
        """Whether any buffered item is due but has not been applied."""
        oldest = self._arrivals.oldest
        return oldest is not None and oldest <= self._due

    def _take_what_is_due(self, deadline: float) -> bool:
        """Apply the buffered items up to `now`. Return False if the deadline passed first."""
        done = 0
        while (arrived := self._arrivals.next(self.now)) is not None:
            (at, what), behind = arrived
            if isinstance(what, Standing) and self._has_gone(what) and not self._is_paused(what.node):
                at = self._reached.get(what.node, at)  # A kill is detected late, so backdate it.
                what = replace(what, since=at)
            self.happens(at, what, following=at > self._due - FOLLOWED_S and behind < HURRY_ABOVE)
            done += 1
            if done % _LOOK_EVERY == 0 and time.thread_time() > deadline:
                return False
        return True

    def load(self, events: Iterator[Event], budget_s: float = 0.04) -> bool:
        """Replay a recorded run's events for up to `budget_s`. Return True once `now` is the end of the run."""
        deadline = time.perf_counter() + budget_s
        for count, event in enumerate(events, start=1):
            at = self._arrivals.time_of(event)
            self.now = max(self.now, at)
            self.happens(at, event, following=False)
            self._endings.take(event)
            if count % _LOOK_EVERY == 0 and time.perf_counter() > deadline:
                return False
        self._tell(self._narrator.rest())
        for id, since in self._reached.items():
            if self.runs(id) and self._endings.was_gone(id, self.now - since):
                self.happens(since, Standing(id, "refusing", since), following=False)
        return True

    def go_on(self, events: Iterable[Event], standings: Iterable[Standing]) -> None:
        """Apply the events and node statuses of one playground step, and finalise the sentences that describe them."""
        for event in events:
            self.now = max(self.now, event["ts"])
            self.happens(event["ts"], event, following=True)
        for standing in standings:
            self.happens(self.now, standing, following=True)
        self._tell(self._narrator.rest())
        self.end_sentences()

    def happens(self, at: float, what: "What | Skimmed", *, following: bool) -> None:
        """Record and apply one item that occurred at time `at`. Messages are animated only if `animate` is True."""
        # There is no state to return to before the first timestamp.
        if self._history is not None and self.now:
            self._position = self._history.add(at, what, self)
        if isinstance(what, Standing):
            self._stands(what)
        elif isinstance(what, Overview):
            self.measures.overview(what)
            self.version += 1
        elif isinstance(what, Skimmed):
            self._glance_at(what)
        else:
            self._apply(what, at, following=following)

    def _glance_at(self, skimmed: Skimmed) -> None:
        self.traffic.glides.clear()  # The scan does not reveal whether these messages arrived.
        if self.invariants is not None:
            self.invariants.go_on_at(skimmed.node, skimmed.seq)
        for event in gist(skimmed, self.node(skimmed.node)):
            self._apply(event, skimmed.ends, following=True)

    def stand_at(self, moment: float) -> None:
        """Set the displayed time. All items up to `timestamp` must already have been applied."""
        self.now = moment
        self.traffic.advance(moment)

    def forget_past(self) -> None:
        """Discard the history, timelines, narration and animations, which replaying later events does not need."""
        self._history = self.invariants = None
        self.lanes, self.sentences, self.alarms = {}, deque(maxlen=0), []
        self.calls = Calls()
        self.traffic, self._narrator = Traffic(), Narrator()
        self._arrivals = Arrivals()

    def _apply(self, event: Event, at: float, *, following: bool) -> None:
        id, name = event["node"], event["event"]
        if self.zero is None or at < self.zero:  # A node that is contacted later may report earlier events.
            self.zero = at
        if "pid" in event:
            self._lives(id, event, at)
        elif (standing := self.standings.get(id)) and standing.state == "silent" and at > standing.since:
            self._stands(Standing(id, "running", at))  # Polling would detect this only later.
        self._reached[id] = at
        # The sender's own event file may end before it sent this message.
        if name == "receive" and event["from"] in self._reached:
            self._reached[event["from"]] = max(self._reached[event["from"]], event["sent_ts"])
        if name in _MESSAGES and not following:
            if name != "send" or "why" in event or event["kind"] == "RequestVote":
                self._narrate(event, at)  # Other messages produce no sentences.
            self._check(event, at)
            return  # A message event does not change the node's state.
        if (
            name == "answer" and event["outcome"] == "ok"
        ):  # The most frequent event in a busy cluster, so it takes a shortcut.
            self.calls.take(event, at)
            self._check(event, at)
            return
        self._follow(event, name, at, following=following)
        node = self.fold.nodes.get(id)
        if node is None:
            return
        if name in ("role", "state", "membership"):
            self._learn_members(node)
        if name == "answer":
            self.calls.take(event, at)
        if name == "timer" and event["kind"] == "election":
            self._longest_timer = max(self._longest_timer, event["duration"])
        lane = self.lanes.get(id)
        if lane is None:
            lane = self.lanes[id] = Lane()
        if name == "stop":
            lane.ends(at, "stopped")
        elif node.alive and not self._was_before_pause(id, lane, at):
            lane.is_now(at, node.term, node.role)
        if name == "role" and event["role"] == "candidate":
            lane.mark(at, "candidate", event["term"])

    def _follow(self, event: Event, name: str, at: float, *, following: bool) -> None:
        self._narrate(event, at)
        self.measures.take(event, self.fold)
        self.fold.apply(event)
        self._check(event, at)
        self.version += 1
        if following and name in ("send", "lost"):
            flight: Flight | None = self.fold.messages.get(event["id"])
            if flight is not None:
                (self.traffic.sent if name == "send" else self.traffic.lost)(flight, self.now)

    def _narrate(self, event: Event, at: float) -> None:
        for sentence in self._narrator.take(event, self.fold, at, self._position):
            insert(self.sentences, sentence)

    def end_sentences(self) -> None:
        """Finalise the existing sentences, so that similar later events are not merged into them."""
        self._narrator.end_sentences()

    def _check(self, event: Event, at: float) -> None:
        """Check Raft's invariants after an event, and add a sentence for each violation."""
        node = self.fold.nodes.get(event["node"])
        if self.invariants is not None and node is not None:
            for violation in self.invariants.take(event, node):
                said = replace(self._narrator.alarm(event, violation, at), position=self._position)
                insert(self.sentences, said)
                self.alarms.append(said)

    def _learn_members(self, node: NodeFold) -> None:
        """Adopt a node's member list if it is the newest leader, or if no leader has reported one yet."""
        term = node.term if node.role == "leader" else 0
        if node.members and term >= self._members_term:
            self._members, self._members_term = (*node.members, *node.learners), term
            self.voters = tuple(node.members)

    def _was_before_pause(self, id: int, lane: Lane, at: float) -> bool:
        """Return whether an event predates a node's current pause. Such events arrive only after the node resumes."""
        return lane.open is not None and lane.open.paused and at <= self.standings[id].since

    def _lives(self, id: int, event: Event, at: float) -> None:
        """Record a kill if an event comes from a new process and the node's previous process did not stop cleanly."""
        node, lane, pid = self.fold.nodes.get(id), self.lanes.get(id), event["pid"]
        if node is None or lane is None or node.pid in (0, pid):
            return
        if node.alive and lane.open is not None:
            killed_at = self._reached[id]
            lane.ends(killed_at, "killed")
            text = "was killed; its log stays on disk"
            self._tell_late(self._narrator.say(killed_at, id, node.term, text, is_turn=True))
        if event["event"] == "state":  # The `start` event was no longer available.
            text = f"comes up again as process {pid}"
            self._tell([self._narrator.say(at, id, event["term"], text, position=self._position)])

    def _stands(self, standing: Standing) -> None:
        id, was, has_gone = standing.node, self.standings.get(standing.node), self._has_gone(standing)
        self.standings[id] = standing
        if (was.state if was else None) == standing.state:
            return
        self.version += 1
        node, lane = self.node(id), self.lanes.setdefault(id, Lane())
        heard = self._reached.get(id, standing.since)
        if standing.state == "silent" and lane.open is not None:
            lane.is_now(heard, node.term, node.role, paused=True)
            self._say(standing, "is silent: it is paused, or its machine is")
        elif standing.state == "running" and was is not None and was.state == "silent":
            if lane.open is not None:
                lane.is_now(standing.since, node.term, node.role)
            self._say(standing, "answers again")
            self._narrator.came_back(id)
        elif has_gone:
            lane.ends(standing.since, "killed")
            self._say(standing, "was killed; its log stays on disk")
        elif standing.state == "unreachable":
            self._say(standing, f"cannot be reached: {standing.why or 'no way to it'}")
        elif standing.state == "closed":
            self._say(standing, f"tells nothing: {standing.why}")

    def _say(self, standing: Standing, text: str) -> None:
        self._tell(self._narrator.rest())
        term = self.node(standing.node).term
        said = self._narrator.say(
            standing.since, standing.node, term, text, is_turn=True, position=self._position
        )
        insert(self.sentences, said)

    def _has_gone(self, standing: Standing) -> bool:
        """Return whether `status` shows that a running node has been killed."""
        lane = self.lanes.get(standing.node)
        runs = self.node(standing.node).alive and lane is not None and lane.open is not None
        return standing.state == "refusing" and runs

    def _is_paused(self, id: int) -> bool:
        span = self.lanes[id].open
        return span is not None and span.paused

    def _tell_late(self, sentence: Sentence) -> None:
        """Insert a sentence about an event that was discovered late, at the history position of that event."""
        insert(self.sentences, replace(sentence, position=end_of(sentence.ts)))

    def _tell(self, sentences: Iterable[Sentence]) -> None:
        for sentence in sentences:
            insert(self.sentences, sentence)
