"""What is different in the event files of simulated nodes, whose clocks stand still while a scenario goes on.

Next: source.py, which reads recorded runs.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from glassraft.events import Event

HOST: Final = "sim"
"""Of every simulated node."""


def is_simulated(start: Event) -> bool:
    """Whether it is a simulated node that writes that it starts."""
    return start.get("host") == HOST


def by_one_clock(events: Iterable[Event]) -> Iterator[Event]:
    """The same events, in which simulated messages were sent when that was written.

    Events are stamped one after another there, so that they can be seen; what a message says of its time is by a clock
    that stands still, and may be later than all that came of it.
    """
    sent: dict[str, float] = {}
    simulated = False
    for event in events:
        match event["event"]:
            case "start":
                simulated = is_simulated(event)
            case "send" if simulated:
                sent[event["id"]] = event["ts"]
            case "receive" if simulated:
                event["sent_ts"] = sent.get(event["id"], event["ts"])
        yield event
