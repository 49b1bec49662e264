"""What a simulated cluster is made of: the real parts, any of which a run may replace by a broken one.

A broken rule is a subclass or a function put here in place of one of these. Runs with one leave
the servers' own assertions out, so that the checks from outside must see it.
"""

from collections.abc import Callable
from dataclasses import dataclass, field

from glassraft.jobqueue.machine.store import Store
from glassraft.raft.assertions import Assertions
from glassraft.raft.rules import Rules
from glassraft.raft.server import Server
from glassraft.simulation.world.raft_disk import Disk, Effect, RaftDisk

MakeDisk = Callable[[Effect], Disk]


@dataclass(frozen=True)
class Components:
    """The algorithm's rules and its server, the servers' assertions, the machine's book, and the raft disk."""

    rules: Rules = field(default_factory=Rules)
    server: type[Server] = Server
    assertions: Assertions = field(default_factory=Assertions)
    store: type[Store] = Store
    make_disk: MakeDisk = RaftDisk


REAL = Components()
