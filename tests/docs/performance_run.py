"""Measure the figures of docs/performance.md, and store them in docs/evaluation/.

Run `python -m tests.docs.performance_run [STEP ...]` on an otherwise idle host, and then
`python -m tests tests/docs --update-transcripts`. Each step runs benchmarks of `glassraft.evaluation`, most of them
with fewer rounds than their default, and stores only the quantities that no other step stores. Each CSV file
records the release that was measured, and its table states it.
"""

import argparse
import csv
import os
import platform
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path

from glassraft import JobQueue, __version__
from glassraft.errors import GlassraftError
from glassraft.evaluation import __main__ as evaluation
from glassraft.evaluation.benchmarks import (
    catch_up,
    disk_repair,
    end_to_end,
    failover,
    footprint,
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
from glassraft.evaluation.competitors.base import ReplicatedCompetitor
from glassraft.evaluation.competitors.glassraft_adapter import Glassraft, GlassraftSharedClient
from glassraft.evaluation.competitors.task_queues import cli as task_queues
from glassraft.evaluation.competitors.task_queues import everyday, systems
from glassraft.evaluation.harness.load_test_results import LoadRunSpec
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.progress_bar import Progress

ROOT = Path(__file__).resolve().parents[2]
STORED_RUN_DIR = ROOT / "docs" / "evaluation"

COMPARED_TASK_QUEUES = (
    systems.Glassraft,
    systems.GlassraftWithOneAttempt,
    systems.GlassraftWithOneAttemptAnd16Slots,
    systems.Celery,
    systems.CeleryWithLargePrefetch,
    systems.DramatiqWithDefaultThreads,
    systems.Rq,
    systems.Procrastinate,
    systems.Huey,
)

Cells = Iterator[tuple[str, str, Iterable[float]]]
"""The row, the column and the measured values of each cell of a table. Labels state the sizes that were used."""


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
    servers = [each for each in peers.COMPETITORS if issubclass(each, ReplicatedCompetitor)]
    rounds, size = (1, measurements.QUICK_WORKLOAD) if quick else (3, measurements.WorkloadSize(400, 1.0, 400))
    for system, results in peers.measure_competitors(servers, rounds, size, ignore_progress).items():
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
        memory_mib = max(footprint.read_resident_memory_mb(pid, peak=True) for pid in pids.values())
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
    for fault, trials in failover.measure_failovers([*rows], 1 if quick else 10, ignore_progress, 0.3).items():
        yield rows[fault], "Failover time, ms", [1000 * each.longest_gap_s for each in trials]


def measure_elections(quick: bool) -> Cells:
    ranges = real_elections.ELECTION_TIMEOUT_RANGES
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
        spec = LoadRunSpec("nodes", 30 if quick else 1_000, load_and_payload.SMALL_PAYLOAD_BYTES)
        return load_and_payload.run_benchmark(spec, nodes, 1, ignore_progress).metrics.jobs_per_s

    with_three = measure_rate(3)
    for nodes in (5, 9):
        row = f"{nodes} nodes instead of 3: times the throughput of four clients"
        yield row, "Result", [round(measure_rate(nodes) / with_three, 2)]
    link = slow_link.measure_slow_link(1 if quick else 3, 4, slow_link.DEFAULT_ROUND_TRIP_MS, ignore_progress)
    row = f"a round trip of {link.round_trip_ms} ms between the nodes: ms added to a commit (`slow-link`)"
    yield row, "Result", [link.added_ms]


TABLE_STEPS: dict[str, Callable[[bool], Cells]] = {
    "host": measure_host,
    "everyday": measure_everyday,
    "peers": measure_peers,
    "failover": measure_failover,
    "batches": measure_batches,
    "latency-breakdown": measure_latency_breakdown,
    "workers": measure_workers,
    "memory-and-disk": measure_memory_and_disk,
    "scaling": measure_scaling,
    "recovery": measure_recovery,
    "elections": measure_elections,
}


def store_table(step: str, out: Path, quick: bool) -> None:
    cells = TABLE_STEPS[step](quick)
    rows = [(row, column, f"{value:.5g}", __version__) for row, column, values in cells for value in values]
    with (out / f"{step}.csv").open("w", newline="", encoding="utf-8") as file:
        csv.writer(file, lineterminator="\n").writerows([("row", "column", "value", "release"), *rows])


def store_task_queues(out: Path, quick: bool) -> None:
    rounds = 1 if quick else task_queues.DEFAULT_ROUND_COUNT
    with Progress("task queues", rounds * len(COMPARED_TASK_QUEUES)) as progress:
        results = task_queues.measure_task_queues(COMPARED_TASK_QUEUES, rounds, quick, progress.advance)
    if task_queues.select_measured(results):
        task_queues.write_csv(results, out / "task-queues.csv")
    if failures := [f"{system.name} failed: {each.failure}" for system, each in results.items() if each.failure]:
        raise GlassraftError("\n".join(failures))


def store_load_and_payload(out: Path, quick: bool) -> None:
    """Measure the README's scenarios on a cluster like the one that its reader starts."""
    options = ["--config", str(ROOT / "config.json"), "--out", str(out), *(["--quick"] if quick else [])]
    if evaluation.main(["load-and-payload", *options]):
        raise GlassraftError("load-and-payload failed")


STEPS: dict[str, Callable[[Path, bool], None]] = {
    "task-queues": store_task_queues,
    "load-and-payload": store_load_and_payload,
    **{step: partial(store_table, step) for step in TABLE_STEPS},
}
"""The function of each step. It takes the output directory, and whether to use tiny sizes."""


@evaluation.evaluation_entry_point
def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.docs.performance_run", description=__doc__)
    parser.add_argument("steps", nargs="*", metavar="STEP", help=f"any of {', '.join(STEPS)} (default: all)")
    parser.add_argument("--quick", type=Path, metavar="DIRECTORY", help="only try the steps, and write to DIRECTORY")
    options = parser.parse_args(arguments)
    if unknown := set(options.steps) - set(STEPS):
        parser.error(f"unknown step {min(unknown)}; choose from {', '.join(STEPS)}")
    out = options.quick or STORED_RUN_DIR
    out.mkdir(parents=True, exist_ok=True)
    for step in options.steps or STEPS:
        started_at = time.monotonic()
        try:
            STEPS[step](out, options.quick is not None)
        except GlassraftError as error:
            print(f"{step}: {error}", file=sys.stderr)
            return 1
        print(f"{step}: measured in {time.monotonic() - started_at:.0f} s", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
