"""Generators for the figures in docs/performance.md and the README, from the CSV files in docs/evaluation/."""

import csv
import statistics
import textwrap
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial

from glassraft.config.model import RaftOptions, Timings
from glassraft.evaluation.competitors.rounds import SystemResults
from glassraft.evaluation.competitors.task_queues import cli, systems
from glassraft.evaluation.competitors.task_queues.measurements import RoundResult
from glassraft.evaluation.harness.cluster_settings import ClusterSettings
from glassraft.evaluation.harness.load_test_results import describe_repetitions, format_size
from glassraft.evaluation.published import tables
from glassraft.util.plurals import format_count
from tests.support.scripts import ROOT

STORED_RUN_DIR = ROOT / "docs" / "evaluation"
LINE_LENGTH = 120
OMITTED_ROWS_BY_STEP = {"peers": ("memory of", "failover after", "control without")}
"""The beginnings of rows whose quantity another table gives for Glassraft, by another method."""


def read_rows(step: str) -> list[dict[str, str]]:
    path = STORED_RUN_DIR / f"{step}.csv"
    return list(csv.DictReader(path.read_text(encoding="utf-8").splitlines()))


def read_release(step: str) -> str:
    """Return the release of Glassraft that a step measured."""
    if step == "task-queues":
        [release] = {each["version"] for each in read_rows(step) if each["system"].startswith(systems.Glassraft.name)}
    else:
        [release] = {each["release"] for each in read_rows(step)}
    return release


def read_cells(step: str) -> dict[tuple[str, str], list[float]]:
    cells = defaultdict(list)
    for each in read_rows(step):
        cells[each["row"], each["column"]].append(float(each["value"]))
    return cells


def read_task_queues() -> cli.Results:
    by_name = {system.name: system for system in systems.TASK_QUEUES}
    results = defaultdict(SystemResults)
    for each in read_rows("task-queues"):
        results[by_name[each["system"]]].rounds.append(
            RoundResult(*(float(each[name]) for name in RoundResult._fields))
        )
    return dict(results)


def format_table(headings: Sequence[str], rows: Iterable[Sequence[str]]) -> Sequence[str]:
    first, *rest = (f"| {' | '.join(row)} |" for row in (headings, *rows))
    return [first, "|---" * len(headings) + "|", *rest]


def name_other_release(step: str) -> str:
    """Return a sentence with a step's release, or "" if it is the one that the page names above its first table."""
    release = read_release(step)
    return f"Measured with Glassraft {release}. " if step == "host" or release != read_release("host") else ""


def step_table(step: str) -> Sequence[str]:
    """Return a step's table below its method."""
    section = tables.build_report_section(step, read_cells(step))
    headings, *rows = section.rows
    omitted = OMITTED_ROWS_BY_STEP.get(step, ())
    table = format_table(headings, [row for row in rows if not row[0].startswith(omitted)])
    method = name_other_release(step) + section.text
    return [method.strip(), "", *table] if method else table


def task_queues_table() -> Sequence[str]:
    section, _ = cli.build_report_sections(read_task_queues())
    omitted = cli.TABLE_HEADINGS.index("Submit, jobs/s")  # The step `peers` gives the time of a submission.
    headings, *rows = ([*row[:omitted], *row[omitted + 1 :]] for row in section.rows)
    method = name_other_release("task-queues") + section.text
    return [*textwrap.wrap(method, LINE_LENGTH), "", *format_table(headings, rows)]


def task_queue_settings_table() -> Sequence[str]:
    rows = dict.fromkeys((each["system"], each["version"], each["settings"]) for each in read_rows("task-queues"))
    return format_table(["System", "Version", "Settings"], rows)


