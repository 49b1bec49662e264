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
from glassraft.jobqueue.machine.state_machine import Outcome, StateMachine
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
from glassraft.replica.inputs import CommandRequest, Input, MessageArrived, MessageMetadata, Result, TakeRequest
from glassraft.replica.job_waiters import JobWaiters
from glassraft.replica.ready_loop import run_once
from glassraft.replica.recorder import Recorder
from glassraft.replica.replica import Replica
from glassraft.replica.state_reports import state_event_fields

WALL_MS = 1_700_000_000_000
SETTINGS = Settings(
    heartbeat_s=0.1, election_shortest_s=0.6, election_longest_s=1.2, pre_vote=False, check_quorum=False
)
"""Settings for basic Raft elections, so that a test need not reply to pre-votes and heartbeats."""


class Cut(BaseException):
    """A simulated process crash between two effects."""


class Effects(list[str]):
    """The effects of a replica, in order. `before_effect` is called before each one, and may raise."""

    def __init__(self) -> None:
        super().__init__()
        self.before: Callable[[str], None] = lambda effect: None

    def do(self, effect: str) -> None:
        self.before(effect)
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

    def __init__(self, effects: Effects, hard_state: HardState, entries: Sequence[Entry]) -> None:
        self.effects = effects
        self.hard_state = hard_state
        self.entries = list(entries)

    def save(self, hard_state: HardState | None, truncate_from: int | None, entries: Sequence[Entry]) -> None:
        self.effects.do(f"save {hard_state and tuple(hard_state)} {[entry.index for entry in entries]}")
        if hard_state is not None:
            self.hard_state = hard_state
        if truncate_from is not None:
            del self.entries[truncate_from - 1 :]
        assert [entry.index for entry in entries] == list(
            range(len(self.entries) + 1, len(self.entries) + len(entries) + 1)
        )
        self.entries += entries

    def persisted_input(self, last_log: LogPosition) -> Persisted:
        return Persisted(self.hard_state, last_log)

    def install(
        self,
        hard_state: HardState | None,
        truncate_from: int | None,
        entries: Sequence[Entry],
        installation: SnapshotInstallation,
        queue_file: str,
        configuration: str,
    ) -> None:
        self.effects.do(f"install {queue_file} {hard_state and tuple(hard_state)}")
        if hard_state is not None:
            self.hard_state = hard_state

    def compact(self, base: LogPosition) -> None:
        self.effects.do(f"compact {base.index}")

    def log(self) -> Log:
        return Log(terms=runs(self.entries), tail=self.entries)


class MemoryQueue:
    """An in-memory job queue. Readers see its state as of `committed_index`."""

    def __init__(self, effects: Effects) -> None:
        self.effects = effects
        self.connection = sqlite3.connect(":memory:", isolation_level=None, check_same_thread=False)
        schema.create(self.connection)
        self.machine = StateMachine(self.connection)
        self.committed_index = 0
        self._committed = self.connection.serialize()

    def apply(self, entries: Sequence[Entry]) -> list[Outcome]:
        self.effects.do(f"apply {entries[0].index}..{entries[-1].index}")
        return [self.machine.apply(entry.index, entry.term, entry.kind, entry.command) for entry in entries]

    def commit(self) -> None:
        self.effects.do(f"commit {self.machine.applied_index}")
        self.machine.flush()
        self.committed_index = self.machine.applied_index
        self._committed = self.connection.serialize()

    def switch_to_file(self, file: str) -> None:
        self.effects.do(f"go on from {file}")

    def uncommitted_reader(self) -> QueueReader:
        self.machine.drain()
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

    def __init__(self, effects: Effects) -> None:
        self.effects = effects

    def sync(self, index: int) -> None:
        self.effects.do(f"sync {index}")

    def create(self) -> None:
        self.effects.do("make snapshot")

    def drop(self) -> None:
        self.effects.do("drop snapshot")

    def write(self, chunk: SnapshotChunk) -> None:
        self.effects.do(f"write {chunk.offset}..{chunk.offset + len(chunk.data)}")

    def verify(self, snapshot: SnapshotMeta) -> None:
        self.effects.do(f"check {snapshot.id}")

    def install_file(self, snapshot: SnapshotMeta) -> tuple[str, str]:
        self.effects.do(f"put in place {snapshot.id}")
        return f"{snapshot.id}.db", encode_configuration(snapshot.configuration, {}, 0)

    def remove_old_files(self) -> None:
        self.effects.do("remove left")


class RecordingNetwork:
    """A network that records messages instead of sending them."""

    def __init__(self, effects: Effects) -> None:
        self.effects = effects
        self.sent: list[tuple[Message, MessageMetadata]] = []

    def expect_reply(self, arrived: MessageArrived) -> None: ...

    def send(self, message: Message, metadata: MessageMetadata) -> None:
        self.effects.do(f"send {describe(message)}")
        self.sent.append((message, metadata))

    def take(self, kind: type, receiver: int = 0) -> list[Any]:
        """Remove and return the sent messages of one type, for `receiver` or by default for all peers."""

        def wanted(message: Message) -> bool:
            return isinstance(message, kind) and receiver in (0, message.receiver)

        found = [message for message, _ in self.sent if wanted(message)]
        self.sent = [(message, origin) for message, origin in self.sent if not wanted(message)]
        return found


class Waiter:
    """A completion that stores its result and asserts that it is resolved only once."""

    def __init__(self, effects: Effects | None = None, name: str = "answer") -> None:
        self.effects = effects
        self.name = name
        self.result: Result | None = None

    def resolve(self, result: Result) -> None:
        assert self.result is None, f"settled twice: {self.result} and {result}"
        if self.effects is not None:
            self.effects.do(self.name)
        self.result = result


