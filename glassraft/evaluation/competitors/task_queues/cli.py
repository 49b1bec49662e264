"""Compare Glassraft's worker with those of other task queues.

Glassraft, Celery, Dramatiq, RQ, Procrastinate and Huey each run with their own submit call, their own worker command
and durable settings. The benchmark measures how fast the worker drains a backlog of very short jobs, how fast one
producer submits, and how soon a job starts on an idle queue. Glassraft also runs jobs with one attempt. Systems that
are not installed are skipped. Linux only.
"""

import argparse
import csv
import os
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from glassraft.evaluation.competitors.rounds import SystemResults, measure_in_rounds
from glassraft.evaluation.competitors.task_queues.measurements import (
    QUICK_WORKLOAD,
    RoundResult,
    Workload,
    measure_round,
)
from glassraft.evaluation.competitors.task_queues.systems import TASK_QUEUES, Celery, Glassraft, TaskQueue
from glassraft.evaluation.harness import cli_options
from glassraft.evaluation.harness.plots import BLUE, GREY, create_plot
from glassraft.evaluation.harness.report_document import ReportSection, to_markdown
from glassraft.util.plurals import format_count
from glassraft.util.progress_bar import Progress, ProgressCallback

DEFAULT_ROUND_COUNT: Final = 5
LIGHT_GREY: Final = "#B4BCC6"
TABLE_HEADINGS: Final[Sequence[str]] = (
    "System", "Drain, jobs/s", "Range", "Drain, times Celery",
    "Submit, jobs/s", "Submit, times Celery", "Start, ms", "Backlog",
)  # fmt: skip

type Results = Mapping[type[TaskQueue], SystemResults[RoundResult]]


def measure_task_queues(
    systems: Sequence[type[TaskQueue]], rounds: int, quick: bool, advance: ProgressCallback
) -> Results:
    """Measure each system `rounds` times, alternating between them. A system that fails is left out from then on."""

    def measure(system: TaskQueue) -> RoundResult:
        return measure_round(system, QUICK_WORKLOAD if quick else Workload(system.backlog))

    return measure_in_rounds(systems, rounds, measure, advance, skip_failed=True)


def select_measured(results: Results) -> Results:
    """Return the results of the systems that completed all their rounds."""
    return {system: each for system, each in results.items() if each.rounds and not each.failure}


def format_ratio(ratio: float) -> str:
    return f"{ratio:.2f}" if ratio < 1 else f"{ratio:.1f}"


def format_ratios_to_celery(measured: Results, system: type[TaskQueue], figure: str) -> str:
    """Format the range over the rounds of a system's rate divided by Celery's, or "-" if Celery was not measured.

    The comparison is with the configuration of Celery that has the higher median of this rate.
    """
    celeries = [each for other, each in measured.items() if issubclass(other, Celery)]
    if not celeries:
        return "-"
    celery = max(celeries, key=lambda each: each.median(figure))
    ratios = [
        ours / theirs for ours, theirs in zip(measured[system].values(figure), celery.values(figure), strict=True)
    ]
    low, high = format_ratio(min(ratios)), format_ratio(max(ratios))
    return low if low == high else f"{low} to {high}"


def build_report_sections(results: Results) -> Iterator[ReportSection]:
    """Yield the table of medians, and the table of versions and settings."""
    measured = select_measured(results)
    rows = [TABLE_HEADINGS]
    for system, each in measured.items():
        rows.append(
            (
                system.name,
                f"{each.median('drain_per_s'):,.0f}",
                f"{min(each.values('drain_per_s')):,.0f} to {max(each.values('drain_per_s')):,.0f}",
                format_ratios_to_celery(measured, system, "drain_per_s"),
                f"{each.median('submit_per_s'):,.0f}",
                format_ratios_to_celery(measured, system, "submit_per_s"),
                f"{each.median('start_ms'):,.1f}",
                f"{each.median('backlog'):,.0f}",
            )
        )
    method = (
        f"Medians of {_describe_rounds(measured)}. A ratio compares results of the same round, and is given as its "
        "range over the rounds. Each column's baseline, shown as 1.0, is the configuration of Celery with the higher "
        "median in that column."
    )
    yield ReportSection("Comparison with other task queues", method, rows)
    idle = "".join(
        f" While idle, the servers of {system.name} used {each.idle_cpu_share:.1%} of a core."
        for system, each in measured.items()
        if each.idle_cpu_share is not None
    )
    settings = [(system.name, each.version, system.settings) for system, each in measured.items()]
    yield ReportSection("", f"The settings of each system.{idle}", [("System", "Version", "Settings"), *settings])


