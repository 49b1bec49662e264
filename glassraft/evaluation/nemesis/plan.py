"""The schedule of faults, drawn deterministically from a seed.

Several schedules run concurrently, and each injects and heals one fault at a time. There is one schedule of node
outages for each node that the cluster can lose, so a majority always stays available or recovers.
"""

from collections.abc import Iterator, Sequence
from random import Random
from typing import Final, NamedTuple

from glassraft.supervisor.child import CAN_PAUSE

HARMS: Final = (
    "killed",
    "restarted",
    "paused",
    "cut off",
    "cut off one way",
    "disk nearly full",
    "disk full",
    "fsync fails",
)
"""The kinds of fault that make one node unavailable while they last."""

OFTENER: Final = ("paused", "cut off", "cut off one way")
"""Outages that are drawn twice as often: they need no restart, and may leave a deposed leader unaware."""

NUISANCES: Final = (
    "slow links",  # One node's links, so that it lags behind.
    "slow network",  # All links, so that elections overlap.
    "lossy links",
    "clock wrong",
    "members change",
    "lead handed over",
    "worker killed",
)
"""The kinds of fault that do not make any node unavailable."""

NUISANCE_HANDS: Final = 2
SHORTEST_S, LONGEST_S = 0.5, 6.0
MOST_REST_S: Final = 2.0


class Stroke(NamedTuple):
    """One planned fault. `target` and `severity` are numbers from 0 to 1 that select its victim and its strength."""

    rest_s: float
    """Seconds to wait before the fault is injected."""
    kind: str
    lasts_s: float
    aim: float
    force: float


def hands(seed: int, nodes: int) -> Sequence[Iterator[Stroke]]:
    """Return the endless fault schedules that run concurrently. The same seed gives the same schedules."""
    missing = (nodes - 1) // 2
    harms = [kind for kind in (*HARMS, *OFTENER) if kind != "paused" or CAN_PAUSE]
    kinds = [harms] * missing + [NUISANCES] * NUISANCE_HANDS
    return [_strokes(Random(f"{seed} {number}"), each) for number, each in enumerate(kinds)]


def _strokes(chance: Random, kinds: Sequence[str]) -> Iterator[Stroke]:
    """Yield faults forever, in rounds that each contain all of `kinds` in a random order."""
    while True:
        for kind in chance.sample(kinds, len(kinds)):
            lasts_s = SHORTEST_S + (LONGEST_S - SHORTEST_S) * chance.random() ** 2
            yield Stroke(chance.uniform(0, MOST_REST_S), kind, lasts_s, chance.random(), chance.random())
