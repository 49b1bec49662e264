"""Corrections for what the event files of a recorded run lack.

The clocks of simulated nodes are frozen during a scenario, so their timestamps must be corrected. Killed or paused
nodes log no `stop` event, so the nodes that were down at the end must be detected.
"""

from collections.abc import Iterable, Iterator
from typing import Final

from glassraft.events import Event
from glassraft.events.types import STUDENT_REASON

SIMULATED_HOST_NAME: Final = "sim"


NODE_DOWN_AFTER_SILENCE_S: Final = 2.0
"""Seconds without events after which a node counts as down. A running node writes events at every heartbeat."""


def is_from_simulated_node(start: Event) -> bool:
    """Return whether a `start` event was written by a simulated node."""
    return start.get("host") == SIMULATED_HOST_NAME


def align_send_times(events: Iterable[Event]) -> Iterator[Event]:
    """Yield the events, setting the `sent_ts` of each simulated `receive` to the timestamp of its `send`.

    Simulated events get increasing timestamps so that they can be displayed one by one. A message's own timestamp
    comes from the frozen simulation clock, and may be later than its effects.
    """
    sent: dict[str, float] = {}
    simulated = False
    for event in events:
        match event["event"]:
            case "start":
                simulated = is_from_simulated_node(event)
            case "send" if simulated:
                sent[event["id"]] = event["ts"]
            case "receive" if simulated:
                event["sent_ts"] = sent.get(event["id"], event["ts"])
        yield event


class DownNodeDetector:
    """Receives the events of a recorded run in order, and determines which nodes were down at its end."""

    def __init__(self) -> None:
        self._is_simulated = self._is_from_lab = False
        self._last_kinds: dict[int, tuple[str, str]] = {}

    def record_event(self, event: Event) -> None:
        id, name = event["node"], event["event"]
        self._last_kinds[id] = self._last_kinds.get(id, ("", ""))[1], name
        self._is_from_lab |= event.get("why") == STUDENT_REASON
        if name == "start":
            self._is_simulated = is_from_simulated_node(event)

    def was_down_at_end_of_run(self, id: int, silent_s: float) -> bool:
        """Return whether a node was down when the run ended, `silent_s` seconds after the node's last event.

        Silence proves nothing in a simulation, where time is frozen. There, each running node writes a final
        `state` event, which must be distinguished from the one that follows `start`. The lab's grader records
        each crash as a `stop` event instead.
        """
        if not self._is_simulated:
            return silent_s > NODE_DOWN_AFTER_SILENCE_S
        before, last = self._last_kinds[id]
        return not self._is_from_lab and (last != "state" or before == "start")
