"""The retry policy for one call to the leader: which node to try, how long to back off, and what to raise.

The policy tracks whether an attempt may have taken effect, so it never reports "nothing was done" for a call that
was executed. It does no I/O and reads no clock. leader_client.py runs it over real connections, and
simulation/actors/retrying_client_call.py in simulated time.
"""

import random
import threading
from collections.abc import Callable, Mapping, Sequence
from itertools import starmap
from typing import Any, NamedTuple

from glassraft.errors import GlassraftError, NoCluster, NoQuorum, OutcomeUnknown
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.util import host_port
from glassraft.util.suggested_commands import advise_on_stopped_cluster

Address = tuple[str, int]

MIN_BACKOFF_S, MAX_BACKOFF_S = 0.02, 0.4
"""Bounds of the jittered exponential backoff between rounds over all nodes. An election takes about a second."""

SILENT_NODE_COOLDOWN_S = 1.0
"""Seconds to avoid a node that timed out, even if other nodes name it as the leader. A node that refuses
connections is cheap to retry and is not avoided.
"""

CLUSTER_DOWN_TIMEOUT_S = 1.0
"""Seconds after which a call fails early if all nodes refuse connections and none has ever responded."""

OVERLOAD_MEMORY_S = 60.0
"""Seconds after an eviction during which a wait attributes failures to overload. Such a leader may not even accept."""

MAX_KNOWN_NODES = 256

NO_EFFECT_FAULTS = frozenset({"not_leader", "no_quorum", "busy"})
"""Faults that guarantee that the call had no effect, and that it can be retried later or on another node."""

UNKNOWN_OUTCOME_FAULTS = frozenset({"outcome_unknown", "timeout", "shutting_down"})
"""Faults after which the call may still take effect."""

LEADER_TIMEOUT_FAULTS = frozenset({"outcome_unknown", "no_quorum"})
"""Faults that, with the detail `needed`, come from a leader that is still waiting for a majority."""

FAULTS_AMBIGUOUS_AFTER_RETRY = frozenset(
    {"full", "session_expired", "stale_number"}
    | {"already_member", "not_member", "change_under_way", "not_caught_up"}  # a retry can cause these
)
"""Faults that reject a retried call but leave open whether an earlier, unanswered try took effect."""


def is_leader_timeout(fault: Fault) -> bool:
    """Return True if a fault comes from a node that considers itself the leader, and still waits for a majority."""
    return fault.name in LEADER_TIMEOUT_FAULTS and "needed" in fault.detail


class ClusterBusy(NoQuorum):
    """A node is running but had no room for the call, which had no effect. A wait for jobs outlasts this error."""

    def __init__(self, message: str, retry_after_s: float = 0.0) -> None:
        super().__init__(message)
        self.retry_after_s = retry_after_s


class Eviction(NamedTuple):
    """A leader's report that it has ended a long poll to admit another connection."""

    node: int
    at: float
    message: str
    retry_after_s: float


class KnownNodes:
    """The node addresses and leader hint shared by a client's threads. A node is identified by its index in `nodes`."""

    def __init__(self, nodes: Sequence[Address]) -> None:
        self.nodes = list(nodes)  # append-only, so that indexes stay valid
        self.given_hosts = {host for host, _ in nodes}
        self.leader: int | None = None
        self.has_responded = False
        self.last_eviction: Eviction | None = None
        self.avoid_until = [0.0] * len(nodes)
        self.init_fork_unsafe_state()

    def init_fork_unsafe_state(self) -> None:
        """Create the lock, also after a fork, because another thread of the parent may have held it."""
        self._lock = threading.Lock()

    def add_addresses_from_rpc_error(self, fault: Fault) -> None:
        """Remember the node addresses listed in an error response, which may include members that joined recently."""
        self.add_addresses(fault.detail.get("nodes"))
        self.add_addresses([[fault.detail.get("host"), fault.detail.get("port")]])

    def add_addresses(self, rows: object) -> None:
        """Add the nodes in a list of [host, port] pairs, except malformed ones and those that must not be followed."""
        for row in rows if isinstance(rows, list) else ():
            match row:
                case [str(host), int(port)]:
                    self._add_address((host, port))

    def _add_address(self, address: Address) -> None:
        with self._lock:
            is_new = address not in self.nodes and len(self.nodes) < MAX_KNOWN_NODES
            if is_new and host_port.may_follow(address[0], self.given_hosts):
                self.avoid_until.append(0.0)
                self.nodes.append(address)

    def find_hinted_leader(self, fault: Fault) -> int | None:
        """Return the index of the leader that a fault names, or None if it is not a known node."""
        address = (fault.detail.get("host"), fault.detail.get("port"))
        return self.nodes.index(address) if address in self.nodes else None


