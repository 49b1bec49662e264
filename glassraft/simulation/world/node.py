"""A simulated host: its disks, its clocks and, while its process is running, a real `Replica`.

The Raft loop's side effects, such as saving, sending and applying, pass through the node. The node can raise
`SimulatedCrash` before any of them, which models a crash at exactly that point.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Protocol

from glassraft import __version__
from glassraft.events.writer import EventWriter
from glassraft.jobqueue.machine.state_machine import EntryApplyResult, StateMachine
from glassraft.jobqueue.queries.reader import QueueReader
from glassraft.raft.configuration import Address
from glassraft.raft.inputs import Persisted
from glassraft.raft.messages import Entry, LogPosition, Message, SnapshotMeta
from glassraft.raft.ready import HardState, SnapshotInstallation, TraceEvent
from glassraft.raft.server import Server
from glassraft.replica.disk_space_monitor import DiskSpace, DiskSpaceMonitor, report_unlimited_disk_space
from glassraft.replica.io_interfaces import SnapshotStorage
from glassraft.replica.loop_inputs import DeadlineReached, Input
from glassraft.replica.node_status_reports import node_state_for_event_log
from glassraft.replica.raft_loop import run_once
from glassraft.replica.replica import Replica
from glassraft.simulation.world.clock import NodeClock
from glassraft.simulation.world.damageable_files import DamageableFiles
from glassraft.simulation.world.event_recording import (
    CallbackEventRecorder,
    TraceForwardingNullRecorder,
    make_event_writer,
)
from glassraft.simulation.world.network import NetworkEndpoint
from glassraft.simulation.world.queue_disk import QueueStorage
from glassraft.simulation.world.raft_disk import RaftStorage

if TYPE_CHECKING:
    from glassraft.simulation.world.world import World

CRASH_POINTS = (
    "save", "sync", "saved", "send", "apply", "commit", "answer", "elected", "first_commit",
    "chunk", "place", "install", "installed", "compact",
)  # fmt: skip
"""The actions of a node, such as "send", before which a crash can be injected. "saved" is just after a save."""

MAX_PEER_CLOCK_SAMPLE_AGE_S = 1.5
"""Seconds for which the wall clock time reported by a peer is used, as on a real node with short heartbeats."""

INPUT_BATCH_WINDOW_S = 0.003
"""Seconds for which a node waits for further messages and requests, to process them together."""

TIMER_ROUNDING_MARGIN_S = 1e-6
"""Seconds added to each timer wake-up. Otherwise a rounding error could wake a node too early forever."""


FULL_DISK_SPACE_READING = DiskSpace(0, 0, 1)


class SimulatedCrash(BaseException):
    """Raised to crash a node in the middle of its Raft loop. It bypasses the node's `except Exception` handlers."""


@dataclass(slots=True)
class CrashPoint:
    """A planned crash just before a node's action, such as "send" or "any", after skipping `skip_count` of them."""

    effect: str
    skip_count: int
    downtime_s: float
    is_power_failure: bool


class NodeSnapshotStore(SnapshotStorage, Protocol):
    """The snapshot operations of a simulated node's running process, including reading a snapshot's bytes."""

    def read_outgoing_chunk(self, snapshot: SnapshotMeta, offset: int, size: int) -> bytes:
        """Return up to `size` bytes of the most recently created snapshot, starting at `offset`."""


