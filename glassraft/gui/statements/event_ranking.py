"""The order in which past events leave a list that is too long, so that no effect outlasts the action before it."""

from collections.abc import Sequence
from dataclasses import replace
from enum import IntEnum, auto
from typing import Final

from glassraft.gui.statements import past_statements as past
from glassraft.gui.statements.link_statements import PastLinkChange
from glassraft.gui.statements.worker_statements import PastWorkerChange
from glassraft.narration.replication_records import EntriesDeleted

MAX_EFFECT_DELAY_S: Final = 30.0
"""An event that follows a longer time without events does not count as an effect of the latest action."""


class Importance(IntEnum):
    CATCH_UP = auto()
    ELECTION = auto()
    OTHER_EFFECT = auto()
    LAST_ELECTION = auto()
    """The last election of an episode. Without it, the list would leave open which node led afterwards."""
    ACTION = auto()


def classify(event: past.PastEvent) -> Importance:
    match event:
        case past.PastRepetition():
            return classify(event.last)
        case past.PastMembershipChange() if event.fact.change == "promote":
            return Importance.OTHER_EFFECT
        case past.PastProcessChange() | past.PastMembershipChange() | PastLinkChange() | PastWorkerChange():
            return Importance.ACTION
        case past.PastTransfer(is_abandoned=False):
            return Importance.ACTION
        case past.PastElection():
            return Importance.ELECTION
        case past.PastLogRepair(fact=EntriesDeleted()):
            return Importance.OTHER_EFFECT
        case past.PastLogRepair() | past.PastCatchUps():
            return Importance.CATCH_UP
        case _:
            return Importance.OTHER_EFFECT


def rank_events(events: Sequence[past.PastEvent], fault_in_force: past.PastEvent | None) -> list[past.PastEvent]:
    """Return the events, which are in the order of time, with their ranks.

    An episode is an action with the events after it. Older episodes leave first, each in the order of `Importance`.
    A link fault that is still in force counts as an action of the latest episode. If it is partly repaired, it joins
    the episode of that repair instead, because it would be misleading without it.
    """
    episode = 0
    keys = []
    last_elections: dict[int, int] = {}
    for i, event in enumerate(events):
        importance = classify(event)
        if importance is Importance.ACTION or (i > 0 and event.at > events[i - 1].at + MAX_EFFECT_DELAY_S):
            episode += 1
        keys.append((episode, importance, i))
        if importance is Importance.ELECTION:
            last_elections[episode] = i
    for own, i in last_elections.items():
        keys[i] = own, Importance.LAST_ELECTION, i
    for i, event in enumerate(events):
        if event is fault_in_force:
            repairs = (own for own, _, later in keys[i + 1 :] if _is_repair_of(event, events[later]))
            keys[i] = next(repairs, episode), Importance.ACTION, i
    ranks = {i: rank for rank, (_, _, i) in enumerate(sorted(keys))}
    return [replace(event, rank=ranks[i]) for i, event in enumerate(events)]


def _is_repair_of(fault: past.PastEvent, event: past.PastEvent) -> bool:
    if not (isinstance(fault, PastLinkChange) and isinstance(event, PastLinkChange)):
        return False
    return event.kind == "healed" and not set(event.directions).isdisjoint(fault.directions)


def shorten(events: Sequence[past.PastEvent], count: int) -> list[past.PastEvent]:
    """Return the `count` events with the highest ranks, in their original order."""
    kept = sorted(range(len(events)), key=lambda i: events[i].rank, reverse=True)[:count]
    return [events[i] for i in sorted(kept)]
