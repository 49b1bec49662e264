"""Report sections that vary one parameter of the load at a time, or compare Glassraft with other systems."""

import io
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Final

from glassraft.evaluation.benchmarks import load_and_payload
from glassraft.evaluation.benchmarks.machine_baseline import HostBaseline
from glassraft.evaluation.competitors import cli, workload
from glassraft.evaluation.harness import plots
from glassraft.evaluation.harness.plots import TITLES
from glassraft.evaluation.harness.report_document import Section
from glassraft.evaluation.harness.results import RunResult, Scenario, write_csv_rows
from glassraft.evaluation.report.parts import ReportPart, ReportSettings
from glassraft.util.progress_bar import ProgressCallback

SCENARIO_DESCRIPTIONS: Final[Mapping[Scenario, str]] = {
    "messages": "So many jobs are submitted, one a command. Here and in the next comparisons a commit takes from its "
    "entry's append on the leader to its commit there, and a call from its arrival to its answer, as the nodes' event "
    "files have it; times are in milliseconds. In the last run the leader is killed with -9 after a third "
    "of them: what was under way to it, and what it had sent, is lost, and its clients wait for another.",
    "payload": "The same number of jobs, with larger arguments: each byte is escaped, sent, parsed, synced and stored "
    "on every node.",
    "nodes": "A commit waits for a majority: with more nodes the leader sends more, and all share this machine.",
    "clients": "Clients that come at the same time share a round of messages and a sync of each disk, up to what the "
    "processors can do.",
    "loss": "Of the messages between nodes so many are lost on purpose, each way. What is lost is sent again with the "
    "next heartbeat, so a commit waits for it only where a majority misses it.",
    "delay": "Each message between nodes is so late on purpose: a commit takes a round trip, twice the delay, and "
    "another one where a message with entries was under way as the job came, since a follower gets one at a time.",
}

LATENCY_COLUMNS: Final = ("commit p50", "p95", "p99", "call p50", "p95", "p99")
"""The headings of the latency columns, whose values are in milliseconds."""

COLUMNS: Final = ("run", "jobs/s", *LATENCY_COLUMNS, "messages sent", "lost", "elections")

EXPECTED_RUN_S: Final = 5.0


def build_scenarios_part(settings: ReportSettings) -> ReportPart:
    """Return the report sections that vary the load, payload size, cluster size, message loss and message delay."""
    specs = load_and_payload.plan_basic_runs(settings.is_quick) + load_and_payload.plan_extra_runs(settings.is_quick)

    def run(advance: ProgressCallback) -> Iterator[Section]:
        for scenario in dict.fromkeys(spec.scenario for spec in specs):
            results = []
            for spec in specs:
                if spec.scenario == scenario:
                    note = partial(_forward_note, advance)
                    results.append(load_and_payload.run_benchmark(spec, settings.nodes, settings.seed, note))
                    advance()
            picture = settings.try_plot(scenario, partial(plots.plot_scenario, results, scenario))
            yield build_scenario_section(results, scenario)._replace(plot_path=picture)
            yield build_multiples_section(results, settings.baseline)

    return ReportPart("comparisons", len(specs), (3.0 if settings.is_quick else EXPECTED_RUN_S) * len(specs), run)


def _forward_note(advance: ProgressCallback, steps: int = 1, note: str = "") -> None:
    """Show a benchmark run's status text on the progress bar without advancing it, since the run counts as one step."""
    advance(0, note)


def build_scenario_section(results: Sequence[RunResult], scenario: Scenario) -> Section:
    """Return the report section for the runs that vary one parameter, such as the payload size."""
    matching = [result for result in results if result.spec.scenario == scenario]
    file = io.StringIO(newline="")
    write_csv_rows(matching, file)
    return Section(
        TITLES[scenario],
        SCENARIO_DESCRIPTIONS[scenario],
        (COLUMNS, *map(_format_row, matching)),
        raw_data=file.getvalue(),
    )


def build_multiples_section(results: Sequence[RunResult], baseline: HostBaseline) -> Section:
    """Return a report section that gives latencies as multiples of the host's fsync, SQLite commit and RPC times."""
    rows = [(str(result.spec), *map(baseline.format_multiples, _latency_percentiles(result))) for result in results]
    return Section(
        "",
        "These latencies as multiples of an fsync / a commit of SQLite / an empty call.",
        (("run", *LATENCY_COLUMNS), *rows),
    )


def _latency_percentiles(result: RunResult) -> Sequence[float]:
    return (*result.metrics.commit_ms.levels, *result.metrics.call_ms.levels)


def _format_row(result: RunResult) -> tuple[str, ...]:
    metrics, total = result.metrics, result.total_messages()
    counts = (f"{total.sent:,}", f"{total.lost:,}", str(metrics.elections))
    times = [f"{value:.2f}" for value in _latency_percentiles(result)]
    return (str(result.spec), f"{metrics.jobs_per_s:,.0f}", *times, *counts)


def build_competitor_parts(settings: ReportSettings) -> Sequence[ReportPart]:
    """Return the report sections that compare Glassraft with other systems, or an empty list without `--peers`."""
    if not settings.with_competitors:
        return []
    competitors = cli.find_installed_competitors()
    rounds, size = (1, workload.QUICK_ROUND) if settings.is_quick else (cli.ROUNDS, workload.FULL_ROUND)

    def run(advance: ProgressCallback) -> Iterator[Section]:
        results = cli.measure(competitors, rounds, size, advance)
        table, *more = cli.build_sections(results, settings.baseline)
        yield table._replace(plot_path=settings.try_plot("peers", partial(cli.plot_comparison, results)))
        yield from more

    steps = rounds * len(competitors)
    return [ReportPart("peers", steps, (10.0 if settings.is_quick else cli.EXPECTED_ROUND_S) * steps, run)]
