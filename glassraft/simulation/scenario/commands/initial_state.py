"""Scenario commands that set the initial terms, votes, logs and messages of a cluster directly.

playground/cluster_state_import.py generates these commands from the state of a real cluster. After `begin`, only
the Raft rules change the state. The contents of the original entries are unknown, so Tick commands replace them.
Up to two committed entries submit and claim the declared jobs, so that a new node can build the queue from the log.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import islice, pairwise
from typing import TYPE_CHECKING, Any, Final

from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.commands.job_options import DEFAULT_QUEUE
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
from glassraft.simulation.checks.raft_invariants import RunLengthLogTerms, term_at_index
from glassraft.simulation.scenario.syntax import (
    ScenarioError,
    check_arg_count,
    parse_choice,
    parse_node_id,
    parse_options,
    scenario_command,
)
from glassraft.simulation.world.queue_disk import InMemoryQueueDisk, SerializedQueueDatabase
from glassraft.simulation.world.raft_disk import InMemoryRaftDisk, RaftDiskContents

if TYPE_CHECKING:
    from glassraft.simulation.scenario.interpreter import Scenario
    from glassraft.simulation.world.node import Node

INITIAL_ROLE_OR_DOWN_CHOICES: Final = ("leader", "candidate", "follower", "down")
INITIAL_JOB_LEASE_MS: Final = 600_000
"""Lease in ms of a job that is running in the initial state, long enough not to expire while the user explores."""

INITIAL_ENTRY_TIMESTAMP_MS: Final = 1
"""Timestamp of the log entries in the initial state, chosen to precede everything that happens in the scenario."""


@dataclass(slots=True)
class InitialNodeState:
    """The initial state that a script declares for one node. The fields follow Figure 2 of the Raft paper."""

    state: str
    members: tuple[int, ...]
    """IDs of the voting members. Defaults to the initial members of the cluster."""
    term: int = 0
    voted_for: int | None = None
    leader: int | None = None
    base: LogPosition = field(default_factory=lambda: LogPosition(0, 0))
    log: RunLengthLogTerms = field(default_factory=list)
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
        return self.base.term if index == self.base.index else term_at_index(self.log, index)


@scenario_command(
    "given n1 leader term=4 log=1*3,2*2 commit=3 [OPTION=VALUE ...]",
    "given n3 down",
    help="declare a node's initial state: leader, candidate, follower or down",
)
def declare_node_state(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 2)
    [node] = scenario.nodes(args[:1])
    node_options = parse_options(args[2:])
    state = InitialNodeState(
        parse_choice(args[1], INITIAL_ROLE_OR_DOWN_CHOICES, "node state"), scenario.world.initial_members
    )
    for key, value in node_options.items():
        parse_choice(key, NODE_STATE_OPTION_PARSERS, "node option")
        NODE_STATE_OPTION_PARSERS[key](state, value)
    if not state.base.index <= state.commit <= state.last_index:
        raise ScenarioError(
            f"commit must be between {state.base.index} and the last log index {state.last_index}, not {state.commit}"
        )
    scenario.given[node.id] = state


@scenario_command(
    "holds primes nap [running=pi,nap]", help="declare the ready and running jobs that the queue initially contains"
)
def declare_initial_jobs(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 1)
    running = parse_options(each for each in args if "=" in each)
    if running.keys() - {"running"}:
        raise ScenarioError(f"unknown option {min(running.keys() - {'running'})!r}; the only option is running")
    scenario.held_jobs = (running.get("running", "").split(",") if running else [], [w for w in args if "=" not in w])


@scenario_command("begin", help="start all nodes from the initial states declared with `given`")
def start_from_declared_state(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 0, 0)
    if len(scenario.given) != len(scenario.world.nodes):
        missing = next(id for id in scenario.world.nodes if id not in scenario.given)
        raise ScenarioError(f"n{missing} has no initial state: declare one with `given n{missing} ...`")
    _InitialStateInstaller(scenario, scenario.given, scenario.held_jobs).install()
    scenario.given = {}


@scenario_command("sent n1 -> n3 Kind term=4 [...]", help="put a message in flight, as if node n1 had sent it")
def inject_message(scenario: "Scenario", args: list[str]) -> None:
    check_arg_count(args, 4)
    if args[1] != "->":
        raise ScenarioError("expected -> between the sender and the receiver")
    [sender, receiver] = scenario.running([args[0], args[2]])
    make = MESSAGE_BUILDERS[parse_choice(args[3], MESSAGE_BUILDERS, "message type")]
    try:
        message = make(sender, receiver.id, parse_options(args[4:]))
    except (KeyError, ValueError) as error:
        raise ScenarioError(f"{args[3]} has a missing or invalid field: {error}") from None
    scenario.world.inject_message(sender, message)


# Parsers for option values


def _parse_node_ids(text: str) -> tuple[int, ...]:
    return tuple(parse_node_id(name) for name in text.split(","))


def _parse_non_negative_int(text: str) -> int:
    if not re.fullmatch(r"\d+", text):
        raise ScenarioError(f"{text!r} is not a non-negative integer")
    return int(text)


def parse_log_position(text: str) -> LogPosition:
    """Parse a log position written as index@term, such as "9@4"."""
    index, _, term = text.partition("@")
    return LogPosition(_parse_non_negative_int(term), _parse_non_negative_int(index))


def _parse_log(state: InitialNodeState, text: str) -> None:
    """Parse a run-length encoded log into `state`: "1*3,2" is three entries of term 1 and one of term 2."""
    first = state.base.index + 1
    for run in text.split(","):
        term_text, _, length = run.partition("*")
        term, last = _parse_non_negative_int(term_text), first + _parse_non_negative_int(length or "1") - 1
        if last < first or (state.log and state.log[-1][2] >= term) or term < state.base.term:
            raise ScenarioError(f"{text!r} is not a valid log: terms must increase, and each needs at least one entry")
        state.log.append((first, last, term))
        first = last + 1


def _parse_index_by_node(text: str) -> dict[int, int]:
    """Parse a log index for each node, written as "n2:13,n3:5"."""
    pairs = [each.partition(":") for each in text.split(",")]
    return {parse_node_id(name): _parse_non_negative_int(value) for name, _, value in pairs}


def _make_field_setter(name: str, parse: Callable[[str], Any]) -> Callable[[InitialNodeState, str], None]:
    return lambda state, text: setattr(state, name, parse(text))


NODE_STATE_OPTION_PARSERS: Final[Mapping[str, Callable[[InitialNodeState, str], None]]] = {
    "term": _make_field_setter("term", _parse_non_negative_int),
    "vote": _make_field_setter("voted_for", parse_node_id),
    "leader": _make_field_setter("leader", parse_node_id),
    "base": _make_field_setter("base", parse_log_position),
    "log": _parse_log,
    "commit": _make_field_setter("commit", _parse_non_negative_int),
    "votes": _make_field_setter("votes", lambda text: list(_parse_node_ids(text))),
    "refused": _make_field_setter("refused", lambda text: list(_parse_node_ids(text))),
    "next": _make_field_setter("next", _parse_index_by_node),
    "match": _make_field_setter("match", _parse_index_by_node),
    "members": _make_field_setter("members", lambda text: () if text == "none" else _parse_node_ids(text)),
    "learners": _make_field_setter("learners", _parse_node_ids),
    "configured": _make_field_setter("configured", _parse_non_negative_int),
}
"""Parsers for the options with which a script declares a node's initial state. `base` must precede `log`."""


