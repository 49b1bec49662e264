"""What the command line offers: all states of a small cluster, and the shortest run in which a rule matters.

    python -m glassraft.simulation --exhaustive --nodes 3 --terms 3 --entries 1 --crashes 1
    python -m glassraft.simulation --shortest votes-twice

Next: shortest.py, where each broken rule is looked for.
"""

import argparse
from typing import Final

from glassraft.simulation.exhaustive.cluster import Bounds
from glassraft.simulation.exhaustive.counterexample import script
from glassraft.simulation.exhaustive.report import result_text
from glassraft.simulation.exhaustive.search import MOST_STATES, search
from glassraft.simulation.exhaustive.search_bounds import SEARCHED, lesson, shortest
from glassraft.simulation.exhaustive.shard import Plan
from glassraft.simulation.mutants.raft import ZOO
from glassraft.simulation.scenario.differential import Heading, shortened, written
from glassraft.util.argparse_types import at_least

MOST_NODES: Final = 6


def add_options(parser: argparse.ArgumentParser) -> None:
    """The options of both."""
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
    """Visit all states, and say what came of it; 1 if a property broke, 3 if it was too much."""
    bounds = Bounds(options.nodes, options.terms, options.entries, options.crashes, options.late)
    result = search(
        Plan(bounds, options.broken or "", options.by_messages), options.jobs, options.most_states
    )
    print(result_text(result))
    if result.broken:
        return 1
    return 0 if result.is_complete else 3


def tell_shortest(rule: str, jobs: int) -> int:
    """Find the shortest run in which the rule matters, and print it as a scenario."""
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
