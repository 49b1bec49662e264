"""The world of one run: the event loop, the nodes, their clients, and everybody who watches.

Nothing happens but by the agenda, in order of simulated time, and all chance comes from the seed:
the same arguments give the same run. Each party draws from a stream of its own, so that one fault
less changes little else. Next: run.py, which plays a world from beginning to end.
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
from glassraft.raft.inputs import LeaderGone
from glassraft.raft.messages import Entry, Message
from glassraft.raft.reads import has_lease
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
"""How often a client asks a node that takes itself for the leader, and not the one that others found."""

LATE = 0.02
"""How often a client's message is late, in runs of the rich mix, while faults go on."""
LATEST_S = 3.0

END_SEEN_WITHIN_S = 0.001, 0.05
"""How soon a node sees that a process has ended, on a machine that goes on."""

FIRST_PORT = 7_000
"""Of the addresses that machines have in name."""


class Listener(Protocol):
    """Whoever wants the run told in words: the transcript."""

    def __call__(self, at: float, text: str) -> None: ...


class NobodyWaits(Watchers):
    """The simulated clients ask again instead of waiting on a node."""

    def waiting_for(self, outcomes: Sequence[Outcome]) -> Sequence[Event]:
        """Nobody."""
        return ()

    def look_again(self) -> None:
        """Nobody looks."""
        return


NOBODY_WAITS = NobodyWaits()


