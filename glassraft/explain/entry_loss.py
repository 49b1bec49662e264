"""Whether an entry can still get lost, and by whose votes (§5.4).

It can if a server without it can be elected: then that one's entries take its place, on a majority, for ever. Comparing
logs as they stand is not enough, since what is under way may change them first (future.py). Time, pre-votes and
leaders that are heard do not save an entry, dead servers may return with what their disks have, and no disk is lost.
Next: script.py, which plays it.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal

from glassraft.explain.cluster_state import ClusterState
from glassraft.explain.commit import is_committed, is_forgotten
from glassraft.explain.node_names import listed
from glassraft.explain.reachability import Choice, Future, Servers, Way

Verdict = Literal["committed", "safe", "can vanish", "not known"]


@dataclass(frozen=True, slots=True)
class Fate:
    """What may still become of an entry.

    "safe" is an entry that nobody knows to be committed yet, and that all who can still win an election have.
    "not known" means that too much is under way to try it all, or that no log tells any more what was committed there.
    """

    verdict: Verdict
    conclusion: str
    winner: int | None = None
    """Who could win without it."""
    voters: tuple[int, ...] = ()
    """Who would elect that one, itself among them."""


def can_vanish(moment: ClusterState, index: int, term: int) -> Fate:
    """Whether another entry can still be committed in the place of this one."""
    if is_committed(moment, index, term):
        return Fate("committed", "No: it is committed.")
    if is_forgotten(moment, index, term):
        return Fate("not known", "Not if it was the one that was committed there.")
    way, is_sure = way_to_lose(moment, index, term)
    if way is None:
        if is_sure:
            return Fate(
                "safe", "No: all who can still win an election have it, though nobody knows that yet."
            )
        return Fate("not known", "Too many messages are under way to try what may come of them.")
    winner, voters = way.choice
    if not way.steps and moment.leader is moment.node(winner):
        return Fate("can vanish", f"Yes: n{winner} leads without it.", winner, voters)
    others = [id for id in voters if id != winner]
    late = " once messages arrive that are under way" if way.steps else ""
    with_whom = f" with {listed(others)}" if others else ""
    return Fate("can vanish", f"Yes: n{winner} can win{with_whom}{late}.", winner, voters)


def way_to_lose(moment: ClusterState, index: int, term: int) -> tuple[Way | None, bool]:
    """How a server without the entry can come to lead; and whether all was tried."""
    return _way(moment, lambda node_term: node_term != term, index)


def way_to_keep(moment: ClusterState, index: int, term: int) -> Way | None:
    """How a server with the entry can come to lead, or go on leading."""
    way, _ = _way(moment, lambda node_term: node_term == term, index)
    return way


def _way(moment: ClusterState, suits: Callable[[int], bool], index: int) -> tuple[Way | None, bool]:
    future = Future(moment)
    up, leads = set(moment.running), moment.leader.id if moment.leader else None

    def who_wins(servers: Servers) -> Choice | None:
        choices = [
            choice
            for server in servers.values()
            if suits(server.log.term_at(index))
            and (choice := future.majority(servers, server, up)) is not None
        ]
        # Rather somebody who runs, elected by those who run, and best of all who leads already.
        return min(
            choices,
            key=lambda choice: (len({choice[0], *choice[1]} - up), choice[0] != leads, choice),
            default=None,
        )

    return future.search(who_wins), not future.gave_up
