"""The simulated cluster of a scripted scenario, in which nothing happens unless the script causes it.

Time advances only on request, the script controls the network, background work takes no time, and a property
violation is reported without ending the run. The Raft loop, disks, job queue and checks are the same as in a
random simulation.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from random import Random
from typing import Final, Protocol

from glassraft.errors import GlassraftError
from glassraft.events.network_fault_types import CUT_LINK_FAULT
from glassraft.jobqueue.machine.state_machine import EntryApplyResult
from glassraft.raft.messages import Entry, LogPosition, Message
from glassraft.raft.ready import TraceEvent
from glassraft.raft.settings import Settings as RaftSettings
from glassraft.replica.cluster_clock import ClusterClock
from glassraft.replica.loop_inputs import (
    Input,
    MembershipChangeRequest,
    MessageMetadata,
    ReadConfirmed,
    ReadRequest,
    RequestResult,
)
from glassraft.simulation.checks.raft_invariants import PropertyViolation, RaftChecks
from glassraft.simulation.scenario.network import TICK_MS, ScriptedNetwork
from glassraft.simulation.settings import Settings
from glassraft.simulation.transcript_format import format_repair_stage
from glassraft.simulation.world.clock import NodeClock
from glassraft.simulation.world.membership_admin import MembershipAdmin, MembershipChange, RequestResultForwarder
from glassraft.simulation.world.node import CrashPoint, Node, SimulatedCrash
from glassraft.simulation.world.snapshots import InMemorySnapshotStore
from glassraft.simulation.world.swappable_node_classes import NodeComponents
from glassraft.simulation.world.world import FIRST_PORT, World, make_node_in_memory

MAX_DELIVERIES_BEFORE_LIVELOCK: Final = 100_000
"""Number of consecutive message deliveries after which the cluster is assumed to be livelocked."""


FIRST_EVENT_TIMESTAMP: Final = 1_700_000_000.0
EVENT_TIMESTAMP_INTERVAL_S: Final = 0.02
"""Seconds between the timestamps of recorded events, so that a typical scenario plays in about ten seconds."""


class LivelockError(GlassraftError):
    """The nodes keep sending messages in response to each other, and the cluster never becomes idle."""


class ScenarioObserver(Protocol):
    """Receiver of notifications about everything that happens in a scenario."""

    def received(self, message: Message) -> None:
        """Handle a message that is about to be processed by its receiver."""

    def lost(self, message: Message) -> None:
        """Handle a message that will never reach its receiver."""

    def held(self, message: Message) -> None:
        """Handle a message that the network has held back instead of delivering."""

    def noted(self, node: Node, note: TraceEvent) -> None:
        """Handle a trace event emitted by a node's Raft server."""

    def answered(self, node: Node, asked: str, result: RequestResult) -> None:
        """Handle a node's response to the client request that `asked` describes."""

    def ended(self, node: Node, why: str) -> None:
        """Handle a node's crash before an action, such as sending, that the script had chosen as the crash point."""

    def write(self, line: str, *nodes: int) -> None:
        """Handle a line of the transcript that concerns the given nodes."""

    def broke(self, broken: PropertyViolation) -> None:
        """Handle a property violation detected by the simulator's checks."""


class ScriptedClusterClock(ClusterClock):
    """A clock for scripted nodes that never reports clock skew, since firing a timer advances only one node's clock."""

    def clock_skews_ms(self, now: float, wall_ms: int) -> dict[int, int]:
        return {}


