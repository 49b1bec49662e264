"""Messages as arrows from when they were sent to when they arrived; and what led to an event, by Lamport's order.

Pure, from a piece of the merged stream. Next: scene/spacetime.py draws it.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from glassraft.events import Event
from glassraft.gui.state.event_history import Thing


@dataclass(slots=True)
class Arrow:
    """One message. Moments are the window's, seconds; clocks are Lamport's."""

    event: Event
    """Of its sending or its receipt: both have its kind and what it says."""
    src: int
    dst: int
    sent: float
    sent_clock: int
    ended: float | None = None
    """When it arrived or was given up; None while it is under way."""
    received_clock: int | None = None
    """None unless it arrived."""

    @property
    def is_lost(self) -> bool:
        """Whether the sender gave it up."""
        return self.ended is not None and self.received_clock is None


def arrows(things: Iterable[Thing]) -> Mapping[str, Arrow]:
    """The messages that were sent, received or lost in that time, by their ids."""
    found: dict[str, Arrow] = {}
    for at, event in things:
        if not isinstance(event, dict) or event["event"] not in ("send", "receive", "lost"):
            continue
        id, node, clock = event["id"], event["node"], event["clock"]
        if event["event"] == "send":
            found[id] = Arrow(event, node, event["to"], at, clock)
        elif event["event"] == "receive":
            known = found.get(id)  # its sender may have been killed before it wrote
            sent = min(at, event["sent_ts"]) if known is None else known.sent
            found[id] = Arrow(event, event["from"], node, sent, event["sent"], at, clock)
        elif id in found and found[id].ended is None:
            found[id].ended = at
    return found


def led_to(node: int, clock: int, messages: Iterable[Arrow]) -> Mapping[int, int]:
    """By node, the Lamport clock of the last thing it did that led to what this node did then.

    That is all that it had done itself, what the senders of all messages that had reached it had done before they sent
    them, and so on.
    """
    last = {node: clock}
    received = [each for each in messages if each.received_clock is not None]
    for each in sorted(received, key=lambda each: each.received_clock or 0, reverse=True):
        if (each.received_clock or 0) <= last.get(each.dst, 0):
            last[each.src] = max(last.get(each.src, 0), each.sent_clock)
    return last
