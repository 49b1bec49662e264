"""Analysis of whether a log entry can still be lost, and which voters would cause that (§5.4).

An entry can be lost if a server that lacks it can be elected, because that leader overwrites it. Comparing the
current logs is not enough: messages in flight may change them first (reachability.py). The analysis assumes that
timeouts, pre-votes and leader stickiness do not protect an entry, that crashed servers may restart with their
persistent state, and that no disk is lost.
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
    """The verdict on whether a log entry can still be lost.

    "safe" means that no node knows the entry to be committed, but every node that can still win an election has
    it. "not known" means that too many messages are in flight to search all outcomes, or that the index was
    compacted and no log shows which entry was committed there.
    """

    verdict: Verdict
    conclusion: str
    winner: int | None = None
    """A node that lacks the entry and could be elected, if there is one."""
    voters: tuple[int, ...] = ()
    """The voters that would elect `winner`, including the winner itself."""


def can_vanish(moment: ClusterState, index: int, term: int) -> Fate:
    """Determine whether a different entry can still be committed at this entry's index."""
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
    """Return a path on which a server without the entry becomes leader, and whether the search was complete."""
    return _way(moment, lambda node_term: node_term != term, index)


def way_to_keep(moment: ClusterState, index: int, term: int) -> Way | None:
    """Return a path on which a server with the entry becomes or remains the leader, or None if none is found."""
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
        # Prefer the election that involves the fewest stopped nodes, and then the current leader.
        return min(
            choices,
            key=lambda choice: (len({choice[0], *choice[1]} - up), choice[0] != leads, choice),
            default=None,
        )

    return future.search(who_wins), not future.gave_up
