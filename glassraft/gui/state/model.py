"""All that the window knows: items from a source, folded in order of time, a moment behind the present.

Events of several nodes come in batches; drawn as they came they would jump. So the model's
`now` runs DELAY_S behind, and an event counts when its time has come: effects follow causes,
and everything moves evenly. Where events come faster than they can be shown, messages are
passed over and the rest is folded. No thread, no display. What happens is also put on a tape, from
which models of past moments are made. Next: playback.py, view.py and scene/.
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
"""At first, until every node that answers has been heard: so that what is past is told in order."""

MAX_SENTENCES = 2000
HURRY_ABOVE = 4000
"""More events waiting than this, and messages are no longer followed one by one."""

FOLLOWED_S = 1.0
"""Messages longer ago than this are history, and not shown on their way."""

BUDGET_S = 0.008
"""How long events are folded at a time."""

CATCH_UP_S = 0.05
"""A picture that is behind goes on by so much at a time, and shows everything as it was then."""

_MESSAGES = frozenset(("send", "receive", "lost"))
_LOOK_EVERY = 64


class Model:
    """What is known of a cluster. `now` is the moment that is drawn (wall clock, seconds)."""

    def __init__(self, members: Sequence[int], history: "EventHistory | None" = None) -> None:
        self._history = history
        self._position = BEGINNING
        """Where on the tape that stands which happens now."""
        self._members = self.voters = tuple(members)
        self._members_term = 0
        """The term of the leader who told of them; 0 until one did."""
        self.fold = Fold()
        self.invariants: Invariants | None = Invariants()
        """None in a model of the past: the present has seen all that it sees."""
        self.alarms: list[Sentence] = []
        """What was told of invariants that were broken; never forgotten."""
        self.lanes: dict[int, Lane] = {id: Lane() for id in members}
        self.calls = Calls()
        self.traffic = Traffic()
        self.measures = Measures()
        self.sentences: deque[Sentence] = deque(maxlen=MAX_SENTENCES)
        self.standings: dict[int, Standing] = {}
        self.now = self._due = self._advanced_at = 0.0
        self.zero: float | None = None
        self.version = 0
        """Rises whenever something other than the time has changed."""
        self._narrator = Narrator()
        self._arrivals = Arrivals()
        self._endings = Endings()
        self._reached: dict[int, float] = {}
        """When each node last did something that itself or another tells of."""
        self._begun: float | None = None
        self._longest_timer = 0.0

    @property
    def ids(self) -> tuple[int, ...]:
        """Every node that is a member or was heard of, in order."""
        return tuple(sorted({*self._members, *self.fold.nodes}))

    @property
    def leader(self) -> NodeFold | None:
        """The leader of the highest term among the nodes that run."""
        leaders = [node for node in self.fold.nodes.values() if node.role == "leader" and self.runs(node.id)]
        return max(leaders, key=lambda node: node.term, default=None)

    @property
    def commit_index(self) -> int:
        """Up to where entries are committed: what any node knows of holds for all."""
        return max((node.commit_index for node in self.fold.nodes.values()), default=0)

    def is_cut_short(self, id: int) -> bool:
        """Whether a node that is gone had more entries than it could tell of: others have them of its own term."""
        node = self.node(id)
        if self.runs(id) or node.role != "leader":
            return False
        return any(other.term_at(node.last_index + 1) == node.term for other in self.fold.nodes.values())

    @property
    def longest_timer_s(self) -> float:
        """The longest election timeout seen: one scale for every node's arc."""
        return self._longest_timer or 1.0

    @property
    def behind_s(self) -> float:
        """How far the picture lags behind what has come in, beyond the usual moment."""
        oldest = self._arrivals.oldest
        return 0.0 if oldest is None else max(0.0, self._due - oldest)

    def node(self, id: int) -> NodeFold:
        """What the node's events tell; an empty fold where none came yet."""
        return self.fold.nodes.get(id) or NodeFold(id)

    def state(self, id: int) -> str:
        """ "running", "killed", "stopped", "paused" (silent), "unreachable", "down", "outside" or "unknown"."""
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
        """Whether the node is up, as far as is known."""
        return self.state(id) == "running"

    def is_cut(self, one: int, other: int) -> bool:
        """Whether the link between the two nodes is cut on purpose, both ways."""
        return self.way(one, other).is_cut and self.way(other, one).is_cut

    def is_disturbed(self, one: int, other: int) -> bool:
        """Whether anything is in force on the link between the two nodes, one way at least."""
        return self.way(one, other) != WHOLE or self.way(other, one) != WHOLE

    def way(self, src: int, dst: int) -> LinkFault:
        """What befalls messages from the one node to the other on purpose: the worst that either end has in force."""
        ends = [id for id in (src, dst) if (src, dst) in self.node(id).ways]
        ways = [self.node(id).ways[src, dst] for id in ends if self.state(id) in ("running", "paused")]
        return LinkFault(*map(max, zip(*ways, strict=True))) if ways else WHOLE

    def links_of(self, id: int) -> list[tuple[int, int]]:
        """The node's links to all other members, but for those between two that do not run: nobody could be told."""
        there = [other for other in self.ids if other != id and self.state(other) != "outside"]
        runs = self.state(id) in ("running", "paused")
        return [(id, other) for other in there if runs or self.state(other) in ("running", "paused")]

    def last_heard_s(self, id: int) -> float | None:
        """How long ago the node last told anything, seconds."""
        heard = self._reached.get(id)
        return None if heard is None else max(0.0, self.now - heard)

    def put(self, items: Iterable[Item]) -> None:
        """Take what a source handed over; events count when their time has come."""
        for item in items:
            if isinstance(item, Overview):
                self.happens(self.now, item, following=False)
            else:
                self._arrivals.put(item)

    def advance(self, wall: float, budget_s: float = BUDGET_S) -> None:
        """Bring the picture to `wall` less the delay, working no longer than the budget allows.

        What other programs take of the processor meanwhile does not count, or a busy machine would never catch up.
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
        """Whether something has come in that is due and was not taken in yet."""
        oldest = self._arrivals.oldest
        return oldest is not None and oldest <= self._due

    def _take_what_is_due(self, deadline: float) -> bool:
        """Whether there was the time for all of it."""
        done = 0
        while (arrived := self._arrivals.next(self.now)) is not None:
            (at, what), behind = arrived
            if isinstance(what, Standing) and self._has_gone(what) and not self._is_paused(what.node):
                at = self._reached.get(what.node, at)  # a kill is found out later
                what = replace(what, since=at)
            self.happens(at, what, following=at > self._due - FOLLOWED_S and behind < HURRY_ABOVE)
            done += 1
            if done % _LOOK_EVERY == 0 and time.thread_time() > deadline:
                return False
        return True

    def load(self, events: Iterator[Event], budget_s: float = 0.04) -> bool:
        """Fold a finished run's next events within the budget. True at its end, which is then `now`."""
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
        """This came next, in a run that stands still after it: what is told of it stays as it is."""
        for event in events:
            self.now = max(self.now, event["ts"])
            self.happens(event["ts"], event, following=True)
        for standing in standings:
            self.happens(self.now, standing, following=True)
        self._tell(self._narrator.rest())
        self.end_sentences()

    def happens(self, at: float, what: "What | Skimmed", *, following: bool) -> None:
        """Take in the next thing, of the moment `at`; messages are shown on their way where they are `following`."""
        if self._history is not None and self.now:  # before the first moment there is nothing to go back to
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
        self.traffic.glides.clear()  # what became of them is not read
        if self.invariants is not None:
            self.invariants.go_on_at(skimmed.node, skimmed.seq)
        for event in gist(skimmed, self.node(skimmed.node)):
            self._apply(event, skimmed.ends, following=True)

    def stand_at(self, moment: float) -> None:
        """Be the picture of that moment, once everything has happened that had by then."""
        self.now = moment
        self.traffic.advance(moment)

    def forget_past(self) -> None:
        """Keep only what the next moments follow from."""
        self._history = self.invariants = None
        self.lanes, self.sentences, self.alarms = {}, deque(maxlen=0), []
        self.calls = Calls()
        self.traffic, self._narrator = Traffic(), Narrator()
        self._arrivals = Arrivals()

    def _apply(self, event: Event, at: float, *, following: bool) -> None:
        id, name = event["node"], event["event"]
        if self.zero is None or at < self.zero:  # a node that is met later may tell of earlier things
            self.zero = at
        if "pid" in event:
            self._lives(id, event, at)
        elif (standing := self.standings.get(id)) and standing.state == "silent" and at > standing.since:
            self._stands(Standing(id, "running", at))  # a call finds that out later
        self._reached[id] = at
        if name == "receive" and event["from"] in self._reached:  # whose own file may have ended before
            self._reached[event["from"]] = max(self._reached[event["from"]], event["sent_ts"])
        if name in _MESSAGES and not following:
            if name != "send" or "why" in event or event["kind"] == "RequestVote":
                self._narrate(event, at)  # the others say nothing
            self._check(event, at)
            return  # it says nothing else of the node
        if (
            name == "answer" and event["outcome"] == "ok"
        ):  # a busy cluster writes more of them than of all else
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
        """What has been told stays as it is, though more of the same may come."""
        self._narrator.end_sentences()

    def _check(self, event: Event, at: float) -> None:
        """Whether Raft's invariants still hold."""
        node = self.fold.nodes.get(event["node"])
        if self.invariants is not None and node is not None:
            for violation in self.invariants.take(event, node):
                said = replace(self._narrator.alarm(event, violation, at), position=self._position)
                insert(self.sentences, said)
                self.alarms.append(said)

    def _learn_members(self, node: NodeFold) -> None:
        """Who belongs to the cluster is what its newest leader says; until one is heard, what any node says."""
        term = node.term if node.role == "leader" else 0
        if node.members and term >= self._members_term:
            self._members, self._members_term = (*node.members, *node.learners), term
            self.voters = tuple(node.members)

    def _was_before_pause(self, id: int, lane: Lane, at: float) -> bool:
        """What a node wrote before it was paused comes in only when it goes on."""
        return lane.open is not None and lane.open.paused and at <= self.standings[id].since

    def _lives(self, id: int, event: Event, at: float) -> None:
        """A node that is another process than before, and did not stop, was killed in between."""
        node, lane, pid = self.fold.nodes.get(id), self.lanes.get(id), event["pid"]
        if node is None or lane is None or node.pid in (0, pid):
            return
        if node.alive and lane.open is not None:
            killed_at = self._reached[id]
            lane.ends(killed_at, "killed")
            text = "was killed; its log stays on disk"
            self._tell_late(self._narrator.say(killed_at, id, node.term, text, is_turn=True))
        if event["event"] == "state":  # its start was no longer to be had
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
        """Whether this says that a node which ran was killed."""
        lane = self.lanes.get(standing.node)
        runs = self.node(standing.node).alive and lane is not None and lane.open is not None
        return standing.state == "refusing" and runs

    def _is_paused(self, id: int) -> bool:
        span = self.lanes[id].open
        return span is not None and span.paused

    def _tell_late(self, sentence: Sentence) -> None:
        """What turns out long after it happened counts as told when it did."""
        insert(self.sentences, replace(sentence, position=end_of(sentence.ts)))

    def _tell(self, sentences: Iterable[Sentence]) -> None:
        for sentence in sentences:
            insert(self.sentences, sentence)
