"""Who was gone when a recorded run ended: who is killed, or paused to the end, never says that it stops.

Next: model.py, which shows them so.
"""

from typing import Final

from glassraft.events import Event
from glassraft.gui.event_sources.simulated import is_simulated

SILENT_S: Final = 2.0
"""A node that wrote so long nothing while others did was gone; a running one writes at every heartbeat."""


class Endings:
    """Told of a run's events, in order."""

    def __init__(self) -> None:
        self._is_simulated = False
        self._last: dict[int, tuple[str, str]] = {}
        """Of each node the last two events."""

    def take(self, event: Event) -> None:
        """The next event."""
        id, name = event["node"], event["event"]
        self._last[id] = self._last.get(id, ("", ""))[1], name
        if name == "start":
            self._is_simulated = is_simulated(event)

    def was_gone(self, id: int, silent_s: float) -> bool:
        """Whether the node, which was heard last so long before the end, did not run any more.

        A simulated one writes its whole state at the end, where it runs: time stands still there, and silence says
        nothing. After its start it writes one, too.
        """
        if not self._is_simulated:
            return silent_s > SILENT_S
        before, last = self._last[id]
        return last != "state" or before == "start"
