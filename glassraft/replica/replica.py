"""The state of one node. ready_loop.py, handlers.py and proposals.py contain the logic that changes it."""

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
"""Seconds that a command or read may wait for a majority before its client gets an error."""


class Pending(NamedTuple):
    """A proposal that is not yet applied: its client's completion and its deadline in monotonic seconds.

    A deposed leader fails all of its proposals, at the latest in the iteration that overwrites its log. Entries
    that replace them are applied only afterwards, so a client never gets the outcome of a different entry.
    """

    completion: Resolvable
    until: float


class Replica:
    """A Raft server with its storage, job queue, clocks and waiting clients. Used by one thread at a time."""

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
        """Requests held during a leadership transfer, so that clients can be redirected to the new leader."""
        self.tick_index = 0
        self.raise_index = 0
        self.firings = Firings()
        self.room = room or Room()
        self.telling = Telling()
        self.standings = PeerStatusTable()
        self.overview = Overview()
        self.not_called = 0
        """ID of the leader that this node receives messages from but cannot connect to, or 0."""
        self.hands_over_at = 0.0
        """Earliest monotonic time at which this node may start another automatic leadership transfer."""
        self.stopping = False
        self.commit_due = NEVER
        self.leader_heard_at = clock.monotonic()
        self.had_all_at = -NEVER
        """Monotonic time at which this node last had all of its leader's committed entries; initially -inf.

        This differs from `leader_contact_at`: a node that is low on disk space gets heartbeats but no entries.
        """

    def now_ms(self) -> int:
        """Return this node's estimate of the cluster time, in milliseconds."""
        return self.cluster_clock.read_ms(self.clock.monotonic(), self.clock.wall_ms())

    @property
    def next_deadline(self) -> float:
        """The monotonic time by which the Ready loop must next run with a `DeadlineReached` input."""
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
        """Return the seconds until the cluster time reaches `at_ms`, but at least one millisecond."""
        return max(at_ms - self.cluster_clock.read_ms(now, self.clock.wall_ms()), 1) / 1000

    def next_tick_ms(self) -> int | None:
        """Return the cluster time at which to propose a Tick, or None if none is needed or one is pending."""
        machine = self.queue.machine
        return machine.next_tick_ms() if self.tick_index <= machine.applied_index else None

    def _opening(self, now: float) -> str:
        """Return a new leader's no-op command. Its timestamp continues from the last one in the log."""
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
        """Return the status to attach to a reply to `leader`, or None if one was sent recently."""
        if not self.telling.is_due(leader, now):
            return None
        self.telling.told(leader, now)
        machine = self.queue.machine
        return PeerStatus(machine.capabilities.version, self.room.shortage(now), leader == self.not_called)

    def meet_members(self, entries: Sequence[Entry] = ()) -> None:
        """Learn addresses from any configurations in `entries`, then update the peers of the network and clock."""
        for entry in entries:
            if entry.kind == "configuration":
                self.addresses.update(parse_addresses(entry.command))
        server = self.server
        self.cluster_clock.counts(server.configuration.voters)
        wanted = (*server.peers, *server.membership.removed_peers)
        self._meet({id: self.addresses[id] for id in wanted if id in self.addresses})
