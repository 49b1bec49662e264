"""Faults injected into the network link between two nodes: message delay and message loss.

Nodes apply the faults (replica/network_fault_injection.py) and record them in their events, and the window shows them.
"""

from typing import Final, Literal, NamedTuple

SlowReplicationEnding = Literal[
    "finished",
    "unreachable",
    "other_request",
    "lease",
    "overdue",
    "transfer",
    "deposed",
    "timer",
    "hold_lapsed",
    "hold_limit",
]
"""The reason why a leader stopped sending an entry to one follower at a time. Only older releases log "lease"."""

MAX_HOLD_S: Final = 180.0
"""Seconds for which a leader holds a slowly replicated entry at one number of copies."""


class LinkFault(NamedTuple):
    """The delay and message loss injected into one direction of the network link between two nodes."""

    delay_ms: int = 0
    loss: int = 0
    """Percentage of messages that are dropped."""

    @property
    def is_cut(self) -> bool:
        """Whether every message is dropped."""
        return self.loss >= 100


NO_LINK_FAULT = LinkFault()
CUT_LINK_FAULT = LinkFault(loss=100)
