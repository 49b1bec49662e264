"""A simulated client call, which is retried across nodes until it gets a response or times out.

The real client's `LeaderSearch` chooses the next node, sets the backoff and decides whether the outcome is
unknown. A call ends with a result, with a rejection, or in doubt.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from glassraft.errors import OutcomeUnknown
from glassraft.jobqueue.machine.store import Rejection
from glassraft.replica.inputs import Applied, Confirmed, Input, NothingReady, NotServed, Resolvable, Result
from glassraft.rpc.faults import Fault
from glassraft.rpc.leader_search import KnownNodes, LeaderSearch

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

TRY_S = 1.5
"""Seconds that a client waits for one node to respond before it tries another."""

FAULTS = {"deposed": "outcome_unknown", "no_room": "full", "too_new": "not_yet", "transferring": "not_leader"}
"""The RPC fault name for each `NotServed` reason whose name differs from it."""


@dataclass(frozen=True, slots=True)
class Answer:
    """The outcome of a client call: a value, a rejection, or in doubt if the call may or may not have taken effect."""

    value: Any = None
    refusal: Rejection | None = None
    in_doubt: bool = False
    repeated: bool = False
    """Whether the request was sent more than once, so that an earlier attempt may also have taken effect."""


MakeArrival = Callable[["Node", Resolvable], Input]
"""A function that builds the replica input for one attempt, given the target node and a completion."""

Look = Callable[["Node"], Any]
"""A function that reads a value from a node once its linearizable read has been confirmed."""


class Call:
    """One client call, including its retries. It starts on creation and calls `done` once with the outcome."""

    def __init__(
        self,
        world: "World",
        known: KnownNodes,
        make: MakeArrival,
        done: Callable[[Answer], None],
        *,
        changes: bool = True,
        look: Look | None = None,
        wait_s: float = 0.0,
    ) -> None:
        self._world = world
        self._make = make
        self._done = done
        self._changes = changes
        self._look = look
        self._wait_s = wait_s
        self._asked = 0
        self._tries = 0
        self._answer_lost = False
        self.called_at = now = world.time.now
        world.open_calls[self] = None
        believed = world.believed_leader()
        if believed is not None:
            known.leader = believed
        self._search = LeaderSearch(
            known,
            "call",
            changes=changes,
            now=now,
            deadline=now + world.settings.patience_s + wait_s,
            chance=world.client_random,
        )
        self._committed_before = world.checks.commit_index
        self._go_on(self._tries)

    def _go_on(self, tried: int) -> None:
        """Send the request to the next node, back off before another round, or give up if the deadline has passed."""
        now = self._world.time.now
        if tried != self._tries:
            return
        if self._search.is_over(now):
            return self._end(Answer(in_doubt=True) if self._search.in_doubt else Answer(refusal=NO_QUORUM))
        place = self._search.next_node(now)
        if place is None:
            self._world.after(self._search.next_round(now), partial(self._go_on, tried))
        else:
            self._ask(place)

    def _ask(self, place: int) -> None:
        world = self._world
        self._place = place
        self._tries += 1
        self._asked += 1
        if self._asked > 1:
            world.coverage.saw("retries")
            if self._answer_lost:
                world.coverage.saw("retries_after_a_lost_answer")
        node = world.nodes[world.members[place]]
        tried = self._tries
        if world.client_message_is_late():
            world.late_messages += 1
            world.after(TRY_S + world.client_lateness_s(), partial(self._reach_late, node, tried))
        else:
            world.after(world.client_delay_s(), partial(self._reach, node, tried))
        world.after(TRY_S + self._wait_s, partial(self._no_answer, tried, sent=True))

    def _reach(self, node: "Node", tried: int) -> None:
        """Deliver an attempt to the node, unless the attempt is obsolete, the message is lost or the node is down."""
        if tried != self._tries or self._world.client_message_lost():
            return
        if node.replica is None:
            return self._no_answer(tried, sent=False)
        node.arrive(self._make(node, _Ticket(self, node, tried)))

    def _reach_late(self, node: "Node", tried: int) -> None:
        """Deliver an attempt that has already timed out, and whose call may have completed through another node."""
        self._world.late_messages -= 1
        if node.replica is not None:
            node.arrive(self._make(node, _Ticket(self, node, tried)))

    def _no_answer(self, tried: int, *, sent: bool) -> None:
        """Try another node after a timeout (`sent` is true) or a failure to connect."""
        if tried == self._tries:
            self._tries += 1  # Ignore any later response to this attempt.
            self._search.no_answer(self._place, self._world.time.now, "", sent=sent, timed_out=sent)
            self._go_on(self._tries)

    # Responses

    def settled(self, node: "Node", tried: int, result: Result) -> None:
        """Send the result of an attempt to the client. This runs in the node's iteration, which may crash first."""
        node.effect("answer")
        value: Any = result
        if isinstance(result, Confirmed) and self._look is not None:
            value = self._look(node)
            self._world.read_answered(node, self._committed_before)
        refuses = isinstance(result, Applied) and result.outcome.refusal is not None
        is_unheard = refuses and self._world.time.now < self._world.refusals_unheard_until
        if is_unheard or self._world.client_message_lost():
            self._answer_lost = True
            return
        at = node.clock.now + self._world.client_delay_s()
        self._world.at(at, partial(self._answered, node, tried, value))

    def _answered(self, node: "Node", tried: int, value: Any) -> None:
        if tried != self._tries:
            self._answer_lost = True
            return
        if isinstance(value, NotServed):
            return self._refused(self._fault(node, value.why))
        if isinstance(value, Applied) and (refusal := value.outcome.refusal) is not None:
            return self._refused(Fault.named(refusal.code_name, refusal.message, refusal.detail), refusal)
        self._search.answered(self._place)
        if isinstance(value, Applied):
            value = value.outcome.answer
        self._end(Answer(None if isinstance(value, NothingReady) else value))

    def _refused(self, fault: Fault, refusal: Rejection | None = None) -> None:
        """Retry after a fault, or finish the call if `LeaderSearch` raises because the fault is final."""
        self._tries += 1
        try:
            self._search.refused(self._place, self._world.time.now, fault)
        except OutcomeUnknown:
            self._end(Answer(in_doubt=True))
        except Fault:
            self._end(Answer(refusal=refusal or Rejection(fault.name, fault.message, {})))
        else:
            self._go_on(self._tries)

    def _fault(self, node: "Node", why: str) -> Fault:
        """Convert a `NotServed` reason to the RPC fault that a real node would return (service/backend.py)."""
        coverage = self._world.coverage
        if why == "full":
            coverage.saw("proposals_refused_full")
        if why == "no_room":
            coverage.saw("submissions_refused_for_room")
        if not self._changes and why in ("not_leader", "no_quorum"):
            coverage.saw("reads_refused")
        name = "outcome_unknown" if why == "no_quorum" and self._changes else FAULTS.get(why, why)
        leader = node.server.leader_id if node.replica is not None else None
        if leader is None or leader == node.id:
            return Fault.named(name, why)
        host, port = self._world.addresses[leader]
        return Fault.named(name, why, {"host": host, "port": port})

    def abandon(self) -> None:
        """Finish the call with an unknown outcome, because the run has ended."""
        self._end(Answer(in_doubt=True))

    def _end(self, answer: Answer) -> None:
        self._tries = -1
        del self._world.open_calls[self]
        self._done(replace(answer, repeated=self._asked > 1))


NO_QUORUM = Rejection("no_quorum", "no node serves", {})


class _Ticket:
    """The completion through which a node's Ready loop returns the result of one attempt."""

    __slots__ = ("_call", "_is_settled", "_node", "_tried")

    def __init__(self, call: Call, node: "Node", tried: int) -> None:
        self._call = call
        self._node = node
        self._tried = tried
        self._is_settled = False

    def resolve(self, result: Result) -> None:
        """Pass the result to the call. The node's Ready loop must call this method at most once."""
        if self._is_settled:
            raise RuntimeError("a ticket was settled twice")
        self._is_settled = True
        self._call.settled(self._node, self._tried, result)
