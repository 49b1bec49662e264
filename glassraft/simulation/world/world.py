"""The discrete-event loop of a simulation, which connects the nodes, network and checks.

Events run in order of simulated time, and all randomness comes from the seed, so the same arguments give the same
run. A `World` has no load and no faults: random_world.py draws them from the seed, and scenario/world.py takes them
from a script.
"""

import heapq
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from itertools import count
from pathlib import Path
from random import Random
from threading import Event
from typing import Protocol

from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.raft.configuration import Address, Configuration, encode_configuration
from glassraft.raft.extensions.reads import has_lease
from glassraft.raft.inputs import LeaderGone
from glassraft.raft.messages import Entry, Message
from glassraft.raft.ready import TraceEvent
from glassraft.replica.cluster_clock import ClusterClock
from glassraft.replica.io_interfaces import JobNotifier
from glassraft.simulation.checks.coverage_observer import CoverageCounts, CoverageObserver
from glassraft.simulation.checks.damage_invariants import DamageChecks
from glassraft.simulation.checks.lease_time_invariants import LeaseTimeChecks
from glassraft.simulation.checks.queue_invariants import QueueChecks
from glassraft.simulation.checks.raft_invariants import PropertyViolation, RaftChecks
from glassraft.simulation.settings import NodeFactory, Settings
from glassraft.simulation.transcript_format import format_message, format_repair_stage, format_trace_event
from glassraft.simulation.world.clock import NodeClock, SimulatedTime
from glassraft.simulation.world.disk_damage import DiskDamage
from glassraft.simulation.world.in_memory_files import InMemoryFiles
from glassraft.simulation.world.membership_admin import MembershipAdmin
from glassraft.simulation.world.network import Network
from glassraft.simulation.world.node import CrashPoint, Node
from glassraft.simulation.world.queue_disk import InMemoryQueueDisk
from glassraft.simulation.world.rejoin import Rejoin
from glassraft.simulation.world.snapshots import InMemorySnapshotStore
from glassraft.simulation.world.swappable_node_classes import NodeComponents

ScheduledCallback = Callable[[], None]

PEER_EXIT_DETECTION_DELAY_S = 0.001, 0.05
"""Minimum and maximum seconds until a node detects that a peer's process has exited while its host stays up."""

FIRST_PORT = 7_000
"""Base of the nominal port numbers of simulated nodes. No socket is opened."""


class TranscriptLineCallback(Protocol):
    """A callback that receives each transcript line with its simulated time in seconds."""

    def __call__(self, at: float, text: str) -> None: ...


class NullJobNotifier(JobNotifier):
    """A job notifier that does nothing, because simulated clients poll for results instead of waiting on a node."""

    def waiters_for_finished_jobs(self, outcomes: Sequence[EntryApplyResult]) -> Sequence[Event]:
        return ()

    def wake_all(self) -> None:
        return


NULL_JOB_NOTIFIER = NullJobNotifier()


