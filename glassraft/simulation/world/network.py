"""The simulated network, which delays, drops, duplicates and reorders messages, and can be partitioned.

A reply uses the connection of its request, so it is lost if the requester has restarted since. A request
can still reach a receiver that has restarted. The sender is usually notified when a request fails.
"""

from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import TYPE_CHECKING

from glassraft.raft.messages import InstallSnapshot, InstallSnapshotReply, Message
from glassraft.replica.loop_inputs import MessageArrived, MessageLost, MessageMetadata
from glassraft.simulation.checks.raft_invariants import PropertyViolation

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

NetworkLink = tuple[int, int]
"""One direction of a network link, as (sender ID, receiver ID)."""


@dataclass(frozen=True, slots=True)
class NetworkConditions:
    """The reliability of the simulated network: per-message fault probabilities, and message delays in seconds."""

    loss_rate: float = 0.0
    duplicate_rate: float = 0.0
    slow_rate: float = 0.0
    """Probability that a message is delayed by up to `max_slow_delay_s`, so that it may arrive in a later term."""
    max_slow_delay_s: float = 1.0
    loss_report_rate: float = 1.0
    """Probability that the sender is notified of a lost request, instead of waiting indefinitely."""
    delay_s: float = 0.004


HEALTHY_NETWORK = NetworkConditions()


class MessageWithholder:
    """A filter that withholds matching messages, then delivers them on release even if the network is partitioned."""

    def __init__(self, world: "World", predicate: Callable[[Message], bool]) -> None:
        self._world = world
        self._predicate = predicate
        self.messages: list[Message] = []
        self._deliveries: list[Callable[[], None]] = []

    def try_withhold(self, message: Message, deliver: Callable[[], None]) -> bool:
        """Withhold the message and return True if it matches the filter. `deliver` is called on its release."""
        if not self._predicate(message):
            return False
        self.messages.append(message)
        self._deliveries.append(deliver)
        return True

    def stop_withholding(self) -> None:
        """Stop withholding new messages. Those that are already withheld remain undelivered until `release`."""
        holds = self._world.network.holds
        if self in holds:
            holds.remove(self)

    def release_messages(self, times: int = 1) -> None:
        """Stop withholding new messages, and deliver each withheld message `times` times."""
        self.stop_withholding()
        deliveries, self._deliveries = self._deliveries, []
        if deliveries:
            self._world.add_transcript_line(f"{len(deliveries)} delayed messages arrive")
        for deliver in deliveries:
            for _ in range(times):
                deliver()


