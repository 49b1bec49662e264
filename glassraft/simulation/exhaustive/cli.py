"""The model checker's command line: check all states, or find the shortest counterexample for a broken rule.

    python -m glassraft.simulation --exhaustive --nodes 3 --terms 3 --entries 1 --crashes 1
    python -m glassraft.simulation --shortest votes-twice

A counterexample is printed as a scenario script that holds all messages and releases them one at a time, so a run
with the rule intact diverges at a specific line. The script is a draft for a lesson in lessons/rules.

Broken rules that involve clocks, membership, snapshots, reads, sessions or the queue are outside the model. Their
scripts were written manually and reduced until no line could be removed.
"""

import argparse
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from glassraft.simulation.exhaustive.cluster import Bounds
from glassraft.simulation.exhaustive.history import FIGURE_3
from glassraft.simulation.exhaustive.macro_steps import Move
from glassraft.simulation.exhaustive.report import result_text, told
from glassraft.simulation.exhaustive.search import MOST_STATES, Result, search
from glassraft.simulation.exhaustive.shard import Plan
from glassraft.simulation.mutants.raft import ZOO
from glassraft.simulation.scenario.differential import Heading, shortened, written
from glassraft.util.argparse_types import at_least
from glassraft.util.paths import PROGRAMS

MOST_NODES: Final = 6


def add_options(parser: argparse.ArgumentParser) -> None:
    """Add the arguments for `--exhaustive` and `--shortest` to the simulator's parser."""
    group = parser.add_argument_group("all states of a small cluster")
    group.add_argument("--exhaustive", action="store_true", help="visit every state within these bounds")
    group.add_argument("--shortest", choices=list(ZOO), metavar="RULE", help="its shortest run that matters")
    usual = Bounds()
    group.add_argument(
        "--nodes",
        type=int,
        choices=range(1, MOST_NODES + 1),
        default=usual.nodes,
        metavar="N",
        help=f"servers, {MOST_NODES} at most: those that are alike are tried in every order (default {usual.nodes})",
    )
    for name, least, most, of in (
        ("terms", 1, usual.terms, "terms in a run"),
        ("entries", 0, usual.entries, "commands of clients"),
        ("crashes", 0, usual.crashes, "processes that end and begin again"),
        ("late", 0, usual.late, "messages that come late, or twice"),
    ):
        group.add_argument(
            f"--{name}", type=at_least(least), default=most, metavar="N", help=f"{of} (default {most})"
        )
    group.add_argument(
        "--by-messages", action="store_true", help="one message a step, in any order, not a whole move"
    )
    group.add_argument(
        "--most-states",
        type=at_least(1),
        default=MOST_STATES,
        metavar="N",
        help=f"stop once so many are known (default {MOST_STATES:,})",
    )


def tell_exhaustive(options: argparse.Namespace) -> int:
    """Run `--exhaustive` and return the exit status: 1 for a violation, 3 if the search stopped early, else 0."""
    bounds = Bounds(options.nodes, options.terms, options.entries, options.crashes, options.late)
    result = search(
        Plan(bounds, options.broken or "", options.by_messages), options.jobs, options.most_states
    )
    print(result_text(result))
    if result.broken:
        return 1
    return 0 if result.is_complete else 3


def tell_shortest(rule: str, jobs: int) -> int:
    """Print the shortest known counterexample for a broken rule as a scenario script."""
    if rule in SEARCHED:
        result = shortest(rule, jobs)
        print(result_text(result))
        if result.run:
            print(f"\n{script(rule, result.plan.bounds, result.run)}")
        return 0
    text = written(lesson(rule).read_text(encoding="utf-8"))
    print(
        "No search can reach this rule. This is the shortest run that was found, without what it does not need:\n"
    )
    print(shortened(text, Heading.of(text).breaks))
    return 0


def script(rule: str, bounds: Bounds, run: Sequence[Move]) -> str:
    """Convert a counterexample to a scenario script, with a comment before each move."""
    batch = f" batch={bounds.batch}" if bounds.batch != Bounds().batch else ""
    lines = [f"cluster {bounds.nodes} broken={rule}{batch}", "quiet", "hold * -> *"]
    for move in run:
        lines += ["", f"# {told(move)}.", *_lines(move)]
    return "\n".join([*lines, "logs"])


def _lines(move: Move) -> Iterator[str]:
    node = f"n{move.node}"
    if move.does == "crash":
        yield from (f"crash {node}", f"restart {node}")
        return
    if move.does == "late" and move.message is not None:
        yield f"release n{move.message.sender} -> {node} {type(move.message).__name__}"
        if move.answers:
            yield f"release {node} -> n{move.message.sender}"
        return
    if move.ends:
        yield f"crash n{move.ends} before {'save' if move.ends != move.node else 'save 2'}"
    yield f"propose {node} x" if move.does == "propose" else f"{move.does.removeprefix('empty ')} {node}"
    yield from (f"release {node} -> n{peer}" for peer in move.reaches)
    yield from (f"release n{peer} -> {node}" for peer in move.answers)
    if move.ends:
        yield f"restart n{move.ends}"
    if move.message is None:
        yield "drop"
        return
    kept = move.message
    yield f"# All are lost but: {type(kept).__name__} from n{kept.sender} to n{kept.receiver}."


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
"""Search bounds within which each broken rule has a counterexample.

Most bounds allow more than the counterexample's few moves could use up, so it is the shortest of all for that
cluster size, given that crashes happen between moves.
"""


def shortest(rule: str, jobs: int = 1) -> Result:
    """Search for the shortest run in which a broken rule violates a property of Figure 3."""
    return search(Plan(SEARCHED[rule], rule, watched=FIGURE_3), jobs)


def lesson(rule: str) -> Path:
    """Return the path of the lesson script that demonstrates a broken rule."""
    return FOLDER / f"{rule}.txt"
