"""Links that are slow, lossy or cut on purpose, in words: on the picture, and when that changes.

Next: scene/links.py, which draws them; actions.py, which lets people change them.
"""

from collections import Counter
from collections.abc import Iterable, Mapping

from glassraft.events.link_faults import WHOLE, LinkFault
from glassraft.gui.narration import phrases

Ways = Mapping[tuple[int, int], LinkFault]
"""By who sends messages to whom, what befalls them."""


def label(way: LinkFault) -> str:
    """ "80 ms", "30 %", or both, as it stands on a link."""
    return " ".join([f"{way.delay_ms} ms"] * (way.delay_ms > 0) + [f"{way.loss} %"] * (way.loss > 0))


def summary(links: Iterable[tuple[LinkFault, LinkFault]]) -> str:
    """All that is in force, links counted by what befalls messages there and back: "6 cut, 1 slow"."""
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
    """Tells each change once, though both ends have it in their events."""

    def __init__(self) -> None:
        self._told: dict[tuple[int, int], LinkFault] = {}

    def tell(self, id: int, before: Ways, after: Ways) -> str:
        """What the node `id` does from now on, as its events have it; "" where that was told."""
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
    """How messages come that are not all lost."""
    if way == WHOLE or way.is_cut:
        return ""
    how = [f"{way.delay_ms} ms late"] * (way.delay_ms > 0) + [f"{way.loss} % lost"] * (way.loss > 0)
    return before + ", ".join(how)
