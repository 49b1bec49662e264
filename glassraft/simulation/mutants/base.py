"""The registry of mutants (deliberate bugs). They run without assertions, so only the simulator can catch them."""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from glassraft.jobqueue.machine.rules import QueueRules
from glassraft.jobqueue.machine.store import Store
from glassraft.raft.assertions import NoAssertions
from glassraft.raft.rules import Rules
from glassraft.raft.server import Server
from glassraft.simulation.faults.kinds import FaultFactory
from glassraft.simulation.world.patch_production_limits import ConstantOverrides
from glassraft.simulation.world.raft_disk import InMemoryRaftDisk
from glassraft.simulation.world.swappable_node_classes import NodeComponents, RepairRules


@dataclass(frozen=True)
class BrokenRule:
    """A registered mutant (a deliberate bug): the rule that it breaks, and how to build a cluster that has it."""

    name: str
    section: str
    """Source of the violated rule: a section of the Raft paper or dissertation, or a documentation page."""
    description: str
    violated_property: str
    components: NodeComponents
    """The implementations from which the nodes are built, one of which contains the deliberate bug."""
    conditions: "MutantRunSettings"


@dataclass(frozen=True)
class MutantRunSettings:
    """Cluster settings and faults that are needed to expose a mutant. The seed determines the rest."""

    nodes: int | None = None
    raft: Mapping[str, Any] = field(default_factory=dict)
    """Raft settings that replace the randomly chosen ones in runs of this mutant."""
    faults: Sequence[FaultFactory] = ()
    """Kinds of faults to draw more often than the others."""
    schedule_count: int = 0
    """Number of periodic job schedules in the workload."""
    mixed_workload: bool = False
    """Whether the workload uses all queue operations instead of plain jobs only."""
    named_maps: bool = False
    """Whether the workload includes named maps."""
    workflow_retries: bool = False
    """Whether the workload includes workflows that are cancelled and then retried."""
    client_loss: float | None = None
    """Probability that a message between a client and a node is lost."""
    blackout: bool = False
    """Whether the run includes a long power failure of all nodes."""
    constant_overrides: ConstantOverrides = field(default_factory=dict)
    """The values that replace production constants in runs of this mutant, by the constant's dotted path."""
    only_listed_faults: bool = False
    """Whether to inject only the kinds in `faults`, because other faults tend to disrupt a scripted sequence."""


DEFAULT_MUTANT_RUN_SETTINGS: Final = MutantRunSettings()

MUTANT_REGISTRY: Final[dict[str, BrokenRule]] = {}
"""Mutants by name, in the order in which the `mutant` decorator registered them."""


def register_mutant[
    MutantClass: type[Rules]
    | type[Server]
    | type[QueueRules]
    | type[Store]
    | type[InMemoryRaftDisk]
    | type[RepairRules]
](
    section: str, violated_property: str, conditions: MutantRunSettings = DEFAULT_MUTANT_RUN_SETTINGS, *, name: str = ""
) -> Callable[[MutantClass], MutantClass]:
    """Return a class decorator that registers a mutant.

    Commands, lessons and saved progress refer to the mutant by `name`, so it must never change. It defaults to the
    class name in kebab case. The mutant's description is the class docstring.
    """

    def register(override: MutantClass) -> MutantClass:
        key = name or re.sub("(?<!^)(?=[A-Z])", "-", override.__name__).lower()
        description = (override.__doc__ or "").strip()
        MUTANT_REGISTRY[key] = BrokenRule(
            key, section, description, violated_property, _build_mutated_node_components(override), conditions
        )
        return override

    return register


def _build_mutated_node_components(override: type) -> NodeComponents:
    """Return the real node implementation with one class replaced by a mutant, and with assertions disabled."""
    if issubclass(override, Rules):
        return NodeComponents(assertions=NoAssertions(), rules=override())
    if issubclass(override, Server):
        return NodeComponents(assertions=NoAssertions(), server=override)
    if issubclass(override, RepairRules):
        return NodeComponents(assertions=NoAssertions(), repair_rules=override())
    if issubclass(override, QueueRules):
        override = type(override.__name__, (Store,), {"rules": override()})
    if issubclass(override, Store):
        return NodeComponents(assertions=NoAssertions(), store=override)
    assert issubclass(override, InMemoryRaftDisk)
    return NodeComponents(assertions=NoAssertions(), make_disk=override)
