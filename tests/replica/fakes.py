"""Fake dependencies for a `Replica`, which record the order of effects and can fail between any two.

The clock advances only when a test moves it.
"""

import itertools
import sqlite3
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from functools import partial
from random import Random
from typing import Any

from glassraft.events.writer import EventWriter
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine import schema
from glassraft.jobqueue.machine.state_machine import EntryApplyResult, StateMachine
from glassraft.jobqueue.queries.reader import QueueReader
from glassraft.raft.configuration import encode_configuration
from glassraft.raft.inputs import Persisted
from glassraft.raft.log import Log
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    LogPosition,
    Message,
    RequestVoteReply,
    SnapshotMeta,
)
from glassraft.raft.ready import INITIAL_HARD_STATE, HardState, SnapshotChunk, SnapshotInstallation
from glassraft.raft.server import Server
from glassraft.raft.settings import Settings
from glassraft.replica.cluster_clock import ClusterClock
from glassraft.replica.event_recorder import EventRecorder
from glassraft.replica.job_completion_waiters import JobWaiters
from glassraft.replica.loop_inputs import (
    CommandRequest,
    Input,
    JobClaimRequest,
    MessageArrived,
    MessageMetadata,
    RequestResult,
)
from glassraft.replica.node_status_reports import node_state_for_event_log
from glassraft.replica.raft_loop import run_once
from glassraft.replica.replica import Replica

WALL_MS = 1_700_000_000_000
SETTINGS = Settings(
    heartbeat_s=0.1, election_shortest_s=0.6, election_longest_s=1.2, pre_vote=False, check_quorum=False
)
"""Settings for basic Raft elections, so that a test need not reply to pre-votes and heartbeats."""


class SimulatedCrash(BaseException):
    """A simulated process crash between two effects."""


class EffectLog(list[str]):
    """The effects of a replica, in order. `before_effect` is called before each one, and may raise."""

    def __init__(self) -> None:
        super().__init__()
        self.before_effect: Callable[[str], None] = lambda effect: None

    def record(self, effect: str) -> None:
        self.before_effect(effect)
        self.append(effect)


class FakeClock:
    """A clock that advances only when a test changes `now`."""

    def __init__(self, now: float = 100.0, wall_ms: int = WALL_MS) -> None:
        self.now = now
        self._wall_ms = wall_ms - now * 1000

    def monotonic(self) -> float:
        return self.now

    def wall_ms(self) -> int:
        return int(self._wall_ms + self.now * 1000)


class RealClock(FakeClock):
    """The system clock."""

    def monotonic(self) -> float:
        return time.monotonic()

    def wall_ms(self) -> int:
        return time.time_ns() // 1_000_000


class MemoryDisk:
    """In-memory storage for the term, vote and log, which count as durable once `save` returns."""

    def __init__(self, effects: EffectLog, hard_state: HardState, entries: Sequence[Entry]) -> None:
        self.effects = effects
        self.hard_state = hard_state
        self.entries = list(entries)

    def save_hard_state_and_log(
        self, hard_state: HardState | None, truncate_from: int | None, entries: Sequence[Entry]
    ) -> None:
        self.effects.record(f"save {hard_state and tuple(hard_state)} {[entry.index for entry in entries]}")
        if hard_state is not None:
            self.hard_state = hard_state
        if truncate_from is not None:
            del self.entries[truncate_from - 1 :]
        assert [entry.index for entry in entries] == list(
            range(len(self.entries) + 1, len(self.entries) + len(entries) + 1)
        )
        self.entries += entries

    def make_write_completed_event(self, last_log: LogPosition) -> Persisted:
        return Persisted(self.hard_state, last_log)

    def install_snapshot(
        self,
        hard_state: HardState | None,
        truncate_from: int | None,
        entries: Sequence[Entry],
        installation: SnapshotInstallation,
        queue_file: str,
        configuration: str,
    ) -> None:
        self.effects.record(f"install {queue_file} {hard_state and tuple(hard_state)}")
        if hard_state is not None:
            self.hard_state = hard_state

    def compact(self, base: LogPosition) -> None:
        self.effects.record(f"compact {base.index}")

    def log(self) -> Log:
        return Log(terms=term_runs(self.entries), tail=self.entries, read=self.read_entries)

    def read_entries(self, first: int, last: int) -> Sequence[Entry]:
        return self.entries[first - 1 : last]


