"""The scenario network, which delivers messages instantly in FIFO order unless the script holds them.

Held messages can be released, dropped, duplicated or reordered. As on the simulator's random network, a reply
uses the connection of its request, and the sender of a lost request is notified.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from random import Random
from typing import TYPE_CHECKING

from glassraft.raft.messages import Message
from glassraft.replica.inputs import MessageArrived, MessageLost, MessageMetadata
from glassraft.simulation.world.network import Network

if TYPE_CHECKING:
    from glassraft.simulation.scenario.world import ScenarioWorld
    from glassraft.simulation.world.node import Node

Pick = Callable[[Message], bool]
"""A predicate that selects Raft messages."""


def every(message: Message) -> bool:
    return True


@dataclass(slots=True)
class Carried:
    """A message in flight, with its receiver and delivery state."""

    item: MessageArrived
    receiver: "Node"
    life: int | None
    """The only incarnation of the receiver that a reply may reach. None for a request, which may reach any."""
    give_up: Callable[[str], None]
    """Callback that notifies the sender of the request that it failed, with the reason."""
    is_aside: bool = False
    """Whether the message remains held when the `flow` command delivers the others."""

    @property
    def message(self) -> Message:
        return self.item.message


class NetworkByHand(Network):
    """A script-controlled network that tracks messages in flight, held messages and cut links."""

    def __init__(self, world: "ScenarioWorld", random: Random) -> None:
        super().__init__(world, random)
        self._scenario = world
        self.holding: dict[str, Pick] = {}
        """Filters, by name, that select which newly sent messages are held."""
        self.held: list[Carried] = []
        self._under_way: deque[Callable[[], None]] = deque()

    # Delivery

    def soon(self, happens: Callable[[], None]) -> None:
        """Schedule a callback to run after all deliveries that are already pending."""
        self._under_way.append(happens)

    def deliver_next(self) -> bool:
        """Run the oldest pending delivery. Return False if there is none."""
        if not self._under_way:
            return False
        self._under_way.popleft()()
        return True

    def request(self, sender: "Node", message: Message, origin: MessageMetadata) -> None:
        """Send a request, with callbacks that carry its reply or report its loss."""
        receiver = self._scenario.nodes[message.receiver]
        give_up = partial(self._report_lost, sender, sender.life, message, origin.id)
        respond = partial(self._respond, sender, sender.life, give_up)
        self._send(Carried(MessageArrived(message, origin, respond), receiver, None, give_up))

    def take_over(self, sender: "Node", message: Message, origin: MessageMetadata) -> None:
        """Put a message in flight as if it had been sent earlier. The loss of an injected reply is not reported."""
        if type(message).__name__.endswith("Reply"):
            asker = self._scenario.nodes[message.receiver]
            self._respond(asker, asker.life, lambda why: None, message, origin)
        else:
            self.request(sender, message, origin)

    def _respond(
        self,
        asker: "Node",
        life: int,
        give_up: Callable[[str], None],
        reply: Message,
        origin: MessageMetadata,
    ) -> None:
        self._send(Carried(MessageArrived(reply, origin), asker, life, give_up))

    def _send(self, carried: Carried) -> None:
        if any(pick(carried.message) for pick in self.holding.values()):
            self.held.append(carried)
            self._scenario.witness.held(carried.message)
        else:
            self._go(carried)

    def _go(self, carried: Carried) -> None:
        if self._is_cut(carried):
            self._lose(carried, "no answer")
        else:
            self.soon(partial(self._arrive, carried))

    def _arrive(self, carried: Carried) -> None:
        receiver = carried.receiver
        if self._is_cut(carried):
            self._lose(carried, "no answer")
        elif receiver.replica is None or carried.life not in (None, receiver.life):
            self._lose(carried, "connection refused")
        else:
            self._scenario.witness.received(carried.message)
            receiver.arrive(carried.item)

    def _is_cut(self, carried: Carried) -> bool:
        return (carried.message.sender, carried.message.receiver) in self.cut_links

    def _lose(self, carried: Carried, why: str) -> None:
        self._scenario.witness.lost(carried.message)
        carried.give_up(why)

    def _report_lost(self, sender: "Node", life: int, message: Message, id: str, why: str) -> None:
        self.soon(partial(self._tell_lost, sender, life, MessageLost(message, id, why)))

    # Script control

    def keep_back(self, name: str, pick: Pick) -> None:
        """Hold all future messages that match the filter, and register the filter under `name`."""
        self.holding[name] = pick

    def let_go(self, name: str) -> None:
        """Remove the hold filter called `name`. Messages that are already held remain held."""
        self.holding.pop(name, None)

    def release(self, pick: Pick = every) -> None:
        """Send the matching held messages, in the order in which they are held."""
        for carried in self._take_held(pick):
            self._go(carried)

    def drop(self, pick: Pick = every) -> None:
        """Drop the matching held messages and report them as lost."""
        for carried in self._take_held(pick):
            self._lose(carried, "no answer")

    def duplicate(self, pick: Pick = every) -> None:
        """Duplicate the matching held messages, placing each copy directly after its original."""
        self.held = [
            copy for each in self.held for copy in ([each, replace(each)] if pick(each.message) else [each])
        ]

    def put_aside(self, pick: Pick) -> None:
        """Mark the matching held messages so that `deliver_held` skips them."""
        for carried in self.held:
            carried.is_aside = carried.is_aside or pick(carried.message)

    def flow(self) -> None:
        """Deliver all held messages that are not set aside, and all resulting messages, without holding any."""
        holding, self.holding = self.holding, {}
        flowing = [each for each in self.held if not each.is_aside]
        self.held = [each for each in self.held if each.is_aside]
        try:
            for carried in flowing:
                self._go(carried)
            self._scenario.resolve()
        finally:
            self.holding = holding

    def reorder(self, pick: Pick = every) -> None:
        """Reverse the order of the matching held messages, leaving the others in their positions."""
        chosen = [each for each in self.held if pick(each.message)]
        self.held = [chosen.pop() if pick(each.message) else each for each in self.held]

    def _take_held(self, pick: Pick) -> list[Carried]:
        chosen: list[Carried] = []
        left: list[Carried] = []
        for carried in self.held:
            (chosen if pick(carried.message) else left).append(carried)
        self.held = left
        return chosen
