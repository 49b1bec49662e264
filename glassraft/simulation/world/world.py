"""The discrete-event loop of a simulation, which connects the nodes, network, actors and checks.

Events run in order of simulated time, and all randomness comes from the seed, so the same arguments give the same
run. Each actor has its own random stream, so that removing one fault changes little else.
"""

import heapq
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from itertools import count
from pathlib import Path
from random import Random
from threading import Event
from typing import Protocol

from glassraft.jobqueue.machine.machine import Outcome
from glassraft.raft.configuration import Address, Configuration
from glassraft.raft.extensions.reads import has_lease
from glassraft.raft.inputs import LeaderGone
from glassraft.raft.messages import Entry, Message
from glassraft.raft.ready import TraceEvent
from glassraft.replica.cluster_clock import ClusterClock
from glassraft.replica.interfaces import Watchers
from glassraft.rpc.leader_search import KnownNodes
from glassraft.simulation.actors.client_call import Call
from glassraft.simulation.actors.clients import Client
from glassraft.simulation.actors.job_admin import JobAdmin
from glassraft.simulation.actors.membership_admin import Operator
from glassraft.simulation.actors.schedule_admin import Planner
from glassraft.simulation.actors.workers import Worker
from glassraft.simulation.actors.workflow_workers import HandyWorker
from glassraft.simulation.checks.client_history import History
from glassraft.simulation.checks.coverage_probes import Situations
from glassraft.simulation.checks.queue_invariants import QueueChecks
from glassraft.simulation.checks.raft_invariants import Checks, PropertyViolation
from glassraft.simulation.coverage import Coverage
from glassraft.simulation.faults.disk_wipe import Emptied
from glassraft.simulation.faults.kinds import Fault, StillbornLeader
from glassraft.simulation.faults.targeted.base import TargetedFault
from glassraft.simulation.settings import TASKS, MakeNode, Settings
from glassraft.simulation.trace_text import message_text, note_text
from glassraft.simulation.world.clock import NodeClock, SimulatedTime
from glassraft.simulation.world.components import Components
from glassraft.simulation.world.network import Network
from glassraft.simulation.world.node import ArmedCut, Node

Action = Callable[[], None]

ASKS_WHO_BELIEVES = 0.3
"""Probability that a call goes first to a node that considers itself the leader, even if it was deposed."""

LATE = 0.02
"""Probability that a client request arrives after its timeout, in fault phases of the mixed workload."""
LATEST_S = 3.0

END_SEEN_WITHIN_S = 0.001, 0.05
"""Minimum and maximum seconds until a node detects that a peer's process has exited while its host stays up."""

FIRST_PORT = 7_000
"""Base of the nominal port numbers of simulated nodes. No socket is opened."""


class Listener(Protocol):
    """A callback that receives each transcript line with its simulated time in seconds."""

    def __call__(self, at: float, text: str) -> None: ...


class NobodyWaits(Watchers):
    """A `Watchers` that does nothing, because simulated clients poll for results instead of waiting on a node."""

    def waiting_for(self, outcomes: Sequence[Outcome]) -> Sequence[Event]:
        return ()

    def look_again(self) -> None:
        return


NOBODY_WAITS = NobodyWaits()


