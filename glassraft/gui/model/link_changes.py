"""The changes in the links' combined state, grouped into the lines of the simple view's list of past events.

Both ends of a link report its faults, each in its own time, so one action of the user arrives as many reports.

- Nodes record links and not clicks, so isolating a node that reaches only one other node can be listed as a cut between
  the two.
- A change is omitted if its events are missing, or arrive after those of a later change. A fault that began before the
  window opened may lack some links.
- A paused node applies link changes when it resumes, so they can be listed twice.
"""

import math
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from itertools import permutations
from typing import TYPE_CHECKING, Final

from glassraft.events import ReplayedNode
from glassraft.events.network_fault_types import NO_LINK_FAULT, LinkFault
from glassraft.gui.statements.link_statements import Direction, LinkChangeKind, PastLinkChange

if TYPE_CHECKING:
    from glassraft.gui.model.cluster_model import ClusterModel

SHARED_LINE_S: Final = 3.0
"""The longest time between consecutive changes of one kind that share a line."""

REPORT_SPREAD_S: Final = 0.5
"""The longest time between the reports of one action. Its first effects can precede its last report."""

Faults = Mapping[Direction, LinkFault]
Groups = tuple[tuple[int, ...], ...]


@dataclass(eq=False)
class LinkLine:
    """Consecutive changes of one kind."""

    kind: LinkChangeKind
    faults_before: Faults
    changed_at: float
    faults: dict[Direction, LinkFault] = field(default_factory=dict)
    """The fault that began or ended in each direction."""
    risen_terms: dict[int, int] = field(default_factory=dict)

    def describe(self, reporter: int, model: "ClusterModel") -> PastLinkChange:
        faults = set(self.faults.values())
        fault = faults.pop() if len(faults) == 1 else None
        risen_term = max(self.risen_terms.items(), key=lambda item: item[1], default=None)
        groups = self._find_affected_groups(model) if fault is not None and fault.is_cut else ()
        directions = tuple(sorted(self.faults))
        is_tie = _is_tie(groups, directions)
        if is_tie and len(groups[0]) == 1:  # The user may have isolated either node, so name their link.
            groups, is_tie = (), False
        return PastLinkChange(reporter, self.changed_at, self.kind, directions, fault, groups, risen_term, is_tie)

    def _find_affected_groups(self, model: "ClusterModel") -> Groups:
        if sum(model.node_availability(id) == "unknown" for id in model.node_ids) > 1:
            return ()  # No node has reported on the links between these nodes.
        faults = _read_faults(model)
        groups = _find_groups(model, faults)
        if self.kind == "healed":
            cuts = [direction for direction, fault in faults.items() if fault.is_cut]
            if any(src in group and dst in group for src, dst in cuts for group in groups):
                return ()  # The repair is partial.
            groups = _find_groups(model, self.faults_before)
        return _select_groups(groups, self.faults)