def _build_request_vote(sender: "Node", to: int, fields: dict[str, str]) -> Message:
    return RequestVote(sender.id, to, _parse_non_negative_int(fields["term"]), parse_log_position(fields["last"]))


def _build_request_vote_reply(sender: "Node", to: int, fields: dict[str, str]) -> Message:
    return RequestVoteReply(sender.id, to, _parse_non_negative_int(fields["term"]), fields["granted"] == "yes")


def _build_append_entries(sender: "Node", to: int, fields: dict[str, str]) -> Message:
    prev_log, length = parse_log_position(fields["prev"]), _parse_non_negative_int(fields.get("count", "0"))
    log = sender.disk.open()
    if prev_log.index + length > log.last_index:
        raise ValueError("count exceeds the sender's log")
    entries = log.slice(prev_log.index + 1, max_entries=length, max_bytes=1 << 30) if length else ()
    term, round = _parse_non_negative_int(fields["term"]), _parse_non_negative_int(fields.get("round", "0"))
    return AppendEntries(
        sender.id, to, term, prev_log, entries, _parse_non_negative_int(fields.get("commit", "0")), round
    )


def _build_append_entries_reply(sender: "Node", to: int, fields: dict[str, str]) -> Message:
    conflict = parse_log_position(fields.get("conflict", "0@0"))
    return AppendEntriesReply(
        sender.id,
        to,
        _parse_non_negative_int(fields["term"]),
        fields["success"] == "yes",
        _parse_non_negative_int(fields.get("round", "0")),
        _parse_non_negative_int(fields.get("match", "0")),
        conflict.term,
        conflict.index,
    )


