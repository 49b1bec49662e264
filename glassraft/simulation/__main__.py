"""The simulator's command line.

    python -m glassraft.simulation --seeds 10000 --jobs 2   search for a seed that violates a property
    python -m glassraft.simulation --seed 42                print the transcript of one seed
    python -m glassraft.simulation --seed 42 --shrink       minimise a failing seed and print its transcript
    python -m glassraft.simulation --seed 42 --record DIR   write event files, as real nodes do
    python -m glassraft.simulation --broken all --jobs 2    count the seeds needed to detect each mutant
    python -m glassraft.simulation --play FILE              run a hand-written scenario
    python -m glassraft.simulation --exhaustive --terms 3   check every state of a small cluster
    python -m glassraft.simulation --shortest votes-twice   find the shortest run that exposes a mutant

The exit status is 0 if every property held and 1 otherwise. `--play` exits with 0 for any valid scenario.
"""

import argparse
import sys
from contextlib import AbstractContextManager
from pathlib import Path

from glassraft.errors import BadArgument
from glassraft.simulation.coverage import table
from glassraft.simulation.exhaustive import cli as exhaustive
from glassraft.simulation.mutants import runner
from glassraft.simulation.mutants.raft import ZOO
from glassraft.simulation.run import plan_of
from glassraft.simulation.scenario import Scenario, ScenarioError, played
from glassraft.simulation.seed_runner import Findings, Pool, dask_cluster, explore, processes
from glassraft.simulation.shrink import Case, schedule_text, shrink, transcript
from glassraft.util import console, text_input
from glassraft.util.argparse_types import at_least
from glassraft.util.console import command_line
from glassraft.util.dask_cluster import NoDask
from glassraft.util.progress_bar import Progress

SEEDS = 1_000


def parse_arguments(arguments: list[str] | None = None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.simulation",
        description="The whole cluster in one thread on one seed, with every property checked after every step.",
    )
    parser.add_argument(
        "--seeds", type=at_least(1), default=SEEDS, metavar="N", help=f"how many (default {SEEDS:,})"
    )
    parser.add_argument("--first", type=int, default=0, metavar="N", help="the first of them (default 0)")
    parser.add_argument("--jobs", type=at_least(1), default=1, metavar="N", help="processes (default 1)")
    parser.add_argument(
        "--executor", metavar="dask://HOST:PORT", help="play the seeds on this Dask cluster instead"
    )
    parser.add_argument(
        "--failures",
        type=at_least(1),
        default=1,
        metavar="N",
        help="stop after so many seeds have failed (default 1)",
    )
    parser.add_argument("--seed", type=int, metavar="N", help="play this seed alone, and tell what happens")
    parser.add_argument(
        "--record", type=Path, metavar="DIR", help="with --seed or --play: write the nodes' event files there"
    )
    parser.add_argument("--play", type=Path, metavar="FILE", help="play this scenario alone")
    parser.add_argument(
        "--shrink",
        action="store_true",
        help="with --seed (and --broken NAME): cut it down to what still fails",
    )
    parser.add_argument(
        "--broken",
        choices=["all", *ZOO],
        metavar="NAME",
        help="a rule of the zoo, or all: how soon each is caught",
    )
    parser.add_argument(
        "--tries", type=at_least(1), default=runner.TRIES, metavar="N", help="of which the median counts"
    )
    parser.add_argument(
        "--within",
        type=at_least(0),
        default=runner.WITHIN,
        metavar="N",
        help="seeds that a broken rule may survive",
    )
    exhaustive.add_options(parser)
    options = parser.parse_args(arguments)
    if options.shrink and options.seed is None:
        parser.error("--shrink cuts one seed down: name it with --seed")
    if options.record is not None and (options.shrink or (options.seed is None and options.play is None)):
        parser.error("--record writes down what --seed or --play does, and not --shrink")
    if options.seed is not None and options.broken == "all":
        parser.error("--seed is played with one broken rule: name it with --broken")
    return options


def tell_one(case: Case, record: Path | None) -> int:
    """Run one seed and print its transcript, or write event files to `record_dir`. Return the exit status."""
    seed = case.seed
    console.print_line(f"seed {seed}: {case.settings}")
    if record is not None and not _is_empty(record):
        return 2
    listener = None if record is not None else lambda at, text: print(f"{at:9.4f}  {text}")
    result = case.simulated(listener, record)
    if record is not None:
        print(f"event files are in {record}: {command_line('python', 'visualizer.py', '--logs', record)}")
    print(f"{result.simulated_s:.1f} s simulated in {result.steps:,} steps; {len(result.history)} operations")
    if result.failure:
        print(f"seed {seed} fails {result.failure}")
        return 1
    print("every property held")
    return 0