@dataclass
class Bench:
    """One replica with fake dependencies, in a cluster of `size` members. The test plays the other members."""

    size: int = 3
    id: int = 1
    hard_state: HardState = INITIAL_HARD_STATE
    entries: Sequence[Entry] = ()
    effects: Effects = field(default_factory=Effects)
    clock: FakeClock = field(default_factory=FakeClock)
    settings: Settings = SETTINGS

    def __post_init__(self) -> None:
        self.disk = MemoryDisk(self.effects, self.hard_state, self.entries)
        self.queue = MemoryQueue(self.effects)
        self.snapshots = RecordingSnapshots(self.effects)
        self.network = RecordingNetwork(self.effects)
        self.finished = JobWaiters()
        members = tuple(range(1, self.size + 1))
        self.writer = EventWriter(
            self.id, None, max_bytes=1 << 30, keep=0, ring=4096, whole_state=lambda: state_event_fields(self.replica)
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
            ),
            disk=self.disk,
            queue=self.queue,
            network=self.network,
            clock=self.clock,
            cluster_clock=ClusterClock(self.id, members, 1.5),
            make_recorder=lambda replica: Recorder(self.id, self.writer, lambda: replica.server.current_term),
            job_notifier=self.finished,
            snapshots=self.snapshots,
        )
        self._ids = itertools.count(1)

    @property
    def server(self) -> Server:
        return self.replica.server

    def turn(self, *inputs: Input) -> bool:
        """Run one iteration of the Ready loop, and return whether work remains."""
        return run_once(self.replica, inputs)

    def did(self, *inputs: Input) -> list[str]:
        """Run one iteration of the Ready loop, and return only its effects."""
        self.effects.clear()
        self.turn(*inputs)
        return list(self.effects)

    def arrives(self, message: Message) -> MessageArrived:
        """Wrap a message as an input from a peer whose clock is accurate."""
        return MessageArrived(message, MessageMetadata(f"n{message.sender}-{next(self._ids)}", 1, self.clock.wall_ms()))

    def pass_time(self, seconds: float) -> None:
        self.clock.now += seconds

    def become_leader(self) -> None:
        """Win an election with a bare majority, and commit the no-op entry."""
        self.clock.now = max(self.clock.now, self.server.next_deadline)
        self.turn()
        for voter in range(2, self.size // 2 + 2):
            self.turn(self.arrives(RequestVoteReply(voter, self.id, self.server.current_term, True)))
        assert self.server.role == "leader"
        self.acknowledge()

    def acknowledge(self, *peers: int) -> None:
        """Acknowledge every AppendEntries to `peers` (by default, all) until the leader sends no more."""
        wanted = peers or self.server.peers
        while requests := [request for peer in wanted for request in self.network.take(AppendEntries, peer)]:
            self.turn(*(self.arrives(accepted(request)) for request in requests))

    def command(self, name: str = "answer", **job: Any) -> tuple[CommandRequest, Waiter]:
        """Return a Submit request for one job, and its completion."""
        waiter = Waiter(self.effects, name)
        arguments = commands.check_submit([{"task": "nothing", **job}])
        return CommandRequest("Submit", arguments, waiter), waiter

    def submit(self, **job: Any) -> Waiter:
        """Submit a job, commit it, and return the completion."""
        item, waiter = self.command(**job)
        self.turn(item)
        self.acknowledge()
        return waiter

    def take(
        self, name: str = "take", *, wait_s: float = 10.0, count: int = 1, queue: str = "default", **other: Any
    ) -> tuple[TakeRequest, Waiter]:
        """Return a Take request and its completion. `other` accepts session fields, `is_alive` and `knows`."""
        waiter = Waiter(self.effects, name)
        is_alive = other.pop("is_alive", lambda: True)
        knows = other.pop("knows", lambda: None)
        arguments = commands.check_take(name, [queue], count, 30_000)
        command = CommandRequest("Take", arguments, waiter, **other)
        return TakeRequest(command, (queue,), count, self.clock.now + wait_s, is_alive, knows), waiter


def accepted(request: AppendEntries) -> AppendEntriesReply:
    """Return the reply of a follower that accepted all entries of `request`."""
    return AppendEntriesReply(
        request.receiver,
        request.sender,
        request.term,
        True,
        request.round,
        request.prev_log.index + len(request.entries),
    )


def describe(message: Message) -> str:
    """Return a short description of a message for the effect log."""
    kind = type(message).__name__
    if isinstance(message, AppendEntries):
        return f"{kind} n{message.receiver} {[entry.index for entry in message.entries]}"
    return f"{kind} n{message.receiver}"


def runs(entries: Sequence[Entry]) -> list[tuple[int, int]]:
    """Return (term, first index) for each run of entries with the same term."""
    found: list[tuple[int, int]] = []
    for entry in entries:
        if not found or found[-1][0] != entry.term:
            found.append((entry.term, entry.index))
    return found


def opening(index: int, term: int, stamp_ms: int = WALL_MS) -> Entry:
    return Entry(index, term, "noop", commands.encode_noop(stamp_ms))


def submission(index: int, term: int, stamp_ms: int = WALL_MS, **job: Any) -> Entry:
    arguments = commands.check_submit([{"task": "nothing", **job}])
    return Entry(index, term, "command", commands.encode_command("Submit", arguments, stamp_ms))