class Network:
    """The simulated network between the nodes, with its current partitions, message loss and delays."""

    def __init__(self, world: "World", random: Random) -> None:
        self._world = world
        self._random = random
        self.conditions = HEALTHY_NETWORK
        self._active_conditions: list[NetworkConditions] = []
        """The conditions of the faults that have not ended yet, oldest first."""
        self.cut_links: dict[NetworkLink, int] = {}
        """For each blocked (sender, receiver) pair, the number of active faults that block it."""
        self.lost_count = 0
        self.duplicated_count = 0
        self.lagging_until: dict[int, float] = {}
        """Simulated time, in seconds, until which all messages to a node are delayed, by node ID."""
        self.holds: list[MessageWithholder] = []

    # Faults

    def add_link_cuts(self, links: Iterable[NetworkLink]) -> None:
        """Drop all messages between these (sender, receiver) pairs until `remove_link_cuts` undoes the cut."""
        for link in links:
            self.cut_links[link] = self.cut_links.get(link, 0) + 1

    def remove_link_cuts(self, links: Iterable[NetworkLink]) -> None:
        """Undo one cut of each (sender, receiver) pair. Messages flow again once all cuts of a pair are undone."""
        for link in links:
            remaining = self.cut_links.get(link, 0) - 1
            if remaining > 0:
                self.cut_links[link] = remaining
            else:
                self.cut_links.pop(link, None)

    def add_conditions(self, conditions: NetworkConditions) -> None:
        """Apply `conditions` until `remove_conditions` ends them. While faults overlap, the newest one applies."""
        self._active_conditions.append(conditions)
        self.conditions = conditions

    def remove_conditions(self, conditions: NetworkConditions) -> None:
        self._active_conditions = [active for active in self._active_conditions if active is not conditions]
        self.conditions = self._active_conditions[-1] if self._active_conditions else HEALTHY_NETWORK

    def withhold_messages(self, predicate: Callable[[Message], bool]) -> MessageWithholder:
        """Start withholding new messages that match `predicate`, and return the object that can release them."""
        hold = MessageWithholder(self._world, predicate)
        self.holds.append(hold)
        return hold

    def _try_withhold_message(self, message: Message, deliver: Callable[[], None]) -> bool:
        return any(hold.try_withhold(message, deliver) for hold in self.holds)

    def heal(self) -> None:
        """End all network partitions, and stop losing, duplicating and slowing messages."""
        self.cut_links.clear()
        self.lagging_until.clear()
        self._active_conditions.clear()
        self.conditions = HEALTHY_NETWORK

    # Messages

    def send_request(self, sender: "Node", message: Message, origin: MessageMetadata) -> None:
        """Send a request, subject to network faults, with a callback that carries its reply back."""
        receiver = self._world.nodes[message.receiver]
        lost = partial(self._on_request_lost, sender, sender.incarnation, message, origin.id)
        if self._should_drop_message(sender.id, receiver.id):
            return lost("no answer")
        respond = partial(self._send_reply, receiver, sender, sender.incarnation, message, origin.id)
        item = MessageArrived(message, origin, respond)
        if self.holds and self._try_withhold_message(
            message, partial(self._pass_request_to_node, receiver, item, lost)
        ):
            return
        for delay_s in self._draw_message_delays(receiver.id):
            at = sender.clock.now + delay_s
            self._world.call_at(at, partial(self._deliver_request_unless_cut, sender.id, receiver, item, lost))

    def _deliver_request_unless_cut(
        self, sender: int, receiver: "Node", item: MessageArrived, lost: partial[None]
    ) -> None:
        if (sender, receiver.id) in self.cut_links:
            lost("no answer")
        else:
            self._pass_request_to_node(receiver, item, lost)

    def _pass_request_to_node(self, receiver: "Node", item: MessageArrived, lost: partial[None]) -> None:
        receiver = self._world.nodes[receiver.id]  # The node may have rejoined with empty files in the meantime.
        if receiver.replica is None:
            lost("connection refused")
        else:
            receiver.deliver_input(item)

    def _send_reply(
        self,
        replier: "Node",
        requester: "Node",
        incarnation: int,
        request: Message,
        request_id: str,
        reply: Message,
        origin: MessageMetadata,
    ) -> None:
        if self._should_drop_message(replier.id, requester.id):
            return self._on_request_lost(requester, incarnation, request, request_id, "connection broke")
        item = MessageArrived(reply, origin)
        if self.holds and self._try_withhold_message(
            reply, partial(self._pass_reply_to_node, requester, incarnation, item)
        ):
            return
        for delay_s in self._draw_message_delays(requester.id):
            at = replier.clock.now + delay_s
            self._world.call_at(at, partial(self._deliver_reply_unless_cut, replier.id, requester, incarnation, item))

    def _deliver_reply_unless_cut(
        self, replier: int, requester: "Node", incarnation: int, item: MessageArrived
    ) -> None:
        if (replier, requester.id) not in self.cut_links:
            self._pass_reply_to_node(requester, incarnation, item)

    def _pass_reply_to_node(self, requester: "Node", incarnation: int, item: MessageArrived) -> None:
        if requester.incarnation == incarnation:
            requester.deliver_input(item)

    def _on_request_lost(self, sender: "Node", incarnation: int, request: Message, id: str, reason: str) -> None:
        """Notify the sender of a lost request after a short delay, with probability `loss_report_rate`."""
        if self._random.random() < self.conditions.loss_report_rate:
            at = sender.clock.now + self._random.expovariate(20)
            self._world.call_at(
                at, partial(self._notify_sender_of_loss, sender, incarnation, MessageLost(request, id, reason))
            )

    def _notify_sender_of_loss(self, sender: "Node", incarnation: int, lost: MessageLost) -> None:
        if sender.incarnation == incarnation:
            sender.deliver_input(lost)

    def _should_drop_message(self, sender: int, receiver: int) -> bool:
        loss = self.conditions.loss_rate
        is_lost = (sender, receiver) in self.cut_links or (loss > 0 and self._random.random() < loss)
        self.lost_count += is_lost
        return is_lost

    def _draw_message_delays(self, receiver: int) -> Iterable[float]:
        """Return the delay in seconds of each copy of a message: one value, or two if it is duplicated."""
        duplicate_rate = self.conditions.duplicate_rate
        if duplicate_rate and self._random.random() < duplicate_rate:
            self.duplicated_count += 1
            return (self._draw_message_delay(receiver), self._draw_message_delay(receiver))
        return (self._draw_message_delay(receiver),)

    def _draw_message_delay(self, receiver: int) -> float:
        if self.lagging_until and self.lagging_until.get(receiver, 0.0) > self._world.time.now:
            return self._random.uniform(0.4, 0.9)
        if self.conditions.slow_rate and self._random.random() < self.conditions.slow_rate:
            return self._random.uniform(0.0, self.conditions.max_slow_delay_s)
        return self.conditions.delay_s * self._world.settings.network_delay_factor * self._random.uniform(0.5, 2.0)