def _is_empty(folder: Path) -> bool:
    """Create the directory for event files. If it is unusable or has some already, print why and return False."""
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        print(f"{folder} is no folder to write in: {error.strerror}", file=sys.stderr)
        return False
    if any(folder.glob("node-*.jsonl")):
        print(f"{folder} holds event files already: give an empty folder", file=sys.stderr)
        return False
    return True


def tell_scenario(file: Path, record: Path | None) -> int:
    """Run a scenario file and print its transcript. Return exit status 0, or 2 if it cannot be run."""
    if record is not None and not _is_empty(record):
        return 2
    try:
        blocks = played(text_input.text(file), Scenario(record))
    except BadArgument as error:
        print(error, file=sys.stderr)
        return 2
    except ScenarioError as error:
        print(f"{file}: {error}", file=sys.stderr)
        return 2
    print("\n".join(block.written() for block in blocks), end="")
    return 0


def tell_many(found: Findings, wanted: int) -> int:
    """Print the coverage and failures of many seeds. Return exit status 0, 1 on failure or 130 if interrupted."""
    if not found.seeds:
        return console.INTERRUPTED
    print(table(found.coverage, found.seeds))
    rate = found.seeds / found.took_s
    per_seed = (
        f"{found.simulated_s / found.seeds:.1f} s simulated and {found.steps / found.seeds:,.0f} steps a seed"
    )
    print(f"\n{found.seeds:,} seeds in {found.took_s:.0f} s, {rate:.1f} a second; {per_seed}")
    for seed, failure in sorted(found.failures.items()):
        print(f"seed {seed} fails {failure}")
        print(f"  python -m glassraft.simulation --seed {seed}")
    if found.failures:
        shrunk = shrink(case_of(min(found.failures)))
        print(
            f"\nthe shortest that still fails (--shrink tells it):\n{schedule_text(shrunk)}" if shrunk else ""
        )
        return 1
    if found.seeds < wanted:
        left = wanted - found.seeds
        print(f"interrupted: every property held in these, and {left:,} seeds were not played")
        return console.INTERRUPTED
    print("every property held")
    return 0


def tell_shrunk(case: Case) -> int:
    """Shrink a failing case and print its transcript. Return exit status 1, or 0 if the case does not fail."""
    shrunk = shrink(case)
    if shrunk is None:
        print(f"seed {case.seed}: every property held")
        return 0
    print(transcript(shrunk))
    return 1


def case_of(seed: int, broken: str | None = None) -> Case:
    """Return the settings and fault schedule of a seed, adapted to the mutant named `mutant_name` if given."""
    if broken is not None:
        rule = ZOO[broken]
        return Case(seed, runner.settings_for(rule, seed), runner.schedule_for(rule, seed), rule.parts)
    plan = plan_of(seed)
    return Case(seed, plan.settings, plan.schedule)


def tell_broken(name: str, tries: int, within: int, jobs: int) -> int:
    """Print how many seeds it takes to detect each mutant. Return exit status 1 if any survives, otherwise 0."""
    names = list(ZOO) if name == "all" else [name]
    with Progress("hunts", len(names) * tries) as progress:
        rows = runner.hunt_all(names, tries, within, jobs, progress.advance)
    print(runner.table(rows))
    return 0 if all(row.is_caught for row in rows) else 1


def pool_of(options: argparse.Namespace) -> AbstractContextManager[Pool]:
    """Return a pool of Dask workers if `--executor` was given, otherwise a pool of local processes."""
    return dask_cluster(options.executor) if options.executor else processes(options.jobs)


@console.program
def main(arguments: list[str] | None = None) -> int:
    options = parse_arguments(arguments)
    if options.play is not None:
        return tell_scenario(options.play, options.record)
    if options.exhaustive:
        return exhaustive.tell_exhaustive(options)
    if options.shortest is not None:
        return exhaustive.tell_shortest(options.shortest, options.jobs)
    if options.seed is not None and options.shrink:
        return tell_shrunk(case_of(options.seed, options.broken))
    if options.seed is not None:
        return tell_one(case_of(options.seed, options.broken), options.record)
    if options.broken is not None:
        return tell_broken(options.broken, options.tries, options.within, options.jobs)
    try:
        with pool_of(options) as pool, Progress("seeds", options.seeds) as progress:
            found = explore(options.first, options.seeds, pool, options.failures, progress.advance)
    except NoDask as error:
        print(error, file=sys.stderr)
        return 2
    return tell_many(found, options.seeds)


if __name__ == "__main__":
    sys.exit(main())
