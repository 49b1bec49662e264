"""Simulated time and a network around a `Cluster`, with the operations that scenarios and random faults use.

All randomness comes from the seed, and nothing reads a real clock.
"""

import heapq
from collections.abc import Callable, Iterable, Sequence
from itertools import count, permutations
from random import Random
from typing import NamedTuple

from glassraft.lab import budgets
from glassraft.lab.interface import AppendEntriesReply
from glassraft.lab.runs.cluster import Cluster, Message, Step, StepKind
from glassraft.lab.runs.history import Call, last_position
from glassraft.lab.runs.rules import Rule, Violation, name_nodes

MessageFilter = Callable[[Message], bool]

ROUND_TRIP_S = 2.5 * budgets.NETWORK_DELAY_S[1]
"""A time after which a request has certainly been answered on a healthy network."""

IN_ORDER_DELAY_S = (0.005, 0.005)
"""The range of delays in a lenient run. No message overtakes another, so progress does not depend on luck."""

MAX_LATE_DELAY_S = 1.5
MAX_ELECTION_ATTEMPTS = 10

MAX_IN_FLIGHT_TO_DUPLICATE = 30
"""Without this limit, messages would multiply in a correct solution that sends a request after each reply."""


class Unreliability(NamedTuple):
    """The probabilities that a message is lost, duplicated, or late enough to arrive in another term."""

    loss: float = 0.0
    duplication: float = 0.0
    lateness: float = 0.0


def no_message(message: Message) -> bool:
    return False


def _repeats_accepted_request(sent: Message, received: Message | None) -> bool:
    """Return whether a leader repeats the request that has just succeeded. Only the budget stage forbids that."""
    return (
        received is not None
        and isinstance(received.body, AppendEntriesReply)
        and received.body.success
        and (sent.receiver, sent.body) == (received.sender, received.request)
    )


