"""A queue that runs under the simulator's invariant checks."""

from types import SimpleNamespace
from typing import Any

from glassraft.jobqueue.machine.state_machine import EntryApplyResult, StateMachine
from glassraft.jobqueue.machine.store import Store
from glassraft.raft.messages import Entry
from glassraft.simulation.checks.queue_invariants import QueueChecks
from tests.support.queue_driver import START_MS, QueueDriver


class CheckedQueue(QueueDriver):
    """A queue that `QueueChecks` observes, as it observes the first node of a simulated cluster."""

    def __init__(self, store: type[Store] = Store) -> None:
        super().__init__()
        self.store = store
        self.checks = QueueChecks()
        self.blackout_ms = 0
        """Milliseconds by which the clocks advanced during a blackout while simulated time did not."""
        self.restart()

    def restart(self) -> None:
        self.machine = StateMachine(self.connection, self.store)

    def apply(self, kind: str, command: str) -> EntryApplyResult:
        outcome = super().apply(kind, command)
        entry = Entry(self.machine.applied_index, 1, kind, command)
        self.checks.on_entry_applied(self.node(), entry, outcome)
        return outcome

    def node(self) -> Any:
        now_s = (self.now_ms - self.blackout_ms - START_MS) / 1000
        world = SimpleNamespace(time=SimpleNamespace(now=now_s))
        return SimpleNamespace(
            id=1, machine=self.machine, world=world, queue=SimpleNamespace(connection=self.connection)
        )

    def execute(self, op: str, arguments: str) -> dict[str, Any]:
        outcome = self.command(op, arguments)
        return outcome.response or {}

    def session_command(self, op: str, arguments: str, number: int, low: int) -> EntryApplyResult:
        return self.command(op, arguments, "ab" * 16, number, low)