class LeaderSearch:
    """The retry state of one RPC that looks for the leader. `now` is in seconds on any monotonic clock.

    Until `should_give_up`, send the call to `next_node`, or sleep for `start_next_round` seconds if that is None.
    Report each result with `on_success`, `on_fault` or `on_no_response`.
    """

    def __init__(
        self, known: KnownNodes, method: str, *, is_write: bool, now: float, deadline: float, rng: random.Random
    ) -> None:
        self.deadline = deadline
        self._timeout_s = deadline - now
        self.in_doubt = False
        """Whether an earlier try of this call may have taken effect, or still may."""
        self._known_nodes = known
        self._method = method
        self._is_write = is_write
        self._started_at = now
        self._rng = rng
        self._preferred_node = known.leader
        self._tried: set[int] = set()  # in the current round
        self._responded: dict[int, bool] = {}  # whether each node responded to its latest attempt
        self._down_nodes: set[int] = set()  # nodes that refused or immediately broke the connection
        self._slow_nodes: set[int] = set()  # nodes that accepted their latest attempt, but did not complete it
        self._named_leaders: dict[int, int | None] = {}  # the leader that each node's latest rejection named
        self._ignored_redirects: dict[int, Address] = {}  # each node's latest, if the client must not follow it
        self._first_node = rng.randrange(len(known.nodes))
        self._backoff_s = MIN_BACKOFF_S
        self._last_error = ""
        self._connection_errors: dict[int, str] = {}  # failures other than a refused connection, newest last
        self._busy_message = ""  # from an overloaded node, usually the leader that all others redirect to
        self._is_leader_busy = False  # in this round, so the other nodes need not be tried
        self._voter_count = len(known.nodes)  # an estimate until a node reports the number of voters
        self._voter_ids: list[int] | None = None  # unknown until a node reports them
        self._configuration_index = 0
        self._node_ids: dict[int, int] = {}

    # Choosing the next node

    def should_give_up(self, now: float) -> bool:
        """Return True if the deadline has passed or the cluster does not appear to be running."""
        is_cluster_down = len(self._down_nodes) == len(self._known_nodes.nodes) and not self._known_nodes.has_responded
        return now >= self.deadline or (is_cluster_down and now - self._started_at > CLUSTER_DOWN_TIMEOUT_S)

    def next_node(self, now: float) -> int | None:
        """Return the index of the next node to try, or None if all have been tried since the last backoff."""
        if self._is_leader_busy:
            return None
        node = self._preferred_node if self._preferred_node is not None else self._find_untried_node(now)
        if node is None and not self._tried:  # every node is being avoided, so try the best of them
            node = min(range(len(self._known_nodes.nodes)), key=lambda index: self._known_nodes.avoid_until[index])
        self._preferred_node = None
        if node is not None:
            self._tried.add(node)
        return node

    def start_next_round(self, now: float) -> float:
        """Start another round over the nodes, and return the seconds to wait first so that an election can finish."""
        pause_s = self._backoff_s * self._rng.uniform(0.5, 1.5)
        self._backoff_s = min(self._backoff_s * 2, MAX_BACKOFF_S)
        self._tried.clear()
        self._is_leader_busy = False
        return max(0.0, min(pause_s, self.deadline - now))

    def _find_untried_node(self, now: float) -> int | None:
        count = len(self._known_nodes.nodes)
        for step in range(count):
            node = (self._first_node + step) % count
            if node not in self._tried and not self._is_node_in_cooldown(node, now):
                return node
        return None

    def _is_node_in_cooldown(self, node: int, now: float) -> bool:
        return self._known_nodes.avoid_until[node] > now

    # Recording the result of an attempt

    def on_success(self, node: int) -> None:
        """Remember the node that served the call as the leader."""
        self._known_nodes.leader = node
        self._known_nodes.has_responded = True

    def on_slow_leader(self, node: int, reason: str) -> None:
        """Record that a running leader needs more time, and retry there. Other nodes could only redirect the call."""
        self.in_doubt = self.in_doubt or self._is_write
        self._responded[node] = True
        self._last_error = reason
        self._down_nodes.discard(node)
        self._slow_nodes.add(node)
        self._known_nodes.has_responded = True
        self._known_nodes.leader = self._preferred_node = node

    def on_leader_found(self, node: int) -> None:
        """Try a node next, because it has answered a Ping as the leader."""
        self._preferred_node = node

    def on_leader_replaced(self, node: int, now: float) -> None:
        """Leave a node that seemed to be a slow leader, because another node knows a leader of a later term."""
        self._known_nodes.avoid_until[node] = now + SILENT_NODE_COOLDOWN_S
        self._preferred_node = None
        self._forget_leader(node)

    def on_no_response(
        self, node: int, now: float, reason: str, *, sent: bool, timed_out: bool, is_refused: bool = True
    ) -> None:
        """Record that a node did not respond. If a modifying call was `sent`, its outcome is unknown from here on.

        `is_refused` means that no process listens at the address, so `reason` is not worth reporting.
        """
        self.in_doubt = self.in_doubt or (sent and self._is_write)
        self._responded[node] = False
        self._last_error = reason
        self._named_leaders.pop(node, None)
        self._ignored_redirects.pop(node, None)
        if sent and timed_out:
            self._slow_nodes.add(node)
        else:
            self._slow_nodes.discard(node)
        self._connection_errors.pop(node, None)
        if is_refused:
            self._forget_eviction(node)  # The node has stopped, so it is no longer overloaded.
        else:
            self._connection_errors[node] = reason
        if timed_out:
            self._down_nodes.discard(node)
            self._known_nodes.avoid_until[node] = now + SILENT_NODE_COOLDOWN_S
        else:
            self._down_nodes.add(node)
        self._forget_leader(node)

    def on_fault(self, node: int, now: float, fault: Fault) -> None:
        """Record a fault and follow its leader hint, or raise an error if the call must not be retried."""
        self._responded[node] = True
        self._known_nodes.has_responded = True
        self._last_error = fault.message
        self._slow_nodes.discard(node)
        self._known_nodes.add_addresses_from_rpc_error(fault)
        if fault.name == "busy":
            self._busy_message = fault.message
        if fault.detail.get("is_held"):  # A paused window holds the leader's log, for a limited time.
            self.deadline = now + self._timeout_s
            self._is_leader_busy = True
            self._known_nodes.leader = self._preferred_node = node
            return
        if isinstance(retry_after_ms := fault.detail.get("retry_after_ms"), int):
            self._is_leader_busy = True
            self._known_nodes.last_eviction = Eviction(node, now, fault.message, retry_after_ms / 1000)
            self._known_nodes.leader = self._preferred_node = node
            return
        self._record_membership(node, fault.detail)
        if is_leader_timeout(fault):
            return self.on_slow_leader(node, fault.message)
        if fault.name in UNKNOWN_OUTCOME_FAULTS:
            self.in_doubt = self.in_doubt or self._is_write
        elif fault.name == "full" and self.in_doubt:
            pass  # the earlier attempt may have caused the limit to be reached
        elif fault.name not in NO_EFFECT_FAULTS:
            if self.in_doubt and fault.name in FAULTS_AMBIGUOUS_AFTER_RETRY:
                raise OutcomeUnknown(
                    f"the outcome of {self._method} is unknown: a response was lost, and the retry was rejected: "
                    f"{fault.message}"
                ) from fault
            self._known_nodes.leader = node
            raise fault
        self._forget_leader(node)
        self._record_ignored_redirect(node, fault.detail)
        hinted = self._named_leaders[node] = self._known_nodes.find_hinted_leader(fault)
        if hinted is not None and hinted not in self._tried and not self._is_node_in_cooldown(hinted, now):
            self._preferred_node = hinted

    def _record_ignored_redirect(self, node: int, detail: Mapping[str, Any]) -> None:
        self._ignored_redirects.pop(node, None)
        match detail:
            case {"host": str(host), "port": int(port)} if host:
                if not host_port.may_follow(host, self._known_nodes.given_hosts):
                    self._ignored_redirects[node] = host, port

    def _record_membership(self, node: int, detail: Mapping[str, Any]) -> None:
        """Record a node's ID, and its list of voters unless another node has reported a newer one.

        A removed node may keep running, and may never learn of its removal.
        """
        if isinstance(node_id := detail.get("node_id"), int):
            self._node_ids[node] = node_id
        count, voters, index = detail.get("members"), detail.get("voters"), detail.get("configuration_index")
        index = index if isinstance(index, int) else 0
        if isinstance(count, int) and count > 0 and index >= self._configuration_index:
            self._voter_count, self._configuration_index = count, index
            self._voter_ids = voters if isinstance(voters, list) else None

    def _forget_leader(self, node: int) -> None:
        if self._known_nodes.leader == node:
            self._known_nodes.leader = None

    def _forget_eviction(self, node: int) -> None:
        eviction = self._known_nodes.last_eviction
        if eviction is not None and eviction.node == node:
            self._known_nodes.last_eviction = None

    # Reporting failure

    @property
    def is_retrying(self) -> bool:
        return bool(self._responded)

    def raise_if_busy(self, now: float) -> None:
        """Raise `ClusterBusy` if a node has had no room for this read, or has recently evicted any of the threads."""
        eviction = self._known_nodes.last_eviction
        if eviction is not None and now - eviction.at < OVERLOAD_MEMORY_S:
            raise ClusterBusy(eviction.message, eviction.retry_after_s)
        if self._busy_message:
            raise ClusterBusy(self._busy_message)

    def diagnose_failure(self, probe: Callable[[int], bool]) -> GlassraftError:
        """Return the exception for a call that failed on all nodes. `probe(node)` tests if a silent node is up."""
        nodes = self._known_nodes.nodes
        reachable = [node for node in range(len(nodes)) if self._is_reachable(node, probe)]
        reachable_voters = self._count_voters(reachable)
        needed = self._voter_count // 2 + 1
        summary = f"{reachable_voters} of {self._voter_count} nodes reachable"
        if not reachable:
            addresses = ", ".join(starmap(host_port.format_address, nodes))
            message = f"no node is reachable at {addresses}"
            if self._connection_errors:
                message += f" ({list(self._connection_errors.values())[-1]})"
            else:
                advice = advise_on_stopped_cluster(host for host, _ in nodes)
                message += f": is the cluster running? {advice}"
        elif self._ignored_redirects and not self._busy_message and not self._slow_nodes:
            address = host_port.format_address(*min(self._ignored_redirects.values()))
            message = (
                f"cannot reach the leader: {summary}, but not {address}. A client of loopback addresses follows no "
                "redirect to a host name, so give it an address for every node"
            )
        elif reachable_voters < needed:
            message = f"no quorum: {summary}, {needed} needed"
        elif self._busy_message:
            return self.make_error(self._busy_message, ClusterBusy)
        else:
            message = self._describe_failure_with_quorum(reachable, summary)
            message += f" ({self._last_error})" if self._last_error else ""
        return NoCluster(message) if not reachable and not self.in_doubt else self.make_error(message)

    def _describe_failure_with_quorum(self, reachable: Sequence[int], summary: str) -> str:
        """Return why a call failed although a majority is running."""
        if slow_nodes := self._slow_nodes.intersection(reachable):
            address = host_port.format_address(*self._known_nodes.nodes[min(slow_nodes)])
            return f"timed out: {summary}, but the request to {address} needs longer than the client's timeout"
        named_leaders = {leader for leader in self._named_leaders.values() if leader is not None}
        if unreachable_leaders := named_leaders.difference(reachable):
            address = host_port.format_address(*self._known_nodes.nodes[min(unreachable_leaders)])
            return f"cannot reach the leader: {summary}, but not {address}"
        if self._named_leaders and not named_leaders:
            return f"no leader: {summary}, but none accepted the request"
        return f"timed out: {summary}, but none accepted the request"

    def make_error(self, message: str, kind: type[NoQuorum] = NoQuorum) -> GlassraftError:
        """Return `OutcomeUnknown` if the call may have taken effect, and an error of this `kind` otherwise."""
        if self.in_doubt:
            return OutcomeUnknown(f"the outcome of {self._method} is unknown: {message}; it may still take effect")
        done = "submitted" if self._method.startswith("Submit") else "done" if self._is_write else "read"
        error = kind(f"{message}; nothing was {done}")
        error._reason = message
        return error

    def _count_voters(self, nodes: Sequence[int]) -> int:
        """Return the number of distinct voters among `nodes`. A node that has not reported its ID counts as a voter."""
        ids = {self._node_ids[node] for node in nodes if node in self._node_ids}
        unidentified = sum(node not in self._node_ids for node in nodes)
        voters = sum(self._voter_ids is None or id in self._voter_ids for id in ids)
        return min(voters + unidentified, self._voter_count)

    def _is_reachable(self, node: int, probe: Callable[[int], bool]) -> bool:
        """Return True if the node is up. Contact it through `probe` only if the last call to it was inconclusive."""
        if self._responded.get(node) or node in self._down_nodes:
            return self._responded[node]
        return probe(node)
