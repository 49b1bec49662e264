"""Scenario commands that set the initial terms, votes, logs and messages of a cluster directly.

playground/state_import.py generates these commands from the state of a real cluster. After `begin`, only the Raft
rules change the state. The contents of the original entries are unknown, so Tick commands replace them.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue.commands import commands
from glassraft.raft.configuration import Configuration, encode_configuration
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    LogPosition,
    Message,
    RequestVote,
    RequestVoteReply,
)
from glassraft.raft.progress import Progress
from glassraft.raft.ready import HardState
from glassraft.simulation.actors.workers import QUEUE
from glassraft.simulation.checks.raft_invariants import Runs, term_in
from glassraft.simulation.scenario.syntax import ScenarioError, count, node_id, one_of, options, word
from glassraft.simulation.world.queue_disk import Image, QueueDisk
from glassraft.simulation.world.raft_disk import Contents, RaftDisk

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario
    from glassraft.simulation.world.node import Node

STATES: Final = ("leader", "candidate", "follower", "down")
LEASE_MS: Final = 600_000
"""Job lease of an imported running job, long enough not to expire while the user explores the cluster."""

STAMP_MS: Final = 1
"""Timestamp of imported log entries, chosen to precede everything that happens in the scenario."""


@dataclass(slots=True)
class Given:
    """The initial state of one node, as declared by a `given` command. Fields follow Figure 2 of the paper."""

    state: str
    members: tuple[int, ...]
    """IDs of the voting members. Defaults to the initial members of the cluster."""
    term: int = 0
    voted_for: int | None = None
    leader: int | None = None
    base: LogPosition = field(default_factory=lambda: LogPosition(0, 0))
    log: Runs = field(default_factory=list)
    commit: int = 0
    votes: list[int] = field(default_factory=list)
    refused: list[int] = field(default_factory=list)
    next: dict[int, int] = field(default_factory=dict)
    match: dict[int, int] = field(default_factory=dict)
    learners: tuple[int, ...] = ()
    configured: int = 0
    """Index of the log entry that holds the node's configuration, or 0 if the log does not contain it."""

    @property
    def configuration(self) -> Configuration:
        return Configuration(tuple(sorted(self.members)), tuple(sorted(self.learners)))

    @property
    def last_index(self) -> int:
        return self.log[-1][1] if self.log else self.base.index

    def term_at(self, index: int) -> int:
        """Return the term of the log entry at `index`, or 0 if the log has no such entry."""
        return self.base.term if index == self.base.index else term_in(self.log, index)


@word("given n1 leader term=4 log=1*3,2*2 commit=3 [OPTION=VALUE ...]", "given n3 down")
def given(scenario: "Scenario", words: list[str]) -> None:
    """declare a node's initial state: leader, candidate, follower or down"""
    count(words, 2)
    [node] = scenario.nodes(words[:1])
    known = options(words[2:])
    taken = Given(one_of(words[1], STATES, "state of a node"), scenario.world.founders)
    for key, value in known.items():
        one_of(key, READERS, "thing that a node can be given")
        READERS[key](taken, value)
    if not taken.base.index <= taken.commit <= taken.last_index:
        raise ScenarioError(
            f"its log goes from {taken.base.index + 1} to {taken.last_index}, not to {taken.commit}"
        )
    scenario.given[node.id] = taken


@word("holds primes nap [running=pi,nap]")
def holds(scenario: "Scenario", words: list[str]) -> None:
    """declare the ready and running jobs that the queue initially contains"""
    count(words, 1)
    running = options(each for each in words if "=" in each)
    if running.keys() - {"running"}:
        raise ScenarioError(f"{next(iter(running))!r} is no option here; known is running")
    scenario.held_jobs = (
        running.get("running", "").split(",") if running else [],
        [w for w in words if "=" not in w],
    )


@word("begin")
def begin(scenario: "Scenario", words: list[str]) -> None:
    """start all nodes from the initial states declared with `given`"""
    count(words, 0, 0)
    if len(scenario.given) != len(scenario.world.nodes):
        missing = next(id for id in scenario.world.nodes if id not in scenario.given)
        raise ScenarioError(f"n{missing} was given nothing")
    _Beginning(scenario, scenario.given, scenario.held_jobs).begin()
    scenario.given = {}


@word("sent n1 -> n3 Kind term=4 [...]")
def sent(scenario: "Scenario", words: list[str]) -> None:
    """put a message in flight, as if node n1 had sent it"""
    count(words, 4)
    if words[1] != "->":
        raise ScenarioError("write sent n1 -> n3 Kind")
    [sender, receiver] = scenario.running([words[0], words[2]])
    make = MESSAGES[one_of(words[3], MESSAGES, "message that can be on its way")]
    try:
        message = make(sender, receiver.id, options(words[4:]))
    except (KeyError, ValueError) as error:
        raise ScenarioError(f"{words[3]} lacks, or misreads, {error}") from None
    scenario.world.is_under_way(sender, message)


# Parsers for option values


