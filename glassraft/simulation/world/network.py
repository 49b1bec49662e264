"""The simulated network, which delays, drops, duplicates and reorders messages, and can be partitioned.

A reply uses the connection of its request, so it reaches only the incarnation that sent the request. A request
can reach a later incarnation of its receiver. The sender is usually notified when a request fails.
"""

from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import partial
from random import Random
from typing import TYPE_CHECKING

from glassraft.raft.messages import InstallSnapshot, InstallSnapshotReply, Message
from glassraft.replica.inputs import MessageArrived, MessageLost, MessageMetadata
from glassraft.simulation.checks.raft_invariants import PropertyViolation

if TYPE_CHECKING:
    from glassraft.simulation.world.node import Node
    from glassraft.simulation.world.world import World

Link = tuple[int, int]
"""One direction of a network link, as (sender ID, receiver ID)."""


@dataclass(frozen=True, slots=True)
class Weather:
    """The network's fault profile: per-message probabilities of faults, and message delays in seconds."""

    loss: float = 0.0
    doubled: float = 0.0
    slow: float = 0.0
    """Probability that a message is delayed by up to `max_slow_delay_s`, so that it may arrive in a later term."""
    slow_s: float = 1.0
    reported: float = 1.0
    """Probability that the sender is notified of a lost request, instead of waiting indefinitely."""
    delay_s: float = 0.004


CALM = Weather()


class Hold:
    """A filter that holds back matching messages until they are released, even across a later network partition."""

    def __init__(self, world: "World", wanted: Callable[[Message], bool]) -> None:
        self._world = world
        self._wanted = wanted
        self.messages: list[Message] = []
        """The held messages, in the order in which they were sent."""
        self._arrive: list[Callable[[], None]] = []

    def takes(self, message: Message, arrive: Callable[[], None]) -> bool:
        """Hold the message if it matches the filter, and return whether it did. `deliver` is called on release."""
        if not self._wanted(message):
            return False
        self.messages.append(message)
        self._arrive.append(arrive)
        return True

    def close(self) -> None:
        """Stop holding new messages. Messages that are already held stay held."""
        holds = self._world.network.holds
        if self in holds:
            holds.remove(self)

    def release(self, times: int = 1) -> None:
        """Stop holding new messages, and deliver each held message `times` times."""
        self.close()
        arriving, self._arrive = self._arrive, []
        if arriving:
            self._world.tell(f"{len(arriving)} messages that were held back arrive")
        for arrive in arriving:
            for _ in range(times):
                arrive()


