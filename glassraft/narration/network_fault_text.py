"""Text about injected network faults (delay, loss and cuts): short labels, a summary and descriptions of changes."""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from glassraft.events.network_fault_types import MAX_HOLD_S, NO_LINK_FAULT, LinkFault, SlowReplicationEnding
from glassraft.narration import node_and_job_wording
from glassraft.narration.node_records import NodeRecord

FaultsByDirection = Mapping[tuple[int, int], LinkFault]
"""The injected network fault for each (sender ID, receiver ID)."""

SLOW_REPLICATION_ENDINGS: Mapping[SlowReplicationEnding, str] = {
    "finished": "every available follower has had its turn",
    "unreachable": "no other follower is available",
    "other_request": "another request must not wait",
    "lease": "a lease renewal cannot wait",
    "overdue": "the commit is overdue",
    "transfer": "a leadership transfer was requested",
    "deposed": "it is no longer the leader",
    "timer": "a job's timer is due",
    "hold_lapsed": "the window stopped renewing its hold",
    "hold_limit": f"a hold lasts at most {MAX_HOLD_S / 60:g} minutes",
}


def format_fault_label(fault: LinkFault) -> str:
    """Format a network fault's delay and loss as a short label, such as "80 ms", "30 %" or both."""
    return " ".join([f"{fault.delay_ms} ms"] * (fault.delay_ms > 0) + [f"{fault.loss} %"] * (fault.loss > 0))


def summarise_faults(links: Iterable[tuple[LinkFault, LinkFault]]) -> str:
    """Count faulty network links by kind, as in "6 cut, 1 slow". Each link is a pair of faults, one per direction."""
    counts: Counter[str] = Counter()
    for faults in links:
        cut = sum(fault.is_cut for fault in faults)
        counts["cut"] += cut == 2
        counts["one way"] += cut == 1
        passing = [fault for fault in faults if not fault.is_cut]
        counts["slow"] += any(fault.delay_ms for fault in passing)
        counts["lossy"] += any(fault.loss for fault in passing)
    return ", ".join(f"{count} {kind}" for kind, count in counts.items() if count)


@dataclass(frozen=True)
class LinksChanged(NodeRecord):
    links: tuple[tuple[int, LinkFault, LinkFault], ...]
    """The peer, the outgoing fault and the incoming fault of each link that has changed."""

    @property
    def text(self) -> str:
        peers_by_faults: dict[tuple[LinkFault, LinkFault], list[int]] = {}
        for peer, outgoing, incoming in self.links:
            peers_by_faults.setdefault((outgoing, incoming), []).append(peer)
        return "; ".join(
            _describe_faults_to_peers(outgoing, incoming, ids) for (outgoing, incoming), ids in peers_by_faults.items()
        )


@dataclass(frozen=True)
class SlowReplicationStarted(NodeRecord):
    index: int

    @property
    def text(self) -> str:
        return f"sends entry {self.index} to one follower at a time (an injected delay); heartbeats continue"


@dataclass(frozen=True)
class SlowReplicationEnded(NodeRecord):
    index: int
    ending: SlowReplicationEnding

    @property
    def text(self) -> str:
        return f"ends the injected delay of entry {self.index}: {SLOW_REPLICATION_ENDINGS[self.ending]}"


class FaultChangeDescriber:
    """Describes changes to injected network faults. Both affected nodes report a change, but it is described once."""

    def __init__(self) -> None:
        self._described_faults: dict[tuple[int, int], LinkFault] = {}

    def forget(self, id: int) -> None:
        """Forget what was described about a node's links, because they may have changed without an event."""
        self._described_faults = {
            direction: fault for direction, fault in self._described_faults.items() if id not in direction
        }

    def describe(self, id: int, before: FaultsByDirection, after: FaultsByDirection) -> LinksChanged | None:
        """Describe how the network faults around node `id` changed, or return None if that was already described."""
        current = {direction: after.get(direction, NO_LINK_FAULT) for direction in {*before, *after}}
        peers = {
            peer
            for direction in current
            if current[direction] != self._described_faults.get(direction, before.get(direction, NO_LINK_FAULT))
            for peer in direction
            if peer != id
        }
        self._described_faults |= current
        links = tuple(
            (peer, after.get((id, peer), NO_LINK_FAULT), after.get((peer, id), NO_LINK_FAULT)) for peer in sorted(peers)
        )
        return LinksChanged(id, links) if links else None


def _describe_faults_to_peers(outgoing: LinkFault, incoming: LinkFault, peers: list[int]) -> str:
    names = node_and_job_wording.format_nodes(peers)
    if outgoing == incoming:
        if outgoing == NO_LINK_FAULT:
            return f"is reconnected to {names}"
        if outgoing.is_cut:
            return f"is partitioned from {names}"
        return f"exchanges messages with {names} ({_describe_delay_and_loss(outgoing)})"
    them = names if len(peers) == 1 else "them"
    sending = _describe_direction(f"send to {names}", outgoing)
    return f"{sending} but {_describe_direction(f'receive from {them}', incoming)}"


def _describe_direction(action: str, fault: LinkFault) -> str:
    """Describe one direction of a link, as in "cannot send to n2" or "can send to n2 (80 ms delay)"."""
    if fault.is_cut:
        return f"cannot {action}"
    return f"can {action}" if fault == NO_LINK_FAULT else f"can {action} ({_describe_delay_and_loss(fault)})"


def _describe_delay_and_loss(fault: LinkFault) -> str:
    parts = [f"{fault.delay_ms} ms delay"] * (fault.delay_ms > 0) + [f"{fault.loss} % loss"] * (fault.loss > 0)
    return ", ".join(parts)
