"""Breadth-first search through all states of a small cluster.

Every state at one depth is examined before any deeper state, so the first counterexample is a shortest one. If
the search completes without one, the properties hold within the bounds.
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
"""Default limit on the number of states that the search keeps in memory."""


@dataclass
class Result:
    """The statistics of a model-checking run, and its counterexample if there is one."""

    plan: Plan
    states: int = 0
    moves: int = 0
    """Number of moves up to which every reachable state has been checked."""
    is_complete: bool = False
    """Whether the search visited every state within the bounds."""
    broken: str = ""
    """Name of the first property that was violated, or "" if there was no violation."""
    run: list[Any] = field(default_factory=list)
    """Actions that lead from the initial state to the violation."""
    took_s: float = 0.0


def search(plan: Plan, jobs: int = 1, most_states: int = MOST_STATES) -> Result:
    """Explore all states within the bounds. Stop early on a violation, beyond `max_states` states, or on Ctrl-C."""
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
    """Compute the successors of all frontier states while showing a progress bar."""
    with Progress(title, states, only_seen=True) as progress:
        return shares.go_on(lambda more: progress.advance(more, note))


def _way_to(state: Packed, shares: Crew) -> list[Packed]:
    """Return the states on the path from the initial state to `state`."""
    way = [state]
    while before := shares.before(way[-1]):
        way.append(before)
    return way[::-1]


def _retold(plan: Plan, cluster: Cluster, pack: Share, way: list[Packed]) -> list[Any]:
    """Recover the actions along a path of canonical states, and append the action that violates a property."""
    state, run = cluster.first, []
    for known in way[1:]:
        what, state, _ = next(each for each in plan.after(cluster, state) if pack.packed(each.state) == known)
        run.append(what)
    return [*run, next(each.what for each in plan.after(cluster, state) if each.broken)]
