"""Replay of events to reconstruct the state of each node and the messages in flight at any point in time.

`ReplayedNode` replays one node's events, and `Fold` the merged events of all nodes. Starting at any `state` event
gives the same result as starting at the beginning. Unknown events and absent optional fields are ignored, so that
the logs of other versions can be read.
"""

from bisect import bisect_right
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from glassraft.events.link_faults import CUT, LinkFault
from glassraft.events.reader import Event
from glassraft.events.types import COMMON

RECENT_ENTRIES = 4096
"""Number of entries at the end of each log whose kind and operation name are retained."""

RECENT_MESSAGES = 8192
"""Maximum number of messages that a `Fold` retains. The oldest are dropped first."""


Run = tuple[int, int, int]
"""Consecutive log entries of one term: (first index, last index, term)."""


@dataclass(slots=True)
class NodeFold:
    """The state of one node, reconstructed from its events. The field names follow Figure 2.

    `alive` is False before the first event and after a clean stop. It stays True for a killed node, which cannot
    log its own exit. The next `start` event begins a new incarnation.
    """

    id: int
    alive: bool = False
    role: str = "follower"
    term: int = 0
    voted_for: int | None = None
    leader_id: int | None = None
    commit_index: int = 0
    last_applied: int = 0
    first_log_index: int = 1
    base_term: int = 0
    """Term of the entry that precedes `first_log_index`, or 0 if there is none."""
    log: list[list[int]] = field(default_factory=list)
    """The log, run-length encoded by term as [first index, last index, term], so that long logs stay small."""
    recent: dict[int, tuple[str, str]] = field(default_factory=dict)
    """The (kind, operation name) of recent entries by index, for those seen in an `append` event."""
    next_index: dict[int, int] = field(default_factory=dict)
    match_index: dict[int, int] = field(default_factory=dict)
    votes_granted: list[int] = field(default_factory=list)
    votes_refused: list[int] = field(default_factory=list)
    pre_votes_granted: list[int] = field(default_factory=list)
    """The nodes that granted a pre-vote. Empty unless a pre-vote is in progress (diss. §9.6)."""
    pre_votes_refused: list[int] = field(default_factory=list)
    members: list[int] = field(default_factory=list)
    learners: list[int] = field(default_factory=list)
    configurations: list[list[Any]] = field(default_factory=list)
    """The configurations in the log, as [index, voters, learners]. Only the latest if no others were recorded."""
    settings: Mapping[str, float] = field(default_factory=dict)
    """The node's Raft settings, named as in raft/settings.py. Empty if no event has recorded them."""
    elected_by: list[int] = field(default_factory=list)
    """The voters that elected this node as leader. Empty if the election was not among the events."""
    heard: dict[int, "Flight"] = field(default_factory=dict)
    """The last message received from each peer, by the peer's ID."""
    timer_kind: str = ""
    timer_started: float = 0.0
    """Wall-clock time at which the node's timer started, in seconds."""
    timer_started_mono: float = 0.0
    timer_duration: float = 0.0
    cut: list[int] = field(default_factory=list)
    """The peers to which this node's links were deliberately cut."""
    ways: dict[tuple[int, int], LinkFault] = field(default_factory=dict)
    """The faults injected into this node's links, including cuts, by (sender, receiver)."""
    pid: int = 0
    stop_reason: str = ""
    last_ts: float = 0.0
    last_seq: int = 0

    @property
    def last_index(self) -> int:
        """Index of the last log entry, or `first_log_index - 1` if the log is empty."""
        return self.log[-1][1] if self.log else self.first_log_index - 1

    @property
    def last_term(self) -> int:
        """Term of the last log entry, even if it was compacted, or 0 if the log never had an entry."""
        return self.log[-1][2] if self.log else self.base_term

    def term_at(self, index: int) -> int:
        """Return the term of the entry at `index`, or 0 if the log has no such entry."""
        at = bisect_right(self.log, index, key=_first_of_run) - 1
        return self.log[at][2] if at >= 0 and index <= self.log[at][1] else 0

    def part(self, first: int, last: int) -> tuple[Run, ...]:
        """Return the log entries from `first` to `last` inclusive, as (first index, last index, term) runs."""
        if self.log and first >= self.log[-1][0]:
            return ((first, last, self.log[-1][2]),)
        at = max(0, bisect_right(self.log, first, key=_first_of_run) - 1)
        runs = []
        for begin, end, term in self.log[at:]:
            if begin > last:
                break
            runs.append((max(begin, first), min(end, last), term))
        return tuple(runs)

    def whole(self) -> dict[str, object]:
        """Return the state as `term` and the fields of a `state` event, for comparison with a recorded one."""
        return {
            "term": self.term,
            "role": self.role,
            "voted_for": self.voted_for,
            "leader_id": self.leader_id,
            "commit_index": self.commit_index,
            "last_applied": self.last_applied,
            "last_log_index": self.last_index,
            "last_log_term": self.last_term,
            "first_log_index": self.first_log_index,
            "base_term": self.base_term,
            "log": [list(run) for run in self.log],
            "peers": {str(peer): [self.next_index[peer], self.match_index[peer]] for peer in self.next_index},
            "members": list(self.members),
            "learners": list(self.learners),
            "pid": self.pid,
        }

    def apply(self, event: Event) -> None:
        """Update the state with the node's next event."""
        self.last_ts = event.get("ts", self.last_ts)
        self.last_seq = event.get("seq", self.last_seq)
        change = _CHANGES.get(event["event"])
        if change is not None:
            change(self, event)
        self.term = event.get("term", self.term)

    def _start(self, event: Event) -> None:
        self.alive = True
        self.stop_reason = ""
        self.pid = event.get("pid", self.pid)
        self.members = event.get("members", self.members)
        self.timer_kind, self.timer_duration = "", 0.0
        self.cut, self.ways = [], {}
        self._become("follower", None)

    def _state(self, event: Event) -> None:
        self.alive = True
        if (event.get("role"), event.get("term")) != (self.role, self.term):
            self.elected_by = []  # Events are missing, including those of the election.
        for name in _PLAIN:
            setattr(self, name, event.get(name, getattr(self, name)))
        self.log = [list(run) for run in event.get("log", ())]
        self._forget_entries_outside()
        peers = {int(peer): row for peer, row in event.get("peers", {}).items()}
        self.next_index = {peer: row[0] for peer, row in peers.items()}
        self.match_index = {peer: row[1] for peer, row in peers.items()}
        self.members = list(event.get("members", self.members))
        self.learners = list(event.get("learners", ()))
        self.configurations = event.get("configurations") or [[0, self.members, self.learners]]
        self.votes_granted = list(event.get("votes", self.votes_granted))
        self.settings = event.get("settings", self.settings)
        self.pid = event.get("pid", self.pid)
        self._has_heard(event.get("term", self.term))
        if "cut" in event:
            self._links(event)

    def _has_heard(self, term: int) -> None:
        """Add placeholders to `heard` for earlier messages that the known leader and match indexes imply."""
        told = {peer: index for peer, index in self.match_index.items() if index}
        if self.leader_id not in (None, self.id):
            told[self.leader_id] = self.last_index if self.last_term == term else self.commit_index
        for peer, index in told.items():
            fields = {"prev": [0, index], "count": 0}
            message = Flight("", "AppendEntries", peer, self.id, term, self.last_ts, fields=fields)
            self.heard.setdefault(peer, message)

    def _links(self, event: Event) -> None:
        self.cut, self.ways = list(event["cut"]), ways_in(event)

    def _stop(self, event: Event) -> None:
        self.alive = False
        self.stop_reason = event.get("reason", "")
        self.timer_duration = 0.0
        self._become("follower", None)

    def _role(self, event: Event) -> None:
        self._become(event["role"], event.get("leader_id", self.leader_id))

    def _become(self, role: str, leader_id: int | None) -> None:
        self._asks_no_longer()
        if role != self.role:
            self.elected_by = self.votes_granted if role == "leader" else []
            self.votes_granted, self.votes_refused = [], []
            self.next_index, self.match_index = {}, {}
            if role == "leader":  # Figure 2: reinitialised after election.
                others = [member for member in self.members + self.learners if member != self.id]
                self.next_index = dict.fromkeys(others, self.last_index + 1)
                self.match_index = dict.fromkeys(others, 0)
        self.role = role
        self.leader_id = leader_id

    def _term(self, event: Event) -> None:
        if event["term"] != self.term:
            self.voted_for = None
            self.leader_id = None
            self.votes_granted, self.votes_refused = [], []
            self._asks_no_longer()

    def _vote(self, event: Event) -> None:
        if event["granted"]:
            self.voted_for = event["candidate"]
            self._asks_no_longer()

    def _votes(self, event: Event) -> None:
        self.votes_granted = list(event["granted"])
        self.votes_refused = list(event.get("refused", ()))

    def _pre_votes(self, event: Event) -> None:
        self.pre_votes_granted = list(event["granted"])
        self.pre_votes_refused = list(event.get("refused", ()))

    def _asks_no_longer(self) -> None:
        self.pre_votes_granted, self.pre_votes_refused = [], []

    def _leader(self, event: Event) -> None:
        self.leader_id = event["leader_id"]
        self._asks_no_longer()

    def _timer(self, event: Event) -> None:
        self.timer_kind = event.get("kind", "")
        self.timer_started = event.get("ts", self.timer_started)
        self.timer_started_mono = event.get("mono", self.timer_started_mono)
        self.timer_duration = event["duration"]

    def _append(self, event: Event) -> None:
        for index, term, kind, what in event["entries"]:
            if index <= self.last_index:
                self._cut_from(index)
            if self.log and self.log[-1][2] == term:
                self.log[-1][1] = index
            else:
                self.log.append([index, index, term])
            self.recent[index] = (kind, what)
        if len(self.recent) > RECENT_ENTRIES + RECENT_ENTRIES // 4:
            self._forget_old_entries()

    def _truncate(self, event: Event) -> None:
        self._cut_from(event["from"])

    def _cut_from(self, index: int) -> None:
        while self.log and self.log[-1][0] >= index:
            self.log.pop()
        if self.log and self.log[-1][1] >= index:
            self.log[-1][1] = index - 1
        for gone in [each for each in self.recent if each >= index]:
            del self.recent[gone]

    def _forget_entries_outside(self) -> None:
        """Remove from `recent` the entries that are outside the log's index range."""
        first, last = self.first_log_index, self.last_index
        self.recent = {index: what for index, what in self.recent.items() if first <= index <= last}

    def _forget_old_entries(self) -> None:
        lowest = self.last_index - RECENT_ENTRIES
        self.recent = {index: what for index, what in self.recent.items() if index > lowest}

    def _compact(self, event: Event) -> None:
        self.first_log_index = event["first"]
        self.base_term = event.get("base_term", self.base_term)
        while self.log and self.log[0][1] < self.first_log_index:
            del self.log[0]
        if self.log:
            self.log[0][0] = max(self.log[0][0], self.first_log_index)
        self._forget_entries_outside()

    def _install(self, event: Event) -> None:
        index = event["index"]
        if not event.get("keeps_log", False):
            self.log.clear()
        self._compact({**event, "first": index + 1})
        self.commit_index = max(self.commit_index, index)
        self.last_applied = index

    def _commit(self, event: Event) -> None:
        self.commit_index = event["index"]

    def _applied(self, event: Event) -> None:
        self.last_applied = event["last"]

    def _progress(self, event: Event) -> None:
        self.next_index[event["peer"]] = event["next"]
        self.match_index[event["peer"]] = event["match"]

    def _membership(self, event: Event) -> None:
        self.members = list(event["members"])
        self.learners = list(event.get("learners", ()))
        index = event.get("index", 0)
        before = [row for row in self.configurations if row[0] < index]
        self.configurations = [*before, [index, self.members, self.learners]]
        if self.role == "leader":  # Track added peers and drop removed ones (diss. §4.1).
            others = [member for member in self.members + self.learners if member != self.id]
            self.next_index = {peer: self.next_index.get(peer, self.last_index + 1) for peer in others}
            self.match_index = {peer: self.match_index.get(peer, 0) for peer in others}