def _ids(text: str) -> tuple[int, ...]:
    return tuple(node_id(name) for name in text.split(","))


def _whole(text: str) -> int:
    if not re.fullmatch(r"\d+", text):
        raise ScenarioError(f"{text!r} is no whole number")
    return int(text)


def position(text: str) -> LogPosition:
    """Parse a log position written as index@term, such as "9@4"."""
    index, _, term = text.partition("@")
    return LogPosition(_whole(term), _whole(index))


def _runs(taken: Given, text: str) -> None:
    """Parse a run-length encoded log into `state`: "1*3,2" is three entries of term 1 and one of term 2."""
    first = taken.base.index + 1
    for run in text.split(","):
        term_text, _, length = run.partition("*")
        term, last = _whole(term_text), first + _whole(length or "1") - 1
        if last < first or (taken.log and taken.log[-1][2] >= term) or term < taken.base.term:
            raise ScenarioError(f"{text!r} is no log: terms rise, and each has entries")
        taken.log.append((first, last, term))
        first = last + 1


def _by_node(text: str) -> dict[int, int]:
    """Parse a log index for each node, written as "n2:13,n3:5"."""
    pairs = [each.partition(":") for each in text.split(",")]
    return {node_id(name): _whole(value) for name, _, value in pairs}


def _set(name: str, read: Callable[[str], Any]) -> Callable[[Given, str], None]:
    return lambda taken, text: setattr(taken, name, read(text))


READERS: Final[Mapping[str, Callable[[Given, str], None]]] = {
    "term": _set("term", _whole),
    "vote": _set("voted_for", node_id),
    "leader": _set("leader", node_id),
    "base": _set("base", position),
    "log": _runs,
    "commit": _set("commit", _whole),
    "votes": _set("votes", lambda text: list(_ids(text))),
    "refused": _set("refused", lambda text: list(_ids(text))),
    "next": _set("next", _by_node),
    "match": _set("match", _by_node),
    "members": _set("members", lambda text: () if text == "none" else _ids(text)),
    "learners": _set("learners", _ids),
    "configured": _set("configured", _whole),
}
"""Parsers for the options of the `given` command. A script must put `base` before `log`."""


def _request_vote(sender: "Node", to: int, given: dict[str, str]) -> Message:
    return RequestVote(sender.id, to, _whole(given["term"]), position(given["last"]))


def _vote(sender: "Node", to: int, given: dict[str, str]) -> Message:
    return RequestVoteReply(sender.id, to, _whole(given["term"]), given["granted"] == "yes")


def _append_entries(sender: "Node", to: int, given: dict[str, str]) -> Message:
    before, length = position(given["prev"]), _whole(given.get("count", "0"))
    log = sender.disk.open()
    if before.index + length > log.last_index:
        raise ValueError("count: its sender has no such entries")
    entries = log.slice(before.index + 1, max_entries=length, max_bytes=1 << 30) if length else ()
    term, round = _whole(given["term"]), _whole(given.get("round", "0"))
    return AppendEntries(sender.id, to, term, before, entries, _whole(given.get("commit", "0")), round)


def _append_entries_reply(sender: "Node", to: int, given: dict[str, str]) -> Message:
    conflict = position(given.get("conflict", "0@0"))
    return AppendEntriesReply(
        sender.id,
        to,
        _whole(given["term"]),
        given["success"] == "yes",
        _whole(given.get("round", "0")),
        _whole(given.get("match", "0")),
        conflict.term,
        conflict.index,
    )


MESSAGES: Final[Mapping[str, Callable[["Node", int, dict[str, str]], Message]]] = {
    "RequestVote": _request_vote,
    "RequestVoteReply": _vote,
    "AppendEntries": _append_entries,
    "AppendEntriesReply": _append_entries_reply,
}