class ScenarioWorld(World):
    """A simulated cluster of running nodes n1 to nN, followed by spare nodes that are not members yet."""

    network: ScriptedNetwork
    cluster_clock = ScriptedClusterClock

    def __init__(
        self,
        size: int,
        raft: RaftSettings,
        components: NodeComponents,
        observer: ScenarioObserver,
        *,
        member_ids: tuple[int, ...] = (),
        spares: int = 0,
        seed: object = 0,
        record_dir: Path | None = None,
    ) -> None:
        """Create and start the nodes.

        `member_ids` replaces the IDs 1 to `size`.
        `seed` determines all randomness: election timeouts, and which writes survive a power failure.
        `record_dir` is the directory for event files, if any.
        """
        self.observer = observer
        self._event_count = 0
        self._recorded_cut_links: dict[tuple[int, int], list[tuple[int, int]]] = {}
        """The cut network links that each event file last recorded, by node ID and process start count."""
        self._has_violation = False
        super().__init__(
            seed, scenario_settings(size, spares, raft), components, _make_node, record_dir, member_ids=member_ids
        )
        self.membership_admin = ScriptedMembershipAdmin(self)

    def _make_network(self, random: Random) -> ScriptedNetwork:
        return ScriptedNetwork(self, random)

    def _make_invariant_checks(self) -> RaftChecks:
        return NonRaisingRaftChecks(self)

    def event_timestamp(self, node: Node) -> float:
        """Return evenly spaced event timestamps, because simulated time is frozen or advances for one node only."""
        self._event_count += 1
        return self.last_event_timestamp

    @property
    def last_event_timestamp(self) -> float:
        return FIRST_EVENT_TIMESTAMP + self._event_count * EVENT_TIMESTAMP_INTERVAL_S

    def record_script_comment(self, text: str) -> None:
        """Write a script comment to the event file of the first running node."""
        for node in self.nodes.values():
            if node.replica is not None:
                node.event_writer.write("remark", node.server.current_term, text=text)
                return

    def record_worker_event(self, worker: str, kind: str) -> None:
        """Write a change of a worker's process to a node's event file, because a worker has none of its own."""
        node = min(self.nodes.values(), key=lambda each: each.replica is None)
        node.record_event("worker", worker=worker, kind=kind)

    def record_cut_network_links(self) -> None:
        """Record the cut network links in the event file of each running node whose links changed, as real nodes do."""
        cut = set(self.network.cut_links)
        for node in self.nodes.values():
            if node.replica is None:
                continue
            links = sorted(link for link in cut if node.id in link)
            if links != self._recorded_cut_links.get((node.id, node.incarnation), []):
                self._recorded_cut_links[node.id, node.incarnation] = links
                peers = [peer for peer in self.nodes if {(node.id, peer), (peer, node.id)} <= cut]
                rows = [[*link, *CUT_LINK_FAULT] for link in links]
                node.event_writer.write("links", node.server.current_term, cut=peers, ways=rows)

    # Operations used by commands

    def deliver_all_messages(self) -> None:
        """Deliver messages until none is in flight, without advancing time."""
        for _ in range(MAX_DELIVERIES_BEFORE_LIVELOCK):
            if not self.network.deliver_next():
                return
        raise LivelockError(f"livelock: the nodes are still sending after {MAX_DELIVERIES_BEFORE_LIVELOCK:,} messages")

    def skip_time(self, seconds: float) -> None:
        """Advance time without firing timers. Timers that become due fire when their node next runs."""
        self.time.now += seconds

    def run_for(self, seconds: float) -> None:
        """Advance time, firing each timer when it is due and delivering the resulting messages."""

        def deliver_and_continue() -> bool:
            self.deliver_all_messages()
            return False

        self.run(seconds, until=deliver_and_continue)

    def play_for(self, seconds: float) -> None:
        """Advance time like `run_for`, but let messages travel. Those in flight at the end remain withheld."""
        self.network.has_latency = True
        try:
            for _ in range(round(seconds * 1000 / TICK_MS)):
                self.network.move_withheld_messages()
                self.deliver_all_messages()
                self.run_for(TICK_MS / 1000)
        finally:
            self.network.has_latency = False

    def fire_timer(self, node: Node) -> None:
        """Advance one node's clocks to its server's next deadline and fire that timer."""
        node.clock.advance_monotonic_to(node.server.next_deadline)
        node.run_raft_loop()

    def process_inputs(self, node: Node, inputs: Sequence[Input]) -> None:
        """Pass messages or requests to a node, and let it process them together."""
        node.inbox += inputs
        node.run_raft_loop()

    def kill_node(self, node: Node, *, power: bool) -> None:
        """Terminate a node's process. If `power` is True, also discard its unsynced writes."""
        self._stop_process(node, power)
        node.record_event("fault", kind="kill")

    def add_spare_node(self) -> None:
        """Start an additional node that has the next free ID and is not a cluster member."""
        id = max(self.host_ids) + 1
        self.host_ids = (*self.host_ids, id)
        self.addresses = {**self.addresses, id: ("sim", FIRST_PORT + id)}
        self.nodes[id] = self._make_node(self, id, self._make_clock(id), self.random_stream(f"n{id}"))
        self.nodes[id].start()

    def inject_message(self, sender: Node, message: Message) -> None:
        """Put a message in flight and record it in the sender's event file as if the node had sent it."""
        recorder = sender.running_replica.recorder
        id = recorder.next_message_id()
        recorder.record_sent_message(message, id)
        self.network.inject_message(sender, message, MessageMetadata(id, recorder.writer.clock, sender.clock.wall_ms()))

    def commit_sqlite_transaction(self, node: Node) -> None:
        """Commit a node's open SQLite transaction, so that readers see everything that the node has applied."""
        try:
            node.commit_transaction()
        except SimulatedCrash:
            self.on_node_crashed(node)

    def report_client_response(self, node: Node, label: str, result: RequestResult, committed_before: int) -> None:
        """Report a response to a client request, and check that a read is not stale. Runs in the node's Raft loop."""
        node.crash_if_planned("answer")
        self.observer.answered(node, label, result)
        if isinstance(result, ReadConfirmed):
            self.on_read_served(node, committed_before)

    # Callbacks from running nodes

    @contextmanager
    def catch_and_report_violations(self) -> Iterator[None]:
        """Pass a property violation raised in the `with` block to the observer, and let the run continue.

        A violation interrupts a check before it has recorded everything that later checks look up, so LookupError
        is ignored from then on.
        """
        try:
            yield
        except PropertyViolation as violation:
            self._has_violation = True
            self.observer.broke(violation)
        except LookupError:
            if not self._has_violation:
                raise

    def on_crash_point(self, node: Node, crash_point: CrashPoint) -> None:
        super().on_crash_point(node, crash_point)
        self.observer.ended(node, f"before {node.last_crash_effect}")

    def on_node_crashed(self, node: Node) -> None:
        """Leave a crashed node down until the script restarts it."""
        self.kill_node(node, power=self._last_crash_point.is_power_failure)

    def on_node_started(self, node: Node) -> None:
        node.running_replica.idle_periods.is_enabled = False
        with self.catch_and_report_violations():
            super().on_node_started(node)
        self.record_cut_network_links()

    def on_message_sent(self, node: Node, message: Message) -> None:
        with self.catch_and_report_violations():
            super().on_message_sent(node, message)

    def on_trace_event(self, node: Node, event: TraceEvent) -> None:
        self.observer.noted(node, event)
        with self.catch_and_report_violations():
            super().on_trace_event(node, event)

    def on_damage_found(self, node: Node, file: str, text: str) -> None:
        self.observer.write(f"n{node.id} finds damage: {text}", node.id)
        super().on_damage_found(node, file, text)

    def on_repair_stage(self, node: Node, stage: str, text: str) -> None:
        self.observer.write(f"n{node.id} {format_repair_stage(stage, text)}", node.id)
        with self.catch_and_report_violations():
            super().on_repair_stage(node, stage, text)
        if stage == "refused":
            node.record_event("stop", reason=text, failed=True)

    def before_entry_applied(self, node: Node, entry: Entry) -> None:
        with self.catch_and_report_violations():
            super().before_entry_applied(node, entry)

    def on_entry_applied(self, node: Node, entry: Entry, outcome: EntryApplyResult) -> None:
        with self.catch_and_report_violations():
            super().on_entry_applied(node, entry, outcome)

    def on_snapshot_installed(self, node: Node, applied_before: int) -> None:
        with self.catch_and_report_violations():
            super().on_snapshot_installed(node, applied_before)

    def on_raft_loop_finished(self, node: Node) -> None:
        with self.catch_and_report_violations():
            super().on_raft_loop_finished(node)

    def on_read_served(self, node: Node, committed_before: int) -> None:
        with self.catch_and_report_violations():
            super().on_read_served(node, committed_before)