def ways_in(event: Event) -> dict[tuple[int, int], LinkFault]:
    """Return the link faults in an event, by (sender, receiver). Older versions record only cuts."""
    if "ways" in event:
        return {(src, dst): LinkFault(delay_ms, loss) for src, dst, delay_ms, loss in event["ways"]}
    id = event["node"]
    return {way: CUT for peer in event["cut"] for way in ((id, peer), (peer, id))}


_PLAIN = ("role", "voted_for", "leader_id", "commit_index", "last_applied", "first_log_index", "base_term")
"""The fields that are copied unchanged from a `state` event to a `ReplayedNode`."""

_CHANGES: Mapping[str, Callable[[NodeFold, Event], None]] = {
    "start": NodeFold._start,
    "state": NodeFold._state,
    "links": NodeFold._links,
    "stop": NodeFold._stop,
    "role": NodeFold._role,
    "term": NodeFold._term,
    "vote": NodeFold._vote,
    "votes": NodeFold._votes,
    "pre_votes": NodeFold._pre_votes,
    "leader": NodeFold._leader,
    "timer": NodeFold._timer,
    "append": NodeFold._append,
    "truncate": NodeFold._truncate,
    "compact": NodeFold._compact,
    "install": NodeFold._install,
    "commit": NodeFold._commit,
    "apply": NodeFold._applied,
    "progress": NodeFold._progress,
    "membership": NodeFold._membership,
}