class NetworkEndpoint:
    """A node's interface to the simulated network, which sends its requests and pairs replies with requests."""

    def __init__(self, node: "Node", network: Network) -> None:
        self._node = node
        self._network = network
        self._pending_requests: dict[int, deque[MessageArrived]] = {}

    def remember_request_for_reply(self, arrived: MessageArrived) -> None:
        """Remember an incoming request, so that the server's reply can be sent over the same connection."""
        self._pending_requests.setdefault(arrived.message.sender, deque()).append(arrived)

    def send(self, message: Message, metadata: MessageMetadata) -> None:
        """Send a request to its receiver, or a reply over the connection of the corresponding request."""
        self._node.crash_if_planned("send")
        self._node.on_message_sent(message)
        if not type(message).__name__.endswith("Reply"):
            if message.receiver not in self._node.known_peers:
                if message.receiver in self._node.ever_known_peers:
                    return None  # The peer was removed in this iteration, which closed its connections.
                raise PropertyViolation(
                    "Messages go only to known peers",
                    f"n{self._node.id} sends a message to n{message.receiver}, which is not a known peer",
                )
            return self._network.send_request(self._node, message, metadata)
        arrived = self._pop_matching_request(message)
        if isinstance(arrived.message, InstallSnapshot) and isinstance(message, InstallSnapshotReply):
            self._node.world.coverage_observer.on_snapshot_chunk_reply(self._node, arrived.message, message)
        if arrived.respond is not None:
            arrived.respond(message, metadata)

    def _pop_matching_request(self, reply: Message) -> MessageArrived:
        """Remove and return the request that `reply` belongs to: the oldest one of its type from that peer."""
        kind = type(reply).__name__.removesuffix("Reply")
        waiting = self._pending_requests.get(reply.receiver, deque())
        for arrived in waiting:
            if type(arrived.message).__name__ == kind:
                waiting.remove(arrived)
                return arrived
        raise LookupError(f"n{reply.sender} replies to a {kind} that n{reply.receiver} never sent")

    def unanswered_requests(self) -> list[MessageArrived]:
        """Return the requests that the server has processed but not replied to."""
        if not any(self._pending_requests.values()):  # Fast path: true after every correct iteration.
            return []
        return [arrived for waiting in self._pending_requests.values() for arrived in waiting]
