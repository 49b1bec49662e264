"""Message arrows for the space-time diagram, and the causal past of an event (Lamport's happened-before)."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from glassraft.events import records
from glassraft.gui.model.event_history import TimestampedHistoryRecord


@dataclass(slots=True)
class MessageArrow:
    """An arrow for one message in the space-time diagram, with its send and receive times (s) and Lamport clocks."""

    event: records.MessageEvent
    """The `send` or `receive` event that supplies the message's kind and fields."""
    src: int
    dst: int
    sent_at: float
    sent_clock: int
    ended_at: float | None = None
    """The time at which the message was received or lost, or None while it is in flight."""
    received_clock: int | None = None
    """The receiver's Lamport clock on receipt, or None if the message was not received."""

    @property
    def is_lost(self) -> bool:
        """Whether the sender reported the message as lost."""
        return self.ended_at is not None and self.received_clock is None


def build_message_arrows(items: Iterable[TimestampedHistoryRecord]) -> Mapping[str, MessageArrow]:
    """Return a space-time diagram arrow for each message that is sent or received in `items`, by message ID."""
    found: dict[str, MessageArrow] = {}
    for at, event in items:
        if not isinstance(event, records.Send | records.Receive | records.Lost):
            continue
        id, node, clock = event.id, event.node, event.clock
        if isinstance(event, records.Send):
            found[id] = MessageArrow(event, node, event.to, at, clock)
        elif isinstance(event, records.Receive):
            known = found.get(id)  # The sender may have been killed before it wrote the `send` event.
            sent = min(at, event.sent_ts) if known is None else known.sent_at
            found[id] = MessageArrow(event, event.sender, node, sent, event.sent, at, clock)
        elif id in found and found[id].ended_at is None:
            found[id].ended_at = at
    return found


def causal_past(node: int, clock: int, messages: Iterable[MessageArrow]) -> Mapping[int, int]:
    """Return, for each node, the Lamport clock of its last event that happened before the given event.

    The causal past consists of the node's own earlier events and, transitively, of everything that the senders of
    its received messages did before sending them.
    """
    last = {node: clock}
    received = [arrow for arrow in messages if arrow.received_clock is not None]
    for arrow in sorted(received, key=lambda arrow: arrow.received_clock or 0, reverse=True):
        if (arrow.received_clock or 0) <= last.get(arrow.dst, 0):
            last[arrow.src] = max(last.get(arrow.src, 0), arrow.sent_clock)
    return last
