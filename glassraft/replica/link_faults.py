"""Links that are slow, lossy or cut on purpose, so that people see what a cluster does then.

A node applies what it was told of a link to the calls that it makes there, and to their answers. A cut holds even
where one end alone knows of it: that one also refuses what comes, and keeps its answers back. A node that starts
again has forgotten all. Next: peers.py, which carries calls and answers; peer_calls.py, which refuses.
"""

import random
import threading
from collections.abc import Callable, Collection, Mapping

from glassraft.events.link_faults import CUT, WHOLE, LinkFault

DIRECTIONS = ("to", "from", "both")


class Links:
    """One node's."""

    def __init__(self, *, may_be_cut: bool = False) -> None:
        """`may_be_cut`: whether config.json allows it, and all else that is done here."""
        self.may_be_cut = may_be_cut
        self.there: Mapping[int, LinkFault] = {}
        """By peer, what befalls messages to it. Who is absent gets them all, and at once."""
        self.back: Mapping[int, LinkFault] = {}
        """The same for messages that come from it."""
        self._lock = threading.Lock()

    @property
    def cut(self) -> frozenset[int]:
        """The peers from whom the node is cut off, both ways."""
        there, back = ({peer for peer, way in ways.items() if way.is_cut} for ways in (self.there, self.back))
        return frozenset(there & back)

    def rows(self, id: int) -> list[list[int]]:
        """All that is in force, as the events of the node `id` tell it: [from, to, delay in ms, percent lost]."""
        there = [[id, peer, *way] for peer, way in sorted(self.there.items())]
        return there + [[peer, id, *way] for peer, way in sorted(self.back.items())]

    def set(
        self, peers: Collection[int], *, cut: bool, direction: str = "both", delay_ms: int = 0, loss: int = 0
    ) -> None:
        """From now on messages "to" these peers, "from" them or "both" are lost, or so late and lossy."""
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
    """Let a message arrive, late where the way is slow; or lose it, and say why. Never blocks."""
    if random.random() * 100 < way.loss:
        lose("cut off" if way.is_cut else "lost on purpose")
    elif way.delay_ms:
        late = threading.Timer(way.delay_ms / 1000, arrive)
        late.daemon = True
        late.start()
    else:
        arrive()
