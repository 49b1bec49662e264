"""The retry policy for one call to the leader: which node to try, how long to back off, and what to raise.

The policy tracks whether an attempt may have taken effect, so it never reports "nothing was done" for a call that
was executed. It does no I/O and reads no clock. leader_client.py runs it over real connections, and
simulation/actors/client_call.py in simulated time.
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
"""Bounds of the jittered exponential backoff between rounds over all nodes. An election takes about a second."""

AVOID_SILENT_S = 1.0
"""Seconds to avoid a node that timed out, even if other nodes name it as the leader. A node that refuses
connections is cheap to retry and is not avoided.
"""

GIVE_UP_UNSEEN_S = 1.0
"""Seconds after which a call fails early if all nodes refuse connections and none has ever responded."""

MOST_NODES = 256
"""Maximum number of node addresses that a client remembers."""

NOTHING_DONE = frozenset({"not_leader", "no_quorum", "busy"})
"""Faults that guarantee that the call had no effect, and that it can be retried later or on another node."""

IN_DOUBT = frozenset({"outcome_unknown", "timeout", "shutting_down"})
"""Faults after which the call may still take effect."""

SILENT_ON_EARLIER = frozenset(
    {"full", "session_expired", "stale_number"}
    | {"already_member", "not_member", "change_under_way", "not_caught_up"}  # a retry can cause these
)
"""Faults that reject one attempt but do not show whether an earlier, unanswered attempt took effect."""


class KnownNodes:
    """The node addresses and leader hint shared by a client's threads. A node is identified by its index in `nodes`."""

    def __init__(self, nodes: Sequence[Address]) -> None:
        self.nodes = list(nodes)  # append-only, so that indexes stay valid
        self.leader: int | None = None
        self.has_answered = False
        self.avoid_until = [0.0] * len(nodes)
        self.begin()

    def begin(self) -> None:
        """Create the lock. This runs again after a fork, because another thread may have held it."""
        self._lock = threading.Lock()

    def learn(self, fault: Fault) -> None:
        """Add the node addresses in a fault's detail, which may include members that joined recently."""
        self.learn_of(fault.detail.get("nodes"))
        self.learn_of([[fault.detail.get("host"), fault.detail.get("port")]])

    def learn_of(self, rows: object) -> None:
        """Add the nodes in a list of [host, port] pairs, and ignore malformed items."""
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
        """Return the index of the leader that a fault names, or None if it is not a known node."""
        address = (fault.detail.get("host"), fault.detail.get("port"))
        return self.nodes.index(address) if address in self.nodes else None


class LeaderSearch:
    """The retry state of one call. `now` is in seconds on any monotonic clock.

    Until `should_give_up`, send the call to `next_node`, or sleep for `start_next_round` seconds if that is None.
    Report each result with `on_success`, `on_fault` or `on_no_response`.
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
        """Whether an earlier attempt may have taken effect, or still may."""
        self._known = known
        self._method = method
        self._changes = changes
        self._began = now
        self._chance = chance
        self._next = known.leader
        self._tried: set[int] = set()  # in the current round
        self._answers: dict[int, bool] = {}  # whether each node responded to its latest attempt
        self._refusals: set[int] = set()  # nodes that refused or immediately broke the connection
        self._start = chance.randrange(len(known.nodes))
        self._pause_s = SHORTEST_PAUSE_S
        self._last_words = ""
        self._obstacles: dict[int, str] = {}  # failures other than a refused connection, newest last
        self._busy_words = ""  # from an overloaded node, usually the leader that all others redirect to
        self._members = len(known.nodes)  # an estimate until a node reports the number of voters

    # Choosing the next node

    def is_over(self, now: float) -> bool:
        """Return True if the deadline has passed or the cluster does not appear to be running."""
        nobody_is_there = len(self._refusals) == len(self._known.nodes) and not self._known.has_answered
        return now >= self._deadline or (nobody_is_there and now - self._began > GIVE_UP_UNSEEN_S)

    def next_node(self, now: float) -> int | None:
        """Return the index of the next node to try, or None if none is left in this round."""
        node = self._next if self._next is not None else self._untried(now)
        if node is None and not self._tried:  # every node is being avoided, so try the best of them
            node = min(range(len(self._known.nodes)), key=lambda place: self._known.avoid_until[place])
        self._next = None
        if node is not None:
            self._tried.add(node)
        return node

    def next_round(self, now: float) -> float:
        """Start another round over the nodes, and return the seconds to wait first so that an election can finish."""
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

    # Recording the result of an attempt

    def answered(self, node: int) -> None:
        """Remember the node that served the call as the leader."""
        self._known.leader = node
        self._known.has_answered = True

    def no_answer(
        self, node: int, now: float, why: str, *, sent: bool, timed_out: bool, is_refused: bool = True
    ) -> None:
        """Record an attempt that got no response. If a write was `sent`, its outcome is unknown from here on.

        `is_refused` means that no process listens at the address, so `reason` is not worth reporting.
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
        """Record a fault and follow its leader hint, or raise an error if the call must not be retried."""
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
            pass  # the earlier attempt may have caused the limit to be reached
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

    # Reporting failure

    def verdict(self, probe: Callable[[int], bool]) -> GlassraftError:
        """Return the exception for a call that failed on all nodes. `probe` rechecks nodes that were silent."""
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
        """Return `OutcomeUnknown` if the call may have taken effect, and `NoQuorum` otherwise."""
        if self.in_doubt:
            return OutcomeUnknown(f"the outcome of {self._method} is not known: {said}; it may still be done")
        done = "submitted" if self._method.startswith("Submit") else "done" if self._changes else "read"
        return NoQuorum(f"{said}; nothing was {done}")

    def _does_answer(self, node: int, probe: Callable[[int], bool]) -> bool:
        """Return True if the node is up. Call `probe` only if the latest attempt was inconclusive."""
        if self._answers.get(node) or node in self._refusals:
            return self._answers[node]
        return probe(node)
