"""What befalls messages on purpose on their way from one node to another: they come late, or some or all are lost.

The nodes apply it (replica/link_faults.py), their events tell of it, and the window shows it.
"""

from typing import NamedTuple


class LinkFault(NamedTuple):
    """One way over a link."""

    delay_ms: int = 0
    loss: int = 0
    """So many of a hundred messages are lost."""

    @property
    def is_cut(self) -> bool:
        """Whether nothing passes."""
        return self.loss >= 100


WHOLE = LinkFault()
CUT = LinkFault(loss=100)
