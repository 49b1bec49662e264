"""The simulator's own state at every moment of a run. Nothing here is derived from the contents of events."""

import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import pairwise
from typing import Any, Literal, NamedTuple

from glassraft.gui.scene import RenderContext
from glassraft.jobqueue.commands.records import Renewal
from glassraft.raft.messages import Message
from glassraft.replica.loop_inputs import RequestResult

Setting = Literal["live", "late", "playground", "landing", "by hand", "recorded"]
"""The kind of window. A "late" one opens during the run, and one whose nodes run "by hand" cannot control them."""

Link = tuple[int, int]


class TrueDisk(NamedTuple):
    """The faults of a node's storage, whether or not it has noticed them."""

    is_full: bool = False
    damaged_indexes: frozenset[int] = frozenset()
    queue_damage: str = ""
    raft_damage: str = ""
    is_rolled_back: bool = False
    repair_stage: str = ""

    @property
    def is_damaged(self) -> bool:
        return bool(self.damaged_indexes or self.queue_damage or self.raft_damage or self.is_rolled_back)


class TrueNode(NamedTuple):
    """The variables of a node's Raft server and state machine. A killed node keeps its last values."""

    id: int
    role: str = "follower"
    term: int = 0
    voted_for: int | None = None
    leader_id: int | None = None
    votes: frozenset[int] = frozenset()
    pre_votes: frozenset[int] = frozenset()
    voters: tuple[int, ...] = ()
    members: tuple[int, ...] = ()
    log: tuple[tuple[int, int, int], ...] = ()
    """The entries after the snapshot, as runs of (first index, last index, term)."""
    snapshot_index: int = 0
    last_index: int = 0
    durable_index: int = 0
    commit_index: int = 0
    match_index: Mapping[int, int] = {}
    last_reply_at: Mapping[int, float] = {}
    """The monotonic time of each follower's last reply to this leader."""
    paused_followers: frozenset[int] = frozenset()
    uncounted_followers: frozenset[int] = frozenset()
    transfer_target: int | None = None
    has_suspect_snapshot: bool = False
    disk: TrueDisk = TrueDisk()
    timer_left_ms: float = math.inf
    """The time until the queue's next timer other than a lease. It is read only during slow replication."""
    applied_index: int = 0
    highest_commit_index: int = 0
    highest_applied_index: int = 0
    process: Literal["running", "paused", "killed"] = "killed"
    incarnation: int = 0
    election_deadline: float = math.inf
    election_timeout_s: float = 0.0
    monotonic_s: float = 0.0
    ts: float = -math.inf
    seq: int = 0
    """The number of the event that the node wrote in this state. It orders the states that have the same time."""


class TrueEntry(NamedTuple):
    """A log entry, such as a "Submit" or a "Noop", and the time at which its leader appended it."""

    log_index: int
    term: int
    operation: str
    arguments: Mapping[str, Any]
    appended_at: float
    request: tuple[str, int]
    """The client's session and sequence number, which a retry repeats."""


ERROR_BY_FAILURE_KIND = {
    "timeout": "timed out: it ran longer than 1 s; its event loop was blocked by secret",
    "crash": "the job's process died (secret)",
}
"""The errors that the simulated worker reports besides exceptions."""


EXPIRY_CAUSES = ("lease_expired", "never_started")


class TrueChange(NamedTuple):
    """A job's change of state in the entry at `log_index`, and its row in the queue after that entry."""

    job: str
    log_index: int
    before: str
    after: str
    cause: str
    task: str
    worker: str | None
    attempt: int
    failures: int


@dataclass
class TrueRequest:
    """A request that a node received from a client, worker or operator. `result` is known from `answered_at` on."""

    node: int
    operation: str
    arguments: Mapping[str, Any]
    arrived_at: float
    request: tuple[str, int]
    answered_at: float = math.inf
    result: RequestResult | None = None
    known_leader: int | None = None
    """The node's `leader_id` when it responded."""
    is_answered_locally: bool = False
    """Whether the node responded before it received anything else."""


@dataclass
class Gap:
    """A stretch of one node's events that the reader does not get. A time that has not come yet is infinite."""

    node: int
    last_heard_at: float
    """The time of the last event before the gap."""
    began_at: float
    """The time of the first dropped event."""
    misleads_from: float = math.inf
    """The time of the first dropped event that is more than a message or a timer."""
    revealed_at: float = math.inf
    """The time of the first event after the gap, whose sequence number reveals it."""
    restored_at: float = math.inf
    """The time of the first `state` event after the gap."""