class Network:
    """The simulated links between nodes, with their current faults."""

    def __init__(self, world: "World", random: Random) -> None:
        self._world = world
        self._random = random
        self.weather = CALM
        self.cut_links: dict[Link, int] = {}
        """Number of active faults that cut each link direction."""
        self.lost = 0
        self.doubled = 0
        self.lagging: dict[int, float] = {}
        """Simulated time, in seconds, until which all messages to a node are delayed, by node ID."""
        self.holds: list[Hold] = []

    # Faults

    def cut(self, links: Iterable[Link]) -> None:
        """Drop messages on these link directions until each cut is undone by a call to `restore`."""
        for link in links:
            self.cut_links[link] = self.cut_links.get(link, 0) + 1

    def join(self, links: Iterable[Link]) -> None:
        """Undo one cut of each link direction. A link carries messages again once all its cuts are undone."""
        for link in links:
            left = self.cut_links.get(link, 0) - 1
            if left > 0:
                self.cut_links[link] = left
            else:
                self.cut_links.pop(link, None)

    def hold(self, wanted: Callable[[Message], bool]) -> Hold:
        """Start holding back new messages that match `predicate`, and return the hold that releases them."""
        hold = Hold(self._world, wanted)
        self.holds.append(hold)
        return hold

    def _is_held(self, message: Message, arrive: Callable[[], None]) -> bool:
        return any(hold.takes(message, arrive) for hold in self.holds)

    def heal(self) -> None:
        """Restore all links, and stop losing, duplicating and slowing messages."""
        self.cut_links.clear()
        self.lagging.clear()
        self.weather = replace(CALM, delay_s=self.weather.delay_s)

    # Messages

    def request(self, sender: "Node", message: Message, origin: MessageMetadata) -> None:
        """Send a request, subject to network faults, with a callback that carries its reply back."""
        receiver = self._world.nodes[message.receiver]
        lost = partial(self._request_lost, sender, sender.life, message, origin.id)
        if self._is_lost(sender.id, receiver.id):
            return lost("no answer")
        respond = partial(self._reply, receiver, sender, sender.life, message, origin.id)
        item = MessageArrived(message, origin, respond)
        if self.holds and self._is_held(message, partial(self._hand_request, receiver, item, lost)):
            return
        for delay_s in self._delays(receiver.id):
            at = sender.clock.now + delay_s
            self._world.at(at, partial(self._deliver_request, sender.id, receiver, item, lost))

    def _deliver_request(
        self, sender: int, receiver: "Node", item: MessageArrived, lost: partial[None]
    ) -> None:
        if (sender, receiver.id) in self.cut_links:
            lost("no answer")
        else:
            self._hand_request(receiver, item, lost)

    def _hand_request(self, receiver: "Node", item: MessageArrived, lost: partial[None]) -> None:
        if receiver.replica is None:
            lost("connection refused")
        else:
            receiver.arrive(item)

    def _reply(
        self,
        replier: "Node",
        asker: "Node",
        life: int,
        request: Message,
        request_id: str,
        reply: Message,
        origin: MessageMetadata,
    ) -> None:
        if self._is_lost(replier.id, asker.id):
            return self._request_lost(asker, life, request, request_id, "connection broke")
        item = MessageArrived(reply, origin)
        if self.holds and self._is_held(reply, partial(self._hand_reply, asker, life, item)):
            return
        for delay_s in self._delays(asker.id):
            at = replier.clock.now + delay_s
            self._world.at(at, partial(self._deliver_reply, replier.id, asker, life, item))

    def _deliver_reply(self, replier: int, asker: "Node", life: int, item: MessageArrived) -> None:
        if (replier, asker.id) not in self.cut_links:
            self._hand_reply(asker, life, item)

    def _hand_reply(self, asker: "Node", life: int, item: MessageArrived) -> None:
        if asker.life == life:
            asker.arrive(item)

    def _request_lost(self, sender: "Node", life: int, request: Message, id: str, why: str) -> None:
        """Notify the sender of a lost request after a short delay, with the fault profile's probability."""
        if self._random.random() < self.weather.reported:
            at = sender.clock.now + self._random.expovariate(20)
            self._world.at(at, partial(self._tell_lost, sender, life, MessageLost(request, id, why)))

    def _tell_lost(self, sender: "Node", life: int, lost: MessageLost) -> None:
        if sender.life == life:
            sender.arrive(lost)

    def _is_lost(self, sender: int, receiver: int) -> bool:
        loss = self.weather.loss
        is_lost = (sender, receiver) in self.cut_links or (loss > 0 and self._random.random() < loss)
        self.lost += is_lost
        return is_lost

    def _delays(self, receiver: int) -> Iterable[float]:
        """Return the delay in seconds of each copy of a message: one value, or two if it is duplicated."""
        doubled = self.weather.doubled
        if doubled and self._random.random() < doubled:
            self.doubled += 1
            return (self._delay(receiver), self._delay(receiver))
        return (self._delay(receiver),)

    def _delay(self, receiver: int) -> float:
        if self.lagging and self.lagging.get(receiver, 0.0) > self._world.time.now:
            return self._random.uniform(0.4, 0.9)
        if self.weather.slow and self._random.random() < self.weather.slow:
            return self._random.uniform(0.0, self.weather.slow_s)
        return self.weather.delay_s * self._random.uniform(0.5, 2.0)


class Uplink:
    """A node's interface to the simulated network, which sends its requests and pairs replies with requests."""

    def __init__(self, node: "Node", network: Network) -> None:
        self._node = node
        self._network = network
        self._waiting: dict[int, deque[MessageArrived]] = {}

    def expect_reply(self, arrived: MessageArrived) -> None:
        """Register an incoming request, which the server must reply to."""
        self._waiting.setdefault(arrived.message.sender, deque()).append(arrived)

    def send(self, message: Message, origin: MessageMetadata) -> None:
        """Send a request to its receiver, or a reply over the connection of the corresponding request."""
        self._node.effect("send")
        self._node.sends(message)
        if not type(message).__name__.endswith("Reply"):
            if message.receiver not in self._node.met:
                if message.receiver in self._node.has_met:
                    return None  # The peer was removed in this iteration, which closed its connections.
                raise PropertyViolation(
                    "Members are met first",
                    f"n{self._node.id} speaks to n{message.receiver}, which it never met",
                )
            return self._network.request(self._node, message, origin)
        arrived = self._answered_by(message)
        if isinstance(arrived.message, InstallSnapshot) and isinstance(message, InstallSnapshotReply):
            self._node.world.situations.chunk_answered(self._node, arrived.message, message)
        if arrived.respond is not None:
            arrived.respond(message, origin)

    def _answered_by(self, reply: Message) -> MessageArrived:
        """Remove and return the request that `reply` belongs to: the oldest one of its type from that peer."""
        kind = type(reply).__name__.removesuffix("Reply")
        waiting = self._waiting.get(reply.receiver, deque())
        for arrived in waiting:
            if type(arrived.message).__name__ == kind:
                waiting.remove(arrived)
                return arrived
        raise LookupError(f"n{reply.sender} answers a {kind} that n{reply.receiver} never sent")

    def unanswered(self) -> list[MessageArrived]:
        """Return the requests that the server has processed but not replied to."""
        if not any(self._waiting.values()):  # Fast path: true after every correct iteration.
            return []
        return [arrived for waiting in self._waiting.values() for arrived in waiting]
