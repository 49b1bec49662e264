"""The tables of docs/performance.md whose cells are medians: how each is measured, stored and formatted.

Most tables run their benchmarks with fewer rounds than the default, and keep only the quantities that no other table
has.
"""

import csv
import os
import platform
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from pathlib import Path
from typing import Final, NamedTuple

from glassraft import __version__
from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.benchmarks import (
    catch_up,
    disk_repair,
    end_to_end,
    failover,
    latency,
    latency_breakdown,
    load_and_payload,
    machine_baseline,
    real_elections,
    simulated_elections,
    slow_link,
    workers,
)
from glassraft.evaluation.competitors import cli as peers
from glassraft.evaluation.competitors import measurements
from glassraft.evaluation.competitors.base import BenchmarkedSystem
from glassraft.evaluation.competitors.glassraft_adapter import Glassraft, GlassraftSharedClient
from glassraft.evaluation.competitors.task_queues import cli as task_queues
from glassraft.evaluation.competitors.task_queues import everyday
from glassraft.evaluation.harness.load_test_results import LoadRunSpec
from glassraft.evaluation.harness.process_usage import read_resident_memory_mb
from glassraft.evaluation.harness.report_document import ReportSection
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.plurals import format_count

type Cells = Iterator[tuple[str, str, Iterable[float]]]
"""The row, the column and the measured values of each cell of a table. Labels state the sizes that were used."""

type ValuesByCell = Mapping[tuple[str, str], Sequence[float]]
"""The measured values of a table, by the labels of the row and the column."""


class Table(NamedTuple):
    """A published table, and what its measurement needs."""

    measure: Callable[[bool], Cells]
    """A function that measures the cells. It takes whether to use tiny sizes."""
    heading: str
    """The heading of the first column."""
    repetition: str = ""
    """The source of each of a cell's values, such as "round", or "" if the table does not count them."""
    needs_linux: bool = False
    systems: Sequence[type[BenchmarkedSystem]] = ()


def ignore_progress(steps: int = 1, note: str = "") -> None:
    pass


def measure_host(quick: bool) -> Cells:
    host = f"Python {platform.python_version()}, {platform.system()}, {os.cpu_count()} cores"
    for label, times in zip(machine_baseline.BASELINE_LABELS, machine_baseline.measure_host_baseline(), strict=True):
        yield f"{label}, ms", host, [times.p50]


def measure_everyday(quick: bool) -> Cells:
    rounds = 1 if quick else task_queues.DEFAULT_ROUND_COUNT
    for (workload, system), values in everyday.measure_systems(everyday.SYSTEMS, rounds, quick).items():
        if "empty jobs" not in workload:  # The step `task-queues` measures that backlog.
            yield workload, system, values


def measure_peers(quick: bool) -> Cells:
    rounds, size = (1, measurements.QUICK_WORKLOAD) if quick else (3, measurements.WorkloadSize(400, 1.0, 400))
    for system, results in peers.measure_competitors(peers.COMPETITORS, rounds, size, ignore_progress).items():
        if results.failure:
            raise GlassraftError(f"{system.name} failed: {results.failure}")
        is_glassraft = issubclass(system, Glassraft)
        rows = {
            "latency_ms": "one client: a submission, ms",
            "cpu_per_job_ms": "one client: CPU time per submission, ms",
            "small_jobs_per_s": "16 threads, 100 B: jobs/s",
            "large_jobs_per_s": "16 threads, 10 KiB: jobs/s",
            "memory_mb": "memory of the largest node afterwards, MiB",
            "failover_gap_s": "failover after `kill -9`, s",
            "control_gap_s": "control without a kill, s",
        }
        if system is GlassraftSharedClient:
            del rows["latency_ms"], rows["cpu_per_job_ms"]  # A single thread shares nothing.
            del rows["failover_gap_s"], rows["control_gap_s"]  # These trials also have a single thread.
        for figure, row in rows.items():
            if None not in (values := results.values(figure)):
                yield row, system.name if is_glassraft else f"{system.name} {results.version}", values


