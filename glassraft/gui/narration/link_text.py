"""Text for injected link faults (delay, loss and cuts): link labels, a summary and descriptions of changes."""

from collections import Counter
from collections.abc import Iterable, Mapping

from glassraft.events.link_faults import WHOLE, LinkFault
from glassraft.gui.narration import phrases

Ways = Mapping[tuple[int, int], LinkFault]
"""The fault on each link direction, by (sender ID, receiver ID)."""


def label(way: LinkFault) -> str:
    """Format a link fault's delay and loss as a short label, such as "80 ms", "30 %" or both."""
    return " ".join([f"{way.delay_ms} ms"] * (way.delay_ms > 0) + [f"{way.loss} %"] * (way.loss > 0))


def summary(links: Iterable[tuple[LinkFault, LinkFault]]) -> str:
    """Count the faulty links by kind, as in "6 cut, 1 slow". Each link is given as the faults of its two directions."""
    counts: Counter[str] = Counter()
    for ways in links:
        cut = sum(way.is_cut for way in ways)
        counts["cut"] += cut == 2
        counts["one way"] += cut == 1
        passing = [way for way in ways if not way.is_cut]
        counts["slow"] += any(way.delay_ms for way in passing)
        counts["lossy"] += any(way.loss for way in passing)
    return ", ".join(f"{count} {what}" for what, count in counts.items() if count)


class LinkTeller:
    """Generator of descriptions of link changes. Both ends report a change, but it is described only once."""

    def __init__(self) -> None:
        self._told: dict[tuple[int, int], LinkFault] = {}

    def tell(self, id: int, before: Ways, after: Ways) -> str:
        """Describe how the links of node `id` changed, or return "" if the change was already described."""
        now = {way: after.get(way, WHOLE) for way in {*before, *after}}
        peers = {
            next(peer for peer in way if peer != id) for way in now if now[way] != self._told.get(way, WHOLE)
        }
        self._told |= now
        alike: dict[tuple[LinkFault, LinkFault], list[int]] = {}
        for peer in sorted(peers):
            alike.setdefault((after.get((id, peer), WHOLE), after.get((peer, id), WHOLE)), []).append(peer)
        return "; ".join(_sentence(there, back, ids) for (there, back), ids in alike.items())


def _sentence(there: LinkFault, back: LinkFault, peers: list[int]) -> str:
    names, them = phrases.names(peers), "it" if len(peers) == 1 else "them"
    if there == back:
        if there == WHOLE:
            return f"is connected with {names} again"
        if there.is_cut:
            return f"is cut off from {names}: nothing passes between them"
        return f"has a bad link with {names}: {_how(there)}"
    return f"{_verb('reach', there)} {names}{_how(there, ' ')}, but {_verb('hear', back)} {them}{_how(back, ' ')}"


def _verb(verb: str, way: LinkFault) -> str:
    third = {"reach": "reaches", "hear": "hears"}[verb]
    return f"does not {verb}" if way.is_cut else third


def _how(way: LinkFault, before: str = "") -> str:
    """Describe a fault's delay and loss after `prefix`, or return "" if the link direction is healthy or cut."""
    if way == WHOLE or way.is_cut:
        return ""
    how = [f"{way.delay_ms} ms late"] * (way.delay_ms > 0) + [f"{way.loss} % lost"] * (way.loss > 0)
    return before + ", ".join(how)