MESSAGE_BUILDERS: Final[Mapping[str, Callable[["Node", int, dict[str, str]], Message]]] = {
    "RequestVote": _build_request_vote,
    "RequestVoteReply": _build_request_vote_reply,
    "AppendEntries": _build_append_entries,
    "AppendEntriesReply": _build_append_entries_reply,
}


class _InitialStateInstaller:
    """The installer that writes a script's declared terms, votes, logs and jobs into the nodes of a scenario."""

    def __init__(
        self, scenario: "Scenario", states: Mapping[int, InitialNodeState], jobs: tuple[Sequence[str], Sequence[str]]
    ) -> None:
        """Prepare to install the declared node states. `jobs` holds the task names of running and of ready jobs."""
        self._world = scenario.world
        self._states = states
        self._commit_indexes = sorted({state.commit for state in states.values()})
        self._configurations = {
            (state.configured, state.term_at(state.configured)): state.configuration
            for state in states.values()
            if state.configured
        }
        """The declared cluster memberships, by the index and term of their log entries."""
        founders = Configuration(self._world.initial_members)
        self._base_configuration = next(
            (state.configuration for state in states.values() if not state.configured), founders
        )
        """Configuration that applies if a log has no configuration entry, or if that entry is truncated."""
        self._job_commands = self._place_job_commands(self._encode_job_commands(*jobs))
        """The commands that create the declared jobs, by log index."""

    def _encode_configuration(self, configuration: Configuration) -> str:
        return encode_configuration(configuration, self._world.addresses, INITIAL_ENTRY_TIMESTAMP_MS)

    def install(self) -> None:
        """Write the disks, then start each node, restore its volatile state, and stop it if it was declared down."""
        images = self._build_queue_databases()
        for id, state in self._states.items():
            self._write_disks(self._world.nodes[id], state, images[state.commit])
        self._initialise_invariant_checks()
        for id, state in self._states.items():
            node = self._world.nodes[id]
            node.incarnation = 0
            node.start()
            self._restore_volatile_state(node, state)
            node.event_writer.write_state()
            if state.state == "candidate":
                needed = len(node.server.configuration.voters) // 2 + 1
                node.event_writer.write("votes", state.term, granted=state.votes, refused=state.refused, needed=needed)
            if state.state == "down":
                self._world.kill_node(node, power=False)

    def _make_placeholder_entry(self, index: int, term: int) -> Entry:
        """Return a placeholder log entry that is identical on all nodes for the same index and term."""
        configuration = self._configurations.get((index, term))
        if configuration is not None:
            return Entry(index, term, "configuration", self._encode_configuration(configuration))
        if index in self._job_commands:
            return Entry(index, term, "command", self._job_commands[index])
        text = commands.encode_command("Tick", commands.encode_time_tick_command(), INITIAL_ENTRY_TIMESTAMP_MS)
        return Entry(index, term, "command", text)

    def _build_queue_databases(self) -> Mapping[int, SerializedQueueDatabase]:
        """Return a serialized queue database for each declared commit index, by applying entries to a state machine."""
        queue = InMemoryQueueDisk(
            lambda name: None,
            self._world.components.store,
            InMemoryRaftDisk(lambda name: None),
            self._encode_configuration(self._base_configuration),
        )
        start = self._count_skippable_entries()
        queue.set_applied_position(LogPosition(self._term_of_committed_entry(start) if start else 0, start))
        queue.open()
        self._world.queue_checks.digests[start] = queue.machine.state_digest
        images = {}
        for applied, commit in pairwise([start, *self._commit_indexes]):
            for index in range(applied + 1, commit + 1):
                self._apply_committed_entry(queue, index)
            queue.commit_transaction()
            images[commit] = queue.committed_database_copy
        return images

    def _count_skippable_entries(self) -> int:
        """Return the number of leading entries that create no job, and that no node will ever apply.

        A new node applies a complete log from its start. If every log is compacted, it gets a snapshot instead.
        """
        if any(state.base.index == 0 for state in self._states.values()):
            return 0
        return min(self._job_commands) - 1 if self._job_commands else self._commit_indexes[0]

    def _apply_committed_entry(self, queue: InMemoryQueueDisk, index: int) -> None:
        """Apply an entry, and record the digest and response that a node must reproduce if it applies it later."""
        entry = self._make_placeholder_entry(index, self._term_of_committed_entry(index))
        if index in self._job_commands:  # The log may hold a configuration here, if no other entry was free.
            entry = Entry(index, entry.term, "command", self._job_commands[index])
        [outcome] = queue.apply_entries([entry])
        checks = self._world.queue_checks
        checks.digests[index] = queue.machine.state_digest
        checks.responses[index] = outcome.response
        if index in self._job_commands:
            checks.compare_with_model(self._world.time.now, entry, outcome)

    def _encode_job_commands(self, running: Sequence[str], ready: Sequence[str]) -> Sequence[str]:
        """Return the commands that submit the initial jobs and let an external worker claim the running ones."""
        if not (running or ready):
            return ()
        timestamp_ms = next(iter(self._world.nodes.values())).clock.wall_ms()
        jobs = commands.check_submit_jobs_command([{"task": task} for task in (*running, *ready)])
        texts = [commands.encode_command("Submit", jobs, timestamp_ms)]
        if running:
            take = commands.check_claim_jobs_command("elsewhere", [DEFAULT_QUEUE], len(running), INITIAL_JOB_LEASE_MS)
            texts.append(commands.encode_command("Take", take, timestamp_ms))
        return texts

    def _place_job_commands(self, texts: Sequence[str]) -> Mapping[int, str]:
        """Assign commands to the last entries that every node has committed, except those that hold a configuration."""
        committed = range(self._commit_indexes[0], 0, -1)
        if len(committed) < len(texts):
            raise ScenarioError("`holds` needs committed entries to create its jobs: increase commit= on every node")
        free_indexes = (
            index for index in committed if (index, self._term_of_committed_entry(index)) not in self._configurations
        )
        indexes = sorted(islice(free_indexes, len(texts)))
        if len(indexes) < len(texts):  # The queue still gets the jobs, but a new node cannot build it from the log.
            indexes = sorted(committed[: len(texts)])
        return dict(zip(indexes, texts, strict=True))

    def _term_of_committed_entry(self, index: int) -> int:
        """Return the term of a committed entry, or the lowest snapshot term if all nodes have compacted it."""
        committed_states = [state for state in self._states.values() if state.commit >= index]
        terms = [term for state in committed_states if (term := state.term_at(index))]
        return terms[0] if terms else min(state.base.term for state in committed_states)

    def _write_disks(self, node: "Node", state: InitialNodeState, image: SerializedQueueDatabase) -> None:
        """Stop a node and overwrite its Raft disk and queue disk with the declared state."""
        if node.replica is not None:
            node.stop(power=False)
        entries = [
            self._make_placeholder_entry(index, term)
            for first, last, term in state.log
            for index in range(first, last + 1)
        ]
        disk, queue = node.disk, node.queue
        assert isinstance(disk, InMemoryRaftDisk)
        assert isinstance(queue, InMemoryQueueDisk)
        hard_state = HardState(state.term, state.voted_for)
        first = self._base_configuration if state.configured else state.configuration
        disk.contents = RaftDiskContents(hard_state, state.base, (state.base.index, first), entries=entries)
        queue.replace_database(image)
        self._world.checks.on_entries_saved(node, entries)

    def _initialise_invariant_checks(self) -> None:
        """Tell the invariant checks about the declared terms, votes, leaders and commits, as if they had seen them."""
        checks, newest = self._world.checks, max(state.term for state in self._states.values())
        checks.terms_with_candidate.update(range(newest + 1))
        checks.commit_index = max(state.commit for state in self._states.values())
        for index in range(1, checks.commit_index + 1):
            checks.committed[index] = (self._term_of_committed_entry(index), newest)
        for id, state in self._states.items():
            checks.announced_terms[id] = state.term
            if state.voted_for is not None:
                checks.announced_votes[id, state.term] = state.voted_for
            if state.state == "leader":
                checks.leaders[state.term] = (id, 1)

    def _restore_volatile_state(self, node: "Node", state: InitialNodeState) -> None:
        """Restore the state that a server does not persist: its role, leader, votes and follower progress."""
        server = node.server
        server.leader_id = state.leader
        if state.state == "candidate":
            server.role = "candidate"
            server.votes = {**dict.fromkeys(state.votes, True), **dict.fromkeys(state.refused, False)}
        elif state.state == "leader":
            server.role, server.leader_id = "leader", node.id
            server.progress = {
                peer: Progress(state.next.get(peer, state.last_index + 1), state.match.get(peer, 0), must_send=False)
                for peer in server.peers
            }
