"""The cluster under test, with thread-safe operations on its processes, membership and links."""

import contextlib
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import permutations
from pathlib import Path
from typing import Any, Final, Self

from glassraft.config import Config, NodeAddress
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.workers import WorkerProcesses
from glassraft.evaluation.nemesis import fault_control
from glassraft.evaluation.nemesis.fault_control import WELL, Conditions
from glassraft.events.link_faults import CUT, WHOLE, LinkFault
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor import Exit, Supervisor, find_leader
from glassraft.supervisor.admin_client import make_leader, members_of, remove_server, set_links
from glassraft.supervisor.local_cluster import PORT_IN_USE, LocalCluster, free_ports

BACK_S: Final = 180.0
"""Seconds allowed for a healed node to serve again, or for a new node to become a voter.

On a busy host, starting a process alone can take most of a minute.
"""

CALL_S: Final = 10.0
LOOK_S: Final = 0.2
DISK_FAILED: Final = 4
"""Exit status of node.py after a disk failure."""
WORKERS: Final = 2

SETTINGS: Final = {"allow_faults": True, "disk": {}}

Pair = tuple[int, int]
"""One direction of a link, as (sender, receiver)."""


class Trouble(GlassraftError):
    """A node or the cluster did not recover in time, although nothing should have prevented it."""


