"""One call on its way to whichever node leads: whom to ask next, how long to pause, and what it ended with.

What is known of a try whose answer was lost is kept apart from what surely never happened, so that a caller is
never told "nothing was done" of something that was. No socket, thread or clock: leader.py asks over real
connections, simulation/actors/client_call.py in simulated time. Next: leader.py.
"""

import random
import threading
from collections.abc import Callable, Sequence
from itertools import starmap

from glassraft.errors import GlassraftError, NoCluster, NoQuorum, OutcomeUnknown
from glassraft.rpc.faults import Fault
from glassraft.util import host_port

Address = tuple[str, int]

SHORTEST_PAUSE_S, LONGEST_PAUSE_S = 0.02, 0.4
"""Between rounds over all nodes, doubling, with jitter: an election takes a second."""

AVOID_SILENT_S = 1.0
"""For so long a node that stayed silent is not asked where others are left, though they still take it for
the leader. One that refuses connections costs nothing to ask again in the next round."""

GIVE_UP_UNSEEN_S = 1.0
"""A cluster that never answered, and whose nodes all refuse connections, is given up after this."""

MOST_NODES = 256
"""A client remembers no more nodes than this, whatever it is told."""

NOTHING_DONE = frozenset({"not_leader", "no_quorum", "busy"})
"""Faults that say: not here, or not now, and nothing happened."""

IN_DOUBT = frozenset({"outcome_unknown", "timeout", "shutting_down"})
"""Faults that say: it may still happen."""

SILENT_ON_EARLIER = frozenset(
    {"full", "session_expired", "stale_number"}
    | {"already_member", "not_member", "change_under_way", "not_caught_up"}  # perhaps by the earlier try
)
"""Faults that refuse this try and say nothing of an earlier one whose answer was lost."""


class KnownNodes:
    """What a client knows of a cluster's nodes, for all its calls and threads. A node is its place in `nodes`."""

    def __init__(self, nodes: Sequence[Address]) -> None:
        self.nodes = list(nodes)  # grows as faults tell of others; a place in it stays one node's
        self.leader: int | None = None
        self.has_answered = False
        self.avoid_until = [0.0] * len(nodes)
        self.begin()

    def begin(self) -> None:
        """In each process: when this one was forked off, a thread that is not here may have held the lock."""
        self._lock = threading.Lock()

    def learn(self, fault: Fault) -> None:
        """A fault may name members that were added since this client was told of the nodes."""
        self.learn_of(fault.detail.get("nodes"))
        self.learn_of([[fault.detail.get("host"), fault.detail.get("port")]])

    def learn_of(self, rows: object) -> None:
        """These are members, [host, port] each, as a node tells them; what is none is passed over."""
        for row in rows if isinstance(rows, list) else ():
            match row:
                case [str(host), int(port)]:
                    self._learn((host, port))

    def _learn(self, address: Address) -> None:
        with self._lock:
            if address not in self.nodes and len(self.nodes) < MOST_NODES:
                self.avoid_until.append(0.0)
                self.nodes.append(address)

    def place_of(self, fault: Fault) -> int | None:
        """The leader that a fault names, if it is one of the nodes."""
        address = (fault.detail.get("host"), fault.detail.get("port"))
        return self.nodes.index(address) if address in self.nodes else None


