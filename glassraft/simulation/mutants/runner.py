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
from glassraft.simulation.faults import fault_schedule
from glassraft.simulation.faults.fault_schedule import FaultSchedule
from glassraft.simulation.multi_seed_runner import open_process_pool
from glassraft.simulation.mutants.base import BrokenRule
from glassraft.simulation.mutants.raft import MUTANTS
from glassraft.simulation.settings import Settings
from glassraft.simulation.single_run import Failure, simulate

MAX_SEEDS_PER_TRIAL: Final = 2_000
"""Maximum number of seeds tried in one attempt to detect a mutant, after which it counts as having survived."""

TRIALS_PER_MUTANT: Final = 5
"""Number of attempts to detect each mutant. Each uses different seeds, because one lucky seed proves little."""

TRIAL_SEED_STRIDE: Final = 100_000
"""Distance between the first seeds of successive attempts to detect a mutant, so that they use different seeds."""


@dataclass(frozen=True, slots=True)
class MutantDetectionResult:
    """The seed that exposed a mutant, the number of seeds run to find it, and the reported failure."""

    seed: int
    seeds_run: int
    failure: Failure


def settings_for_mutant(rule: BrokenRule, seed: int) -> Settings:
    """Return the settings that the seed draws, adjusted to the conditions that the mutant needs."""
    drawn = all_settings.choose_random_settings(Random(f"{seed} settings"), rule.conditions.nodes)
    raft = replace(drawn.raft, **rule.conditions.raft)
    conditions = rule.conditions
    loss = drawn.client_loss_rate if conditions.client_loss is None else conditions.client_loss
    return replace(
        drawn,
        raft=raft,
        max_schedules=conditions.schedule_count,
        mixed_workload=conditions.mixed_workload,
        named_maps=conditions.named_maps,
        workflow_retries=conditions.workflow_retries,
        client_loss_rate=loss,
        bounds=conditions.constant_overrides,
    )


def fault_schedule_for_mutant(rule: BrokenRule, seed: int) -> FaultSchedule:
    """Return the fault schedule that the seed draws, biased towards faults that expose the mutant."""
    random = Random(f"{seed} schedule")
    schedule = fault_schedule.draw_fault_schedule(
        random, preferred=rule.conditions.faults, exclusive=rule.conditions.only_listed_faults
    )
    return fault_schedule.with_total_outage(schedule, random) if rule.conditions.blackout else schedule


def run_seed_with_mutant(rule: BrokenRule, seed: int) -> Failure | None:
    """Simulate one seed with the mutant, and return the violation that the simulator's checks report, or None.

    A failure does not count if the seed also fails without the mutant. For example, without pre-vote a removed
    server can disrupt the cluster indefinitely (diss. §4.2.3).
    """
    settings, schedule = settings_for_mutant(rule, seed), fault_schedule_for_mutant(rule, seed)
    failure = simulate(seed, settings, schedule=schedule, parts=rule.components).failure
    if failure is None or not failure.from_outside:
        return None
    return failure if simulate(seed, settings, schedule=schedule).failure is None else None


def run_seeds_until_caught(name: str, first_seed: int, max_seeds: int) -> MutantDetectionResult | None:
    """Run consecutive seeds until the mutant is caught. Return None if it survives `max_seeds` seeds."""
    rule = MUTANTS[name]
    for seed in range(first_seed, first_seed + max_seeds):
        failure = run_seed_with_mutant(rule, seed)
        if failure is not None:
            return MutantDetectionResult(seed, seed - first_seed + 1, failure)
    return None


@dataclass(frozen=True)
class MutantTrialResults:
    """The results of all attempts to detect one mutant, each with a different range of seeds."""

    rule: BrokenRule
    detections: Sequence[MutantDetectionResult | None]
    max_seeds: int

    @property
    def median_seeds_to_catch(self) -> float:
        """Median number of seeds needed to catch the mutant. A failed trial counts as `max_seeds + 1`."""
        return median(catch.seeds_run if catch else self.max_seeds + 1 for catch in self.detections)

    @property
    def is_caught(self) -> bool:
        """Whether the median number of seeds needed to detect the mutant is within the seed limit."""
        return self.median_seeds_to_catch <= self.max_seeds

    @property
    def violated_properties(self) -> str:
        """Comma-separated names of the properties that caught the mutant, most frequent first."""
        seen = [catch.failure.property for catch in self.detections if catch]
        return ", ".join(sorted(set(seen), key=seen.count, reverse=True)) or "nothing"


def measure_mutant_detection(
    names: Sequence[str], trials: int, max_seeds: int, jobs: int, report_progress: Callable[[int], None]
) -> list[MutantTrialResults]:
    """Measure, `trials` times each and in `jobs` processes, how many seeds it takes to detect the named mutants."""
    found: dict[str, list[MutantDetectionResult | None]] = {name: [] for name in names}
    for name, detection in _run_mutant_trials(
        [(name, number) for name in names for number in range(trials)], max_seeds, jobs
    ):
        found[name].append(detection)
        report_progress(1)
    return [MutantTrialResults(MUTANTS[name], found[name], max_seeds) for name in names]


def _run_mutant_trials(
    trials: Sequence[tuple[str, int]], max_seeds: int, jobs: int
) -> Iterator[tuple[str, MutantDetectionResult | None]]:
    with open_process_pool(jobs) as pool:
        if pool.executor is None:
            yield from (
                (name, run_seeds_until_caught(name, number * TRIAL_SEED_STRIDE, max_seeds)) for name, number in trials
            )
            return
        names = {
            pool.executor.submit(run_seeds_until_caught, name, number * TRIAL_SEED_STRIDE, max_seeds): name
            for name, number in trials
        }
        for future in as_completed(names):
            yield names[future], future.result()


def format_detection_table(results: Sequence[MutantTrialResults]) -> str:
    """Format a table with each mutant's section of the paper, median seeds to detection and violated properties."""
    lines = [f"{'rule':38} {'section':15} {'seeds':>7}  detected by"]
    for result in results:
        seeds = f"{result.median_seeds_to_catch:g}" if result.is_caught else f">{result.max_seeds}"
        lines.append(f"{result.rule.name:38} {result.rule.section:15} {seeds:>7}  {result.violated_properties}")
    return "\n".join(lines)
