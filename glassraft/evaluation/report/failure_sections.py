"""Report sections on failures: elections, leader failover, follower catch-up and the durability of jobs."""

import statistics
import time
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from glassraft.evaluation.benchmarks import catch_up, failover, kill_loop, outage, real_elections, simulated_elections
from glassraft.evaluation.harness.report_document import ReportSection
from glassraft.evaluation.report.section_group_base import (
    BenchmarkSectionGroup,
    ReportSettings,
    format_raw_measurements,
)
from glassraft.util.progress_bar import ProgressCallback

QUICK_RUN_SIMULATIONS, QUICK_RUN_ELECTIONS, QUICK_RUN_FAILOVERS, QUICK_RUN_STEADY_LOAD_S, QUICK_RUN_JOB_COUNT = (
    10,
    2,
    1,
    0.2,
    1_000,
)
"""The reduced trial counts, load duration and job count of the failure benchmarks with `--quick`."""


def build_section_groups(settings: ReportSettings) -> Sequence[BenchmarkSectionGroup]:
    """Return the report sections on failures. A quick run omits the job durability test, to start fewer clusters."""
    each = [_build_election_sections(settings), _build_failover_sections(settings), _build_catch_up_sections(settings)]
    return each if settings.is_quick else [*each, _build_durability_sections(settings)]


SIMULATED_ELECTIONS_SECTION_INTRO: Final = (
    "The time without a leader in a simulated cluster of five nodes, after the leader crashes within a heartbeat "
    "interval. This reproduces Figure 16 of the Raft paper. Too little randomness in the timeouts causes repeated "
    "split votes, and very short timeouts expire before an election can finish. The last column quotes the paper, "
    "whose cluster had different disks and a different network."
)
REAL_ELECTIONS_SECTION_INTRO: Final = (
    "The same experiment with five real processes, whose leader is killed with SIGKILL. Early elections on detecting "
    "a process exit are disabled. These nodes differ from the paper's in three ways: they use PreVote, a leader "
    "without a majority steps down, and the minimum election timeout spans three heartbeats instead of two. "
    '"Simulated, extensions" includes these differences and "simulated, basic" does not, so comparing the two shows '
    "their effect. The remaining difference between real and simulated nodes is due to this host, whose CPUs and "
    "disk all nodes share. A busy host cannot meet shorter timeouts reliably."
)


def _build_election_sections(settings: ReportSettings) -> BenchmarkSectionGroup:
    trials = QUICK_RUN_ELECTIONS if settings.is_quick else real_elections.DEFAULT_TRIAL_COUNT
    simulated = QUICK_RUN_SIMULATIONS if settings.is_quick else simulated_elections.DEFAULT_TRIAL_COUNT
    ranges = (
        real_elections.ELECTION_TIMEOUT_RANGES[1:2] if settings.is_quick else real_elections.ELECTION_TIMEOUT_RANGES
    )
    experiment_steps = sum(len(each) for _, each in simulated_elections.ELECTION_TIMEOUT_EXPERIMENTS)

    def run(advance: ProgressCallback) -> Iterator[ReportSection]:
        experiments = simulated_elections.run_experiments(simulated, advance)
        (_, more_random), (_, longer) = experiments
        head, *rows = simulated_elections.result_table_rows(more_random)
        yield ReportSection(
            "Election time by election timeout",
            SIMULATED_ELECTIONS_SECTION_INTRO,
            (head, *rows, *list(simulated_elections.result_table_rows(longer))[1:]),
            settings.try_draw_plot("elections", partial(simulated_elections.plot_experiments, experiments)),
        )
        real = real_elections.measure_election_times(ranges, trials, advance)
        with_extensions = simulated_elections.simulate_election_times(ranges, simulated, advance, with_extensions=True)
        plain = {line: times for _, half in experiments for line, times in half.items()}
        yield ReportSection(
            "Election time with real processes",
            REAL_ELECTIONS_SECTION_INTRO,
            (*real_elections.result_table_rows(real, with_extensions, plain),),
            settings.try_draw_plot("real-elections", partial(real_elections.plot_elections, real, with_extensions)),
            format_raw_measurements({f"{line}, ms": [1000 * each for each in times] for line, times in real.items()}),
        )

    expected_s = 8.0 if settings.is_quick else 60.0 + 1.5 * trials * len(ranges)
    return BenchmarkSectionGroup("elections", experiment_steps + (trials + 1) * len(ranges), expected_s, run)


