"""node.py on a machine whose clock and disk go wrong, and perhaps with a broken rule.

    python -m glassraft.evaluation.nemesis.faulty_node CONTROL RULE --id 1 ...

CONTROL is control.py's file, RULE one of the simulator's broken rules, or "" for none; the rest is node.py's. What
is replaced here is what node.py is put together from, so production code has no branch for it.
"""

import importlib
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from types import ModuleType, SimpleNamespace

from glassraft.evaluation.nemesis.fault_control import GIB, Control, SkewedClock
from glassraft.jobqueue.machine.machine import StateMachine
from glassraft.storage import node_files, queue_store
from glassraft.storage.identity import DiskFailed
from glassraft.storage.raft_store import RaftStore
from glassraft.util.paths import PROGRAMS

DISK_BYTES = 200 * GIB


class FailingStore(RaftStore):
    """The raft file on such a disk."""

    control: Control

    def _durably(self, write: Callable[[], None]) -> None:
        failure = self.control.conditions.failure
        if failure == "full":
            raise DiskFailed(f"{self.path}: database or disk is full")
        super()._durably(write)
        if failure == "fsync":  # the bytes may be there at the next start or not: nobody may count on them
            raise DiskFailed(f"{self.path}: disk I/O error (fsync)")


def main() -> int:
    """As node.py's."""
    control, rule, *arguments = sys.argv[1:]
    sys.argv[1:] = arguments
    sys.path.insert(0, str(PROGRAMS))
    program = importlib.import_module("node")
    give_machine(program, Control(Path(control)))
    if rule:
        break_rule(program, rule)
    status: int = program.main()
    return status


def give_machine(program: ModuleType, control: Control) -> None:
    """Let node.py run on a machine under these conditions."""
    FailingStore.control = control
    replace(node_files, "RaftStore", FailingStore)
    replace(program, "SystemClock", partial(SkewedClock, control))
    disk = SimpleNamespace(
        disk_usage=lambda path: SimpleNamespace(total=DISK_BYTES, free=control.conditions.free_bytes)
    )
    replace(program, "shutil", disk)


def break_rule(program: ModuleType, name: str) -> None:
    """Put a broken part where the simulator puts it, and leave the server's own assertions out."""
    from glassraft.simulation.mutants.raft import ZOO  # only here: it takes its time

    parts = ZOO[name].parts
    replace(program, "Server", partial(parts.server, rules=parts.rules, assertions=parts.assertions))
    replace(queue_store, "Machine", partial(StateMachine, store=parts.store))


def replace(module: ModuleType, name: str, part: object) -> None:
    """Let a module use this under a name that it imports; AttributeError where it imports no such thing."""
    getattr(module, name)
    setattr(module, name, part)


if __name__ == "__main__":
    sys.exit(main())
