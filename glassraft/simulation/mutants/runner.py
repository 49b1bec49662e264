"""Measurement of how many seeds the simulator needs to catch each mutant.

A mutant counts as caught only if an external check reports a violation. A node that stops with an exception
proves nothing about the checks.
"""

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import as_completed
from dataclasses import dataclass, replace
from random import Random
from statistics import median
from typing import Final

from glassraft.simulation import settings as all_settings
from glassraft.simulation.faults import plan as schedules
from glassraft.simulation.faults.plan import Schedule
from glassraft.simulation.mutants.base import BrokenRule
from glassraft.simulation.mutants.raft import ZOO
from glassraft.simulation.run import Failure, simulate
from glassraft.simulation.seed_runner import processes
from glassraft.simulation.settings import Settings

WITHIN: Final = 2_000
"""Maximum number of seeds that a trial runs before the mutant counts as having survived."""

TRIES: Final = 5
"""Number of trials per mutant. Each uses different seeds, because one lucky seed proves little."""

APART: Final = 100_000
"""Difference between the first seeds of consecutive trials."""


@dataclass(frozen=True, slots=True)
class Catch:
    """The seed that exposed a mutant, the number of seeds run to find it, and the reported failure."""

    seed: int
    seeds: int
    failure: Failure


def settings_for(rule: BrokenRule, seed: int) -> Settings:
    """Return the settings that the seed draws, adjusted to the conditions that the mutant needs."""
    drawn = all_settings.draw(Random(f"{seed} settings"), rule.where.nodes)
    raft = replace(drawn.raft, **rule.where.raft)
    where = rule.where
    loss = drawn.client_loss if where.client_loss is None else where.client_loss
    return replace(
        drawn, raft=raft, periodic=where.periodic, mixed=where.mixed, client_loss=loss, bounds=where.bounds
    )


def schedule_for(rule: BrokenRule, seed: int) -> Schedule:
    """Return the fault schedule that the seed draws, biased towards faults that expose the mutant."""
    random = Random(f"{seed} schedule")
    schedule = schedules.draw(random, favourites=rule.where.faults, only=rule.where.only)
    return schedules.with_blackout(schedule, random) if rule.where.blackout else schedule


def play(rule: BrokenRule, seed: int) -> Failure | None:
    """Run one seed with the mutant and return the failure that an external check reports, or None.

    A failure does not count if the seed also fails without the mutant. For example, without pre-vote a removed
    server can disrupt the cluster indefinitely (diss. §4.2.3).
    """
    settings, schedule = settings_for(rule, seed), schedule_for(rule, seed)
    failure = simulate(seed, settings, schedule=schedule, parts=rule.parts).failure
    if failure is None or not failure.from_outside:
        return None
    return failure if simulate(seed, settings, schedule=schedule).failure is None else None


def hunt(name: str, first: int, within: int) -> Catch | None:
    """Run consecutive seeds until the mutant is caught. Return None if it survives `max_seeds` seeds."""
    rule = ZOO[name]
    for seed in range(first, first + within):
        failure = play(rule, seed)
        if failure is not None:
            return Catch(seed, seed - first + 1, failure)
    return None


@dataclass(frozen=True)
class Row:
    """The results of all trials of one mutant."""

    rule: BrokenRule
    catches: Sequence[Catch | None]
    within: int

    @property
    def seeds(self) -> float:
        """Median number of seeds needed to catch the mutant. A failed trial counts as `max_seeds + 1`."""
        return median(catch.seeds if catch else self.within + 1 for catch in self.catches)

    @property
    def is_caught(self) -> bool:
        """Whether the median trial caught the mutant within the seed limit."""
        return self.seeds <= self.within

    @property
    def seen_by(self) -> str:
        """Comma-separated names of the properties that caught the mutant, most frequent first."""
        seen = [catch.failure.property for catch in self.catches if catch]
        return ", ".join(sorted(set(seen), key=seen.count, reverse=True)) or "nothing"


def hunt_all(
    names: Sequence[str], tries: int, within: int, jobs: int, advance: Callable[[int], None]
) -> list[Row]:
    """Run `trials` trials for each of the named mutants, in `jobs` processes."""
    found: dict[str, list[Catch | None]] = {name: [] for name in names}
    for name, catch in _hunts([(name, number) for name in names for number in range(tries)], within, jobs):
        found[name].append(catch)
        advance(1)
    return [Row(ZOO[name], found[name], within) for name in names]


def _hunts(todo: Sequence[tuple[str, int]], within: int, jobs: int) -> Iterator[tuple[str, Catch | None]]:
    with processes(jobs) as pool:
        if pool.executor is None:
            yield from ((name, hunt(name, number * APART, within)) for name, number in todo)
            return
        names = {pool.executor.submit(hunt, name, number * APART, within): name for name, number in todo}
        for future in as_completed(names):
            yield names[future], future.result()


def table(rows: Sequence[Row]) -> str:
    """Format a table with each mutant's section, median seed count and violated properties."""
    lines = [f"{'rule':38} {'section':15} {'seeds':>7}  seen by"]
    for row in rows:
        seeds = f"{row.seeds:g}" if row.is_caught else f">{row.within}"
        lines.append(f"{row.rule.name:38} {row.rule.section:15} {seeds:>7}  {row.seen_by}")
    return "\n".join(lines)