class Simulation:
    """A running cluster. A method raises `Violation` or `StudentError` as soon as a step breaks a rule.

    Attributes:
        has_election_timers: Whether election timers expire automatically. If not, `elect` chooses the leaders.
        cut_links: The (sender, receiver) pairs between which all messages are lost.
        drop: Selects the messages that are lost.
        hold: Selects the messages that wait in `held` until `release` is called.
    """

    def __init__(self, cluster: Cluster, seed: str) -> None:
        self.cluster = cluster
        self.ids = cluster.ids
        self.now = 0.0
        self.has_election_timers = True
        self.cut_links: set[tuple[int, int]] = set()
        self.unreliability = Unreliability()
        self.drop: MessageFilter = no_message
        self.hold: MessageFilter = no_message
        self.held: list[Message] = []
        self._random = Random(seed)
        self._delay_range_s = IN_ORDER_DELAY_S if cluster.is_lenient else budgets.NETWORK_DELAY_S
        self._in_flight: list[tuple[float, int, Message]] = []
        self._counter = count()
        self._deadlines: dict[int, float] = {}
        """When each running node's timer expires: the heartbeat timer on a leader, otherwise the election timer."""
        cluster.start()
        for id in self.ids:
            self._restart_election_timer(id)

    # Time

    def run(self, seconds: float, until: Callable[[], object] = lambda: False) -> bool:
        """Let time pass, but stop as soon as `until()` is true. Return whether it is."""
        end, deadlines = self.now + seconds, self._deadlines
        while not until():
            id = min(deadlines, key=deadlines.__getitem__, default=0)
            due = deadlines.get(id, float("inf"))
            if self._in_flight and self._in_flight[0][0] <= min(due, end):
                self.now, _, message = heapq.heappop(self._in_flight)
                if (message.sender, message.receiver) not in self.cut_links:
                    self.perform("deliver", message.receiver, message)
            elif due <= end:
                self.now = due
                self._expire_timer(id)
            else:
                self.now = end
                return False
        return True

    def _expire_timer(self, id: int) -> None:
        if self.cluster.is_leader(id):
            self._deadlines[id] = self.now + budgets.HEARTBEAT_S
            self.perform("heartbeat", id)
        elif self.has_election_timers and (self.cluster.has_safety or not self._is_behind_a_peer(id)):
            self.perform("timeout", id)
        else:
            self._restart_election_timer(id)

    def _is_behind_a_peer(self, id: int) -> bool:
        nodes = self.cluster.nodes
        own = last_position(nodes[id].state.log)
        return any(own < last_position(nodes[peer].state.log) for peer in self._reachable_from(id))

    def _reachable_from(self, id: int) -> list[int]:
        return [peer for peer in self._deadlines if not {(id, peer), (peer, id)} & self.cut_links]

    def _restart_election_timer(self, id: int) -> None:
        self._deadlines[id] = self.now + self._random.uniform(*budgets.ELECTION_TIMEOUT_S)

    def perform(self, kind: StepKind, id: int, message: Message | None = None) -> None:
        """Perform a step now, if it is possible."""
        cluster = self.cluster
        step = Step(len(cluster.steps), kind, id, message)
        if not cluster.is_possible(step):
            return
        if step.id >= budgets.MAX_STEPS_PER_RUN:
            text = (
                f"The nodes exchanged about {step.id:,} messages in {self.now:.1f} s. After a reply, send again only "
                "if the follower still lacks entries, and limit the number of requests in flight to each follower."
            )
            raise Violation(Rule.NO_FLOOD, text, nodes=self.ids)
        was_leader = cluster.is_leader(id)
        for sent in cluster.perform(step):
            if cluster.stage == "budget" or not _repeats_accepted_request(sent, message):
                self._send(sent)
        if kind == "crash":
            del self._deadlines[id]
        elif cluster.is_leader(id):
            if not was_leader:
                self._deadlines[id] = self.now + budgets.HEARTBEAT_S
        elif was_leader or kind == "restart" or cluster.nodes[id].last_call.result.timer_resets:
            self._restart_election_timer(id)

    # The network

    def _send(self, message: Message) -> None:
        random, (loss, duplication, lateness) = self._random, self.unreliability
        if (message.sender, message.receiver) in self.cut_links or self.drop(message) or random.random() < loss:
            return
        if self.hold(message):
            self.held.append(message)
            return
        is_duplicated = random.random() < duplication and len(self._in_flight) < MAX_IN_FLIGHT_TO_DUPLICATE
        for _ in range(1 + is_duplicated):
            delay_s = random.uniform(*((0, MAX_LATE_DELAY_S) if random.random() < lateness else self._delay_range_s))
            heapq.heappush(self._in_flight, (self.now + delay_s, next(self._counter), message))

    def release(self, *, times: int = 1, newest_first: bool = False) -> None:
        """Stop holding messages, and deliver each held one at once, even across a network partition."""
        held, self.held, self.hold = self.held, [], no_message
        for message in reversed(held) if newest_first else held:
            for _ in range(times):
                self.perform("deliver", message.receiver, message)

    def delivered_messages(self) -> list[Message]:
        """Return the messages that have arrived so far. Delivering one again makes it a late duplicate."""
        return [step.message for step in self.cluster.steps if step.message is not None]

    def partition(self, *groups: Iterable[int]) -> None:
        """Let nodes communicate only within a group. A node that is in no group is isolated."""
        self.cut_links = set(permutations(self.ids, 2)).difference(*(permutations(group, 2) for group in groups))

    def isolate(self, id: int) -> None:
        """Cut all the links of one node, in addition to those that are already cut."""
        self.cut_links |= {link for link in permutations(self.ids, 2) if id in link}

    def heal(self) -> None:
        """End every fault: repair the network, restart the crashed nodes and let the election timers run."""
        self.cut_links = set()
        self.unreliability = Unreliability()
        self.drop = no_message
        self.has_election_timers = True
        for id in self.ids:
            self.perform("restart", id)
        self.release()

    # Nodes and clients

    def reboot(self, *ids: int) -> None:
        """Crash the nodes and restart them."""
        for kind in ("crash", "restart"):
            for id in ids:
                self.perform(kind, id)

    def submit(self, id: int, commands: int = 1) -> None:
        """Pass commands to a node, if it considers itself the leader and the stage has logs."""
        for _ in range(commands if self.cluster.has_logs else 0):
            self.perform("command", id)

    def term_of(self, id: int) -> int:
        return self.cluster.nodes[id].state.term

    def leader(self, among: Sequence[int] = ()) -> int | None:
        """Return the leader of the newest term, or None if that term has no leader.

        If `among` is given, only the terms and roles of those nodes count.
        """
        ids = among or self.ids
        newest = max(map(self.term_of, ids))
        return next((id for id in ids if self.cluster.is_leader(id) and self.term_of(id) == newest), None)

    def calls_since(self, position: int, handler: str) -> list[Call]:
        """Return the calls of a handler from a position in the history on."""
        return [call for call in self.cluster.history[position:] if isinstance(call, Call) and call.handler == handler]

    # Expectations

    def try_to_elect(self, id: int, attempts: int = MAX_ELECTION_ATTEMPTS) -> bool:
        """Stop the election timers, and let this node start elections until it wins. Return whether it did.

        A winner's first AppendEntries are still in flight, so a partition can intercept them.
        """
        self.has_election_timers = False
        group = self._reachable_from(id)
        for _ in range(attempts):
            self.perform("timeout", id)
            if self.run(budgets.HEARTBEAT_S + ROUND_TRIP_S, lambda: self.leader(group) == id):
                return True
        return False

    def elect(self, id: int) -> None:
        """Do what `try_to_elect` does, for a node that must win."""
        if not self.try_to_elect(id):
            group = sorted(self._reachable_from(id))
            text = (
                f"n{id} did not win any of {MAX_ELECTION_ATTEMPTS} elections, although {name_nodes(group)} can "
                "communicate, its log is up to date and it has no rival."
            )
            raise Violation(Rule.LEADER_ELECTED, text, nodes=group)

    def expect_leader(self, *among: int) -> int:
        """Run the election timers until there is a leader whose term the nodes know, and return it.

        If a group of nodes is given, only its members count.
        """
        ids = among or self.ids
        self.has_election_timers = True
        self.run(budgets.PROGRESS_TIMEOUT_S, lambda: len(set(map(self.term_of, ids))) == 1 and self.leader(ids))
        leader = self.leader(ids)
        if leader is None:
            text = f"{name_nodes(ids)} could communicate for {budgets.PROGRESS_TIMEOUT_S} s, but there is no leader."
            raise Violation(Rule.LEADER_ELECTED, text, nodes=ids)
        return leader

    def expect_leader_to_stay(self, leader: int, seconds: float) -> None:
        """Run the election timers for a while, during which no node may start an election."""
        term, self.has_election_timers = self.term_of(leader), True
        if self.run(seconds, lambda: self.leader() != leader):
            id = max(self.ids, key=self.term_of)
            text = f"n{id} started an election for lack of heartbeats from n{leader}, the leader of term {term}."
            if self.term_of(id) == term:
                id, text = leader, f"n{leader} stopped leading term {term}, although no node has a newer term."
            raise Violation(Rule.LEADER_STAYS, text, nodes=sorted({leader, id}))

    def expect_agreement(self, *among: int, commands: int = 1) -> int:
        """Submit commands, and run until these nodes, or all, have applied the leader's log. Return the leader.

        If the leader changes, they are submitted again. The election timers run only while no node leads.
        """
        ids, cluster = among or self.ids, self.cluster
        if not cluster.has_logs:
            return self.expect_leader(*ids)
        longest = max(len(cluster.nodes[id].log) for id in ids)
        timeout_s = budgets.PROGRESS_TIMEOUT_S + longest * budgets.CATCH_UP_HEARTBEATS_PER_ENTRY * budgets.HEARTBEAT_S
        for _ in range(MAX_ELECTION_ATTEMPTS):
            leader = self.leader(ids) or self.expect_leader(*ids)
            self.submit(leader, commands)
            if self._wait_until_applied(leader, ids, timeout_s):
                return leader
        text = f"The leader changed {MAX_ELECTION_ATTEMPTS} times on a healthy network before a command was applied."
        raise Violation(Rule.LEADER_STAYS, text, nodes=ids)

    def _wait_until_applied(self, leader: int, ids: Sequence[int], timeout_s: float) -> bool:
        """Return True when the nodes have applied the leader's log, or False when it loses its leadership."""
        cluster, applied = self.cluster, self.cluster.logs.applied_counts
        index, term = len(cluster.nodes[leader].log) - 1, self.term_of(leader)

        def is_deposed() -> bool:
            return not cluster.is_leader(leader) or self.term_of(leader) != term

        def has_applied(id: int) -> bool:
            if cluster.is_lenient and cluster.nodes[id].state.commit_index < index:
                return False  # In other runs, applying an uncommitted entry breaks a rule.
            return applied[id] >= index

        def is_over() -> bool:
            return is_deposed() or all(map(has_applied, ids))

        started_at, first_step = self.now, len(cluster.steps)
        self.run(timeout_s, lambda: is_over() or len(cluster.steps) - first_step >= budgets.MAX_STEPS_TO_RECOVER)
        if is_over():
            return not is_deposed()
        messages = sum(step.kind == "deliver" for step in cluster.steps[first_step:])
        effort = f"{self.now - started_at:.1f} s and {messages:,} messages"
        raise self._explain_missing_progress(leader, ids, index, effort)

    def _explain_missing_progress(self, leader: int, ids: Sequence[int], index: int, effort: str) -> Violation:
        states = {id: self.cluster.nodes[id].state for id in (leader, *ids)}
        applied, log = self.cluster.logs.applied_counts, states[leader].log
        stalled = None
        if lacking := [id for id, state in states.items() if state.log[: index + 1] != log[: index + 1]]:
            id, problem = lacking[0], "still lacks it. Follow what the leader sends, and its next_index"
            stalled = leader, id
        elif uncommitted := [id for id, state in states.items() if state.commit_index < index]:
            id = uncommitted[0]
            source = "match_index" if id == leader else "leader_commit, also in heartbeats"
            problem = f"has commit_index {states[id].commit_index}, although every node stores it. Check {source}"
            unconfirmed = (peer for peer, (_, match) in states[id].progress.items() if peer in ids and match < index)
            stalled = next(((leader, peer) for peer in unconfirmed), None)
        else:
            id = next(id for id in states if applied[id] < index)
            problem = f"has committed it, but has called apply() only up to index {applied[id]}"
        text = f"n{leader} appended a command at index {index}. After {effort} without faults, n{id} {problem}."
        nodes = ids if id == leader else sorted((leader, id))
        return Violation(Rule.COMMANDS_APPLIED, text, nodes=nodes, stalled=stalled)