class MemoryQueue:
    """An in-memory job queue. Readers see its state as of `committed_index`."""

    def __init__(self, effects: EffectLog) -> None:
        self.effects = effects
        self.connection = sqlite3.connect(":memory:", isolation_level=None, check_same_thread=False)
        schema.create(self.connection)
        self.machine = StateMachine(self.connection)
        self.committed_index = 0
        self._committed = self.connection.serialize()

    def apply_entries(self, entries: Sequence[Entry]) -> list[EntryApplyResult]:
        self.effects.record(f"apply {entries[0].index}..{entries[-1].index}")
        return [self.machine.apply(entry.index, entry.term, entry.kind, entry.command) for entry in entries]

    def commit_transaction(self) -> None:
        self.effects.record(f"commit {self.machine.applied_index}")
        self.machine.flush()
        self.committed_index = self.machine.applied_index
        self._committed = self.connection.serialize()

    def switch_to_snapshot_file(self, file: str) -> None:
        self.effects.record(f"go on from {file}")

    def reader_in_current_transaction(self) -> QueueReader:
        self.machine.write_buffered_rows()
        return QueueReader(self.connection)

    @contextmanager
    def open_reader(self) -> Iterator[QueueReader]:
        """Yield a reader of the committed state. It has its own connection, so any thread may call this."""
        with closing(sqlite3.connect(":memory:", isolation_level=None)) as connection:
            connection.deserialize(self._committed)
            yield QueueReader(connection)


class RecordingSnapshots:
    """A snapshot manager that only records calls. The test supplies their results as inputs."""

    last_error = ""

    def __init__(self, effects: EffectLog) -> None:
        self.effects = effects

    def start_database_sync(self, index: int) -> None:
        self.effects.record(f"sync {index}")

    def create(self) -> None:
        self.effects.record("make snapshot")

    def delete_outgoing_snapshot(self) -> None:
        self.effects.record("drop snapshot")

    def write_chunk(self, chunk: SnapshotChunk) -> None:
        self.effects.record(f"write {chunk.offset}..{chunk.offset + len(chunk.data)}")

    def verify_incoming_file(self, snapshot: SnapshotMeta) -> None:
        self.effects.record(f"check {snapshot.id}")

    def install_file(self, snapshot: SnapshotMeta) -> tuple[str, str]:
        self.effects.record(f"put in place {snapshot.id}")
        return f"{snapshot.id}.db", encode_configuration(snapshot.configuration, {}, 0)

    def remove_pre_snapshot_databases(self) -> None:
        self.effects.record("remove left")


class RecordingNetwork:
    """A network that records messages instead of sending them."""

    def __init__(self, effects: EffectLog) -> None:
        self.effects = effects
        self.sent: list[tuple[Message, MessageMetadata]] = []

    def remember_request_for_reply(self, arrived: MessageArrived) -> None: ...

    def send(self, message: Message, metadata: MessageMetadata) -> None:
        self.effects.record(f"send {describe_message(message)}")
        self.sent.append((message, metadata))

    def pop_sent(self, kind: type, receiver: int = 0) -> list[Any]:
        """Remove and return the sent messages of one type, for `receiver` or by default for all peers."""

        def wanted(message: Message) -> bool:
            return isinstance(message, kind) and receiver in (0, message.receiver)

        found = [message for message, _ in self.sent if wanted(message)]
        self.sent = [(message, metadata) for message, metadata in self.sent if not wanted(message)]
        return found


class FakeCompletion:
    """A completion that stores its result and asserts that it is resolved only once."""

    def __init__(self, effects: EffectLog | None = None, name: str = "answer") -> None:
        self.effects = effects
        self.name = name
        self.result: RequestResult | None = None

    def deliver_result(self, result: RequestResult) -> None:
        assert self.result is None, f"settled twice: {self.result} and {result}"
        if self.effects is not None:
            self.effects.record(self.name)
        self.result = result