class World:
    """One cluster and all around it."""

    cluster_clock: type[ClusterClock] = ClusterClock
    """What each node reads the time by."""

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
        """All machines, even those that are not, or no longer, members of the cluster."""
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
        """The one that is under way."""
        self.all_is_calm = True
        """No faults, for the time being or for good."""
        self.refusals_unheard_until = 0.0
        """Until when (seconds) no client hears that the queue refuses something."""
        self.clients_cut_until = 0.0
        """Until when (seconds) no client reaches a node while faults go on."""
        self.calm_since = 0.0
        self.finished = False
        self._known: list[KnownNodes] = []
        self.late_messages = 0
        """Of clients, on their way."""
        self.open_calls: dict[Call, None] = {}
        """In the order in which they were called."""
        self.emptied: Emptied | None = None
        """Who looks after the machine whose disk was emptied."""
        self._joined: set[int] = set()
        """Founders that were removed, and whose machines are others now."""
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
        """Who does other things than submit and work."""
        if settings.periodic:
            self.parties.append(Planner(self, self.stream("planner"), settings.periodic))
        if settings.mixed:
            self.parties.append(JobAdmin(self, self.stream("steward")))
        self._workers_made = count(1)
        self.workers = [self._make_worker(place) for place in range(settings.workers)]

    def stream(self, name: str) -> Random:
        """A source of chance for one party."""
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
        """One that dies is followed by one that knows the same tasks."""
        name = f"w{next(self._workers_made)}"
        if self.settings.specialists:
            self.queue_checks.known[name] = frozenset({TASKS[place]})
        return (HandyWorker if self.settings.mixed else Worker)(self, name, self.stream(name))

    # The agenda

    def at(self, time: float, action: Action) -> None:
        """Let this happen at that time."""
        heapq.heappush(self._agenda, (time, next(self._order), action))

    def after(self, delay_s: float, action: Action) -> None:
        """Let this happen after so long."""
        heapq.heappush(self._agenda, (self.time.now + delay_s, next(self._order), action))

    def until_calm(self, lasts_s: float, undo: Action) -> None:
        """Undo something after so long, unless everything heals before."""
        key = next(self._order)
        self._to_undo[key] = undo
        self.after(lasts_s, partial(self._undo, key))

    def _undo(self, key: int) -> None:
        undo = self._to_undo.pop(key, None)
        if undo is not None:
            undo()

    def run(self, seconds: float, until: Callable[[], bool] | None = None) -> bool:
        """Let everything happen that happens in so long, or until it is so; whether it came to be so."""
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
        """A line for the transcript."""
        if self.listener is not None:
            self.listener(self.time.now, text)

    # Chance

    def chance(self, probability: float) -> bool:
        """True so often."""
        return self._random.random() < probability

    def gathers(self) -> bool:
        """Whether an arrival waits for others, to be stepped together."""
        return self._random.random() < self.settings.together

    def known_nodes(self) -> KnownNodes:
        """What another client knows of the nodes: where they are."""
        known = KnownNodes(list(self.addresses.values()))
        self._known.append(known)
        return known

    def all_believe_in(self, leader: Node) -> None:
        """All clients take this node for the leader."""
        for known in self._known:
            known.leader = self.members.index(leader.id)

    def believed_leader(self) -> int | None:
        """Now and then the place of a node that believes that it leads, though it may be deposed and not told."""
        if self.client_random.random() >= ASKS_WHO_BELIEVES:
            return None
        leaders = self.leaders
        return self.members.index(self.client_random.choice(leaders).id) if leaders else None

    def client_delay_s(self) -> float:
        """How long a message between a client and a node takes."""
        return self.client_random.uniform(0.001, 0.008)

    def client_message_is_late(self) -> bool:
        """Whether a client's message is on its way for longer than the client waits for the answer."""
        is_possible = self.settings.mixed and not self.all_is_calm
        return is_possible and self.client_random.random() < LATE

    def client_lateness_s(self) -> float:
        """By how much."""
        return self.client_random.uniform(0.0, LATEST_S)

    def client_message_lost(self) -> bool:
        """Whether a message between a client and a node is lost: as often as one between nodes."""
        if self.all_is_calm:
            return False
        return (
            self.time.now < self.clients_cut_until or self.client_random.random() < self.settings.client_loss
        )

    # Nodes

    @property
    def running(self) -> list[Node]:
        """The nodes whose process runs, even if paused."""
        return [node for node in self.nodes.values() if node.replica is not None]

    @property
    def leaders(self) -> list[Node]:
        """The nodes that believe that they lead."""
        return [node for node in self.running if node.server.role == "leader"]

    def first_configuration(self, id: int) -> Configuration:
        """What a machine's disk is made with: the cluster's founders; nobody, where it is yet to be added."""
        return Configuration(self.founders if id in self.founders and id not in self._joined else ())

    @property
    def cluster(self) -> tuple[int, ...]:
        """The members by the newest leader's log; all founders where nobody leads."""
        newest = max(self.leaders, key=lambda node: node.server.current_term, default=None)
        return self.founders if newest is None else newest.server.members

    def voters(self, node: Node) -> tuple[int, ...]:
        """Who decides what this node's server may call committed."""
        return node.server.configuration.voters

    def watchers(self, node: Node) -> Watchers:
        """Those who wait at a node for jobs to be finished."""
        return NOBODY_WAITS

    def crash(self, node: Node, down_s: float, *, power: bool) -> None:
        """The process ends, and starts again after so long."""
        if node.replica is None or self.all_is_calm:  # the end of a turn came after that of the storm
            return
        if node.clock.busy_until > self.time.now:  # its turn goes on to then
            return self.at(node.clock.busy_until, partial(self.crash, node, down_s, power=power))
        self._ends(node, power)
        self.until_calm(down_s, partial(self.restart, node))

    def restart(self, node: Node) -> None:
        """Its process starts again, if it does not run and there is a disk to start from."""
        is_emptied = self.emptied is not None and self.emptied.id == node.id and self.emptied.is_down
        if node.replica is None and not is_emptied and self.nodes[node.id] is node:
            node.start()

    def empty_disk(self, node: Node, down_s: float) -> None:
        """The power fails. The old disk is kept beside: it says what was promised."""
        self._ends(node, power=True)
        self.emptied = Emptied(self, node.id)
        self.parties.append(self.emptied)
        self.after(down_s, self.emptied.go_on)

    def replace_machine(self, id: int) -> None:
        """A node begins on empty disks."""
        old = self.nodes[id]
        old.close()
        node = self.nodes[id] = self._make_node(self, id, old.clock, old.random)
        node.life = old.life
        node.start()

    def join_anew(self, id: int) -> None:
        """A server that was removed begins as one that belongs to no cluster yet."""
        self._joined.add(id)
        self.checks.joins_anew(id)
        self.replace_machine(id)

    def _ends(self, node: Node, power: bool) -> None:
        self.situations.ends(node, power)
        self.tell(f"n{node.id} {'loses its power' if power else 'is killed'}")
        node.stop(power=power)
        if self.settings.sees_ends and not power:  # a machine without power closes no connection
            for other in self.running:
                self.after(self._ends_seen.uniform(*END_SEEN_WITHIN_S), partial(self._looks_for, other, node))

    def _looks_for(self, node: Node, gone: Node) -> None:
        """The connection has ended, and the node opens another: nobody listens, or it is another process."""
        links = {(node.id, gone.id), (gone.id, node.id)}
        leads = gone.replica is not None and gone.server.role == "leader"
        if node.replica is not None and not leads and not links & self.network.cut_links.keys():
            if node.server.leader_id == gone.id and not self.settings.raft.lease_reads:
                self.coverage.saw("ends_seen")
            node.arrive(LeaderGone(gone.id))

    def node_cut(self, node: Node, cut: ArmedCut) -> None:
        """The process ends between two effects; `node_died` comes once its turn has been left."""
        self.situations.cut(node)
        self.tell(f"n{node.id} is cut before: {node.last_cut_at}")
        self._cut_with = cut

    def node_died(self, node: Node) -> None:
        """The turn was left: now the process is gone."""
        cut = self._cut_with
        self._ends(node, cut.power)
        self.until_calm(cut.down_s, partial(self.restart, node))

    # What nodes tell while they run

    def event_time(self, node: Node) -> float:
        """What a node's next event is stamped with, seconds: its wall clock."""
        return node.clock.wall_ms() / 1000

    def node_started(self, node: Node) -> None:
        """A process begins."""
        if node.life > 1:
            self.tell(
                f"n{node.id} starts again with term {node.disk.hard_state.term}, log {node.server.log.last}"
            )
        self.situations.started(node)
        self.checks.started(node)

    def node_sends(self, node: Node, message: Message) -> None:
        """A message goes out."""
        self.checks.sent(node, message)
        if self.listener is not None:
            self.tell(f"{message_text(message)} term={message.term}")

    def node_noted(self, node: Node, note: TraceEvent) -> None:
        """A server noted what happened."""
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
        """A node applied an entry."""
        self.checks.applied(node, entry)
        self.queue_checks.applied(node, entry, outcome)
        self.situations.applied(entry, outcome)

    def chunk_comes(self, node: Node) -> None:
        """A node is about to write a chunk of a snapshot."""
        if self.receiver_cuts:
            node.armed.append(self.receiver_cuts.pop())
        node.effect("chunk")

    def node_installed(self, node: Node, applied_before: int) -> None:
        """A node went on from a snapshot: it must be what the others hold at its index."""
        self.checks.installed(node, applied_before)
        self.queue_checks.installed(node)

    def node_settled(self, node: Node) -> None:
        """A node's turn is over."""
        self.checks.settled(node)
        if node.server.spared:
            self.coverage.saw("turns_that_spared")
        if self.fault is not None:
            self.fault.look()
        unanswered = node.uplink.unanswered()
        if unanswered:
            raise PropertyViolation(
                "Every request is answered", f"n{node.id} gives no answer to {unanswered[0].message}"
            )

    def read_answered(self, node: Node, committed_before: int) -> None:
        """A linearizable read was answered by this node; so much was committed when it was asked for."""
        self.checks.read(node, committed_before)
        self.coverage.saw("reads")
        if has_lease(node.server):
            self.coverage.saw("reads_under_a_lease")
        if self.network.cut_links:
            self.coverage.saw("reads_during_a_partition")

    # Faults

    def play(self, planned: Iterable[Fault]) -> None:
        """Let these faults come, each at its time from now."""
        self.all_is_calm = False
        for fault in planned:
            self.after(fault.at, partial(self._fault, fault))

    def _fault(self, fault: Fault) -> None:
        if self.all_is_calm:
            return
        self.tell(f"fault: {fault}")
        fault.happen(self)

    def heal(self) -> None:
        """Everything that is wrong is put right, and nothing else goes wrong."""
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
        """A worker dies, and another begins."""
        place = which % len(self.workers)
        if self.workers[place].held:
            self.coverage.saw("workers_died")
        self.workers[place].die()
        self.workers[place] = self._make_worker(place)