def write_csv(results: Results, path: Path) -> None:
    """Write one row per system and round."""
    with path.open("w", newline="", encoding="utf-8") as file:
        writer = csv.writer(file, lineterminator="\n")
        writer.writerow(("system", "version", "storage", "round", *RoundResult._fields, "settings"))
        for system, each in select_measured(results).items():
            for number, figures in enumerate(each.rounds, 1):
                rounded = (round(figure, 2) for figure in figures)
                writer.writerow((system.name, each.version, system.storage, number, *rounded, system.settings))


def plot_drain_rates(results: Results, path: Path) -> None:
    """Plot each system's median drain rate and its range, replicated systems first. May raise `NoMatplotlib`."""
    measured = select_measured(results)
    systems = sorted(measured, key=lambda system: (not system.is_replicated, -measured[system].median("drain_per_s")))
    with create_plot(path, figsize=(8.6, 1.5 + 0.46 * len(systems))) as (figure, axes):
        for row, system in enumerate(systems):
            rates, median = measured[system].values("drain_per_s"), measured[system].median("drain_per_s")
            colour = BLUE if issubclass(system, Glassraft) else GREY if system.is_replicated else LIGHT_GREY
            axes.barh(row, median, color=colour, height=0.66)
            axes.hlines(row, min(rates), max(rates), color="black", linewidth=1)
            axes.text(1, row, f"{median:,.0f}", transform=axes.get_yaxis_transform(), ha="right", va="center")
            label = {"xy": (0, row), "textcoords": "offset points", "ha": "right", "va": "center"}
            axes.annotate(system.name, xytext=(-7, 5), weight="bold", **label)
            axes.annotate(system.storage, xytext=(-7, -6), color=GREY, fontsize=8.5, **label)
        axes.set_yticks([])
        axes.invert_yaxis()
        axes.margins(x=0.1, y=0.03)
        axes.xaxis.set_major_formatter(lambda value, _position: f"{value:,.0f}")
        axes.set_xlabel("jobs executed per second (submission is not counted)")
        axes.grid(axis="x")
        axes.set_axisbelow(True)
        title = "One worker command drains a backlog of very short jobs"
        figure.suptitle(title, x=0.01, ha="left", fontsize=12, weight="bold")
        method = (
            f"Median and range of {_describe_rounds(measured)}, with all processes on one host with "
            f"{format_count(os.cpu_count() or 1, 'core')}.\nConcurrency is 4 unless stated. Every system syncs a job "
            "to disk before accepting it. Light bars are not replicated."
        )
        figure.supxlabel(method, x=0.01, ha="left", fontsize=8.5, color=GREY)


def _describe_rounds(measured: Results) -> str:
    return format_count(max((len(each.rounds) for each in measured.values()), default=0), "alternating round")


def select_installed(systems: Sequence[type[TaskQueue]], command: str = "task-queues") -> Iterator[type[TaskQueue]]:
    """Yield the systems that are installed, and print how to install each of the others."""
    for system in systems:
        if missing := system.find_missing_dependencies():
            reason = f"{' and '.join(missing)} not found; run {system.install_command}"
            print(f"{command}: skipping {system.name}: {reason}", file=sys.stderr)
        else:
            yield system


def _option_name(system: type[TaskQueue]) -> str:
    return (system.family or system.name).lower()


def add_options(parser: argparse.ArgumentParser) -> None:
    cli_options.add_int_option(parser, "--rounds", DEFAULT_ROUND_COUNT, "rounds per system")
    names = list(dict.fromkeys(map(_option_name, TASK_QUEUES)))
    parser.add_argument(
        "--only", nargs="+", choices=names, default=names, metavar="NAME", help=f"any of {', '.join(names)}"
    )
    parser.add_argument("--csv", type=Path, metavar="FILE", help="also write the figures of every round")
    cli_options.add_plot_option(parser, "the drain rates")
    cli_options.add_quick_option(parser)


def run_from_cli(options: argparse.Namespace) -> int:
    if not cli_options.check_linux("task-queues"):
        return 2
    if options.csv:
        cli_options.check_writable(options.csv)
    systems = list(select_installed([system for system in TASK_QUEUES if _option_name(system) in options.only]))
    if not systems:
        return 1
    rounds = 1 if options.quick else options.rounds
    with Progress("task queues", rounds * len(systems)) as progress:
        measured = measure_task_queues(systems, rounds, options.quick, progress.advance)
    if select_measured(measured):
        print(to_markdown([*build_report_sections(measured)]))
        if options.csv:
            write_csv(measured, options.csv)
        if options.plot:
            plot_drain_rates(measured, options.plot)
    failures = [f"{system.name} failed: {each.failure}" for system, each in measured.items() if each.failure]
    for failure in failures:
        print(f"task-queues: {failure}", file=sys.stderr)
    return 1 if failures else 0