@dataclass
class History:
    """Everything that has happened in a run, including what a window has not shown yet."""

    setting: Setting
    states: dict[int, list[TrueNode]] = field(default_factory=dict)
    cuts: list[tuple[float, frozenset[Link]]] = field(default_factory=lambda: [(-math.inf, frozenset())])
    leaders: dict[int, int] = field(default_factory=dict)
    """The leader of each term that had one."""
    entries: dict[tuple[int, int], TrueEntry] = field(default_factory=dict)
    """Every entry that was ever appended, by index and term."""
    committed: dict[int, TrueEntry] = field(default_factory=dict)
    changes_by_index: dict[int, list[TrueChange]] = field(default_factory=dict)
    changes_by_job: dict[str, list[TrueChange]] = field(default_factory=lambda: defaultdict(list))
    applied_at: dict[tuple[int, int], dict[int, float]] = field(default_factory=lambda: defaultdict(dict))
    """The time at which a process applied each log index, by node ID and incarnation."""
    commit_latencies_s: dict[int, float] = field(default_factory=dict)
    """The time from append to commit on the leader's clock, by index, if the entry's own leader committed it."""
    requests: list[TrueRequest] = field(default_factory=list)
    messages: dict[str, Message] = field(default_factory=dict)
    """Every message that a node has sent, by ID."""
    held_since: dict[int, float] = field(default_factory=dict)
    """The time at which a window first asked the leader to hold an entry, by index."""
    violations: list[str] = field(default_factory=list)
    """The properties that the simulator's own checks have found violated."""
    gaps: list[Gap] = field(default_factory=list)
    script: Sequence[str] = ()

    def span_at(self, id: int, ts: float) -> range:
        """Return the positions in `states[id]` of the state just before `ts` and of all states at exactly `ts`."""
        states = self.states[id]
        return range(bisect_left(states, ts, key=_time_of) - 1, bisect_right(states, ts, key=_time_of))

    def at(self, ts: float, subject: int = 0) -> "Truth":
        """Return the truth after everything that happened up to `ts`, for a sentence about the node `subject`."""
        ts = round(ts, 6)
        return Truth(self, ts, {id: self.states[id][self.span_at(id, ts)[-1]] for id in self.states}, subject)

    def shown_in(self, context: RenderContext) -> "Truth":
        """Return the truth at the moment that a window shows."""
        nodes = {id: self._find_shown_state(id, context) for id in self.states}
        return Truth(self, context.model.now, nodes, context=context)

    def _find_shown_state(self, id: int, context: RenderContext) -> TrueNode:
        """Return a node's state at the displayed time. Slow motion can stop between two events of the same time.

        A window cannot see when a node died after its last action, so it may show the kill from that action on.
        A pause from before the window opened leaves no trace at all.
        """
        model = context.model
        states = self.states[id]
        before, *simultaneous = self.span_at(id, model.now)
        position = max((each for each in simultaneous if states[each].seq <= model.node(id).last_seq), default=before)
        is_kill_next = position + 1 < len(states) and states[position + 1].process == "killed"
        if is_kill_next and model.node_availability(id) == "killed":
            return states[position + 1]
        is_paused_now = position + 1 in simultaneous and states[position + 1].process == "paused"
        if is_paused_now and model.node_availability(id) == "paused":
            return states[position + 1]
        may_resume_now = states[position].process == "paused" and position + 1 in simultaneous
        if may_resume_now and model.is_node_running(id):  # A resumption has no event by which it could be ordered.
            return states[position + 1]
        if states[position].process == "paused" and model.now < (context.latest_cluster_model.watched_since or 0.0):
            return states[position]._replace(process="running")
        return states[position]


def _time_of(state: TrueNode) -> float:
    return state.ts