class LinkChanges:
    """A comparison of the links just before and after each report. It ignores faults that vanish with their nodes."""

    def __init__(self) -> None:
        self._faults_before: Faults = {}
        self._open_lines: dict[LinkChangeKind, LinkLine] = {}
        self._fault_lines: dict[Direction, LinkLine] = {}
        """The line of each fault that has not been healed."""
        self._terms_at_fault: dict[Direction, dict[int, int]] = {}
        self._latest_report_at = -math.inf

    def prepare_for_report(self, model: "ClusterModel") -> None:
        self._faults_before = _read_faults(model)

    def record_report(self, reporter: ReplayedNode, at: float, model: "ClusterModel") -> list[LinkLine]:
        """Return the lines that a report has begun or extended. `model` is the state after it."""
        self._latest_report_at = max(self._latest_report_at, at)
        if at < self._latest_report_at - REPORT_SPREAD_S:
            return []  # The other nodes' links are already those of a later moment, as when the window attaches.
        faults = _read_faults(model)
        lines = []
        for direction in sorted({*self._faults_before, *faults}):
            fault = faults.get(direction)
            if fault == self._faults_before.get(direction):
                continue
            if fault is None:
                lines.append(self._record_repair(direction, at, model))
            elif not (reporter.is_simulated and direction in self._fault_lines):  # A simulated cut outlives its nodes.
                lines.append(self._record_fault(direction, fault, at, model))
        return list(dict.fromkeys(lines))

    def close_lines(self, changed_before: float) -> None:
        """Stop extending the lines whose last change was before a time."""
        self._open_lines = {kind: line for kind, line in self._open_lines.items() if line.changed_at >= changed_before}

    def find_line_in_force(self, model: "ClusterModel") -> LinkLine | None:
        """Return the latest line with a fault that is still in force."""
        lines = (line for direction, line in self._fault_lines.items() if model.link_fault(*direction) != NO_LINK_FAULT)
        return max(lines, key=lambda line: line.changed_at, default=None)

    def _record_fault(self, direction: Direction, fault: LinkFault, at: float, model: "ClusterModel") -> LinkLine:
        line = self._choose_line("cut" if fault.is_cut else "degraded", direction, at)
        line.faults[direction] = fault
        self._fault_lines[direction] = line
        self._terms_at_fault[direction] = {id: model.node(id).term for id in direction}
        return line

    def _record_repair(self, direction: Direction, at: float, model: "ClusterModel") -> LinkLine:
        line = self._choose_line("healed", direction, at)
        reconnected = {id for healed in line.faults for id in healed}
        line.faults[direction] = self._faults_before[direction]
        self._fault_lines.pop(direction, None)
        for id, term in self._terms_at_fault.pop(direction, {}).items():
            node = model.node(id)
            if id not in reconnected and model.is_node_running(id) and node.role == "candidate" and node.term > term:
                line.risen_terms[id] = node.term
        return line

    def _choose_line(self, kind: LinkChangeKind, direction: Direction, at: float) -> LinkLine:
        self.close_lines(at - SHARED_LINE_S)
        for other in list(self._open_lines.values()):
            if other.kind != kind and (direction in other.faults or at > other.changed_at + REPORT_SPREAD_S):
                del self._open_lines[other.kind]
        line = self._open_lines.setdefault(kind, LinkLine(kind, self._faults_before, at))
        line.changed_at = at
        return line


def _read_faults(model: "ClusterModel") -> Faults:
    faults = {(src, dst): model.link_fault(src, dst) for src, dst in permutations(model.node_ids, 2)}
    return {direction: fault for direction, fault in faults.items() if fault != NO_LINK_FAULT}


def _find_groups(model: "ClusterModel", faults: Faults) -> Groups:
    """Return the groups of members between which no message can pass, smallest first."""
    groups = {id: {id} for id in model.node_ids if model.node_availability(id) != "outside"}
    for id in groups:
        for src, dst in model.network_links_of_node(id):
            if not faults.get((src, dst), NO_LINK_FAULT).is_cut:
                joined = groups[src] | groups[dst]
                groups.update(dict.fromkeys(joined, joined))
    distinct = {tuple(sorted(group)) for group in groups.values()}
    return tuple(sorted(distinct, key=lambda group: (len(group), group)))


def _select_groups(groups: Groups, directions: Collection[Direction]) -> Groups:
    """Return the groups whose borders account for all the directions, or none if a direction is within a group."""
    if any(src in group and dst in group for src, dst in directions for group in groups):
        return ()
    borders = {group: {each for each in directions if not set(each).isdisjoint(group)} for group in groups}
    affected = tuple(group for group in groups if borders[group])
    if _is_tie(affected, directions):
        return affected
    for group in groups:
        is_the_rest = group == groups[-1] and len(group) > 1
        if len(borders[group]) == len(directions) and not is_the_rest:
            return (group,)
    if len(affected) > 1 and len(affected[-2]) == len(affected[-1]):
        return affected  # No group is the rest, from which the others were cut off.
    return tuple(group for group in affected if group != groups[-1])


def _is_tie(groups: Groups, directions: Collection[Direction]) -> bool:
    """Return whether there are two groups of equal size, and the directions involve no other node."""
    if len(groups) != 2 or len(groups[0]) != len(groups[1]):
        return False
    return {id for direction in directions for id in direction} <= {*groups[0], *groups[1]}