class LeaderSearch:
    """Of one call. `now` is in seconds, from anywhere, and never goes back.

    Until it is over: ask next_node(), or where that is None wait as long as next_round() says; say what came of it with
    no_answer() or refused(), or that it was answered().
    """

    def __init__(
        self,
        known: KnownNodes,
        method: str,
        *,
        changes: bool,
        now: float,
        deadline: float,
        chance: random.Random,
    ) -> None:
        self._deadline = deadline
        self.in_doubt = False
        """Whether an earlier try may have been served, or may still be."""
        self._known = known
        self._method = method
        self._changes = changes
        self._began = now
        self._chance = chance
        self._next = known.leader
        self._tried: set[int] = set()  # in this round over the nodes
        self._answers: dict[int, bool] = {}  # whether a node answered when it was asked last
        self._refusals: set[int] = set()  # those that refused the connection, or broke it at once
        self._start = chance.randrange(len(known.nodes))
        self._pause_s = SHORTEST_PAUSE_S
        self._last_words = ""
        self._obstacles: dict[int, str] = {}  # why nodes that are not just down did not answer, newest last
        self._busy_words = ""  # of a node that takes no more: most often the leader, which all others name
        self._members = len(known.nodes)  # until a node says how many there really are

    # Whom to ask, and when

    def is_over(self, now: float) -> bool:
        """Whether to give up: its time has passed, or nothing runs there."""
        nobody_is_there = len(self._refusals) == len(self._known.nodes) and not self._known.has_answered
        return now >= self._deadline or (nobody_is_there and now - self._began > GIVE_UP_UNSEEN_S)

    def next_node(self, now: float) -> int | None:
        """None where each has been asked in this round."""
        node = self._next if self._next is not None else self._untried(now)
        if node is None and not self._tried:  # all are to be avoided: still better than none
            node = min(range(len(self._known.nodes)), key=lambda place: self._known.avoid_until[place])
        self._next = None
        if node is not None:
            self._tried.add(node)
        return node

    def next_round(self, now: float) -> float:
        """Begin another round over the nodes, after a pause of so many seconds: an election may end meanwhile."""
        pause_s = self._pause_s * self._chance.uniform(0.5, 1.5)
        self._pause_s = min(self._pause_s * 2, LONGEST_PAUSE_S)
        self._tried.clear()
        return max(0.0, min(pause_s, self._deadline - now))

    def _untried(self, now: float) -> int | None:
        count = len(self._known.nodes)
        for step in range(count):
            node = (self._start + step) % count
            if node not in self._tried and not self._is_avoided(node, now):
                return node
        return None

    def _is_avoided(self, node: int, now: float) -> bool:
        return self._known.avoid_until[node] > now

    # What came of it

    def answered(self, node: int) -> None:
        """It leads."""
        self._known.leader = node
        self._known.has_answered = True

    def no_answer(
        self, node: int, now: float, why: str, *, sent: bool, timed_out: bool, is_refused: bool = True
    ) -> None:
        """If the call may have reached the node, its fate is in doubt from now on.

        `is_refused`: nobody listens at its address, so that there is no more to say.
        """
        self.in_doubt = self.in_doubt or (sent and self._changes)
        self._answers[node] = False
        self._last_words = why
        self._obstacles.pop(node, None)
        if not is_refused:
            self._obstacles[node] = why
        if timed_out:
            self._refusals.discard(node)
            self._known.avoid_until[node] = now + AVOID_SILENT_S
        else:
            self._refusals.add(node)
        self._forget_leader(node)

    def refused(self, node: int, now: float, fault: Fault) -> None:
        """Go on elsewhere, or raise the fault where it is the answer."""
        self._answers[node] = True
        self._known.has_answered = True
        self._last_words = fault.message
        self._known.learn(fault)
        if fault.name == "busy":
            self._busy_words = fault.message
        members = fault.detail.get("members")
        self._members = members if isinstance(members, int) and members > 0 else self._members
        if fault.name in IN_DOUBT:
            self.in_doubt = self.in_doubt or self._changes
        elif fault.name == "full" and self.in_doubt:
            pass  # the earlier try may be what fills it
        elif fault.name not in NOTHING_DONE:
            if self.in_doubt and fault.name in SILENT_ON_EARLIER:
                raise OutcomeUnknown(
                    f"the outcome of {self._method} is not known: an answer was lost, and now {fault.message}"
                ) from fault
            self._known.leader = node
            raise fault
        self._forget_leader(node)
        named = self._known.place_of(fault)
        if named is not None and named not in self._tried and not self._is_avoided(named, now):
            self._next = named

    def _forget_leader(self, node: int) -> None:
        if self._known.leader == node:
            self._known.leader = None

    # What to tell the caller

    def verdict(self, probe: Callable[[int], bool]) -> GlassraftError:
        """How many nodes answer, and whether anything may have happened. `probe` asks one that was silent again."""
        nodes = self._known.nodes
        answering = sum(self._does_answer(node, probe) for node in range(len(nodes)))
        needed = self._members // 2 + 1
        answer = f"{answering} of {self._members} nodes {'answers' if answering == 1 else 'answer'}"
        if answering == 0:
            addresses = ", ".join(starmap(host_port.to_text, nodes))
            said = f"no node answers at {addresses}"
            if self._obstacles:
                said += f" ({list(self._obstacles.values())[-1]})"
            else:
                said += ": is the cluster running? start it with python cluster.py"
        elif answering < needed:
            said = f"no quorum: {answer}, {needed} are needed"
        elif self._busy_words:
            said = self._busy_words
        else:
            said = f"no leader: {answer}, and none serves"
            said += f" ({self._last_words})" if self._last_words else ""
        return NoCluster(said) if answering == 0 and not self.in_doubt else self.given_up(said)

    def given_up(self, said: str) -> GlassraftError:
        """What to tell whoever gets no answer, and why."""
        if self.in_doubt:
            return OutcomeUnknown(f"the outcome of {self._method} is not known: {said}; it may still be done")
        done = "submitted" if self._method.startswith("Submit") else "done" if self._changes else "read"
        return NoQuorum(f"{said}; nothing was {done}")

    def _does_answer(self, node: int, probe: Callable[[int], bool]) -> bool:
        """As it was seen last, where that is certain."""
        if self._answers.get(node) or node in self._refusals:
            return self._answers[node]
        return probe(node)
