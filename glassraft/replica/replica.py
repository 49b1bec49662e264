"""A node's state around its server: disk, queue, clocks, and those who wait.

What is done with it, and in which order: turn.py.
"""

from collections.abc import Callable, Mapping, Sequence
from types import MappingProxyType
from typing import NamedTuple

from glassraft.jobqueue.commands import commands
from glassraft.raft.configuration import Address, Configuration, encode_configuration, parse_addresses
from glassraft.raft.messages import Entry
from glassraft.raft.server import Server
from glassraft.replica.cluster_clock import ClusterClock
from glassraft.replica.cluster_health import Overview
from glassraft.replica.digests import Digests
from glassraft.replica.disk_space import Room
from glassraft.replica.inputs import CommandArrived, ReadArrived, Resolvable, TakeArrived
from glassraft.replica.interfaces import Clock, Disk, Network, Queue, Snapshots, Watchers
from glassraft.replica.long_polls import LongPolls
from glassraft.replica.peer_status import PeerStatus, PeerStatusTable, Telling
from glassraft.replica.recorder import Recorder
from glassraft.replica.schedules import Firings

NEVER = float("inf")

PENDING_S = 5.0
"""How long a command may wait for a majority before its client is told that there is none."""


class Pending(NamedTuple):
    """Who waits for a proposal of this leader that is not applied yet, and until when (monotonic seconds).

    Whoever is deposed tells all of them in the turn in which its log is overwritten, if not before: another
    leader's entry in the proposal's place is applied when that is on disk, and so after that.
    """

    completion: Resolvable
    until: float


class Replica:
    """One node: the server, its disk and queue, and those who wait. Owned by one thread at a time."""

    def __init__(
        self,
        *,
        make_server: Callable[..., Server],
        disk: Disk,
        queue: Queue,
        network: Network,
        clock: Clock,
        cluster_clock: ClusterClock,
        make_recorder: Callable[["Replica"], Recorder],
        watchers: Watchers,
        snapshots: Snapshots,
        addresses: Mapping[int, Address] = MappingProxyType({}),
        meet: Callable[[Mapping[int, Address]], None] = lambda addresses: None,
        room: Room | None = None,
    ) -> None:
        self.disk = disk
        self.queue = queue
        self.snapshots = snapshots
        self.network = network
        self.clock = clock
        self.cluster_clock = cluster_clock
        self.watchers = watchers
        self.server = make_server(noop_command=self._opening, write_configuration=self._configuration_text)
        self.addresses = dict(addresses)
        self._meet = meet
        self.recorder = make_recorder(self)
        self.digests = Digests()
        self.digests.remember(queue.machine.applied_index, queue.machine.digest)
        self.takes = LongPolls(queue.machine, self.now_ms)
        self.pending: dict[int, Pending] = {}
        self.held: list[CommandArrived | TakeArrived | ReadArrived] = []
        """What came while the lead is handed over: whoever leads then serves it, and nobody looks for a leader."""
        self.tick_index = 0
        self.raise_index = 0
        self.firings = Firings()
        self.room = room or Room()
        self.telling = Telling()
        self.standings = PeerStatusTable()
        self.overview = Overview()
        self.not_called = 0
        """The leader that this node hears and cannot call, as leader_watch.py finds out."""
        self.hands_over_at = 0.0
        """When this node, as a leader without room or that nobody can call, may hand over again (monotonic seconds)."""
        self.stopping = False
        self.commit_due = NEVER
        self.leader_heard_at = clock.monotonic()
        self.had_all_at = -NEVER
        """When it last had all that its leader said was committed: never, until it has caught up after its start.
        A node without room hears its leader, and gets nothing."""

    def now_ms(self) -> int:
        """The cluster's time, as this node reads it now."""
        return self.cluster_clock.read_ms(self.clock.monotonic(), self.clock.wall_ms())

    @property
    def next_deadline(self) -> float:
        """When TimePassed must arrive at the latest (monotonic seconds)."""
        deadline = min(self.server.next_deadline, self.commit_due)
        if self.pending:
            deadline = min(deadline, next(iter(self.pending.values())).until)
        if not self.server.accepts_proposals:
            return deadline
        deadline = min(deadline, self.takes.next_deadline)
        machine, now = self.queue.machine, self.clock.monotonic()
        tick_ms = self.next_tick_ms()
        if tick_ms is not None:
            deadline = min(deadline, now + self._until_s(tick_ms, now))
        firing_ms = self.firings.next_at_ms(machine)
        if firing_ms is not None:
            deadline = min(deadline, now + self.firings.wait_s(now, self._until_s(firing_ms, now)))
        return deadline

    def _until_s(self, at_ms: int, now: float) -> float:
        """Seconds until cluster time is `at_ms`; never none at all."""
        return max(at_ms - self.cluster_clock.read_ms(now, self.clock.wall_ms()), 1) / 1000

    def next_tick_ms(self) -> int | None:
        """The cluster time at which a leader is to propose a Tick; None where none is wanted, or one is under way."""
        machine = self.queue.machine
        return machine.next_tick_ms() if self.tick_index <= machine.applied_index else None

    def _opening(self, now: float) -> str:
        """The empty entry of a new leader's term carries the time, which goes on from its log's last stamp."""
        last = self.server.log.last_index
        if last >= self.server.log.first_index:
            [newest] = self.server.log.slice(last, max_entries=1, max_bytes=1)
            self.cluster_clock.goes_on_from(commands.stamp_of(newest.command), now)
        self.cluster_clock.goes_on_from(self.queue.machine.now_ms, now)
        return commands.opening(self.cluster_clock.stamp(now, self.clock.wall_ms()))

    def _configuration_text(self, configuration: Configuration, now: float) -> str:
        stamp_ms = self.cluster_clock.stamp(now, self.clock.wall_ms())
        return encode_configuration(configuration, self.addresses, stamp_ms)

    def standing(self, leader: int, now: float) -> PeerStatus | None:
        """What this leader is to be told of this node with a reply that goes out now; None where it was told lately."""
        if not self.telling.is_due(leader, now):
            return None
        self.telling.told(leader, now)
        machine = self.queue.machine
        return PeerStatus(machine.capabilities.version, self.room.shortage(now), leader == self.not_called)

    def meet_members(self, entries: Sequence[Entry] = ()) -> None:
        """Speak to whom the server wants to speak to, where the configurations among these entries say."""
        for entry in entries:
            if entry.kind == "configuration":
                self.addresses.update(parse_addresses(entry.command))
        server = self.server
        self.cluster_clock.counts(server.configuration.voters)
        wanted = (*server.peers, *server.leavers)
        self._meet({id: self.addresses[id] for id in wanted if id in self.addresses})