class Voter(NamedTuple):
    """The parts of a server's state that determine whether it grants a vote."""

    last: tuple[int, int]
    """Term and index of the server's last log entry."""
    voted_for: int | None
    leader_id: int | None


@dataclass(slots=True)
class Flight:
    """A message between two nodes, and whether it was received, was lost or is still in flight.

    `sent_ts` and `received_ts` are wall-clock seconds at the sender and the receiver. `lost` gives the reason for
    a loss. If the sender was killed before it logged the `send` event, the `receive` event supplies the data.
    """

    id: str
    kind: str
    src: int
    dst: int
    term: int
    sent_ts: float
    received_ts: float | None = None
    lost: str | None = None
    fields: dict[str, Any] = field(default_factory=dict)
    why: str = ""
    """For a reply, the name of the rule that decided it."""
    entries: tuple[Run, ...] = ()
    """For an AppendEntries request, its entries as (first index, last index, term) runs."""
    voter: "Voter | None" = None
    """For a RequestVoteReply, the voter's state when it replied."""

    @property
    def under_way(self) -> bool:
        """Whether the message is in flight: neither received nor known to be lost."""
        return self.received_ts is None and self.lost is None


class Fold:
    """The state of a cluster, reconstructed by replaying its events.

    Create an empty `Fold` and pass each event from `read_all` or `read_node` to `apply`, in order.

    Attributes:
        nodes: The `ReplayedNode` of each node that has had an event, by node ID.
        messages: The `MessageRecord` of each of the last `MAX_RECENT_MESSAGES` messages, by message ID.
    """

    def __init__(self) -> None:
        self.nodes: dict[int, NodeFold] = {}
        self.messages: dict[str, Flight] = {}

    def apply(self, event: Event) -> None:
        """Update `nodes` and `messages` with the next event. Event types that are unknown are ignored.

        Args:
            event: The next event, as yielded by `read_all` or `read_node`.

        Raises:
            KeyError: The event lacks a field that is needed to replay it. A malformed value may raise
                `TypeError`, `ValueError` or `IndexError` instead.
        """
        node = self.nodes.get(event["node"])
        if node is None:
            node = self.nodes[event["node"]] = NodeFold(event["node"])
        name = event["event"]
        if name == "send":
            self._sent(event, node)
        elif name == "receive":
            node.heard[event["from"]] = self._received(event)
        elif name == "lost":
            self._lost(event)
        elif name in ("start", "stop"):
            self._nobody_receives(event["node"], "was not running")
        node.apply(event)

    def _sent(self, event: Event, sender: NodeFold) -> None:
        first, count = event.get("first", 0), event.get("count", 0)
        self._remember(
            Flight(
                event["id"],
                event["kind"],
                event["node"],
                event["to"],
                _term_of(event),
                event["ts"],
                fields=_own_fields(event),
                why=event.get("why", ""),
                entries=sender.part(first, first + count - 1) if first and count else (),
                voter=_voter(sender) if event["kind"] == "RequestVoteReply" else None,
            )
        )

    def _received(self, event: Event) -> Flight:
        flight = self.messages.get(event["id"])
        if flight is None:
            flight = Flight(
                event["id"],
                event["kind"],
                event["from"],
                event["node"],
                _term_of(event),
                event["sent_ts"],
                fields=_own_fields(event),
            )
            self._remember(flight)
        flight.received_ts = event["ts"]
        flight.lost = None
        return flight

    def _lost(self, event: Event) -> None:
        flight = self.messages.get(event["id"])
        if flight is not None and flight.received_ts is None:
            flight.lost = event.get("why", "")

    def _nobody_receives(self, node: int, why: str) -> None:
        """Mark the messages in flight to `node` as lost, because its next incarnation will not receive them."""
        for flight in self.messages.values():
            if flight.dst == node and flight.under_way:
                flight.lost = why

    def _remember(self, flight: Flight) -> None:
        self.messages[flight.id] = flight
        if len(self.messages) > RECENT_MESSAGES:
            del self.messages[next(iter(self.messages))]


_NOT_OWN = frozenset({*COMMON, "to", "from", "kind", "id", "msg_term", "sent", "sent_ts"})


def _own_fields(event: Event) -> dict[str, Any]:
    return {name: value for name, value in event.items() if name not in _NOT_OWN}


def _term_of(event: Event) -> int:
    """Return the term of the message in an event, which defaults to the term of the node that logged it."""
    term: int = event["msg_term"] if "msg_term" in event else event["term"]
    return term


def _voter(node: NodeFold) -> Voter:
    return Voter((node.last_term, node.last_index), node.voted_for, node.leader_id)


def _first_of_run(run: list[int]) -> int:
    return run[0]