def _build_failover_sections(settings: ReportSettings) -> BenchmarkSectionGroup:
    trials = QUICK_RUN_FAILOVERS if settings.is_quick else failover.DEFAULT_TRIAL_COUNT
    steady_s = QUICK_RUN_STEADY_LOAD_S if settings.is_quick else failover.LOAD_BEFORE_AND_AFTER_FAULT_S
    faults = failover.SUPPORTED_FAULTS

    def run(advance: ProgressCallback) -> Iterator[ReportSection]:
        results = failover.measure_failovers(faults, trials, advance, steady_s)
        silences = {
            f"{fault}, unavailability, ms": [1000 * gap.longest_gap_s for gap in results[fault]] for fault in faults
        }
        columns = ("unavailability: median", "worst", "slowest request: median", "worst", "normal request")
        rows: list[Sequence[str]] = [("leader fault", "trials", *columns)]
        for fault, each in results.items():
            silence, longest, ordinary = ([1000 * gap[at] for gap in each] for at in range(3))
            levels = (statistics.median(silence), max(silence), statistics.median(longest), max(longest))
            normal = f"{statistics.median(ordinary):.1f} ms"
            rows.append((fault, str(len(each)), *(f"{level:,.0f} ms" for level in levels), normal))
        yield ReportSection(
            "Failover under load",
            f"Three nodes with the default settings, and {failover.CLIENT_THREADS} clients that submit jobs "
            "sequentially. Unavailability is the longest period in which no client receives a response. No "
            "submission failed. The trials in which the leader is left running are a control.",
            rows,
            settings.try_draw_plot("gaps", partial(failover.plot_failovers, results)),
            format_raw_measurements(silences),
        )

    return BenchmarkSectionGroup("failovers", trials * len(faults), 3.0 * trials * len(faults), run)


def _build_catch_up_sections(settings: ReportSettings) -> BenchmarkSectionGroup:
    jobs = QUICK_RUN_JOB_COUNT if settings.is_quick else catch_up.DEFAULT_JOB_COUNT

    def run(advance: ProgressCallback) -> Iterator[ReportSection]:
        results = {
            by: catch_up.measure_catch_up(by, jobs, advance, is_quick=settings.is_quick)
            for by in catch_up.LOG_LIMITS_BY_CATCH_UP_METHOD
        }
        yield ReportSection(
            "Follower catch-up",
            "A follower is killed and later restarted, while clients submit as many jobs as the cluster accepts. The "
            "follower catches up from a snapshot if the other nodes have compacted the entries that it lacks, and "
            "from the log otherwise. It has caught up when it has every entry that was committed at its restart and "
            f"is within {catch_up.MAX_CAUGHT_UP_LAG_ENTRIES} entries of the leader.",
            catch_up.result_table_rows(results),
        )

    return BenchmarkSectionGroup(
        "catching up", jobs * len(catch_up.LOG_LIMITS_BY_CATCH_UP_METHOD), 15.0 if settings.is_quick else 100.0, run
    )


def _build_durability_sections(settings: ReportSettings) -> BenchmarkSectionGroup:
    rounds, down_s = kill_loop.DEFAULT_KILL_COUNT, outage.OUTAGE_DURATION_S

    def run(advance: ProgressCallback) -> Iterator[ReportSection]:
        started_at = time.monotonic()
        run, audit = kill_loop.run_benchmark(rounds, kill_loop.DEFAULT_NODE_COUNT, settings.seed, advance)
        summary = kill_loop.format_summary(run, audit, time.monotonic() - started_at).splitlines()
        jobs = outage.run_benchmark(down_s, advance)
        survived = sum(map(outage.succeeded_on_first_attempt, jobs))
        summary.append(
            f"all nodes killed and down for {down_s:g} s while {len(jobs)} jobs were running: {survived} succeeded on "
            "their first attempt"
        )
        yield ReportSection(
            "Job durability under crashes",
            f"{kill_loop.DEFAULT_NODE_COUNT} nodes are killed one at a time while jobs are submitted.",
            [("",), *((line,) for line in summary)],
        )

    return BenchmarkSectionGroup("durability", rounds + round(down_s), 2.0 * rounds + 1.3 * down_s, run)
