"""Report sections that vary one parameter of the load at a time, or compare Glassraft with other systems."""

import io
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Final

from glassraft.evaluation.benchmarks import load_and_payload
from glassraft.evaluation.benchmarks.machine_baseline import HostBaseline
from glassraft.evaluation.competitors import cli, measurements
from glassraft.evaluation.harness import plots
from glassraft.evaluation.harness.load_test_results import LoadRunResult, VariedParameterName, write_csv_rows
from glassraft.evaluation.harness.plots import PLOT_TITLES
from glassraft.evaluation.harness.report_document import ReportSection
from glassraft.evaluation.report.section_group_base import BenchmarkSectionGroup, ReportSettings
from glassraft.util.progress_bar import ProgressCallback

SECTION_INTRO_BY_VARIED_PARAMETER: Final[Mapping[VariedParameterName, str]] = {
    "messages": "Each run submits the given number of jobs, one per command. In this and the following comparisons, "
    "commit latency is the time from appending an entry to committing it on the leader, and call latency is the "
    "time from the arrival of a request to its response. Both come from the nodes' event logs. A client's latency "
    "also includes its retries. All are in milliseconds. "
    "In the last run, the leader is killed with SIGKILL after a third of the jobs: the messages in "
    "flight to and from it are lost, and the clients wait for a new leader.",
    "payload": "Each run submits the same number of jobs, with larger arguments. Every byte is escaped, sent, parsed, "
    "synced and stored on every node.",
    "nodes": "A commit waits for a majority. With more nodes, the leader sends more messages, and more processes share "
    "this host.",
    "clients": "Concurrent requests share one round of messages and one sync per disk (group commit), so throughput "
    "grows until the CPUs are saturated.",
    "loss": "The given percentage of the messages between nodes is dropped in each direction. Lost entries are resent "
    "with the next heartbeat, so a commit is delayed only if the entry did not reach a majority.",
    "delay": "Every message between nodes is delayed by the given time. A commit takes one round trip, which is twice "
    "the delay. Until the leader has noticed the slow links, which takes up to two seconds, a commit can take a "
    "second round trip. Afterwards the leader pipelines its batches.",
}

LATENCY_HEADINGS: Final = ("commit p50", "p95", "p99", "call p50", "p95", "p99")
"""The headings of the latency columns, whose values are in milliseconds."""

TABLE_HEADINGS: Final = (
    "run",
    "submissions/s",
    *LATENCY_HEADINGS,
    "messages sent",
    "lost",
    "elections",
    "client p50",
    "max",
)

RUN_DURATION_ESTIMATE_S: Final = 5.0


def build_varied_load_sections(settings: ReportSettings) -> BenchmarkSectionGroup:
    """Return the report sections that vary the load, payload size, cluster size, message loss and message delay."""
    specs = load_and_payload.plan_load_and_payload_runs(
        settings.is_quick
    ) + load_and_payload.plan_scaling_loss_and_delay_runs(settings.is_quick)

    def run(advance: ProgressCallback) -> Iterator[ReportSection]:
        for scenario in dict.fromkeys(spec.scenario for spec in specs):
            results = []
            for spec in specs:
                if spec.scenario == scenario:
                    note = partial(_update_progress_bar_text, advance)
                    results.append(load_and_payload.run_benchmark(spec, settings.nodes, settings.seed, note))
                    advance()
            picture = settings.try_draw_plot(scenario, partial(plots.plot_parameter_sweep, results, scenario))
            yield build_parameter_sweep_section(results, scenario)._replace(plot_path=picture)
            yield build_relative_latency_section(results, settings.baseline)

    return BenchmarkSectionGroup(
        "comparisons", len(specs), (3.0 if settings.is_quick else RUN_DURATION_ESTIMATE_S) * len(specs), run
    )


def _update_progress_bar_text(advance: ProgressCallback, steps: int = 1, note: str = "") -> None:
    """Show a benchmark run's status text on the progress bar without advancing it, since the run counts as one step."""
    advance(0, note)


def build_parameter_sweep_section(results: Sequence[LoadRunResult], scenario: VariedParameterName) -> ReportSection:
    """Return the report section for the runs that vary one parameter, such as the payload size."""
    matching = [result for result in results if result.spec.scenario == scenario]
    file = io.StringIO(newline="")
    write_csv_rows(matching, file)
    return ReportSection(
        PLOT_TITLES[scenario],
        SECTION_INTRO_BY_VARIED_PARAMETER[scenario],
        (TABLE_HEADINGS, *map(_format_row, matching)),
        raw_data=file.getvalue(),
    )


def build_relative_latency_section(results: Sequence[LoadRunResult], baseline: HostBaseline) -> ReportSection:
    """Return a report section that gives latencies as multiples of the host's fsync, SQLite commit and RPC times."""
    rows = [
        (str(result.spec), *map(baseline.format_relative_latency, _latency_percentiles(result))) for result in results
    ]
    return ReportSection(
        "",
        "The same latencies as multiples of the baselines: an fsync / an SQLite commit / an empty RPC.",
        (("run", *LATENCY_HEADINGS), *rows),
    )


def _latency_percentiles(result: LoadRunResult) -> Sequence[float]:
    return (*result.metrics.commit_latency_ms.p50_p95_p99, *result.metrics.request_latency_ms.p50_p95_p99)


def _format_row(result: LoadRunResult) -> tuple[str, ...]:
    metrics = result.metrics
    messages = metrics.messages_under_load
    counts = (f"{messages.sent:,}", f"{messages.lost:,}", str(metrics.elections))
    times = [f"{value:.2f}" for value in _latency_percentiles(result)]
    client_times = (f"{result.median_latency_ms:.2f}", f"{result.max_latency_ms:.2f}")
    return (str(result.spec), f"{metrics.jobs_per_s:,.0f}", *times, *counts, *client_times)


def build_competitor_sections(settings: ReportSettings) -> Sequence[BenchmarkSectionGroup]:
    """Return the report sections that compare Glassraft with other systems, or an empty list without `--peers`."""
    if not settings.with_competitors:
        return []
    competitors = cli.find_installed_competitors()
    rounds, size = (
        (1, measurements.QUICK_WORKLOAD) if settings.is_quick else (cli.DEFAULT_ROUND_COUNT, measurements.FULL_WORKLOAD)
    )

    def run(advance: ProgressCallback) -> Iterator[ReportSection]:
        results = cli.measure_competitors(competitors, rounds, size, advance)
        table, *more = cli.build_report_sections(results, settings.baseline)
        yield table._replace(plot_path=settings.try_draw_plot("peers", partial(cli.plot_comparison, results)))
        yield from more

    steps = rounds * len(competitors)
    return [
        BenchmarkSectionGroup(
            "peers", steps, (10.0 if settings.is_quick else cli.ROUND_DURATION_ESTIMATE_S) * steps, run
        )
    ]
