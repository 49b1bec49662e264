"""What clients may see of one queue's limit, if calls happen one at a time: what was written last. Pure.

A register is the `max_running` of a queue that nobody uses. The search is simulation/checks/linearizability.py's.
"""

from collections.abc import Iterable
from typing import Final

from glassraft.simulation.checks.linearizability import Operation

READ: Final = "read"
WRITE: Final = "write"


class Register:
    """A model for linearizability.check; 0 is the state before anybody wrote."""

    initial: int = 0

    def apply(self, state: int, operation: Operation) -> Iterable[int]:
        """A write changes it to its argument, and both answer what it is then."""
        after: int = operation.argument if operation.kind == WRITE else state
        return (after,) if not operation.is_answered or operation.result == after else ()