def readme_rows() -> Iterator[tuple[str, str, str]]:
    """Yield the case, Glassraft's median and another system's median of each headline figure."""
    for case, step, row, other, template in (
        ("A backlog of mixed jobs", "everyday", "A backlog of mixed", "Celery", "{:,.0f} jobs/s"),
        ("Four producers and a worker", "everyday", "Four producers", "Celery", "{:,.0f} jobs/s"),
        ("CPU time per job at 50 jobs/s", "everyday", "CPU time per job", "Celery", "{:.1f} ms"),
        ("A single client's durable submission", "peers", "one client: a submission", "etcd", "{:.1f} ms"),
    ):
        cells = {column: values for (label, column), values in read_cells(step).items() if label.startswith(row)}
        [other_values] = (values for column, values in cells.items() if column.startswith(other))
        ours = template.format(statistics.median(cells["Glassraft"]))
        theirs = template.format(statistics.median(other_values))
        yield case, ours, f"{other}: {theirs}"
    gap_ms = statistics.median(read_cells("failover")["partitioned", "Failover time, ms"])
    yield "Failover after a partition", f"{gap_ms:,.0f} ms", "not measured"


def readme_table() -> Sequence[str]:
    releases = {step: read_release(step) for step in ("everyday", "peers", "failover")}
    assert len(set(releases.values())) == 1, f"the comparison must be of one release; measure again: {releases}"
    return format_table(["Median", f"Glassraft {releases['everyday']}", "Comparison"], readme_rows())


def describe_scenario_cluster(run: dict[str, str]) -> str:
    timeouts_ms = int(run["election_timeout_min_ms"]), int(run["election_timeout_max_ms"])
    options = RaftOptions(**{name: run[name] == "1" for name in RaftOptions.__slots__})
    settings = ClusterSettings(Timings(int(run["heartbeat_ms"]), timeouts_ms), options)
    return f"Glassraft {read_release('evaluation')}, {run['nodes']} nodes, {settings}."


def format_scenario_row(case: str, runs: Sequence[dict[str, str]]) -> Sequence[str]:
    """Return the medians of a case's runs, with the range of the throughput if there are several."""

    def median(column: str) -> float:
        return statistics.median(float(run[column]) for run in runs)

    jobs = int(runs[0]["submissions"])
    assert (runs[0]["leader_killed"] == "1") == ("killed" in case)
    assert all(int(run["acknowledged"]) == jobs for run in runs), "the README says that no submission fails"
    unplanned = sum(max(0, int(run["elections"]) - 1 - int(run["leader_killed"])) for run in runs)
    note = f", {format_count(unplanned, 'unplanned election')}" if unplanned else ""
    rates = [float(run["jobs_per_s"]) for run in runs]
    rate_range = f" ({min(rates):,.0f} to {max(rates):,.0f})" if len(runs) > 1 else ""
    return (
        f"{case}: {jobs:,} jobs of {format_size(int(runs[0]['payload_bytes']))}{note}",
        f"{median('jobs_per_s'):,.0f}{rate_range}",
        f"{median('client_p50_ms'):,.0f}",
        f"{median('client_max_ms'):,.0f}",
        f"{median('sent_under_load') / jobs:.1f}",
        f"{median('lost_under_load'):,.0f}",
    )


def readme_scenarios_table() -> Sequence[str]:
    """Return the smallest and largest case of each scenario, and a failover. The plots label the other figures."""
    runs = read_rows("evaluation")
    by_case = defaultdict(list)
    for run in runs:
        by_case[run["scenario"], run["submissions"], run["payload_bytes"], run["leader_killed"]].append(run)
    counts, sizes = (
        [each for each in by_case.values() if each[0]["scenario"] == name] for name in ("messages", "payload")
    )
    cases = {"Few": counts[0], "Many": counts[-2], "Small": sizes[0], "Large": sizes[-2], "Leader killed": counts[-1]}
    headings = [
        "Case",
        "Submissions/s",
        "Median, ms",
        "Slowest, ms",
        "Messages between nodes, per job",
        "Lost messages",
    ]
    rows = [format_scenario_row(case, case_runs) for case, case_runs in cases.items()]
    method = describe_repetitions(map(len, cases.values()))
    if len(runs) > len(by_case):
        method += " Ranges are in parentheses."
    return [describe_scenario_cluster(runs[0]), method, "", *format_table(headings, rows)]


GENERATORS_BY_SECTION: dict[str, Callable[[], Sequence[str]]] = {
    "task-queues": task_queues_table,
    "task-queue-settings": task_queue_settings_table,
    # The page only links to the CSV file of the latency breakdown.
    **{step: partial(step_table, step) for step in tables.TABLES if step != "latency-breakdown"},
}