class Node:
    """A simulated host, which outlives restarts of its process and passes the process's I/O to simulated disks."""

    def __init__(
        self,
        world: "World",
        id: int,
        clock: NodeClock,
        random: Random,
        disk: RaftStorage,
        queue: QueueStorage,
        files: DamageableFiles,
        make_snapshots: Callable[["Node"], NodeSnapshotStore],
    ) -> None:
        """Create a stopped node. `make_snapshots` is called at every start of its process."""
        self.world = world
        self.id = id
        self.clock = clock
        self.random = random
        self.disk = disk
        self.queue = queue
        self.files = files
        self._make_snapshots = make_snapshots
        self.incarnation = 0
        self.replica: Replica | None = None
        self.paused = False
        self.save_latency_s = 0.0
        """Seconds that one save to the Raft disk takes."""
        self.is_queue_disk_stalled = False
        """Whether the queue's disk is stalled, which blocks syncing and the creation and verification of snapshots."""
        self.is_full = False
        """Whether the node's free disk space is below its configured minimum."""
        self.crash_points: list[CrashPoint] = []
        self.last_crash_effect = ""
        """Name of the action, such as "save" or "send", before which the node last crashed."""
        self.inbox: list[Input] = []
        self._deadline = 0.0
        self._has_pending_work = False
        """Whether the Raft loop stopped with work left undone. Inputs that arrive later may be handled before it."""
        self._next_wake_time = float("inf")

    @property
    def running_replica(self) -> Replica:
        """The node's `Replica`, which runs its Raft server and state machine. The process must be running."""
        assert self.replica is not None, f"n{self.id} is down"
        return self.replica

    @property
    def server(self) -> Server:
        """The node's Raft server. The process must be running."""
        replica = self.replica
        assert replica is not None, f"n{self.id} is down"
        return replica.server

    # Process lifecycle

    def start(self) -> None:
        """Start the node's process from the state on its disks. With a damaged Raft file, `replica` stays None."""
        if not self.world.disk_damage.check_files_before_start(self):
            return
        self.incarnation += 1
        self.ever_known_peers = frozenset[int]()
        """IDs of all servers whose addresses the node has known since its process last started."""
        self.inbox.clear()
        self.crash_points.clear()
        self._has_pending_work = False
        world = self.world
        log = self.disk.open()
        history = self.disk.configuration_history(world.initial_configuration(self.id))
        self.queue.open()
        self.machine: StateMachine = self.queue.machine
        snapshots = self._make_snapshots(self)
        self.uplink = NetworkEndpoint(self, world.network)
        self.event_writer = self._open_event_file()
        make_recorder = TraceForwardingNullRecorder if world.record_dir is None else CallbackEventRecorder
        self.replica = Replica(
            make_server=partial(
                world.components.server,
                self.id,
                world.host_ids,
                random=self.random,
                now=self.clock.monotonic(),
                hard_state=self.disk.hard_state,
                log=log,
                applied=self.machine.applied_index,
                history=history,
                settings=world.settings.raft,
                rules=world.components.rules,
                assertions=world.components.assertions,
                read_chunk=snapshots.read_outgoing_chunk,
                needs_snapshot=self.files.needs_snapshot,
                joined_after=world.disk_damage.joined_after(self),
            ),
            disk=self,
            queue=self,
            network=self.uplink,
            clock=self.clock,
            cluster_clock=world.cluster_clock(self.id, world.host_ids, MAX_PEER_CLOCK_SAMPLE_AGE_S),
            make_recorder=lambda replica: make_recorder(
                self.id,
                self.event_writer,
                lambda: replica.server.current_term,
                f"{self.incarnation}",
                self.on_trace_events,
            ),
            job_notifier=world.get_job_completion_notifier(self),
            addresses={
                member: world.addresses[member] for _, configuration in history for member in configuration.members
            },
            set_peers=self.set_known_peers,
            snapshots=snapshots,
            disk_monitor=DiskSpaceMonitor(
                lambda: FULL_DISK_SPACE_READING if self.is_full else report_unlimited_disk_space(), min_free_bytes=1
            ),
        )
        self.replica.is_rejoining = world.disk_damage.repair_stage(self) == "rejoining"
        self.replica.update_peers()
        self._record_start_event()
        world.on_node_started(self)
        self._update_timer_deadline()

    def _open_event_file(self) -> EventWriter:
        timestamp = partial(self.world.event_timestamp, self)
        return make_event_writer(
            self.world.record_dir, self.id, self._state_for_event_file, timestamp, self.clock.monotonic
        )

    def record_event(self, event: str, **fields: object) -> None:
        """Write an event to the node's event file, even while the node takes no part in Raft."""
        writer = self._open_event_file() if self.replica is None else self.event_writer
        term = self.disk.hard_state.term if self.replica is None else self.server.current_term
        writer.write(event, term, str(fields.pop("why", "")), **fields)
        if self.replica is None:
            writer.close()

    def _record_start_event(self) -> None:
        host, port = self.world.addresses[self.id]
        members = self.server.configuration.members
        self.event_writer.write(
            "start",
            self.server.current_term,
            pid=self._pid,
            version=__version__,
            host=host,
            port=port,
            cluster=self.world.name,
            members=list(members),
            names={str(id): f"{host}:{port}" for id, (host, port) in self.world.addresses.items()},
            reason="started",
        )

    @property
    def _pid(self) -> int:
        return 1000 * self.id + self.incarnation

    def _state_for_event_file(self) -> dict[str, object]:
        if self.replica is not None:
            self._last_recorded_state = {**node_state_for_event_log(self.replica), "pid": self._pid}
        return dict(self._last_recorded_state)

    def stop(self, *, power: bool) -> None:
        """Kill the process. If `power` is true, simulate a power failure, which may also lose unsynced writes."""
        if self.world.record_dir is not None:
            self._state_for_event_file()  # Events that are written while the node is down may repeat its last state.
        self.replica = None
        self.paused = False
        self.inbox.clear()
        self.crash_points.clear()
        self.event_writer.close()
        self.disk.simulate_process_exit(self.random, power=power)
        self.queue.simulate_process_exit(self.random, power=power)

    def finish_run(self) -> None:
        """Close the node. If it is running, first record its state, from which a reader knows that it was not down."""
        if self.replica is not None:
            self.event_writer.write_state()
        self.close()

    def close(self) -> None:
        """Close the node's event writer and queue database."""
        if self.replica is not None:
            self.event_writer.close()
        self.queue.connection.close()

    # The replica's disk and queue interfaces, and its callbacks

    def crash_if_planned(self, name: str) -> None:
        """Raise `SimulatedCrash` if a crash is planned before the named action, such as "save" or "send"."""
        if not self.crash_points:
            return
        for crash_point in self.crash_points:
            if crash_point.effect in (name, "any"):
                crash_point.skip_count -= 1
                if crash_point.skip_count < 0:
                    self.last_crash_effect = name
                    self.world.on_crash_point(self, crash_point)
                    raise SimulatedCrash

    def save_hard_state_and_log(
        self, hard_state: HardState | None, truncate_from: int | None, entries: Sequence[Entry]
    ) -> None:
        """Persist the hard state and log changes. A slow disk advances the node's clock by `save_latency_s`."""
        self.crash_if_planned("save")
        if self.save_latency_s:
            self.clock.busy_until = self.clock.now + self.save_latency_s
        checks = self.world.checks
        committed = checks.last_committed_position_on_disk(self, truncate_from) if truncate_from is not None else None
        self.disk.save_hard_state_and_log(hard_state, truncate_from, entries)
        checks.on_entries_saved(self, entries)
        if committed is not None:
            checks.on_log_truncated(self, committed)
        self.crash_if_planned("saved")

    def install_snapshot(
        self,
        hard_state: HardState | None,
        truncate_from: int | None,
        entries: Sequence[Entry],
        installation: SnapshotInstallation,
        queue_file: str,
        configuration: str,
    ) -> None:
        """Atomically persist the hard state and log changes together with an installed snapshot."""
        self.disk.install_snapshot(hard_state, truncate_from, entries, installation, queue_file, configuration)
        self.world.checks.on_entries_saved(self, entries)
        self.crash_if_planned("installed")

    def compact(self, base: LogPosition) -> None:
        """Discard the log entries up to and including `base`."""
        self.crash_if_planned("compact")
        self.disk.compact(base)
        self.world.checks.on_log_compacted(self, base)

    def make_write_completed_event(self, last_log: LogPosition) -> Persisted:
        """Return the input that notifies the Raft server that its term, vote and entries have been saved."""
        return self.disk.make_write_completed_event(last_log)

    def apply_entries(self, entries: Sequence[Entry]) -> list[EntryApplyResult]:
        """Apply entries one at a time, so that each result can be compared with those of the other nodes."""
        outcomes: list[EntryApplyResult] = []
        for entry in entries:
            self.world.before_entry_applied(self, entry)
            outcomes += self.queue.apply_entries([entry])
            self.world.on_entry_applied(self, entry, outcomes[-1])
        return outcomes

    def commit_transaction(self) -> None:
        """Commit the queue database's open SQLite transaction, which makes the applied entries visible to readers."""
        self.queue.commit_transaction()

    def switch_to_snapshot_file(self, file: str) -> None:
        """Switch the state machine to an installed snapshot file, and check that its state matches the other nodes'."""
        applied_before = self.machine.applied_index
        self.queue.switch_to_snapshot_file(file)
        self.machine = self.queue.machine
        self.world.on_snapshot_installed(self, applied_before)
        if self.running_replica.has_placeholder_queue:
            self.world.on_repair_stage(self, "done", "a snapshot has replaced the queue file")

    def set_known_peers(self, addresses: Mapping[int, Address]) -> None:
        self.known_peers = frozenset(addresses)
        self.ever_known_peers |= self.known_peers

    def on_message_sent(self, message: Message) -> None:
        self.world.on_message_sent(self, message)

    def on_trace_events(self, events: Sequence[TraceEvent]) -> None:
        for event in events:
            self.world.on_trace_event(self, event)

    @property
    def queue_reader(self) -> QueueReader:
        return QueueReader(self.queue.connection)

    # Running the Raft loop

    def deliver_input(self, item: Input) -> None:
        """Pass a message or request to the node, if it is running. It is processed at once, or soon with others."""
        if self.replica is None:
            return
        self.inbox.append(item)
        world = self.world
        if self.clock.busy_until > world.time.now:
            self.schedule_wake_up(self.clock.busy_until)
        elif world.should_batch_inputs():
            self.schedule_wake_up(world.time.now + INPUT_BATCH_WINDOW_S)
        else:
            self.run_raft_loop()

    def run_raft_loop(self) -> None:
        """Process the node's queued messages, requests and expired timers, then schedule its next wake-up."""
        if self.replica is None or self.paused:
            return
        world = self.world
        if self.clock.busy_until > world.time.now:
            return self.schedule_wake_up(self.clock.busy_until)
        inputs, self.inbox = self.inbox, []
        self._has_pending_work = False
        if self._deadline <= self.clock.monotonic():
            inputs.append(DeadlineReached())
        try:
            while run_once(self.replica, inputs):
                inputs = []
                if world.should_batch_inputs():
                    self._has_pending_work = True
                    break
        except SimulatedCrash:
            return world.on_node_crashed(self)
        except Exception as error:
            return world.disk_damage.on_node_error(self, error)
        world.on_raft_loop_finished(self)
        self._update_timer_deadline()
        if self._has_pending_work:
            self.schedule_wake_up(self.clock.now + INPUT_BATCH_WINDOW_S)

    def _update_timer_deadline(self) -> None:
        """Schedule a wake-up for the time at which the node's next timer expires."""
        self._deadline = self.running_replica.next_deadline
        self._schedule_timer_wake_up()

    def _schedule_timer_wake_up(self) -> None:
        self.schedule_wake_up(self.clock.to_simulated_time(self._deadline) + TIMER_ROUNDING_MARGIN_S)

    def schedule_wake_up(self, at: float) -> None:
        """Schedule a wake-up at simulated time `at`, unless an earlier one is already pending."""
        at = max(at, self.world.time.now)
        if at < self._next_wake_time:
            self._next_wake_time = at
            self.world.call_at(at, self._handle_wake_up)

    def _handle_wake_up(self) -> None:
        if self._next_wake_time > self.world.time.now:
            return  # An earlier wake-up superseded this one.
        self._next_wake_time = float("inf")
        if self.replica is None or self.paused:
            return
        if self.inbox or self._has_pending_work or self._deadline <= self.clock.monotonic():
            self.run_raft_loop()
        else:
            self._schedule_timer_wake_up()

    def resume(self) -> None:
        """Resume a paused process and handle the inputs that arrived during the pause."""
        if self.paused:
            self.paused = False
            self.run_raft_loop()

    def on_clock_changed(self) -> None:
        """Reschedule the node's wake-up after its clock has changed."""
        if self.replica is not None:
            self._schedule_timer_wake_up()