def measure_batches(quick: bool) -> Cells:
    rounds, jobs = (1, end_to_end.SUBMIT_BATCH_SIZE) if quick else (3, end_to_end.DEFAULT_JOB_COUNT)
    size = latency.QUICK_RUN_REQUESTS_PER_PHASE._replace(batch_requests=1 if quick else 6)
    with LocalCluster(latency.NODE_COUNT) as cluster:
        for _ in range(rounds):
            with closing(latency.SubmitBenchmark(cluster, size)) as benchmark:
                benchmark.run()
                rate = benchmark.median_result().batch_jobs_per_s
            yield f"one client submits batches of {latency.SUBMIT_BATCH_SIZE:,}", "Jobs/s", [rate]
    row = f"{jobs:,} jobs are submitted in batches of {end_to_end.SUBMIT_BATCH_SIZE} and completed"
    yield row, "Jobs/s", end_to_end.measure_throughput(rounds, jobs, ignore_progress)


def measure_latency_breakdown(quick: bool) -> Cells:
    count = 20 if quick else latency_breakdown.DEFAULT_SUBMISSION_COUNT
    times = latency_breakdown.measure_latency_breakdown(count)
    for label, seconds in zip(latency_breakdown.SUBMIT_STAGE_LABELS, times, strict=True):
        yield label, f"Share in {count:,} submissions, %", [round(100 * seconds / sum(times))]