@dataclass(frozen=True)
class Truth:
    """The state of the cluster at one moment."""

    history: History = field(repr=False)
    ts: float
    nodes: Mapping[int, TrueNode] = field(repr=False)
    subject: int = 0
    """The node that a log line or a listed event is about, or 0."""
    context: RenderContext | None = field(default=None, repr=False)
    """The input of the window's panels, if the statement is in a window."""

    def about(self, subject: int) -> "Truth":
        return replace(self, subject=subject)

    def steps(self, id: int) -> list[TrueNode]:
        """Return a node's state just before this time, followed by each state that it passed through at this time."""
        return [self.history.states[id][each] for each in self.history.span_at(id, self.ts)]

    # Missing events

    @property
    def silent_nodes(self) -> set[int]:
        """The nodes that have changed in a gap that no reader can have detected yet."""
        return {gap.node for gap in self.history.gaps if gap.misleads_from <= self.ts < gap.revealed_at}

    @property
    def unknown_nodes(self) -> set[int]:
        """The nodes whose gap is detectable, and has not been followed by a `state` event yet."""
        return {gap.node for gap in self.history.gaps if gap.revealed_at <= self.ts < gap.restored_at}

    @property
    def gap_of_subject(self) -> Gap | None:
        """The gap between whose neighbouring events this moment lies, if any."""
        gaps = (gap for gap in self.history.gaps if gap.node == self.subject)
        return next((gap for gap in gaps if gap.last_heard_at <= self.ts <= gap.revealed_at), None)

    @cached_property
    def complete_since(self) -> float:
        """The time from which the reader has every node's state and events again, or 0 if it has missed none."""
        return max((gap.restored_at for gap in self.history.gaps if gap.began_at <= self.ts), default=0.0)

    # Nodes and network

    @property
    def running(self) -> list[TrueNode]:
        return [node for node in self.nodes.values() if node.process == "running"]

    @property
    def leader(self) -> TrueNode | None:
        """The running leader with the highest term."""
        return max((node for node in self.running if node.role == "leader"), key=lambda node: node.term, default=None)

    @property
    def majority(self) -> int:
        return len(self.nodes) // 2 + 1

    @cached_property
    def cut_links(self) -> frozenset[Link]:
        """The pairs of sender and receiver whose messages are dropped."""
        return next(links for since, links in reversed(self.history.cuts) if since <= self.ts)

    def reachable_from(self, id: int) -> set[int]:
        """Return the running nodes that can exchange messages with a node, including itself."""
        return {node.id for node in self.running if not {(id, node.id), (node.id, id)} & self.cut_links}

    @property
    def has_quorum(self) -> bool:
        return any(len(self.reachable_from(node.id)) >= self.majority for node in self.running)

    # Entries

    def entry(self, id: int, index: int) -> TrueEntry | None:
        """Return the entry that a node has at an index, in its log or its snapshot."""
        node = self.nodes[id]
        if index <= node.snapshot_index:
            return self.history.committed.get(index)
        return next(
            (self.history.entries[index, term] for first, last, term in node.log if first <= index <= last), None
        )

    def holders(self, entry: TrueEntry) -> set[int]:
        """Return the nodes that have an entry, whether or not they are running."""
        return {id for id in self.nodes if self.entry(id, entry.log_index) is entry}

    def confirmed_copies(self, leader: int, index: int) -> set[int]:
        """Return a leader and the followers whose matchIndex has reached `index`."""
        return {leader, *(id for id, match in self.nodes[leader].match_index.items() if match >= index)}

    @property
    def commit_index(self) -> int:
        """The highest index that any node has committed so far, even if it has restarted since."""
        return max(node.highest_commit_index for node in self.nodes.values())

    @property
    def applied_index(self) -> int:
        """The highest index that any node has applied so far, even if it has restarted since."""
        return max(node.highest_applied_index for node in self.nodes.values())

    # Jobs

    def changes_of(self, job: str) -> list[TrueChange]:
        """Return a job's changes so far, oldest first. In the playground, `job` can also be its name."""
        changes = self.history.changes_by_job
        if self.history.setting == "playground":
            job = next((id for id, each in changes.items() if each[0].task == job), job)
        applied_index = self.applied_index
        return [change for change in changes.get(job, ()) if change.log_index <= applied_index]

    def payment_notes_of(self, job: str) -> dict[int, str]:
        """Return the progress note about payments that each attempt of a job has sent in a renewal, by token."""
        notes = {}
        for claim, ending in pairwise([*self.changes_of(job), None]):
            if claim.cause != "taken":
                continue
            end = ending.log_index if ending else self.applied_index + 1
            for entry in map(self.history.committed.get, range(claim.log_index, end)):
                for renewal in map(Renewal.from_wire, entry.arguments["items"] if entry.operation == "Extend" else ()):
                    _, note = renewal.progress or (None, None)
                    if note and (renewal.job, renewal.token) == (claim.job, claim.log_index):
                        notes[renewal.token] = note
        return notes

    def changes_in(self, first: int, last: int) -> list[TrueChange]:
        """Return the changes that the committed entries from `first` to `last` cause."""
        return [change for index in range(first, last + 1) for change in self.history.changes_by_index[index]]

    @cached_property
    def jobs(self) -> dict[str, TrueChange]:
        """The latest change of each job so far, by ID, in the order of submission."""
        return {change.job: change for change in self.changes_in(1, self.applied_index)}
