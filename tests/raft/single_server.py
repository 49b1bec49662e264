"""A harness for one Raft server, in which a test supplies every input and inspects every output.

`ServerHarness` processes each `Ready` in the required order, on the simulator's disk. A log is given as the term at
each index: `terms=[1, 1, 2]`. The message factories have defaults for fields that a test does not need.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Any

from glassraft.raft.assertions import Assertions
from glassraft.raft.configuration import encode_configuration
from glassraft.raft.inputs import RaftInput, TimerTick
from glassraft.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    LogPosition,
    Message,
    RequestVote,
    RequestVoteReply,
)
from glassraft.raft.ready import (
    HardState,
    LeadershipTransferred,
    ProposalAppended,
    Ready,
    RejectedClientRequest,
    SnapshotChunk,
    SnapshotInstallation,
    TraceEvent,
)
from glassraft.raft.rules import Rules
from glassraft.raft.server import Server
from glassraft.raft.settings import Settings
from glassraft.simulation.scenario.commands.create_cluster import BASIC_RAFT_SETTINGS
from glassraft.simulation.world.raft_disk import InMemoryRaftDisk, RaftDiskContents

SERVER_ID = 1


def entry(index: int, term: int, command: str = "x") -> Entry:
    return Entry(index, term, "command", command)


def entries(*terms: int, first: int = 1) -> tuple[Entry, ...]:
    """Return one command entry per term, starting at index `first`."""
    return tuple(entry(first + number, term) for number, term in enumerate(terms))


def request_vote(sender: int = 2, term: int = 1, last: tuple[int, int] = (0, 0)) -> RequestVote:
    """Return a vote request from a candidate whose log ends at `last`, given as (index, term)."""
    return RequestVote(sender, SERVER_ID, term, LogPosition(last[1], last[0]))


def pre_vote_request(sender: int = 2, term: int = 1, last: tuple[int, int] = (0, 0)) -> RequestVote:
    """Return a pre-vote request from a server whose log ends at `last`, given as (index, term)."""
    return RequestVote(sender, SERVER_ID, term, LogPosition(last[1], last[0]), pre_vote=True, round=1)


def pre_vote_reply(sender: int = 2, term: int = 0, granted: bool = True, round: int = 1) -> RequestVoteReply:
    """Return a pre-vote reply. `term` is the voter's current term."""
    return RequestVoteReply(sender, SERVER_ID, term, granted, pre_vote=True, round=round)


def vote_reply(sender: int = 2, term: int = 1, granted: bool = True) -> RequestVoteReply:
    return RequestVoteReply(sender, SERVER_ID, term, granted)


def append_entries(
    sender: int = 2,
    term: int = 1,
    prev: tuple[int, int] = (0, 0),
    entries: Sequence[Entry] = (),
    commit: int = 0,
    round: int = 1,
) -> AppendEntries:
    """Return an AppendEntries request whose entries follow `prev`, given as (index, term)."""
    return AppendEntries(sender, SERVER_ID, term, LogPosition(prev[1], prev[0]), tuple(entries), commit, round)


def append_ok(sender: int, term: int, match: int, round: int) -> AppendEntriesReply:
    return AppendEntriesReply(sender, SERVER_ID, term, True, round, match_index=match)


def append_rejection(
    sender: int, term: int, round: int, conflict: tuple[int, int] = (0, 0), why: str = "log_holds_previous_entry"
) -> AppendEntriesReply:
    """Return a failed AppendEntries reply. `conflict` is given as (index, term)."""
    return AppendEntriesReply(
        sender, SERVER_ID, term, False, round, conflict_term=conflict[1], conflict_index=conflict[0], why=why
    )


@dataclass
class ServerOutput:
    """Everything that a server produced in response to a batch of inputs."""

    messages: list[Message] = field(default_factory=list)
    committed: list[Entry] = field(default_factory=list)
    appended: list[ProposalAppended] = field(default_factory=list)
    rejected: list[RejectedClientRequest] = field(default_factory=list)
    reads: list[Any] = field(default_factory=list)
    transferred: list[LeadershipTransferred] = field(default_factory=list)
    trace_events: list[TraceEvent] = field(default_factory=list)
    chunks: list[SnapshotChunk] = field(default_factory=list)
    background_work: list[str] = field(default_factory=list)
    """The background work that the server requested: "sync", "snapshot", "drop" or "check"."""
    installs: list[SnapshotInstallation] = field(default_factory=list)

    def sent_to(self, receiver: int) -> list[Message]:
        return [message for message in self.messages if message.receiver == receiver]

    def only[M: Message](self, kind: type[M], receiver: int = 2) -> M:
        """Return the only message of the given type that was sent to `receiver`."""
        (found,) = (message for message in self.sent_to(receiver) if isinstance(message, kind))
        return found