@dataclass
class ReplicaHarness:
    """One replica with fake dependencies, in a cluster of `size` members. The test plays the other members."""

    size: int = 3
    id: int = 1
    hard_state: HardState = INITIAL_HARD_STATE
    entries: Sequence[Entry] = ()
    effects: EffectLog = field(default_factory=EffectLog)
    clock: FakeClock = field(default_factory=FakeClock)
    settings: Settings = SETTINGS
    needs_snapshot: bool = False

    def __post_init__(self) -> None:
        self.disk = MemoryDisk(self.effects, self.hard_state, self.entries)
        self.queue = MemoryQueue(self.effects)
        self.snapshots = RecordingSnapshots(self.effects)
        self.network = RecordingNetwork(self.effects)
        self.job_waiters = JobWaiters()
        members = tuple(range(1, self.size + 1))
        self.writer = EventWriter(
            self.id,
            None,
            max_bytes=1 << 30,
            keep=0,
            ring=4096,
            whole_state=lambda: node_state_for_event_log(self.replica),
        )
        self.replica = Replica(
            make_server=partial(
                Server,
                self.id,
                members,
                random=Random(self.id),
                now=self.clock.now,
                hard_state=self.disk.hard_state,
                log=self.disk.log(),
                settings=self.settings,
                needs_snapshot=self.needs_snapshot,
            ),
            disk=self.disk,
            queue=self.queue,
            network=self.network,
            clock=self.clock,
            cluster_clock=ClusterClock(self.id, members, 1.5),
            make_recorder=lambda replica: EventRecorder(self.id, self.writer, lambda: replica.server.current_term),
            job_notifier=self.job_waiters,
            snapshots=self.snapshots,
        )
        self._ids = itertools.count(1)

    @property
    def server(self) -> Server:
        return self.replica.server

    def run_once(self, *inputs: Input) -> bool:
        """Run one iteration of the Raft loop, and return whether work remains."""
        return run_once(self.replica, inputs)

    def collect_effects(self, *inputs: Input) -> list[str]:
        """Run one iteration of the Raft loop, and return only its effects."""
        self.effects.clear()
        self.run_once(*inputs)
        return list(self.effects)

    def incoming(self, message: Message) -> MessageArrived:
        """Wrap a message as an input from a peer whose clock is accurate."""
        return MessageArrived(message, MessageMetadata(f"n{message.sender}-{next(self._ids)}", 1, self.clock.wall_ms()))

    def advance_clock(self, seconds: float) -> None:
        self.clock.now += seconds

    def become_leader(self) -> None:
        """Win an election with a bare majority, and commit the no-op entry."""
        self.clock.now = max(self.clock.now, self.server.next_deadline)
        self.run_once()
        for voter in range(2, self.size // 2 + 2):
            self.run_once(self.incoming(RequestVoteReply(voter, self.id, self.server.current_term, True)))
        assert self.server.role == "leader"
        self.acknowledge()

    def acknowledge(self, *peers: int) -> None:
        """Acknowledge every AppendEntries to `peers` (by default, all) until the leader sends no more."""
        wanted = peers or self.server.peers
        while requests := [request for peer in wanted for request in self.network.pop_sent(AppendEntries, peer)]:
            self.run_once(*(self.incoming(success_reply(request)) for request in requests))

    def make_submit(self, name: str = "answer", **job: Any) -> tuple[CommandRequest, FakeCompletion]:
        """Return a Submit request for one job, and its completion."""
        completion = FakeCompletion(self.effects, name)
        arguments = commands.check_submit_jobs_command([{"task": "nothing", **job}])
        return CommandRequest("Submit", arguments, completion), completion

    def submit(self, **job: Any) -> FakeCompletion:
        """Submit a job, commit it, and return the completion."""
        item, completion = self.make_submit(**job)
        self.run_once(item)
        self.acknowledge()
        return completion

    def make_take(
        self, name: str = "take", *, wait_s: float = 10.0, count: int = 1, queue: str = "default", **other: Any
    ) -> tuple[JobClaimRequest, FakeCompletion]:
        """Return a Take request and its completion. `other` accepts session fields, `is_alive`, `knows`, `prefetch`."""
        completion = FakeCompletion(self.effects, name)
        is_alive = other.pop("is_alive", lambda: True)
        knows = other.pop("knows", lambda: None)
        arguments = commands.check_claim_jobs_command(name, [queue], count, 30_000, other.pop("prefetch", 0))
        command = CommandRequest("Take", arguments, completion, **other)
        return JobClaimRequest(command, (queue,), count, self.clock.now + wait_s, is_alive, knows), completion


def success_reply(request: AppendEntries) -> AppendEntriesReply:
    """Return the reply of a follower that accepted all entries of `request`."""
    return AppendEntriesReply(
        request.receiver,
        request.sender,
        request.term,
        True,
        request.round,
        request.prev_log.index + len(request.entries),
    )


def describe_message(message: Message) -> str:
    """Return a short description of a message for the effect log."""
    kind = type(message).__name__
    if isinstance(message, AppendEntries):
        return f"{kind} n{message.receiver} {[entry.index for entry in message.entries]}"
    return f"{kind} n{message.receiver}"


def term_runs(entries: Sequence[Entry]) -> list[tuple[int, int]]:
    """Return (term, first index) for each run of entries with the same term."""
    found: list[tuple[int, int]] = []
    for entry in entries:
        if not found or found[-1][0] != entry.term:
            found.append((entry.term, entry.index))
    return found


def noop_entry(index: int, term: int, timestamp_ms: int = WALL_MS) -> Entry:
    return Entry(index, term, "noop", commands.encode_noop(timestamp_ms))


def submit_entry(index: int, term: int, timestamp_ms: int = WALL_MS, **job: Any) -> Entry:
    arguments = commands.check_submit_jobs_command([{"task": "nothing", **job}])
    return Entry(index, term, "command", commands.encode_command("Submit", arguments, timestamp_ms))
