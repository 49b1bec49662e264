"""A simulated cluster with the clients, workers, administrators and faults that a seed draws.

Each actor has its own random stream, so that removing one fault changes little else.
"""

from collections.abc import Iterable
from functools import partial
from itertools import count
from pathlib import Path

from glassraft.rpc.leader_search import KnownNodes
from glassraft.simulation.actors.clients import Client
from glassraft.simulation.actors.declarer import Declarer
from glassraft.simulation.actors.follow_up_job_workers import WorkflowWorker
from glassraft.simulation.actors.job_admin import JobAdmin
from glassraft.simulation.actors.map_callers import MapCallers
from glassraft.simulation.actors.retrying_client_call import ClientCall
from glassraft.simulation.actors.schedule_admin import JobScheduleAdmin
from glassraft.simulation.actors.workers import Worker
from glassraft.simulation.actors.workflow_retrier import WorkflowRetrier
from glassraft.simulation.checks.client_history import ClientHistory
from glassraft.simulation.faults.kinds import CrashNextElectedLeader, Fault
from glassraft.simulation.faults.targeted.base import FaultScriptRunner
from glassraft.simulation.settings import TASK_NAMES, NodeFactory, Settings
from glassraft.simulation.world.node import CrashPoint, Node
from glassraft.simulation.world.rejoin import DiskWipeRecovery
from glassraft.simulation.world.swappable_node_classes import NodeComponents
from glassraft.simulation.world.world import TranscriptLineCallback, World

CLIENT_FINDS_LEADER_PROBABILITY = 0.3
"""Probability that a client first calls a node that considers itself the leader, even if it was deposed."""

DELIVERY_AFTER_TIMEOUT_PROBABILITY = 0.02
"""Probability that a client request arrives after its timeout, during faults in runs that use all queue operations."""
MAX_DELAY_PAST_CLIENT_TIMEOUT_S = 3.0