class ServerHarness:
    """Server n1 of a cluster, with a simulated disk and a manual clock."""

    def __init__(
        self,
        size: int = 3,
        *,
        terms: Sequence[int] = (),
        term: int = 0,
        voted_for: int | None = None,
        applied: int = 0,
        settings: Settings = BASIC_RAFT_SETTINGS,
        rules: Rules | None = None,
        server_class: type[Server] = Server,
        assertions: Assertions | None = None,
        snapshot: bytes = b"",
    ) -> None:
        """Create the server. `snapshot` is the data from which it reads outgoing snapshot chunks."""
        self.disk = InMemoryRaftDisk(lambda effect: None)
        self.disk.contents = RaftDiskContents(HardState(term, voted_for), entries=list(entries(*terms)))
        self.now = 0.0
        self.server = server_class(
            SERVER_ID,
            range(1, size + 1),
            random=Random(1),
            hard_state=self.disk.hard_state,
            log=self.disk.open(),
            applied=applied,
            settings=settings,
            rules=rules,
            assertions=assertions,
            read_chunk=lambda meta, offset, size: snapshot[offset : offset + size],
        )
        self.server.take_trace_events()

    def is_leader(self) -> bool:
        return self.server.role == "leader"

    @property
    def terms(self) -> list[int]:
        """The term of each log entry, in index order."""
        log = self.server.log
        return [log.term_at(index) for index in range(1, log.last_index + 1)]

    def step(self, *events: RaftInput) -> ServerOutput:
        """Pass the inputs to the server as one batch, and process the resulting work."""
        for event in events:
            self.server.step(event, self.now)
        return self.process_ready()

    def process_ready(self) -> ServerOutput:
        """Process each `Ready` until the server has no more work."""
        output = ServerOutput()
        while not (ready := self.ready()).is_empty:
            output.messages += ready.messages_now
            self.persist(ready)
            output.messages += ready.messages_after
            output.appended += ready.appended
            output.rejected += ready.rejected
            output.committed += ready.committed
            output.reads += ready.reads
            output.chunks += ready.chunks
            output.installs += [ready.install] if ready.install else []
            self.handle_background_work(ready, output)
            output.transferred += ready.transferred
        output.trace_events = self.server.take_trace_events()
        return output

    def handle_background_work(self, ready: Ready, output: ServerOutput) -> None:
        """Compact the log on disk, and record requests for background work without performing them."""
        if ready.compact_to is not None:
            self.disk.compact(ready.compact_to)
        wanted = {
            "sync": ready.sync_wanted,
            "drop": ready.drop_snapshot,
            "snapshot": ready.snapshot_wanted,
            "check": ready.verify_snapshot is not None,
        }
        output.background_work += [name for name, is_wanted in wanted.items() if is_wanted]

    def ready(self) -> Ready:
        return self.server.ready()

    def persist(self, ready: Ready) -> None:
        """Write the changes in `ready` to disk, and notify the server that they are durable."""
        if not ready.must_persist:
            return
        changes = (ready.hard_state, ready.truncate_from, ready.entries)
        if ready.install is None:
            self.disk.save_hard_state_and_log(*changes)
        else:
            configuration = encode_configuration(ready.install.snapshot.configuration, {}, 0)
            self.disk.install_snapshot(*changes, ready.install, "", configuration)
        self.server.step(self.disk.make_write_completed_event(self.server.log.last), self.now)

    def wait(self, seconds: float) -> ServerOutput:
        """Advance the clock and deliver a timer tick."""
        self.now += seconds
        return self.step(TimerTick())

    def time_out(self) -> ServerOutput:
        """Advance the clock to the server's next deadline and deliver a timer tick."""
        self.now = max(self.now, self.server.next_deadline)
        return self.step(TimerTick())

    def become_leader(self) -> ServerOutput:
        """Win an election with the votes of all peers."""
        self.time_out()
        if self.server.pre_vote.current is not None:
            self.step(*(pre_vote_reply(peer, round=self.server.pre_vote.current.round) for peer in self.server.peers))
        return self.step(*(vote_reply(peer, self.server.current_term) for peer in self.server.peers))


def make_leader(size: int = 3, **options: Any) -> ServerHarness:
    """Return a leader whose followers have acknowledged its whole log."""
    node = ServerHarness(size, **options)
    node.become_leader()
    server = node.server
    node.step(*(append_ok(peer, server.current_term, server.log.last_index, server.round) for peer in server.peers))
    for progress in server.progress.values():
        progress.round_in_flight = None
    node.step()
    return node
