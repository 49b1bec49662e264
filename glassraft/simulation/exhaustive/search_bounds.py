"""Where each broken rule is looked for, so that its shortest run is found, and nothing shorter can be.

The bounds of most allow more than a run of so few moves can use up: these are the shortest of all on so few servers,
where processes end between moves.
Rules of clocks, members, snapshots, reads, sessions and the queue are out of a search's reach. Their runs stand in
lessons/rules, too, written by hand, and no line of them can be left out.
"""

from collections.abc import Mapping
from pathlib import Path
from typing import Final

from glassraft.simulation.exhaustive.cluster import Bounds
from glassraft.simulation.exhaustive.history import FIGURE_3
from glassraft.simulation.exhaustive.search import Result, search
from glassraft.simulation.exhaustive.shard import Plan
from glassraft.util.paths import PROGRAMS

FOLDER: Final = PROGRAMS / "lessons" / "rules"

THREE: Final = Bounds(nodes=3, terms=5, entries=3, crashes=3, late=2, midway=False)
FIVE: Final = Bounds(nodes=5, terms=3, entries=2, crashes=2, late=1, midway=False)

SEARCHED: Final[Mapping[str, Bounds]] = {
    "stale-terms-accepted": THREE,
    "newer-terms-ignored": Bounds(nodes=3, terms=3, entries=1, crashes=1, midway=False),
    "term-forgotten-at-a-crash": THREE,
    "votes-twice": THREE,
    "vote-forgotten-at-a-crash": THREE,
    "own-vote-not-saved": THREE._replace(midway=True),
    "vote-cleared-in-the-same-term": THREE,
    "old-votes-count": THREE,
    "votes-counted-twice": FIVE,
    "campaigns-in-the-same-term": THREE,
    "half-is-a-majority": THREE._replace(nodes=4),
    "no-log-check-on-votes": THREE,
    "longer-log-wins": THREE,
    "previous-entry-not-checked": THREE,
    "conflicts-kept": THREE,
    "every-append-truncates": Bounds(nodes=3, terms=3, entries=1, crashes=0, late=1),
    "leader-gives-way": THREE,
    "committed-by-one-more": FIVE,
    "older-terms-committed-by-counting": Bounds(
        nodes=3, terms=5, entries=1, crashes=1, batch=1, midway=False
    ),
    "commits-beyond-what-was-checked": THREE,
    "applies-before-commit": THREE,
    "answers-before-saving": THREE._replace(midway=True),
    "tail-lost-at-a-crash": THREE,
}
"""By rule, how large a cluster shows it, and how much may happen in its runs."""


def shortest(rule: str, jobs: int = 1) -> Result:
    """The shortest run in which one of Figure 3's properties breaks."""
    return search(Plan(SEARCHED[rule], rule, watched=FIGURE_3), jobs)


def lesson(rule: str) -> Path:
    """The script that shows it."""
    return FOLDER / f"{rule}.txt"