def measure_memory_and_disk(quick: bool) -> Cells:
    def report(row: str, cluster: LocalCluster) -> Cells:
        pids = cluster.pids()
        memory_mib = max(read_resident_memory_mb(pid, peak=True) for pid in pids.values())
        data = cluster.config.folders.data
        disk_bytes = max(sum(file.stat().st_size for file in data.glob(f"node-{id}.*")) for id in pids)
        yield row, "Peak memory, MiB", [round(memory_mib)]
        yield row, "Data files, MiB", [round(disk_bytes / 2**20)]

    for jobs, payload_bytes, size, batch_size in ((100_000, 100, "100 B", 500), (10_000, 10 * 1024, "10 KiB", 10)):
        jobs = batch_size if quick else jobs
        with LocalCluster(3) as cluster, JobQueue(cluster.config.path) as queue:
            if payload_bytes == 100:
                yield from report("no jobs", cluster)
            for _ in range(jobs // batch_size):
                queue.submit_many([("measured", ["x" * payload_bytes])] * batch_size)
            yield from report(f"{jobs:,} waiting jobs of {size}, submitted {batch_size} at a time", cluster)
            while claimed := queue.take("worker", count=batch_size):
                queue.complete_many((job["id"], job["token"], None) for job in claimed)
            yield from report(f"the {jobs:,} jobs after they have succeeded", cluster)


def measure_workers(quick: bool) -> Cells:
    # The step `task-queues` measures idle latency and drain rates, so they get only a token workload here.
    rounds, workload = (1, workers.QUICK_WORKLOAD) if quick else (2, workers.Workload(300, 8, idle_jobs=1))
    for row, by_mode in workers.run_benchmark(rounds, workload._replace(backlog_share=0.01), ignore_progress).items():
        if "idle" not in row and "backlog" not in row:
            yield from ((row, mode.name, values) for mode, values in by_mode.items())


def measure_failover(quick: bool) -> Cells:
    rows = {
        "killed": "killed with `kill -9`",
        "stopped": "stopped with SIGTERM",
        "paused": "paused",
        "cut off": "partitioned",
        "left running": "left running, as a control",
    }
    faults = [fault for fault in rows if fault in failover.SUPPORTED_FAULTS]
    for fault, trials in failover.measure_failovers(faults, 1 if quick else 10, ignore_progress, 0.3).items():
        yield rows[fault], "Failover time, ms", [1000 * each.longest_gap_s for each in trials]


def measure_elections(quick: bool) -> Cells:
    ranges = real_elections.ELECTION_TIMEOUT_RANGES[1:2] if quick else real_elections.ELECTION_TIMEOUT_RANGES
    real, simulated = (1, 10) if quick else (8, 200)
    simulate = simulated_elections.simulate_election_times
    columns = {
        f"{real} real": real_elections.measure_election_times(ranges, real, ignore_progress),
        f"{simulated} simulated": simulate(ranges, simulated, ignore_progress, with_extensions=True),
        f"{simulated} simulated, basic Raft": simulate(ranges, simulated, ignore_progress),
    }
    for column, results in columns.items():
        yield from ((str(timeouts), column, [1000 * each for each in times]) for timeouts, times in results.items())


def measure_recovery(quick: bool) -> Cells:
    jobs = 1_000 if quick else 20_000
    caught_up = catch_up.measure_catch_up("snapshot", jobs, ignore_progress, is_quick=quick)
    row = f"a follower catches up from a snapshot of {caught_up.snapshot_mb:.1f} MB, in seconds (`catch-up`)"
    yield row, "Result", [caught_up.duration_s]
    repairs = disk_repair.run_benchmark(jobs, disk_repair.DEFAULT_CLIENT_COUNT)
    row = f"a node with {jobs:,} jobs finds a damaged file and is a full member again, in seconds (`disk-repair`)"
    yield row, "Result", [each.returned_s for each in repairs]
    yield "submissions that failed or were lost during a repair", "Result", [sum(r.failed + r.lost for r in repairs)]


def measure_scaling(quick: bool) -> Cells:
    def measure_rate(nodes: int) -> float:
        spec = LoadRunSpec("messages", 30 if quick else 1_000, load_and_payload.SMALL_PAYLOAD_BYTES)
        return load_and_payload.run_benchmark(spec, nodes, 1, ignore_progress).metrics.jobs_per_s

    with_three = measure_rate(3)
    node_counts = (5,) if quick else (5, 9)
    for nodes in node_counts:
        row = f"{nodes} nodes instead of 3: times the throughput of four clients"
        yield row, "Result", [round(measure_rate(nodes) / with_three, 2)]
    link = slow_link.measure_slow_link(1 if quick else 3, 4, slow_link.DEFAULT_ROUND_TRIP_MS, ignore_progress)
    row = f"a round trip of {link.round_trip_ms} ms between the nodes: ms added to a commit (`slow-link`)"
    yield row, "Result", [link.added_ms]


TABLES: Final[Mapping[str, Table]] = {
    "host": Table(measure_host, "Median time"),
    "everyday": Table(measure_everyday, "Workload", "alternating round", needs_linux=True, systems=everyday.SYSTEMS),
    "peers": Table(measure_peers, "Measurement", "alternating round", needs_linux=True, systems=peers.COMPETITORS),
    "failover": Table(measure_failover, "The leader is", "trial"),
    "batches": Table(measure_batches, "Workload", "round"),
    "latency-breakdown": Table(measure_latency_breakdown, "Part of a submission"),
    "workers": Table(measure_workers, "Measurement", "alternating round", needs_linux=True),
    "memory-and-disk": Table(measure_memory_and_disk, "The queue holds", needs_linux=True),
    "scaling": Table(measure_scaling, "Change"),
    "recovery": Table(measure_recovery, "Scenario"),
    "elections": Table(measure_elections, "Election timeout"),
}


def measure_table(name: str, quick: bool) -> ValuesByCell:
    """Measure a table. Values are rounded as in its CSV file, so that the printed table equals the published one."""
    cells: defaultdict[tuple[str, str], list[float]] = defaultdict(list)
    for row, column, values in TABLES[name].measure(quick):
        for value in values:
            cells[row, column].append(float(f"{value:.5g}"))
    return dict(cells)


def write_csv(cells: ValuesByCell, path: Path) -> None:
    """Write one row per measured value."""
    with path.open("w", newline="", encoding="utf-8") as file:
        writer = csv.writer(file, lineterminator="\n")
        writer.writerow(("row", "column", "value", "release"))
        for (row, column), values in cells.items():
            writer.writerows((row, column, f"{value:g}", __version__) for value in values)


def build_report_section(name: str, cells: ValuesByCell) -> ReportSection:
    """Return a table with the median and range of each cell, and a sentence that counts the repetitions."""
    table = TABLES[name]
    rows = dict.fromkeys(row for row, _ in cells)
    columns = dict.fromkeys(column for _, column in cells)
    shown = {labels: workers.format_median_and_range(values) for labels, values in cells.items()}
    body = [(row, *(shown.get((row, column), "") for column in columns)) for row in rows]
    count = max(map(len, cells.values()))
    method = f"Medians and ranges of {format_count(count, table.repetition)}." if table.repetition else ""
    return ReportSection(name, method, [(table.heading, *columns), *body])
