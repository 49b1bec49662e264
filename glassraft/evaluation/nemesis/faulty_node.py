"""A wrapper that runs node.py with injectable clock and disk faults, and optionally with a mutant.

    python -m glassraft.evaluation.nemesis.faulty_node CONTROL RULE --id 1 ...

CONTROL is the control file (fault_control.py), and RULE is the name of a simulator mutant or "". The other
arguments are passed to node.py. Its components are patched from here, so production code needs no test hooks.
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
    """A `RaftStore` whose writes fail when the control file specifies a disk failure."""

    control: Control

    def _durably(self, write: Callable[[], None]) -> None:
        failure = self.control.conditions.failure
        if failure == "full":
            raise DiskFailed(f"{self.path}: database or disk is full")
        super()._durably(write)
        if failure == "fsync":  # The data may or may not survive a restart, so the node must not rely on it.
            raise DiskFailed(f"{self.path}: disk I/O error (fsync)")


def main() -> int:
    """Install the faults, run node.py and return its exit status."""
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
    """Patch the clock, the Raft store and the disk usage of node.py to follow the control file."""
    FailingStore.control = control
    replace(node_files, "RaftStore", FailingStore)
    replace(program, "SystemClock", partial(SkewedClock, control))
    disk = SimpleNamespace(
        disk_usage=lambda path: SimpleNamespace(total=DISK_BYTES, free=control.conditions.free_bytes)
    )
    replace(program, "shutil", disk)


def break_rule(program: ModuleType, name: str) -> None:
    """Patch node.py with the named mutant's components, and disable the server's assertions as the simulator does."""
    from glassraft.simulation.mutants.raft import ZOO  # Imported lazily, because it is slow to load.

    parts = ZOO[name].parts
    replace(program, "Server", partial(parts.server, rules=parts.rules, assertions=parts.assertions))
    replace(queue_store, "StateMachine", partial(StateMachine, store=parts.store))


def replace(module: ModuleType, name: str, part: object) -> None:
    """Replace an existing attribute of a module. Raise `AttributeError` if the module does not have it."""
    getattr(module, name)
    setattr(module, name, part)


if __name__ == "__main__":
    sys.exit(main())