class RandomWorld(World):
    """A `World` under random load, into which faults can be injected."""

    def __init__(
        self,
        seed: object,
        settings: Settings,
        components: NodeComponents,
        make_node: NodeFactory,
        record_dir: Path | None = None,
        listener: TranscriptLineCallback | None = None,
    ) -> None:
        self.new_leader_crashes: list[CrashNextElectedLeader] = []
        self.snapshot_receiver_crashes: list[CrashPoint] = []
        self.fault_script: FaultScriptRunner | None = None
        """The scripted fault sequence in progress, if any."""
        self.rejections_lost_until = 0.0
        """Simulated time, in seconds, until which responses that reject a client's command are dropped."""
        self.clients_isolated_until = 0.0
        """Simulated time, in seconds, until which all client messages are lost, unless the faults end first."""
        self.fault_free_since = 0.0
        self._client_node_lists: list[KnownNodes] = []
        self.late_request_count = 0
        """Number of delayed client requests that are still in flight."""
        self.open_calls: dict[ClientCall, None] = {}
        """Client calls in progress, in the order in which they started."""
        super().__init__(seed, settings, components, make_node, record_dir, listener)
        self.history = ClientHistory(self)
        self.clients = [
            Client(self, f"c{number}", self.random_stream(f"c{number}"), concurrency, settings.client_interval_s)
            for number, concurrency in enumerate(settings.client_concurrency, 1)
        ]
        self.admins: list[JobScheduleAdmin | JobAdmin | MapCallers | WorkflowRetrier | Declarer | DiskWipeRecovery] = []
        """The simulated administrators, which manage jobs, job schedules and the recovery of a wiped node."""
        if settings.max_schedules:
            self.admins.append(JobScheduleAdmin(self, self.random_stream("planner"), settings.max_schedules))
        if settings.mixed_workload:
            self.admins.append(JobAdmin(self, self.random_stream("steward")))
        if settings.named_maps:
            self.admins.append(MapCallers(self, self.random_stream("maps")))
        if settings.workflow_retries:
            self.admins.append(WorkflowRetrier(self, self.random_stream("retrier")))
        if settings.declarations and settings.mixed_workload:  # Other workers serve only the default queue.
            self.admins.append(Declarer(self, self.random_stream("declarer")))
        self._worker_counter = count(1)
        self.workers = [self._make_worker(slot) for slot in range(settings.workers)]

    def _make_worker(self, slot: int) -> Worker:
        """Create a worker for position `slot`, which determines its tasks, so a replacement supports the same ones."""
        name = f"w{next(self._worker_counter)}"
        if self.settings.specialised_workers:
            self.queue_checks.tasks_by_worker[name] = frozenset({TASK_NAMES[slot]})
        make_worker = WorkflowWorker if self.settings.mixed_workload else Worker
        return make_worker(self, name, self.random_stream(name), prefetches=self.settings.prefetch)

    # Clients

    def make_client_node_list(self) -> KnownNodes:
        """Return a new client's list of node addresses, and keep it so that faults can redirect the client."""
        known = KnownNodes(list(self.addresses.values()))
        self._client_node_lists.append(known)
        return known

    def set_clients_known_leader(self, leader: Node) -> None:
        """Make every client treat the given node as the leader."""
        for known in self._client_node_lists:
            known.leader = self.host_ids.index(leader.id)

    def maybe_pick_leader_for_client(self) -> int | None:
        """Sometimes return the index of a node that considers itself the leader, even if deposed; otherwise None."""
        if self.client_random.random() >= CLIENT_FINDS_LEADER_PROBABILITY:
            return None
        leaders = self.leaders
        return self.host_ids.index(self.client_random.choice(leaders).id) if leaders else None

    def should_deliver_after_timeout(self) -> bool:
        """Decide randomly whether a client request arrives only after the client has timed out."""
        is_possible = self.settings.mixed_workload and not self.is_fault_free
        return is_possible and self.client_random.random() < DELIVERY_AFTER_TIMEOUT_PROBABILITY

    def random_delay_past_timeout_s(self) -> float:
        """Return a random number of seconds by which a late request misses the client's timeout."""
        return self.client_random.uniform(0.0, MAX_DELAY_PAST_CLIENT_TIMEOUT_S)

    def is_client_message_lost(self) -> bool:
        """Decide randomly whether a message between a client and a node is lost. Loss occurs only during faults."""
        if self.is_fault_free:
            return False
        return (
            self.time.now < self.clients_isolated_until or self.client_random.random() < self.settings.client_loss_rate
        )

    # Faults

    def random_chance(self, probability: float) -> bool:
        return self._random.random() < probability

    def start_fault_phase(self, faults: Iterable[Fault]) -> None:
        """Start a period of fault injection, and schedule each fault at its offset from the current time."""
        self.is_fault_free = False
        for fault in faults:
            self.call_later(fault.at, partial(self._inject_fault, fault))

    def _inject_fault(self, fault: Fault) -> None:
        if self.is_fault_free:
            return
        self.add_transcript_line(f"fault: {fault}")
        fault.inject(self)

    def end_all_faults(self) -> None:
        """End fault injection: undo all faults, repair the network, and restart or resume the nodes."""
        self.add_transcript_line("all faults heal")
        self.is_fault_free = True
        self.fault_free_since = self.time.now
        self.new_leader_crashes.clear()
        self.snapshot_receiver_crashes.clear()
        if self.fault_script is not None:
            self.fault_script.stop_and_undo_faults()
        undo, self._pending_undos = list(self._pending_undos.values()), {}
        for action in undo:
            action()
        self.network.heal()
        for node in self.nodes.values():
            node.crash_points.clear()
            node.save_latency_s = 0.0
            node.is_queue_disk_stalled = False
            node.is_full = False
            self.restart_node(node)
            node.resume()

    def replace_worker(self, index: int) -> None:
        """Kill the worker in slot `index`, modulo the number of workers, and start a replacement."""
        slot = index % len(self.workers)
        if self.workers[slot].held_jobs:
            self.coverage.record_hit("workers_died")
        self.workers[slot].kill()
        self.workers[slot] = self._make_worker(slot)

    def crash_node(self, node: Node, down_s: float, *, power: bool) -> None:
        """Kill the node's process, or cut its power if `power` is true, and restart it after `down_s` seconds."""
        if node.replica is None or self.is_fault_free:  # A postponed crash can outlast its fault phase.
            return
        if node.clock.busy_until > self.time.now:  # Wait for the iteration to finish.
            return self.call_at(node.clock.busy_until, partial(self.crash_node, node, down_s, power=power))
        self._stop_process(node, power)
        self.schedule_fault_undo(down_s, partial(self.restart_node, node))

    def wipe_disk(self, node: Node, down_s: float) -> None:
        """Cut the node's power and treat its disk as lost. The old disk is kept, so that checks can consult it."""
        self.stop_node_with_wiped_disk(node)
        recovery = self.rejoins[node.id] = DiskWipeRecovery(self, node.id)
        self.admins.append(recovery)
        self.call_later(down_s, recovery.try_next_recovery_step)

    # Callbacks from nodes, which trigger the faults that wait for them

    def _on_elected(self, node: Node) -> None:
        if self.new_leader_crashes:
            self.new_leader_crashes.pop().arm_crash_on_new_leader(self, node)
        super()._on_elected(node)

    def before_snapshot_chunk_write(self, node: Node) -> None:
        if self.snapshot_receiver_crashes:
            node.crash_points.append(self.snapshot_receiver_crashes.pop())
        super().before_snapshot_chunk_write(node)

    def on_raft_loop_finished(self, node: Node) -> None:
        super().on_raft_loop_finished(node)
        if self.fault_script is not None:
            self.fault_script.check_wait_condition()