class World:
    """One simulated cluster with its event loop, network and invariant checks."""

    cluster_clock: type[ClusterClock] = ClusterClock
    """The class with which each node computes the time that the cluster agrees on, from its peers' wall clocks."""

    def __init__(
        self,
        seed: object,
        settings: Settings,
        components: NodeComponents,
        make_node: NodeFactory,
        record_dir: Path | None = None,
        listener: TranscriptLineCallback | None = None,
        *,
        member_ids: Sequence[int] = (),
    ) -> None:
        self.name = f"seed {seed}"
        self.settings = settings
        self.components = components
        self.record_dir = record_dir
        self.listener = listener
        self.initial_members = tuple(member_ids or range(1, settings.nodes + 1))
        first_standby = max(self.initial_members) + 1
        self.host_ids = (*self.initial_members, *range(first_standby, first_standby + settings.standby_hosts))
        """IDs of all hosts, including standby hosts and those removed from the cluster."""
        self.addresses: Mapping[int, Address] = {id: ("sim", FIRST_PORT + id) for id in self.host_ids}
        self._seed = seed
        self._random = self.random_stream("world")
        self.client_random = self.random_stream("clients")
        self._exit_detection_random = self.random_stream("ends")
        self.time = SimulatedTime()
        self._event_queue: list[tuple[float, int, ScheduledCallback]] = []
        self._event_counter = count()
        self._pending_undos: dict[int, ScheduledCallback] = {}
        self.steps = 0
        self.network = self._make_network(self.random_stream("network"))
        self.coverage = CoverageCounts()
        self.coverage_observer = CoverageObserver(self)
        self.checks = self._make_invariant_checks()
        self.queue_checks = QueueChecks()
        self.lease_time_checks = LeaseTimeChecks()
        self.damage_checks = DamageChecks(self)
        self.disk_damage = DiskDamage(self)
        self.membership_admin = MembershipAdmin(self)
        self.is_fault_free = True
        """Whether fault injection is currently switched off, as it is while the cluster recovers."""
        self.finished = False
        self.rejoins: dict[int, Rejoin] = {}
        """The latest removal and return of each node whose disk was wiped or whose Raft file was damaged."""
        self._rejoined_ids: set[int] = set()
        """IDs of initial members that were removed and restarted as new servers with no configuration."""
        self._make_node = make_node
        self.nodes: dict[int, Node] = {}
        for id in self.host_ids:
            self.nodes[id] = make_node(self, id, self._make_clock(id), self.random_stream(f"n{id}"))
        for node in self.nodes.values():
            node.start()

    def random_stream(self, name: str) -> Random:
        """Return an independent random stream derived from the seed and `name`."""
        return Random(f"{self._seed} {name}")

    def _make_network(self, random: Random) -> Network:
        return Network(self, random)

    def _make_invariant_checks(self) -> RaftChecks:
        return RaftChecks(self)

    def _make_clock(self, id: int) -> NodeClock:
        random = self.random_stream(f"clock {id}")
        offset_ms = int(random.uniform(-0.5, 0.5) * self.settings.clock_skew_s * 1000)
        return NodeClock(self.time, 1.0, offset_ms)

    # Event loop

    def call_at(self, time: float, action: ScheduledCallback) -> None:
        heapq.heappush(self._event_queue, (time, next(self._event_counter), action))

    def call_later(self, delay_s: float, action: ScheduledCallback) -> None:
        heapq.heappush(self._event_queue, (self.time.now + delay_s, next(self._event_counter), action))

    def schedule_fault_undo(self, duration_s: float, undo: ScheduledCallback) -> None:
        """Call `undo` after `duration_s` seconds, or earlier if all faults are ended."""
        key = next(self._event_counter)
        self._pending_undos[key] = undo
        self.call_later(duration_s, partial(self._undo_fault, key))

    def _undo_fault(self, key: int) -> None:
        undo = self._pending_undos.pop(key, None)
        if undo is not None:
            undo()

    def run(self, seconds: float, until: Callable[[], bool] | None = None) -> bool:
        """Process events for `seconds` of simulated time or until `until()` is true. Return whether it became true."""
        end = self.time.now + seconds
        event_queue = self._event_queue
        while event_queue and event_queue[0][0] <= end:
            at, _, action = heapq.heappop(event_queue)
            self.time.now = max(self.time.now, at)
            self.steps += 1
            action()
            if until is not None and until():
                return True
        self.time.now = end
        return until is not None and until()

    def add_transcript_line(self, text: str) -> None:
        """Add a line to the run's transcript, if the transcript is being collected."""
        if self.listener is not None:
            self.listener(self.time.now, text)

    # Random choices

    def should_batch_inputs(self) -> bool:
        """Decide randomly whether a node waits briefly for more messages and requests, to process them together."""
        return self._random.random() < self.settings.batch_probability

    def random_client_latency_s(self) -> float:
        return self.client_random.uniform(0.001, 0.008)

    # Nodes

    @property
    def running_nodes(self) -> list[Node]:
        """The nodes whose process is running, including paused ones."""
        return [node for node in self.nodes.values() if node.replica is not None]

    @property
    def leaders(self) -> list[Node]:
        """The running nodes that consider themselves the leader."""
        return [node for node in self.running_nodes if node.server.role == "leader"]

    @property
    def newest_leader(self) -> Node | None:
        """The leader with the highest term, or None if there is no leader."""
        return max(self.leaders, key=lambda node: node.server.current_term, default=None)

    def initial_configuration(self, id: int) -> Configuration:
        """Return the configuration for a node's new disk: the initial members, or none if the node must join later."""
        return Configuration(
            self.initial_members if id in self.initial_members and id not in self._rejoined_ids else ()
        )

    @property
    def current_members(self) -> tuple[int, ...]:
        """The member IDs according to the leader with the highest term, or the initial members if there is none."""
        newest = self.newest_leader
        return self.initial_members if newest is None else newest.server.members

    def voter_ids(self, node: Node) -> tuple[int, ...]:
        return node.server.configuration.voters

    def get_job_completion_notifier(self, node: Node) -> JobNotifier:
        """Return the object that wakes clients who wait on this node for jobs to finish."""
        return NULL_JOB_NOTIFIER

    def restart_node(self, node: Node) -> None:
        """Start the node's process, unless it is running, has been replaced, or waits for its removal."""
        if node.replica is None and self.nodes[node.id] is node:
            node.start()

    def replace_with_empty_node(self, id: int) -> None:
        """Replace a node with one that has the same ID and empty disks, and start it."""
        old = self.nodes[id]
        old.close()
        old.files.set_aside()
        node = self.nodes[id] = self._make_node(self, id, old.clock, old.random)
        node.incarnation = old.incarnation
        node.start()

    def rejoin_as_new_server(self, id: int) -> None:
        """Restart a removed server with empty disks and no configuration, ready to be added again."""
        self._rejoined_ids.add(id)
        self.checks.on_node_rejoined(id)
        self.replace_with_empty_node(id)

    def _stop_process(self, node: Node, power: bool) -> None:
        self.coverage_observer.on_crash(node, power)
        self.add_transcript_line(f"n{node.id} {'loses power' if power else 'is killed'}")
        self._end_process(node, power)

    def stop_node_with_wiped_disk(self, node: Node) -> None:
        """Cut a node's power, and record that its files are gone."""
        self._stop_process(node, power=True)
        node.record_event("fault", kind="kill", text="its disk was wiped")

    def stop_node_for_repair(self, node: Node) -> None:
        """Stop a node that has found damage. Its peers see its connections close, as if it had exited."""
        self._end_process(node, power=False)

    def _end_process(self, node: Node, power: bool) -> None:
        node.stop(power=power)
        if self.settings.detects_leader_exit and not power:  # A host without power closes no connections.
            for other in self.running_nodes:
                self.call_later(
                    self._exit_detection_random.uniform(*PEER_EXIT_DETECTION_DELAY_S),
                    partial(self._report_peer_exit, other, node),
                )

    def _report_peer_exit(self, node: Node, peer: Node) -> None:
        """Tell `node` that a peer's process exited, unless they are partitioned or the peer is the leader again."""
        links = {(node.id, peer.id), (peer.id, node.id)}
        is_leader = peer.replica is not None and peer.server.role == "leader"
        if node.replica is not None and not is_leader and not links & self.network.cut_links.keys():
            if node.server.leader_id == peer.id and not self.settings.raft.lease_reads:
                self.coverage.record_hit("ends_seen")
            node.deliver_input(LeaderGone(peer.id))

    def on_crash_point(self, node: Node, crash_point: CrashPoint) -> None:
        """Record that a node reached a planned crash. `on_node_crashed` follows once its Raft loop has unwound."""
        self.coverage_observer.on_crash_point(node)
        self.add_transcript_line(f"n{node.id} crashes before {node.last_crash_effect}")
        self._last_crash_point = crash_point

    def on_node_crashed(self, node: Node) -> None:
        """Stop a node whose Raft loop was aborted by a planned crash, and schedule its restart."""
        crash_point = self._last_crash_point
        self._stop_process(node, crash_point.is_power_failure)
        self.schedule_fault_undo(crash_point.downtime_s, partial(self.restart_node, node))

    # Callbacks from nodes

    def event_timestamp(self, node: Node) -> float:
        """Return the timestamp for the node's next recorded event: its wall clock, in seconds."""
        return node.clock.wall_ms() / 1000

    def on_node_started(self, node: Node) -> None:
        """Update the coverage counts and check the invariants for a node whose process has just started."""
        if node.incarnation > 1:
            self.add_transcript_line(
                f"n{node.id} restarts with term {node.disk.hard_state.term}, log {node.server.log.last}"
            )
        self.coverage_observer.on_node_started(node)
        self.checks.on_node_started(node)
        self.damage_checks.on_node_started(node)

    def on_message_sent(self, node: Node, message: Message) -> None:
        """Check an outgoing Raft message against the invariants and add it to the transcript."""
        self.damage_checks.on_message_sent(node, message)
        self.checks.on_message_sent(node, message)
        self.lease_time_checks.on_message_sent(node, message)
        self.coverage_observer.on_message_sent(node, message)
        if self.listener is not None:
            self.add_transcript_line(f"{format_message(message)} term={message.term}")

    def on_trace_event(self, node: Node, event: TraceEvent) -> None:
        """Log and check a Raft server's trace event, such as an election, and trigger any crash planned for it."""
        if self.listener is not None:
            text = format_trace_event(event)
            if text is not None:
                self.add_transcript_line(f"n{node.id} {text}")
        self.checks.on_trace_event(node, event)
        self.damage_checks.on_trace_event(node, event)
        self.coverage_observer.on_trace_event(node, event)
        if event.event == "role" and event.fields["role"] == "leader":
            self._on_elected(node)
        elif (
            node.crash_points
            and event.event == "commit"
            and "holders" in event.fields
            and self._is_first_commit_in_term(node, event)
        ):
            node.crash_if_planned("first_commit")

    def _on_elected(self, node: Node) -> None:
        node.crash_if_planned("elected")

    def _is_first_commit_in_term(self, node: Node, event: TraceEvent) -> bool:
        return node.server.log.term_at(event.fields["was"]) != event.term

    def on_damage_found(self, node: Node, file: str, text: str) -> None:
        """Record that a node has found damage in its "raft" or "queue" file."""
        self.add_transcript_line(f"n{node.id} finds damage: {text}")
        node.record_event("damage", file=file, text=text)

    def on_repair_stage(self, node: Node, stage: str, text: str) -> None:
        """Record that a node's repair has reached a stage of the `repair` event, or was "refused"."""
        self.coverage.record_hit(f"repairs_{stage}")
        self.add_transcript_line(f"n{node.id} {format_repair_stage(stage, text)}")
        is_recorded_by_replica = node.replica is not None and node.replica.has_placeholder_queue
        if stage != "refused" and not is_recorded_by_replica:
            node.record_event("repair", stage=stage, text=text)
        self.damage_checks.on_repair_stage(node, stage, text)

    def before_entry_applied(self, node: Node, entry: Entry) -> None:
        self.damage_checks.before_entry_applied(node, entry)

    def on_entry_applied(self, node: Node, entry: Entry, outcome: EntryApplyResult) -> None:
        """Check an applied log entry against the Raft and job queue invariants, and update the coverage counts."""
        self.checks.on_entry_applied(node, entry)
        self.lease_time_checks.on_entry_applied(entry)
        self.queue_checks.on_entry_applied(node, entry, outcome)
        self.coverage_observer.on_entry_applied(entry, outcome)

    def before_snapshot_chunk_write(self, node: Node) -> None:
        node.crash_if_planned("chunk")

    def on_snapshot_installed(self, node: Node, applied_before: int) -> None:
        """Check that the snapshot that a node has installed matches the state of the other nodes at its index."""
        self.checks.on_snapshot_installed(node, applied_before)
        self.queue_checks.on_snapshot_installed(node)

    def on_raft_loop_finished(self, node: Node) -> None:
        """Check the invariants after a node has handled its inputs."""
        self.checks.on_raft_loop_finished(node)
        if node.server.flow_control.paused_followers:
            self.coverage.record_hit("turns_that_spared")
        unanswered = node.uplink.unanswered_requests()
        if unanswered:
            raise PropertyViolation(
                "Every request gets a reply", f"n{node.id} does not reply to {unanswered[0].message}"
            )

    def on_read_served(self, node: Node, committed_before: int) -> None:
        """Check a linearizable read against `committed_before`, the commit index at the time of the request."""
        self.checks.on_read_served(node, committed_before)
        self.coverage.record_hit("reads")
        if has_lease(node.server):
            self.coverage.record_hit("reads_under_a_lease")
        if self.network.cut_links:
            self.coverage.record_hit("reads_during_a_partition")


def make_node_in_memory(
    world: World,
    id: int,
    clock: NodeClock,
    random: Random,
    make_snapshots: Callable[[Node, InMemoryQueueDisk], InMemorySnapshotStore] = InMemorySnapshotStore,
) -> Node:
    """Create a node whose disks are in memory."""

    def effect(name: str) -> None:
        node.crash_if_planned(name)

    disk = world.components.make_disk(effect)
    initial_configuration = encode_configuration(world.initial_configuration(id), world.addresses, 0)
    queue = InMemoryQueueDisk(effect, world.components.store, disk, initial_configuration)
    files = InMemoryFiles(id, disk, queue, world.initial_configuration(id))
    if id in world.nodes and isinstance(replaced := world.nodes[id].files, InMemoryFiles):
        files.repair_count = replaced.repair_count
    node = Node(world, id, clock, random, disk, queue, files, lambda node: make_snapshots(node, queue))
    return node
