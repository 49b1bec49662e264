"""Message arrows for the space-time diagram, and the causal past of an event (Lamport's happened-before)."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from glassraft.events import Event
from glassraft.gui.state.event_history import Thing


@dataclass(slots=True)
class Arrow:
    """One message in the space-time diagram. Times are in seconds, and clocks are Lamport clocks."""

    event: Event
    """The message's `send` or `receive` event. Both contain its kind and its fields."""
    src: int
    dst: int
    sent: float
    sent_clock: int
    ended: float | None = None
    """The time at which the message was received or lost, or None while it is in flight."""
    received_clock: int | None = None
    """The receiver's Lamport clock on receipt, or None if the message was not received."""

    @property
    def is_lost(self) -> bool:
        """Whether the sender reported the message as lost."""
        return self.ended is not None and self.received_clock is None


def arrows(things: Iterable[Thing]) -> Mapping[str, Arrow]:
    """Return an arrow for each message that is sent or received in `items`, by message ID."""
    found: dict[str, Arrow] = {}
    for at, event in things:
        if not isinstance(event, dict) or event["event"] not in ("send", "receive", "lost"):
            continue
        id, node, clock = event["id"], event["node"], event["clock"]
        if event["event"] == "send":
            found[id] = Arrow(event, node, event["to"], at, clock)
        elif event["event"] == "receive":
            known = found.get(id)  # The sender may have been killed before it wrote the `send` event.
            sent = min(at, event["sent_ts"]) if known is None else known.sent
            found[id] = Arrow(event, event["from"], node, sent, event["sent"], at, clock)
        elif id in found and found[id].ended is None:
            found[id].ended = at
    return found


def led_to(node: int, clock: int, messages: Iterable[Arrow]) -> Mapping[int, int]:
    """Return, for each node, the Lamport clock of its last event that happened before the given event.

    The causal past consists of the node's own earlier events and, transitively, of everything that the senders of
    its received messages did before sending them.
    """
    last = {node: clock}
    received = [each for each in messages if each.received_clock is not None]
    for each in sorted(received, key=lambda each: each.received_clock or 0, reverse=True):
        if (each.received_clock or 0) <= last.get(each.dst, 0):
            last[each.src] = max(last.get(each.src, 0), each.sent_clock)
    return last
