"""The cluster under fault injection, with thread-safe control of its processes, membership and network links."""

import contextlib
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import permutations
from pathlib import Path
from typing import Any, Final

from glassraft.config import Config, NodeAddress
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.processes import Service
from glassraft.evaluation.harness.worker_processes import WorkerProcesses
from glassraft.evaluation.nemesis import clock_disk_faults
from glassraft.evaluation.nemesis.clock_disk_faults import NO_CLOCK_OR_DISK_FAULTS, ClockAndDiskFaults
from glassraft.events.network_fault_types import CUT_LINK_FAULT, NO_LINK_FAULT, LinkFault
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor import ProcessExit, Supervisor, find_leader
from glassraft.supervisor.admin_client import fetch_members, remove_server, set_network_faults, transfer_leadership
from glassraft.supervisor.local_cluster import EXIT_PORT_IN_USE, LocalCluster, find_free_ports

RECOVERY_TIMEOUT_S: Final = 180.0
"""Seconds allowed for a healed node to serve again, or for a new node to become a voter.

On a busy host, starting a process alone can take most of a minute.
"""

RPC_TIMEOUT_S: Final = 10.0
RECOVERY_POLL_INTERVAL_S: Final = 0.2
EXIT_DISK_FAILED: Final = 4
WORKER_COUNT: Final = 2

CLUSTER_SETTINGS: Final = {"allow_faults": True, "disk": {}}

DirectedNetworkLink = tuple[int, int]
"""One direction of the network link between two nodes, as (sender, receiver)."""


class RecoveryTimeout(GlassraftError):
    """A node or the cluster did not become available in time after its injected faults were removed."""


