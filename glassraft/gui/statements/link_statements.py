"""The lines about network faults in the simple view's list of past events. `model/link_changes.py` derives them."""

from dataclasses import dataclass
from typing import Literal

from glassraft.events.network_fault_types import LinkFault
from glassraft.gui.statements.past_statements import PastEvent
from glassraft.narration.node_and_job_wording import format_nodes

Direction = tuple[int, int]
"""The sender and the receiver of the messages on a link."""

LinkChangeKind = Literal["cut", "degraded", "healed"]


@dataclass(frozen=True, slots=True)
class PastLinkChange(PastEvent):
    """Changes of one kind in some directions of links. `node` reported the last of them."""

    kind: LinkChangeKind
    directions: tuple[Direction, ...]
    fault: LinkFault | None
    """The fault that began or ended, if it is the same in all directions."""
    groups: tuple[tuple[int, ...], ...]
    """The groups of nodes that were cut off from all others, or reconnected, if that describes the whole change."""
    risen_term: tuple[int, int] | None
    """The ID and the term of a candidate whose term rose during the fault that has ended."""
    is_tie: bool = False
    """Whether `groups` are two sides of equal size, and the change concerns only the links between them."""

    @property
    def text(self) -> str:
        if self.kind != "healed":
            return f"{self._describe_fault()}."
        if self.risen_term is None:
            return f"{self._describe_repair()}."
        id, term = self.risen_term
        owner = "its" if self.groups == ((id,),) else f"n{id}'s"
        return f"{self._describe_repair()}; {owner} term had risen to {term}."

    @property
    def _isolated_nodes(self) -> list[int]:
        """The nodes of `groups`, if each of them is alone."""
        ids = sorted(id for group in self.groups for id in group)
        return ids if len(ids) == len(self.groups) else []

    def _describe_fault(self) -> str:
        if self.is_tie:
            return f"A partition separated {format_nodes(self.groups[0])} from {format_nodes(self.groups[1])}"
        if ids := self._isolated_nodes:
            return f"{format_nodes(ids)} {'was' if len(ids) == 1 else 'were'} isolated from the network"
        if len(self.groups) == 1:
            return f"A partition cut off {format_nodes(self.groups[0])} from the others"
        if self.groups:
            return "A partition split the network into several groups"
        if self.kind == "cut":
            return f"The network was cut {self._locate()}"
        return f"{self._name_fault()} began {self._locate()}"

    def _describe_repair(self) -> str:
        if self.is_tie:
            return f"The partition of {format_nodes(self.groups[0])} from {format_nodes(self.groups[1])} ended"
        if ids := self._isolated_nodes:
            return f"n{ids[0]}'s isolation ended" if len(ids) == 1 else f"The isolation of {format_nodes(ids)} ended"
        if len(self.groups) == 1:
            return f"The partition of {format_nodes(self.groups[0])} ended"
        if self.groups:
            return "The partition ended"
        return f"{self._name_fault()} {self._locate()} ended"

    def _name_fault(self) -> str:
        if self.fault is None:
            return "Network faults"
        if self.fault.is_cut:
            return "The cut"
        if not self.fault.loss:
            return f"A delay of {self.fault.delay_ms} ms"
        return "Delay and message loss" if self.fault.delay_ms else f"Message loss of {self.fault.loss} %"

    def _locate(self) -> str:
        """Return a phrase such as "between n1 and n2", "from n1 to n2" or "on several links"."""
        hub = self._find_common_end()
        return self.name_links() or ("on several links" if hub is None else f"on links of n{hub}")

    def _find_common_end(self) -> int | None:
        return min(frozenset.intersection(*map(frozenset, self.directions)), default=None)

    def name_links(self) -> str | None:
        """Return a phrase that names every direction, if there is one that leaves room for the rest of the line."""
        senders = sorted({src for src, _ in self.directions})
        receivers = sorted({dst for _, dst in self.directions})
        if len(senders) == 1 or len(receivers) == 1:
            return f"from {format_nodes(senders)} to {format_nodes(receivers)}"
        links = {frozenset(direction) for direction in self.directions}
        if len(links) == 1:
            return f"between {format_nodes(senders)}"
        hub = self._find_common_end()
        if self.kind == "cut" and hub is not None and len(self.directions) == 2 * len(links):
            return f"between n{hub} and each of {format_nodes(set(senders) - {hub})}"
        return None
