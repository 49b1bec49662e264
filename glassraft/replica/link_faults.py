"""Injected delays, message loss and cuts on the links between real nodes, for demonstrations and tests.

A node applies the faults to the calls that it makes and to their replies. A cut works even if only one end is
configured, because that end also rejects incoming calls and withholds its replies. A restart clears all faults.
"""

import random
import threading
from collections.abc import Callable, Collection, Mapping

from glassraft.events.link_faults import CUT, NO_FAULT, LinkFault

DIRECTIONS = ("to", "from", "both")


class LinkFaults:
    """The faults injected on the links between one node and its peers."""

    def __init__(self, *, allow_faults: bool = False) -> None:
        """`allow_faults` is the setting in config.json that permits fault injection."""
        self.allow_faults = allow_faults
        self.outbound: Mapping[int, LinkFault] = {}
        """The fault on messages to each peer. Peers with a healthy link are omitted."""
        self.inbound: Mapping[int, LinkFault] = {}
        """The fault on messages from each peer. Peers with a healthy link are omitted."""
        self._lock = threading.Lock()

    @property
    def cut_peers(self) -> frozenset[int]:
        """The peers from which this node is cut off in both directions."""
        outbound, inbound = (
            {peer for peer, fault in faults.items() if fault.is_cut} for faults in (self.outbound, self.inbound)
        )
        return frozenset(outbound & inbound)

    def as_event_rows(self, id: int) -> list[list[int]]:
        """Return the faults of node `id` in the event log's format: `[from, to, delay in ms, percent lost]`."""
        outbound = [[id, peer, *fault] for peer, fault in sorted(self.outbound.items())]
        return outbound + [[peer, id, *fault] for peer, fault in sorted(self.inbound.items())]

    def set(
        self, peers: Collection[int], *, cut: bool, direction: str = "both", delay_ms: int = 0, loss: int = 0
    ) -> None:
        """Replace the fault on the links to these peers. `direction` is "to", "from" or "both"."""
        fault = CUT if cut else LinkFault(delay_ms, loss)
        with self._lock:
            if direction != "from":
                self.outbound = _with_fault(self.outbound, peers, fault)
            if direction != "to":
                self.inbound = _with_fault(self.inbound, peers, fault)


def _with_fault(faults: Mapping[int, LinkFault], peers: Collection[int], fault: LinkFault) -> Mapping[int, LinkFault]:
    changed = {**faults, **dict.fromkeys(peers, fault)}
    return {peer: fault for peer, fault in changed.items() if fault != NO_FAULT}


def deliver_with_fault(fault: LinkFault, deliver: Callable[[], None], drop: Callable[[str], None]) -> None:
    """Call `deliver`, after the fault's delay if any, or call `drop` with a reason. Never blocks."""
    if random.random() * 100 < fault.loss:
        drop("cut off" if fault.is_cut else "lost on purpose")
    elif fault.delay_ms:
        timer = threading.Timer(fault.delay_ms / 1000, deliver)
        timer.daemon = True
        timer.start()
    else:
        deliver()
