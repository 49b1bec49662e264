"""The registry of mutants. They run with assertions disabled, so only external checks can catch them."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, TypeVar

from glassraft.jobqueue.machine.rules import QueueRules
from glassraft.jobqueue.machine.store import Store
from glassraft.raft.assertions import NoAssertions
from glassraft.raft.rules import Rules
from glassraft.raft.server import Server
from glassraft.simulation.faults.kinds import DrawFault
from glassraft.simulation.world.components import Components
from glassraft.simulation.world.raft_disk import RaftDisk
from glassraft.simulation.world.tunables import Values


@dataclass(frozen=True)
class BrokenRule:
    """A registered mutant: the rule that it breaks and the components of a cluster that runs it."""

    name: str
    section: str
    """Source of the rule: a section of the paper or the dissertation, or a documentation page."""
    misreading: str
    breaks: str
    """Name of the property that the mutant violates."""
    parts: Components
    """Components from which the cluster is built, one of which is the mutant."""
    where: "Where"


@dataclass(frozen=True)
class Where:
    """Cluster settings and faults that are needed to expose a mutant. The seed determines the rest."""

    nodes: int | None = None
    raft: Mapping[str, Any] = field(default_factory=dict)
    """Overrides of the Raft settings that the seed draws."""
    faults: Sequence[DrawFault] = ()
    """Kinds of faults to draw more often than the others."""
    periodic: int = 0
    """Number of periodic job schedules in the workload."""
    mixed: bool = False
    """Whether the workload uses all queue operations instead of plain jobs only."""
    client_loss: float | None = None
    """Probability that a message between a client and a node is lost."""
    blackout: bool = False
    """Whether the run includes a long power failure of all nodes."""
    bounds: Values = field(default_factory=dict)
    """Overridden values of tunables, by path."""
    only: bool = False
    """Whether to inject only the listed faults, because others tend to disrupt a fault script."""


EVERYWHERE: Final = Where()

ALL: Final[dict[str, BrokenRule]] = {}
"""Mutants by name, in the order in which the `mutant` decorator registered them."""

Override = TypeVar(
    "Override", bound=type[Rules] | type[Server] | type[QueueRules] | type[Store] | type[RaftDisk]
)


def mutant(section: str, breaks: str, where: Where = EVERYWHERE) -> Callable[[Override], Override]:
    """Return a class decorator that registers a mutant.

    The mutant's name is the class name in kebab case, and its description is the class docstring.
    """

    def put(override: Override) -> Override:
        name = re.sub("(?<!^)(?=[A-Z])", "-", override.__name__).lower()
        text = (override.__doc__ or "").strip()
        ALL[name] = BrokenRule(name, section, text, breaks, _parts_with(override), where)
        return override

    return put


def _parts_with(override: type) -> Components:
    """Return the production components with one of them replaced and the assertions disabled."""
    if issubclass(override, Rules):
        return Components(assertions=NoAssertions(), rules=override())
    if issubclass(override, Server):
        return Components(assertions=NoAssertions(), server=override)
    if issubclass(override, QueueRules):
        override = type(override.__name__, (Store,), {"rules": override()})
    if issubclass(override, Store):
        return Components(assertions=NoAssertions(), store=override)
    assert issubclass(override, RaftDisk)
    return Components(assertions=NoAssertions(), make_disk=override)
