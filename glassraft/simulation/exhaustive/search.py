"""Breadth first through all states of a small cluster.

Every state that so many moves lead to is looked at before any that takes one more. So where nothing breaks within the
bounds, nothing can; and the first run that breaks something is one of the shortest. Next: command.py.
"""

import time
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final

from glassraft.simulation.exhaustive.cluster import Cluster
from glassraft.simulation.exhaustive.shard import Level, Packed, Plan, Share, share_of
from glassraft.simulation.exhaustive.shard_pool import Crew, crew
from glassraft.util.progress_bar import Progress

MOST_STATES: Final = 5_000_000
"""So many are kept at most."""


@dataclass
class Result:
    """What came of a search."""

    plan: Plan
    states: int = 0
    moves: int = 0
    """All states that so many moves lead to were looked at."""
    is_complete: bool = False
    """There are no others within the bounds."""
    broken: str = ""
    """The property that broke first."""
    run: list[Any] = field(default_factory=list)
    """The moves that lead there."""
    took_s: float = 0.0


def search(plan: Plan, jobs: int = 1, most_states: int = MOST_STATES) -> Result:
    """Look at all states within the bounds, until a property breaks, so many states are known, or somebody stops it."""
    began = time.perf_counter()
    result, cluster = Result(plan), plan.cluster()
    pack = Share(cluster, plan.after, jobs)
    first = pack.packed(cluster.first)
    with suppress(KeyboardInterrupt), crew(plan, cluster, jobs) as shares:
        reached = [[(first, b"")] if share == share_of(first, jobs) else [] for share in range(jobs)]
        while new := shares.take_in(reached):
            result.states += new
            if result.states > most_states:
                break
            levels = _look_at(new, shares, f"move {result.moves + 1}", f"states, {result.states:,} known")
            found = next((level.found for level in levels if level.found), None)
            if found is not None:
                result.broken = found.broken
                result.run = _retold(plan, cluster, pack, _way_to(found.after, shares))
                break
            result.moves += 1
            reached = [[each for level in levels for each in level.reached[share]] for share in range(jobs)]
        else:
            result.is_complete = True
    result.took_s = time.perf_counter() - began
    return result


def _look_at(states: int, shares: Crew, title: str, note: str) -> list[Level]:
    """All that can happen in the states that were new."""
    with Progress(title, states, only_seen=True) as progress:
        return shares.go_on(lambda more: progress.advance(more, note))


def _way_to(state: Packed, shares: Crew) -> list[Packed]:
    """The states that lead there, from the first on."""
    way = [state]
    while before := shares.before(way[-1]):
        way.append(before)
    return way[::-1]


def _retold(plan: Plan, cluster: Cluster, pack: Share, way: list[Packed]) -> list[Any]:
    """What happens on this way, of which the states are known but for their servers' names; then a property breaks."""
    state, run = cluster.first, []
    for known in way[1:]:
        what, state, _ = next(each for each in plan.after(cluster, state) if pack.packed(each.state) == known)
        run.append(what)
    return [*run, next(each.what for each in plan.after(cluster, state) if each.broken)]