class NonRaisingRaftChecks(RaftChecks):
    """Raft invariant checks that report violations found during disk writes to the transcript instead of raising."""

    def __init__(self, world: ScenarioWorld) -> None:
        super().__init__(world)
        self._reporting_violations = world.catch_and_report_violations

    def on_entries_saved(self, node: Node, entries: Sequence[Entry]) -> None:
        with self._reporting_violations():
            super().on_entries_saved(node, entries)

    def last_committed_position_on_disk(self, node: Node, first: int) -> LogPosition | None:
        with self._reporting_violations():
            return super().last_committed_position_on_disk(node, first)
        return None

    def on_log_compacted(self, node: Node, base: LogPosition) -> None:
        with self._reporting_violations():
            super().on_log_compacted(node, base)

    def on_log_truncated(self, node: Node, committed: LogPosition) -> None:
        with self._reporting_violations():
            super().on_log_truncated(node, committed)


class ScriptedMembershipAdmin(MembershipAdmin):
    """Delivers a damaged node's requests in zero time, and reports each new reason for which the node waits."""

    _world: ScenarioWorld

    def __init__(self, world: ScenarioWorld) -> None:
        super().__init__(world)
        self._last_reports: dict[Node, str] = {}

    def request_own_change(self, change: MembershipChange, server: int, completion: RequestResultForwarder) -> bool:
        world = self._world
        leaders = self._reachable_leaders(server)
        if not leaders:
            self._report(server, change, "cannot reach a leader", "no leader can be reached")
            return False
        leader = max(leaders, key=lambda node: node.server.current_term)
        self._report(server, change, f"asks n{leader.id} to {change} it", f"n{leader.id} has not committed the removal")
        item = MembershipChangeRequest(change, server, completion, world.addresses[server] if change == "add" else None)

        def on_read_done(result: RequestResult) -> None:
            if isinstance(result, ReadConfirmed):  # A deposed leader would answer from an old configuration.
                world.network.call_soon(partial(leader.deliver_input, item))

        world.network.call_soon(partial(leader.deliver_input, ReadRequest(RequestResultForwarder(on_read_done))))
        return True

    def _reachable_leaders(self, id: int) -> list[Node]:
        cut = self._world.network.cut_links.keys()
        return [node for node in self._world.leaders if not node.paused and not cut & {(id, node.id), (node.id, id)}]

    def _report(self, id: int, change: MembershipChange, action: str, reason: str) -> None:
        node = self._world.nodes[id]
        if self._last_reports.get(node) == action:
            return
        self._last_reports[node] = action
        self._world.observer.write(f"n{id} {action}", id)
        if change == "remove":
            node.record_event("repair", stage="waiting", text=reason)


class ZeroDelaySnapshotStore(InMemorySnapshotStore):
    """In-memory snapshots whose background work finishes right after the pending deliveries, in zero time."""

    def _schedule_snapshot_work(self) -> None:
        network = self.node.world.network
        assert isinstance(network, ScriptedNetwork)
        network.call_soon(self._finish_snapshot_work)


def _make_node(world: World, id: int, clock: NodeClock, random: Random) -> Node:
    return make_node_in_memory(world, id, clock, random, ZeroDelaySnapshotStore)


def scenario_settings(size: int, spares: int, raft: RaftSettings) -> Settings:
    """Return the simulator settings for a scripted scenario: no random clients or workers, and no input delays."""
    return Settings(
        nodes=size,
        standby_hosts=spares,
        raft=raft,
        batch_probability=0.0,
        client_concurrency=(),
        client_interval_s=1.0,
        client_loss_rate=0.0,
        clock_skew_s=0.0,
        call_timeout_s=1.0,
        workers=0,
    )