class Arena:
    """A context manager that runs a cluster and its workers for fault injection. Their files are kept on exit."""

    def __init__(self, nodes: int, folder: Path, rule: str = "", tell: Callable[[str], None] = print) -> None:
        """`rule` names a mutant that all nodes run. `on_crash` receives a message if a node exits unexpectedly."""
        self.cluster = LocalCluster(
            nodes,
            folder=folder,
            settings=SETTINGS,
            supervise=lambda config: Supervisor(config, node_command=self._command, on_exit=self._ended),
        )
        self.members = set(range(1, nodes + 1))
        self._folder, self._founders, self._rule, self._tell = folder, nodes, rule, tell
        self._lock = threading.Lock()
        self._harmed: set[int] = set()
        self._machines: dict[int, Conditions] = {}
        self._linking = threading.Lock()
        self._ways: dict[Pair, list[LinkFault]] = defaultdict(list)

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            stack.enter_context(self.cluster)
            self.workers = stack.enter_context(WorkerProcesses(self.cluster, WORKERS, ("--slots", "2")))
            self._open = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._open.close()

    # Current members

    @property
    def config(self) -> Config:
        """The cluster's configuration, restricted to the current members."""
        addresses = self.cluster.supervisor.config.addresses()
        return self.cluster.config.with_members({id: addresses[id] for id in sorted(self.members)})

    @contextlib.contextmanager
    def victim(self, aim: float) -> Iterator[int]:
        """Reserve a member for one exclusive fault. If `target` is below 0.5, prefer the leader."""
        leader = find_leader(self.config)
        with self._lock:
            free = sorted(self.members - self._harmed)
            chosen = free[int(aim * len(free))]
            if aim < 0.5 and leader is not None and leader.id in free:
                chosen = leader.id
            self._harmed.add(chosen)
        try:
            yield chosen
        finally:
            with self._lock:
                self._harmed.discard(chosen)

    # Processes

    def kill(self, node: int) -> None:
        """Kill the node's process without a clean shutdown."""
        self.cluster.supervisor.kill(node)

    def bring_back(self, node: int) -> None:
        """Start the node if it is down, and wait until it serves requests. Raise `RecoveryTimeout` if it does not."""
        supervisor, deadline = self.cluster.supervisor, time.monotonic() + BACK_S
        while not (supervisor.node(node).alive and supervisor.wait_ready(node, LOOK_S)):
            if time.monotonic() > deadline:
                raise Trouble(f"n{node} does not serve {BACK_S:g} s after it was started")
            if not supervisor.node(node).alive:
                supervisor.start(node)

    def see_it_end(self, node: int) -> None:
        """Wait for the node to exit, which a node with a failed disk does at its next write."""
        self.cluster.supervisor.node(node).wait_gone(BACK_S)

    @contextlib.contextmanager
    def machine(self, node: int, **conditions: Any) -> Iterator[None]:
        """Override fields of the node's `HostConditions` for the duration of the block."""
        self._change_machine(node, conditions)
        yield
        self._change_machine(node, {name: getattr(WELL, name) for name in conditions})

    def _change_machine(self, node: int, conditions: Mapping[str, Any]) -> None:
        with self._lock:
            self._machines[node] = self._machines.get(node, WELL)._replace(**conditions)
            fault_control.tell(self._control(node), self._machines[node])

    def _control(self, node: int) -> Path:
        return self._folder / f"machine-{node}.json"

    def _command(self, node: int) -> Sequence[str]:
        program = "glassraft.evaluation.nemesis.faulty_node"
        config = self.cluster.supervisor.config
        command = [sys.executable, "-m", program, str(self._control(node)), self._rule, "--id", str(node)]
        command += ["--config", str(config.path), "--supervised"]
        if node <= self._founders:
            return [*command, "--new-once"]
        own, contact = config.node(node), config.node(self._contact())
        return [*command, "--join", str(contact), "--host", own.host, "--port", str(own.port)]

    def _contact(self) -> int:
        leader = find_leader(self.config)
        return leader.id if leader else min(self.members)

    def _ended(self, end: Exit) -> None:
        """Report a member's unexpected exit. A joining node may exit if its contact is down, and is restarted."""
        is_member = end.name in {f"n{id}" for id in self.members}
        if is_member and end.ending is None and end.returncode not in (PORT_IN_USE, DISK_FAILED):
            self._tell(f"{end.name} ended by itself: {end.reason}")

    # Membership changes

    def add(self) -> None:
        """Start a new server, and wait until it is a voter."""
        contact, [port] = self._contact(), free_ports(1)
        with self._lock:
            id = max(self.cluster.supervisor.config.members()) + 1
            self.cluster.supervisor.join(NodeAddress(id, "127.0.0.1", port), contact)
        deadline = time.monotonic() + BACK_S
        while not self._votes(id):
            if time.monotonic() > deadline:
                raise Trouble(f"n{id} is no member {BACK_S:g} s after it was started to join")
            if not self.cluster.supervisor.node(id).alive:
                self.cluster.supervisor.start(id)
            time.sleep(LOOK_S)
        with self._lock:
            self.members = self.members | {id}

    def _votes(self, id: int) -> bool:
        with self._calls() as calls, contextlib.suppress(GlassraftError):
            return members_of(calls)[1].get(id, ("", False))[1]
        return False

    def remove(self, node: int) -> None:
        """Remove the node from the cluster and stop its process."""
        with self._calls() as calls:
            remove_server(calls, node, BACK_S)
        with self._lock:
            self.members = self.members - {node}
        self.cluster.supervisor.stop(node)

    def hand_over(self) -> None:
        """Request a leadership transfer. Errors are ignored, because other faults can legitimately prevent it."""
        with self._calls() as calls, contextlib.suppress(GlassraftError):
            make_leader(calls)

    @contextlib.contextmanager
    def _calls(self) -> Iterator[LeaderClient]:
        with contextlib.closing(LeaderClient([*self.config.addresses().values()], timeout_s=CALL_S)) as calls:
            yield calls

    # Links

    def all_links(self) -> list[Pair]:
        """Return both directions of the link between every two members."""
        return list(permutations(sorted(self.members), 2))

    def links_of(self, node: int) -> tuple[list[Pair], list[Pair]]:
        """Return the node's outbound and inbound links to all other members."""
        others = sorted(self.members - {node})
        return [(node, other) for other in others], [(other, node) for other in others]

    @contextlib.contextmanager
    def disturbed(self, pairs: Iterable[Pair], way: LinkFault) -> Iterator[None]:
        """Add `fault` to these link directions for the duration of the block, on top of their other faults."""
        pairs = list(pairs)
        self._disturb(pairs, lambda ways: ways.append(way))
        yield
        self._disturb(pairs, lambda ways: ways.remove(way))

    def _disturb(self, pairs: Sequence[Pair], change: Callable[[list[LinkFault]], None]) -> None:
        by_way: dict[LinkFault, list[Pair]] = defaultdict(list)
        with self._linking:
            for pair in pairs:
                change(self._ways[pair])
                by_way[in_force(self._ways[pair])].append(pair)
            for way, alike in by_way.items():
                self._set_links(alike, way)

    def _set_links(self, pairs: Sequence[Pair], way: LinkFault) -> None:
        """Apply `fault` to these link directions. Retry on errors, so that a paused node gets it when it resumes."""
        ask = partial(set_links, cut=way.is_cut, one_way=True)
        if not way.is_cut:
            ask = partial(ask, delay_ms=way.delay_ms, loss=way.loss)
        deadline = time.monotonic() + BACK_S
        while True:
            try:
                return ask(self.cluster.supervisor.config.addresses(), pairs)
            except GlassraftError:
                if time.monotonic() > deadline:
                    raise
            time.sleep(LOOK_S)


def in_force(ways: Sequence[LinkFault]) -> LinkFault:
    """Combine the faults on one link direction: a cut prevails, delays add up, and the highest loss applies."""
    if CUT in ways:
        return CUT
    return (
        LinkFault(sum(way.delay_ms for way in ways), max((way.loss for way in ways), default=0))
        if ways
        else WHOLE
    )
