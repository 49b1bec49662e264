"""Injected delays, message loss and cuts on the links between real nodes, for demonstrations and tests.

A node applies the faults to the calls that it makes and to their replies. A cut works even if only one end is
configured, because that end also rejects incoming calls and withholds its replies. A restart clears all faults.
"""

import random
import threading
from collections.abc import Callable, Collection, Mapping

from glassraft.events.link_faults import CUT, WHOLE, LinkFault

DIRECTIONS = ("to", "from", "both")


class Links:
    """The faults injected on the links between one node and its peers."""

    def __init__(self, *, may_be_cut: bool = False) -> None:
        """`allow_faults` is the setting in config.json that permits fault injection."""
        self.may_be_cut = may_be_cut
        self.there: Mapping[int, LinkFault] = {}
        """The fault on messages to each peer. Peers with a healthy link are omitted."""
        self.back: Mapping[int, LinkFault] = {}
        """The fault on messages from each peer. Peers with a healthy link are omitted."""
        self._lock = threading.Lock()

    @property
    def cut(self) -> frozenset[int]:
        """The peers from which this node is cut off in both directions."""
        there, back = ({peer for peer, way in ways.items() if way.is_cut} for ways in (self.there, self.back))
        return frozenset(there & back)

    def rows(self, id: int) -> list[list[int]]:
        """Return the faults of node `id` in the event log's format: `[from, to, delay in ms, percent lost]`."""
        there = [[id, peer, *way] for peer, way in sorted(self.there.items())]
        return there + [[peer, id, *way] for peer, way in sorted(self.back.items())]

    def set(
        self, peers: Collection[int], *, cut: bool, direction: str = "both", delay_ms: int = 0, loss: int = 0
    ) -> None:
        """Replace the fault on the links to these peers. `direction` is "to", "from" or "both"."""
        way = CUT if cut else LinkFault(delay_ms, loss)
        with self._lock:
            if direction != "from":
                self.there = _changed(self.there, peers, way)
            if direction != "to":
                self.back = _changed(self.back, peers, way)


def _changed(
    ways: Mapping[int, LinkFault], peers: Collection[int], way: LinkFault
) -> Mapping[int, LinkFault]:
    changed = {**ways, **dict.fromkeys(peers, way)}
    return {peer: way for peer, way in changed.items() if way != WHOLE}


def carry(way: LinkFault, arrive: Callable[[], None], lose: Callable[[str], None]) -> None:
    """Call `deliver`, after the fault's delay if any, or call `drop` with a reason. Never blocks."""
    if random.random() * 100 < way.loss:
        lose("cut off" if way.is_cut else "lost on purpose")
    elif way.delay_ms:
        late = threading.Timer(way.delay_ms / 1000, arrive)
        late.daemon = True
        late.start()
    else:
        arrive()
