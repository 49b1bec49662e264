"""Damage one file of one node per trial, and check that no job is lost or changed.

Each seed selects a fault (a bit flip, a zeroed page, a truncation, a lost file or a rollback), the file that it hits,
the node's role, the moment, and the state of the other two nodes. The trials run in one process, on real files with
simulated time, or with --real on clusters of node processes. The exit status is 1 if an acknowledged job was lost or
changed, if a node crashed, if it stopped without damage that is documented to stop it, or if the cluster did not
recover. Two results that the guarantee excludes count as exceptions instead: writes that are lost because a
rolled-back directory met a lagging node, and a job that runs again because a running node's -shm file was replaced.

With --operator, each seed instead selects one combination of what operators do: lose any subset of a node's files, run
maintenance on a database or write to it, on one node or on all. The trial follows the messages to restore service.
"""

import argparse
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from typing import Final

from glassraft.cli.format.jobs import format_table
from glassraft.evaluation.disk_faults.cases import Case, Damage, File, draw_case
from glassraft.evaluation.disk_faults.cluster import Cluster
from glassraft.evaluation.disk_faults.in_process import open_simulated_cluster
from glassraft.evaluation.disk_faults.operator_cases import list_operator_cases, select_operator_case
from glassraft.evaluation.disk_faults.operator_sweep import format_operator_outcomes, run_operator_trial
from glassraft.evaluation.disk_faults.operator_trial import OperatorOutcome
from glassraft.evaluation.disk_faults.real_cluster import open_real_cluster
from glassraft.evaluation.disk_faults.trial import Outcome, Trial, TrialResult
from glassraft.evaluation.harness.cli_options import add_seed_option
from glassraft.util.argparse_types import int_at_least
from glassraft.util.progress_bar import Progress

DEFAULT_FAULT_COUNT: Final = 1_000
OUTCOMES_TO_DESCRIBE: Final = (Outcome.STOPPED, Outcome.OUTSIDE_GUARANTEE, Outcome.FAILED)

ClusterFactory = Callable[[Case], AbstractContextManager[Cluster]]


def run_trial(seed: int, open_cluster: ClusterFactory = open_simulated_cluster) -> TrialResult:
    case = draw_case(seed)
    with open_cluster(case) as cluster:
        return Trial(case, cluster).run()


def format_outcome_table(results: Sequence[TrialResult]) -> str:
    """Return the number of trials with each outcome, by file and kind of damage."""
    groups = [
        (file, damage, [result for result in results if (result.case.file, result.case.damage) == (file, damage)])
        for file in File
        for damage in Damage
    ]
    rows = []
    for file, damage, group in [*groups, ("all", "", results)]:
        if counts := Counter(result.outcome for result in group):
            rows.append([file, damage, f"{len(group):,}", *(f"{counts[outcome]:,}" for outcome in Outcome)])
    return format_table(["file", "damage", "faults", *Outcome], rows)


def format_summary(results: Sequence[TrialResult], replay_option: str) -> str:
    counts = Counter(result.outcome for result in results)
    repairs = Counter(result.detail for result in results if result.outcome in (Outcome.REPAIRED, Outcome.WAITED))
    lines = [
        format_outcome_table(results),
        "",
        f"{Outcome.WAITED}: the repair waited for a node that was down, and ended once that node was back",
        f"{Outcome.STOPPED}: the damaged node stopped, as the manual describes for this damage",
        f"{Outcome.OUTSIDE_GUARANTEE}: a rolled-back directory met a lagging node, or a job ran again after a running"
        " node's -shm file was replaced; the guarantee excludes both",
        f"repairs: {'; '.join(f'{count:,} {kind}' for kind, count in repairs.most_common()) or 'none'}",
        f"{sum(not result.damage for result in results):,} of the harmless faults changed no byte on disk",
    ]
    if counts[Outcome.FAILED]:
        lines.append(f"{counts[Outcome.FAILED]:,} FAILED; replay one with {replay_option} 1 --seed SEED")
    else:
        lines.append("within the guarantee, no job was lost or changed and no healthy node stopped")
    return "\n".join(lines)


def add_options(parser: argparse.ArgumentParser) -> None:
    size = parser.add_mutually_exclusive_group()
    in_process = f"number of faults to inject in this process (default {DEFAULT_FAULT_COUNT:,}, or all with --operator)"
    size.add_argument("--faults", type=int_at_least(1), metavar="N", help=in_process)
    size.add_argument("--real", type=int_at_least(1), metavar="N", help="inject N faults into real clusters instead")
    parser.add_argument("--operator", action="store_true", help="lose sets of files and run maintenance instead")
    add_seed_option(parser, "the first fault, increased by 1 for each further fault")
    parser.add_argument(
        "--verbose", action="store_true", help="describe every trial, not only stops, exceptions and failures"
    )


def run_from_cli(options: argparse.Namespace) -> int:
    if options.operator:
        return _run_operator_sweep(options)
    count = options.real or options.faults or DEFAULT_FAULT_COUNT
    results = []
    with Progress("faults", count) as progress:
        for seed in range(options.seed, options.seed + count):
            results.append(run_trial(seed, open_real_cluster if options.real else open_simulated_cluster))
            progress.advance(1, f"{sum(result.outcome is Outcome.FAILED for result in results)} failed")
    for result in results:
        if options.verbose or count == 1 or result.outcome in OUTCOMES_TO_DESCRIBE:
            print(result)
    print(format_summary(results, "--real" if options.real else "--faults"))
    return int(any(result.outcome is Outcome.FAILED for result in results))


def _run_operator_sweep(options: argparse.Namespace) -> int:
    count = options.real or options.faults or len(list_operator_cases())
    results, failed = [], 0
    with Progress("trials", count) as progress:
        for seed in range(options.seed, options.seed + count):
            results.append(run_operator_trial(select_operator_case(seed), is_real=bool(options.real)))
            failed += results[-1].outcome is OperatorOutcome.FAILED
            progress.advance(1, f"{failed} failed")
    for result in results:
        if options.verbose or count == 1 or result.outcome is OperatorOutcome.FAILED:
            print(result)
    print(format_operator_outcomes(results))
    if failed:
        print(f"{failed:,} FAILED; replay one with --operator {'--real' if options.real else '--faults'} 1 --seed SEED")
    else:
        print("no job was lost silently, no node led without a majority, and every intact copy restored service")
    return int(bool(failed))