class _Beginning:
    """Installs the declared initial states in the nodes of a scenario."""

    def __init__(
        self, scenario: "Scenario", given: Mapping[int, Given], jobs: tuple[Sequence[str], Sequence[str]]
    ) -> None:
        """Prepare the installation. `jobs` holds the task names of the running jobs and of the ready jobs."""
        self._world, self._given, self._jobs = scenario.world, given, jobs
        self._configured = {
            (taken.configured, taken.term_at(taken.configured)): taken.configuration
            for taken in given.values()
            if taken.configured
        }
        """Declared configurations, by the index and term of their log entries."""
        founders = Configuration(self._world.founders)
        self._first = next(
            (taken.configuration for taken in given.values() if not taken.configured), founders
        )
        """Configuration that applies if a log has no configuration entry, or if that entry is truncated."""

    def _text(self, configuration: Configuration) -> str:
        return encode_configuration(configuration, self._world.addresses, STAMP_MS)

    def begin(self) -> None:
        """Write the disks, then start each node, restore its volatile state, and stop it if it was declared down."""
        images = self._queues()
        for id, taken in self._given.items():
            self._put(self._world.nodes[id], taken, images[taken.commit])
        self._promise()
        for id, taken in self._given.items():
            node = self._world.nodes[id]
            node.life = 0
            node.start()
            self._remember(node, taken)
            node.writer.write_state()
            if taken.state == "candidate":
                needed = len(node.server.configuration.voters) // 2 + 1
                node.writer.write(
                    "votes", taken.term, granted=taken.votes, refused=taken.refused, needed=needed
                )
            if taken.state == "down":
                self._world.end(node, power=False)

    def _entry(self, index: int, term: int) -> Entry:
        """Return a placeholder log entry that is identical on all nodes for the same index and term."""
        configuration = self._configured.get((index, term))
        if configuration is not None:
            return Entry(index, term, "configuration", self._text(configuration))
        text = commands.envelope("Tick", commands.tick(), STAMP_MS)
        return Entry(index, term, "command", text)

    def _queues(self) -> Mapping[int, Image]:
        """Return the queue's state at each declared commit index, by applying entries to one state machine."""
        wanted = sorted({taken.commit for taken in self._given.values()})
        queue = QueueDisk(
            lambda name: None, self._world.parts.store, RaftDisk(lambda name: None), self._text(self._first)
        )
        running, ready = self._jobs
        before = wanted[0] - bool(running or ready) - bool(running)
        if before < 0:
            raise ScenarioError("a queue that holds jobs needs committed entries that they came of")
        queue.begin_at(LogPosition(self._committed_term(before) if before else 0, before))
        queue.open()
        self._fill(queue, before, running, ready)
        images = {wanted[0]: queue.committed}
        for before, index in pairwise(wanted):
            entries = [self._entry(each, self._committed_term(each)) for each in range(before + 1, index + 1)]
            queue.apply(entries)
            queue.commit()
            images[index] = queue.committed
        return images

    def _fill(self, queue: QueueDisk, before: int, running: Sequence[str], ready: Sequence[str]) -> None:
        """Apply entries that submit the initial jobs and let an external worker claim the running ones."""
        if not (running or ready):
            return
        stamp_ms = next(iter(self._world.nodes.values())).clock.wall_ms()
        jobs = commands.check_submit([{"task": task} for task in (*running, *ready)])
        texts = [commands.envelope("Submit", jobs, stamp_ms)]
        if running:
            take = commands.check_take("elsewhere", [QUEUE], len(running), LEASE_MS)
            texts.append(commands.envelope("Take", take, stamp_ms))
        for index, text in enumerate(texts, before + 1):
            entry = Entry(index, self._committed_term(index), "command", text)
            [outcome] = queue.apply([entry])
            self._world.queue_checks.first_applied(self._world.time.now, entry, outcome)
        queue.commit()

    def _committed_term(self, index: int) -> int:
        """Return the term of a committed entry. If every log has compacted it, use the lowest base term."""
        having = [taken for taken in self._given.values() if taken.commit >= index]
        terms = [term for taken in having if (term := taken.term_at(index))]
        return terms[0] if terms else min(taken.base.term for taken in having)

    def _put(self, node: "Node", taken: Given, image: Image) -> None:
        """Stop a node and overwrite its Raft disk and queue disk with the declared state."""
        if node.replica is not None:
            node.stop(power=False)
        entries = [
            self._entry(index, term) for first, last, term in taken.log for index in range(first, last + 1)
        ]
        disk, queue = node.disk, node.queue
        assert isinstance(disk, RaftDisk)
        assert isinstance(queue, QueueDisk)
        state = HardState(taken.term, taken.voted_for)
        first = self._first if taken.configured else taken.configuration
        disk.contents = Contents(state, taken.base, (taken.base.index, first), entries=entries)
        queue.be(image)
        self._world.checks.saved(node, entries)

    def _promise(self) -> None:
        """Register the declared terms, votes, leaders and commits with the invariant checks."""
        checks, newest = self._world.checks, max(taken.term for taken in self._given.values())
        checks.begun_terms.update(range(newest + 1))
        checks.commit_index = max(taken.commit for taken in self._given.values())
        for index in range(1, checks.commit_index + 1):
            checks.committed[index] = (self._committed_term(index), newest)
        for id, taken in self._given.items():
            checks.told_term[id] = taken.term
            if taken.voted_for is not None:
                checks.told_vote[id, taken.term] = taken.voted_for
            if taken.state == "leader":
                checks.leaders[taken.term] = (id, 1)

    def _remember(self, node: "Node", taken: Given) -> None:
        """Restore the state that a server does not persist: its role, leader, votes and follower progress."""
        server = node.server
        server.leader_id = taken.leader
        if taken.state == "candidate":
            server.role = "candidate"
            server.votes = {**dict.fromkeys(taken.votes, True), **dict.fromkeys(taken.refused, False)}
        elif taken.state == "leader":
            server.role, server.leader_id = "leader", node.id
            server.progress = {
                peer: Progress(
                    taken.next.get(peer, taken.last_index + 1), taken.match.get(peer, 0), must_send=False
                )
                for peer in server.peers
            }