class FaultTestbed(Service):
    """A context manager that runs a cluster and its workers for fault injection. Their files are kept on exit."""

    def __init__(self, nodes: int, directory: Path, rule: str = "", on_crash: Callable[[str], None] = print) -> None:
        """Configure the cluster. `rule` names a deliberate Raft bug for all nodes; `on_crash` reports crashes."""
        self.cluster = LocalCluster(
            nodes,
            directory=directory,
            settings=CLUSTER_SETTINGS,
            make_supervisor=lambda config: Supervisor(
                config, node_command=self._build_node_command, on_exit=self._on_node_exit
            ),
        )
        self.members = set(range(1, nodes + 1))
        self._directory, self._initial_node_count = directory, nodes
        self._mutant_name, self._on_crash = rule, on_crash
        self._lock = threading.Lock()
        self._reserved_nodes: set[int] = set()
        self._host_conditions: dict[int, ClockAndDiskFaults] = {}
        self._join_contacts: dict[int, int] = {}
        self._link_lock = threading.Lock()
        self._link_faults: dict[DirectedNetworkLink, list[LinkFault]] = defaultdict(list)

    def _enter(self, stack: contextlib.ExitStack) -> None:
        stack.enter_context(self.cluster)
        self.workers = stack.enter_context(WorkerProcesses(self.cluster, WORKER_COUNT, ("--concurrency", "2")))

    # Current members

    @property
    def config(self) -> Config:
        """The cluster's configuration, restricted to the current members."""
        addresses = self.cluster.supervisor.config.addresses()
        return self.cluster.config.with_members({id: addresses[id] for id in sorted(self.members)})

    @contextlib.contextmanager
    def reserve_node_for_fault(self, target: float) -> Iterator[int]:
        """Reserve a node, so that two kills or pauses cannot overlap on it. A `target` below 0.5 prefers the leader."""
        leader = find_leader(self.config)
        with self._lock:
            free = sorted(self.members - self._reserved_nodes)
            chosen = free[int(target * len(free))]
            if target < 0.5 and leader is not None and leader.id in free:
                chosen = leader.id
            self._reserved_nodes.add(chosen)
        try:
            yield chosen
        finally:
            with self._lock:
                self._reserved_nodes.discard(chosen)

    # Processes

    def kill_node(self, node: int) -> None:
        self.cluster.supervisor.kill(node)

    def ensure_node_running(self, node: int) -> None:
        """Start the node if it is down, and wait until it serves requests. Raise `RecoveryTimeout` if it does not."""
        supervisor, deadline = self.cluster.supervisor, time.monotonic() + RECOVERY_TIMEOUT_S
        while not (supervisor.node(node).alive and supervisor.wait_ready(node, RECOVERY_POLL_INTERVAL_S)):
            if time.monotonic() > deadline:
                raise RecoveryTimeout(f"n{node} was not ready within {RECOVERY_TIMEOUT_S:g} s after it was started")
            if not supervisor.node(node).alive:
                supervisor.start(node)

    def wait_for_node_exit(self, node: int) -> None:
        """Wait for the node to exit, which a node with a failed disk does at its next write."""
        self.cluster.supervisor.node(node).wait_gone(RECOVERY_TIMEOUT_S)

    @contextlib.contextmanager
    def inject_clock_or_disk_fault(self, node: int, **conditions: Any) -> Iterator[None]:
        """Give a node a skewed clock or a faulty disk during the block. Keywords are `ClockAndDiskFaults` fields."""
        self._write_clock_and_disk_faults(node, conditions)
        yield
        self._write_clock_and_disk_faults(node, {name: getattr(NO_CLOCK_OR_DISK_FAULTS, name) for name in conditions})

    def _write_clock_and_disk_faults(self, node: int, conditions: Mapping[str, Any]) -> None:
        with self._lock:
            faults = self._host_conditions.get(node, NO_CLOCK_OR_DISK_FAULTS)._replace(**conditions)
            self._host_conditions[node] = faults
            clock_disk_faults.write_fault_control_file(self._fault_control_file_path(node), faults)

    def _fault_control_file_path(self, node: int) -> Path:
        return self._directory / f"machine-{node}.json"

    def _build_node_command(self, node: int) -> Sequence[str]:
        module = "glassraft.evaluation.nemesis.faulty_node"
        config = self.cluster.supervisor.config
        command = [sys.executable, "-m", module, str(self._fault_control_file_path(node)), self._mutant_name]
        command += ["--id", str(node), "--config", str(config.path), "--supervised"]
        if node <= self._initial_node_count:
            return [*command, "--new-once"]
        self._join_contacts[node] = self._choose_node_to_join_through()
        own, contact = config.node(node), config.node(self._join_contacts[node])
        return [*command, "--join", str(contact), "--host", own.host, "--port", str(own.port)]

    def _choose_node_to_join_through(self) -> int:
        leader = find_leader(self.config)
        return leader.id if leader else min(self.members)

    def _on_node_exit(self, exit_info: ProcessExit) -> None:
        """Report a member's unexpected exit. A node that is still joining may exit normally, and is restarted."""
        is_member = exit_info.name in {f"n{id}" for id in self.members}
        if is_member and exit_info.ending is None and exit_info.returncode not in (EXIT_PORT_IN_USE, EXIT_DISK_FAILED):
            self._on_crash(f"{exit_info.name} exited unexpectedly: {exit_info.reason}")

    # Membership changes

    def add_member(self) -> None:
        """Start a new server, and wait until it is a voter."""
        contact, [port] = self._choose_node_to_join_through(), find_free_ports(1)
        with self._lock:
            id = max(self.cluster.supervisor.config.members()) + 1
            self.cluster.supervisor.join(NodeAddress(id, "127.0.0.1", port), contact)
        deadline = time.monotonic() + RECOVERY_TIMEOUT_S
        while not self._is_voter(id):
            if time.monotonic() > deadline:
                raise RecoveryTimeout(
                    f"n{id} did not become a voter within {RECOVERY_TIMEOUT_S:g} s after it was started with --join"
                )
            if self._join_contacts[id] not in self.members and self.cluster.supervisor.node(id).alive:
                self.kill_node(id)  # A concurrent change has removed the only node that it knows.
            if not self.cluster.supervisor.node(id).alive:
                self.cluster.supervisor.start(id)
            time.sleep(RECOVERY_POLL_INTERVAL_S)
        with self._lock:
            self.members = self.members | {id}

    def _is_voter(self, id: int) -> bool:
        with self._connect_to_leader() as client, contextlib.suppress(GlassraftError):
            return fetch_members(client)[1].get(id, ("", False))[1]
        return False

    def remove_member(self, node: int) -> None:
        with self._connect_to_leader() as client:
            remove_server(client, node, RECOVERY_TIMEOUT_S)
        with self._lock:
            self.members = self.members - {node}
        self.cluster.supervisor.stop(node)

    def transfer_leadership(self) -> None:
        """Request a leadership transfer. Errors are ignored, because other faults can legitimately prevent it."""
        with self._connect_to_leader() as client, contextlib.suppress(GlassraftError):
            transfer_leadership(client)

    @contextlib.contextmanager
    def _connect_to_leader(self) -> Iterator[LeaderClient]:
        with contextlib.closing(LeaderClient([*self.config.addresses().values()], timeout_s=RPC_TIMEOUT_S)) as client:
            yield client

    # Links

    def all_network_links(self) -> list[DirectedNetworkLink]:
        """Return both directions of the network link between every two members."""
        return list(permutations(sorted(self.members), 2))

    def network_links_of_node(self, node: int) -> tuple[list[DirectedNetworkLink], list[DirectedNetworkLink]]:
        """Return the node's outbound and inbound network links to all other members."""
        others = sorted(self.members - {node})
        return [(node, other) for other in others], [(other, node) for other in others]

    @contextlib.contextmanager
    def inject_network_fault(self, pairs: Iterable[DirectedNetworkLink], fault: LinkFault) -> Iterator[None]:
        """Cut, delay or drop messages on the given network links during the block, on top of their other faults."""
        pairs = list(pairs)
        self._update_network_faults(pairs, lambda faults: faults.append(fault))
        yield
        self._update_network_faults(pairs, lambda faults: faults.remove(fault))

    def _update_network_faults(
        self, pairs: Sequence[DirectedNetworkLink], change: Callable[[list[LinkFault]], None]
    ) -> None:
        by_fault: dict[LinkFault, list[DirectedNetworkLink]] = defaultdict(list)
        with self._link_lock:
            for pair in pairs:
                change(self._link_faults[pair])
                by_fault[combine_network_faults(self._link_faults[pair])].append(pair)
            for fault, directions in by_fault.items():
                self._apply_network_fault_to_links(directions, fault)

    def _apply_network_fault_to_links(self, pairs: Sequence[DirectedNetworkLink], fault: LinkFault) -> None:
        """Apply `fault` to these network links. Retry on errors, so that a paused node gets it when it resumes."""
        send = partial(set_network_faults, cut=fault.is_cut, one_way=True)
        if not fault.is_cut:
            send = partial(send, delay_ms=fault.delay_ms, loss=fault.loss)
        deadline = time.monotonic() + RECOVERY_TIMEOUT_S
        while True:
            try:
                return send(self.cluster.supervisor.config.addresses(), pairs)
            except GlassraftError:
                if time.monotonic() > deadline:
                    raise
            time.sleep(RECOVERY_POLL_INTERVAL_S)


def combine_network_faults(faults: Sequence[LinkFault]) -> LinkFault:
    """Merge overlapping faults on a network link: a cut prevails, delays add up, and the highest loss rate applies."""
    if CUT_LINK_FAULT in faults:
        return CUT_LINK_FAULT
    if not faults:
        return NO_LINK_FAULT
    return LinkFault(sum(fault.delay_ms for fault in faults), max(fault.loss for fault in faults))