class World:
    """One simulated cluster with its event loop, network, actors and invariant checks."""

    cluster_clock: type[ClusterClock] = ClusterClock
    """The class that each node uses to compute cluster time."""

    def __init__(
        self,
        seed: object,
        settings: Settings,
        parts: Components,
        make_node: MakeNode,
        record: Path | None = None,
        listener: Listener | None = None,
    ) -> None:
        self.name = f"seed {seed}"
        self.settings = settings
        self.parts = parts
        self.record = record
        self.listener = listener
        self.founders = tuple(range(1, settings.nodes + 1))
        self.members = tuple(range(1, settings.nodes + settings.spares + 1))
        """IDs of all hosts, including standby hosts and those removed from the cluster."""
        self.addresses: Mapping[int, Address] = {id: ("sim", FIRST_PORT + id) for id in self.members}
        self._seed = seed
        self._random = self.stream("world")
        self.client_random = self.stream("clients")
        self._ends_seen = self.stream("ends")
        self.time = SimulatedTime()
        self._agenda: list[tuple[float, int, Action]] = []
        self._order = count()
        self._to_undo: dict[int, Action] = {}
        self.steps = 0
        self.network = self._make_network(self.stream("network"))
        self.coverage = Coverage()
        self.situations = Situations(self)
        self.checks = self._make_checks()
        self.queue_checks = QueueChecks()
        self.history = History(self)
        self.operator = Operator(self)
        self.stillborn: list[StillbornLeader] = []
        self.receiver_cuts: list[ArmedCut] = []
        self.fault: TargetedFault | None = None
        """The targeted fault in progress, if any."""
        self.all_is_calm = True
        """Whether the run is outside a fault phase."""
        self.refusals_unheard_until = 0.0
        """Simulated time, in seconds, until which the state machine's rejections are lost on their way to clients."""
        self.clients_cut_until = 0.0
        """Simulated time, in seconds, until which all client messages are lost during a fault phase."""
        self.calm_since = 0.0
        self.finished = False
        self._known: list[KnownNodes] = []
        self.late_messages = 0
        """Number of delayed client requests that are still in flight."""
        self.open_calls: dict[Call, None] = {}
        """Client calls in progress, in the order in which they started."""
        self.emptied: Emptied | None = None
        """The actor that restores the host whose disk was wiped, if any."""
        self._joined: set[int] = set()
        """IDs of initial members that were removed and restarted as new servers with no configuration."""
        self._make_node = make_node
        self.nodes: dict[int, Node] = {}
        for id in self.members:
            self.nodes[id] = make_node(self, id, self._make_clock(id), self.stream(f"n{id}"))
        for node in self.nodes.values():
            node.start()
        self.clients = [
            Client(self, f"c{number}", self.stream(f"c{number}"), width, settings.client_gap_s)
            for number, width in enumerate(settings.client_widths, 1)
        ]
        self.parties: list[Planner | JobAdmin | Emptied] = []
        """The actors other than clients and workers, such as the job and schedule administrators."""
        if settings.periodic:
            self.parties.append(Planner(self, self.stream("planner"), settings.periodic))
        if settings.mixed:
            self.parties.append(JobAdmin(self, self.stream("steward")))
        self._workers_made = count(1)
        self.workers = [self._make_worker(place) for place in range(settings.workers)]

    def stream(self, name: str) -> Random:
        """Return an independent random stream derived from the seed and `name`."""
        return Random(f"{self._seed} {name}")

    def _make_network(self, random: Random) -> Network:
        return Network(self, random)

    def _make_checks(self) -> Checks:
        return Checks(self)

    def _make_clock(self, id: int) -> NodeClock:
        random = self.stream(f"clock {id}")
        offset_ms = int(random.uniform(-0.5, 0.5) * self.settings.clocks_apart_s * 1000)
        return NodeClock(self.time, 1.0, offset_ms)

    def _make_worker(self, place: int) -> Worker:
        """Create a worker for a slot. The slot determines its tasks, so a replacement supports the same ones."""
        name = f"w{next(self._workers_made)}"
        if self.settings.specialists:
            self.queue_checks.known[name] = frozenset({TASKS[place]})
        return (HandyWorker if self.settings.mixed else Worker)(self, name, self.stream(name))

    # Event loop

    def at(self, time: float, action: Action) -> None:
        """Schedule `action` at the given simulated time, in seconds."""
        heapq.heappush(self._agenda, (time, next(self._order), action))

    def after(self, delay_s: float, action: Action) -> None:
        """Schedule `action` after `delay_s` seconds of simulated time."""
        heapq.heappush(self._agenda, (self.time.now + delay_s, next(self._order), action))

    def until_calm(self, lasts_s: float, undo: Action) -> None:
        """Call `undo` after `duration_s` seconds or at the end of the fault phase, whichever comes first."""
        key = next(self._order)
        self._to_undo[key] = undo
        self.after(lasts_s, partial(self._undo, key))

    def _undo(self, key: int) -> None:
        undo = self._to_undo.pop(key, None)
        if undo is not None:
            undo()

    def run(self, seconds: float, until: Callable[[], bool] | None = None) -> bool:
        """Process events for `seconds` of simulated time or until `until()` is true. Return whether it became true."""
        end = self.time.now + seconds
        agenda = self._agenda
        while agenda and agenda[0][0] <= end:
            at, _, action = heapq.heappop(agenda)
            self.time.now = max(self.time.now, at)
            self.steps += 1
            action()
            if until is not None and until():
                return True
        self.time.now = end
        return until is not None and until()

    def tell(self, text: str) -> None:
        """Send a line to the transcript listener, if there is one."""
        if self.listener is not None:
            self.listener(self.time.now, text)

    # Random choices

    def chance(self, probability: float) -> bool:
        """Return True with the given probability."""
        return self._random.random() < probability

    def gathers(self) -> bool:
        """Decide randomly whether a node waits briefly to process its inputs in a batch."""
        return self._random.random() < self.settings.together

    def known_nodes(self) -> KnownNodes:
        """Return a new client's list of node addresses, and register it for `point_clients_at`."""
        known = KnownNodes(list(self.addresses.values()))
        self._known.append(known)
        return known

    def all_believe_in(self, leader: Node) -> None:
        """Make every client treat the given node as the leader."""
        for known in self._known:
            known.leader = self.members.index(leader.id)

    def believed_leader(self) -> int | None:
        """Sometimes return the index of a node that considers itself the leader, even if deposed; otherwise None."""
        if self.client_random.random() >= ASKS_WHO_BELIEVES:
            return None
        leaders = self.leaders
        return self.members.index(self.client_random.choice(leaders).id) if leaders else None

    def client_delay_s(self) -> float:
        """Return a random latency in seconds for a message between a client and a node."""
        return self.client_random.uniform(0.001, 0.008)

    def client_message_is_late(self) -> bool:
        """Decide randomly whether a client request arrives only after the client has timed out."""
        is_possible = self.settings.mixed and not self.all_is_calm
        return is_possible and self.client_random.random() < LATE

    def client_lateness_s(self) -> float:
        """Return a random number of seconds by which a late request misses the client's timeout."""
        return self.client_random.uniform(0.0, LATEST_S)

    def client_message_lost(self) -> bool:
        """Decide randomly whether a message between a client and a node is lost. None is lost outside fault phases."""
        if self.all_is_calm:
            return False
        return (
            self.time.now < self.clients_cut_until or self.client_random.random() < self.settings.client_loss
        )

    # Nodes

    @property
    def running(self) -> list[Node]:
        """The nodes whose process is running, including paused ones."""
        return [node for node in self.nodes.values() if node.replica is not None]

    @property
    def leaders(self) -> list[Node]:
        """The running nodes that consider themselves the leader."""
        return [node for node in self.running if node.server.role == "leader"]

    def first_configuration(self, id: int) -> Configuration:
        """Return the configuration for a node's new disk: the initial members, or none if the node must join later."""
        return Configuration(self.founders if id in self.founders and id not in self._joined else ())

    @property
    def cluster(self) -> tuple[int, ...]:
        """The member IDs according to the leader with the highest term, or the initial members if there is none."""
        newest = max(self.leaders, key=lambda node: node.server.current_term, default=None)
        return self.founders if newest is None else newest.server.members

    def voters(self, node: Node) -> tuple[int, ...]:
        """Return the IDs of the voters in the node's current configuration."""
        return node.server.configuration.voters

    def watchers(self, node: Node) -> Watchers:
        """Return the registry of clients that wait on this node for jobs to finish."""
        return NOBODY_WAITS

    def crash(self, node: Node, down_s: float, *, power: bool) -> None:
        """Kill the node's process, or cut its power if `power` is true, and restart it after `down_s` seconds."""
        if node.replica is None or self.all_is_calm:  # A postponed crash can outlast its fault phase.
            return
        if node.clock.busy_until > self.time.now:  # Wait for the iteration to finish.
            return self.at(node.clock.busy_until, partial(self.crash, node, down_s, power=power))
        self._ends(node, power)
        self.until_calm(down_s, partial(self.restart, node))

    def restart(self, node: Node) -> None:
        """Start the node's process, unless it is running, has been replaced, or is down with a wiped disk."""
        is_emptied = self.emptied is not None and self.emptied.id == node.id and self.emptied.is_down
        if node.replica is None and not is_emptied and self.nodes[node.id] is node:
            node.start()

    def empty_disk(self, node: Node, down_s: float) -> None:
        """Cut the node's power and treat its disk as lost. The old disk is kept, so that checks can consult it."""
        self._ends(node, power=True)
        self.emptied = Emptied(self, node.id)
        self.parties.append(self.emptied)
        self.after(down_s, self.emptied.go_on)

    def replace_machine(self, id: int) -> None:
        """Replace a node with one that has the same ID and empty disks, and start it."""
        old = self.nodes[id]
        old.close()
        node = self.nodes[id] = self._make_node(self, id, old.clock, old.random)
        node.life = old.life
        node.start()

    def join_anew(self, id: int) -> None:
        """Restart a removed server with empty disks and no configuration, ready to be added again."""
        self._joined.add(id)
        self.checks.joins_anew(id)
        self.replace_machine(id)

    def _ends(self, node: Node, power: bool) -> None:
        self.situations.ends(node, power)
        self.tell(f"n{node.id} {'loses its power' if power else 'is killed'}")
        node.stop(power=power)
        if self.settings.sees_ends and not power:  # A host without power closes no connections.
            for other in self.running:
                self.after(self._ends_seen.uniform(*END_SEEN_WITHIN_S), partial(self._looks_for, other, node))

    def _looks_for(self, node: Node, gone: Node) -> None:
        """Report a peer's exit to `node`, unless a link between them is cut or the peer is the leader again."""
        links = {(node.id, gone.id), (gone.id, node.id)}
        leads = gone.replica is not None and gone.server.role == "leader"
        if node.replica is not None and not leads and not links & self.network.cut_links.keys():
            if node.server.leader_id == gone.id and not self.settings.raft.lease_reads:
                self.coverage.saw("ends_seen")
            node.arrive(LeaderGone(gone.id))

    def node_cut(self, node: Node, cut: ArmedCut) -> None:
        """Record that a node reached a crash point. `on_node_crashed` follows once its iteration has unwound."""
        self.situations.cut(node)
        self.tell(f"n{node.id} is cut before: {node.last_cut_at}")
        self._cut_with = cut

    def node_died(self, node: Node) -> None:
        """Stop a node whose iteration was aborted at a crash point, and schedule its restart."""
        cut = self._cut_with
        self._ends(node, cut.power)
        self.until_calm(cut.down_s, partial(self.restart, node))

    # Callbacks from nodes

    def event_time(self, node: Node) -> float:
        """Return the timestamp for the node's next recorded event: its wall clock, in seconds."""
        return node.clock.wall_ms() / 1000

    def node_started(self, node: Node) -> None:
        """Update the coverage probes and run the checks for a node whose process has just started."""
        if node.life > 1:
            self.tell(
                f"n{node.id} starts again with term {node.disk.hard_state.term}, log {node.server.log.last}"
            )
        self.situations.started(node)
        self.checks.started(node)

    def node_sends(self, node: Node, message: Message) -> None:
        """Check an outgoing Raft message against the invariants and add it to the transcript."""
        self.checks.sent(node, message)
        if self.listener is not None:
            self.tell(f"{message_text(message)} term={message.term}")

    def node_noted(self, node: Node, note: TraceEvent) -> None:
        """Pass a server's trace event to the transcript and the checks, and trigger any crash that waits for it."""
        if self.listener is not None:
            text = note_text(note)
            if text is not None:
                self.tell(f"n{node.id} {text}")
        self.checks.noted(node, note)
        self.situations.noted(node, note)
        if note.event == "role" and note.fields["role"] == "leader":
            if self.stillborn:
                self.stillborn.pop().is_elected(self, node)
            node.effect("elected")
        elif (
            node.armed
            and note.event == "commit"
            and "holders" in note.fields
            and self._is_first_commit(node, note)
        ):
            node.effect("first_commit")

    def _is_first_commit(self, node: Node, note: TraceEvent) -> bool:
        return node.server.log.term_at(note.fields["was"]) != note.term

    def node_applied(self, node: Node, entry: Entry, outcome: Outcome) -> None:
        """Pass an entry that a node has applied to the Raft checks, the queue checks and the coverage probes."""
        self.checks.applied(node, entry)
        self.queue_checks.applied(node, entry, outcome)
        self.situations.applied(entry, outcome)

    def chunk_comes(self, node: Node) -> None:
        """Give a pending snapshot-receiver crash point to a node that is about to write a snapshot chunk."""
        if self.receiver_cuts:
            node.armed.append(self.receiver_cuts.pop())
        node.effect("chunk")

    def node_installed(self, node: Node, applied_before: int) -> None:
        """Check that the snapshot that a node has installed matches the state of the other nodes at its index."""
        self.checks.installed(node, applied_before)
        self.queue_checks.installed(node)

    def node_settled(self, node: Node) -> None:
        """Check the invariants after a node's Ready loop iteration, and advance any targeted fault."""
        self.checks.settled(node)
        if node.server.flow_control.paused_followers:
            self.coverage.saw("turns_that_spared")
        if self.fault is not None:
            self.fault.look()
        unanswered = node.uplink.unanswered()
        if unanswered:
            raise PropertyViolation(
                "Every request is answered", f"n{node.id} gives no answer to {unanswered[0].message}"
            )

    def read_answered(self, node: Node, committed_before: int) -> None:
        """Check a linearizable read against `committed_before`, the commit index at the time of the request."""
        self.checks.read(node, committed_before)
        self.coverage.saw("reads")
        if has_lease(node.server):
            self.coverage.saw("reads_under_a_lease")
        if self.network.cut_links:
            self.coverage.saw("reads_during_a_partition")

    # Faults

    def play(self, planned: Iterable[Fault]) -> None:
        """Start a fault phase, and schedule each fault at its offset from the current time."""
        self.all_is_calm = False
        for fault in planned:
            self.after(fault.at, partial(self._fault, fault))

    def _fault(self, fault: Fault) -> None:
        if self.all_is_calm:
            return
        self.tell(f"fault: {fault}")
        fault.happen(self)

    def heal(self) -> None:
        """End the fault phase: undo all faults, repair the network, and restart or resume the nodes."""
        self.tell("everything heals")
        self.all_is_calm = True
        self.calm_since = self.time.now
        self.stillborn.clear()
        self.receiver_cuts.clear()
        if self.fault is not None:
            self.fault.end()
        undo, self._to_undo = list(self._to_undo.values()), {}
        for action in undo:
            action()
        self.network.heal()
        for node in self.nodes.values():
            node.armed.clear()
            node.save_s = 0.0
            node.queue_stands = False
            node.is_full = False
            self.restart(node)
            node.resume()

    def replace_worker(self, which: int) -> None:
        """Kill the worker in slot `index`, modulo the number of workers, and start a replacement."""
        place = which % len(self.workers)
        if self.workers[place].held:
            self.coverage.saw("workers_died")
        self.workers[place].die()
        self.workers[place] = self._make_worker(place)
