"""Measure how long a node with a damaged file takes to return to full membership under load.

A cluster of three nodes holds a backlog, while clients submit jobs and a worker runs them. One bit is flipped in a
running node's queue file or Raft file, first on a follower and then on the leader, and a scrub is requested so that
the node finds the damage. No operator intervenes after that. The exit status is 1 if a submission failed, if a job was
lost, or if the node did not return.
"""

import argparse
import json
import time
from collections.abc import Sequence
from itertools import product
from random import Random
from typing import Final, NamedTuple

from glassraft.cli.format.jobs import format_table
from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.disk_faults.cases import Damage, File
from glassraft.evaluation.disk_faults.file_damage import NodeDirectory, damage_bytes_at
from glassraft.evaluation.harness.benchmark_tasks import NO_OP_TASK
from glassraft.evaluation.harness.cli_options import add_int_option, add_quick_option
from glassraft.evaluation.harness.client_threads import background_clients
from glassraft.evaluation.harness.cluster_control import call_node, find_leader_and_followers, poll_until
from glassraft.evaluation.harness.worker_processes import cluster_with_workers
from glassraft.events.reader import read_node
from glassraft.storage.repair import list_damaged_copies
from glassraft.supervisor.local_cluster import LocalCluster, format_error_lines
from glassraft.util.progress_bar import Progress

NODE_COUNT: Final = 3
DEFAULT_BACKLOG_JOBS: Final = 100_000
QUICK_RUN_BACKLOG_JOBS: Final = 1_000
DEFAULT_CLIENT_COUNT: Final = 4
BACKLOG_QUEUE: Final = "backlog"
JOBS_PER_SUBMISSION: Final = 1_000

COMPACTION_LIMITS: Final = {"kept_log_entries": 1_000}
"""Keeps the log short, so that a repair needs a snapshot, as in a long-running cluster."""

BYTES_TO_DAMAGE: Final = {File.QUEUE: b"account-000500", File.RAFT: b"evaluation"}
"""A waiting job's argument, and the cluster's name in the node's identity. The load overwrites neither. The second
needs the slowest repair, in which the node leaves and rejoins."""

LOAD_BEFORE_DAMAGE_S: Final = 2.0
REPAIR_TIMEOUT_S: Final = 300.0
CATCH_UP_TIMEOUT_S: Final = 10.0
POLL_INTERVAL_S: Final = 0.05


class RepairResult(NamedTuple):
    """The repair of one damaged node, and its effect on the clients."""

    victim: str
    repair: str
    """The stages that the node reported."""
    found_s: float
    """Seconds from the damage until the node found it."""
    returned_s: float
    """Seconds from finding the damage until the node was a voter that had caught up."""
    submissions: int
    failed: int
    max_latency_s: float
    lost: int
    """Number of acknowledged jobs that are missing from the repaired node's count of submissions."""


class SubmissionLoad:
    """The action of a client thread, which records each submission's latency and outcome."""

    def __init__(self, queue: JobQueue) -> None:
        self._queue = queue
        self.latencies_s: list[float] = []
        self.errors: list[GlassraftError] = []

    def submit(self) -> None:
        started_at = time.monotonic()
        try:
            self._queue.submit(NO_OP_TASK)
        except GlassraftError as error:
            self.errors.append(error)
        else:
            self.latencies_s.append(time.monotonic() - started_at)


def fill_backlog(cluster: LocalCluster, queue: JobQueue, jobs: int) -> None:
    """Submit jobs that no worker claims, compact the log, and move everything into the database files."""
    with Progress("backlog", jobs) as progress:
        for first in range(0, jobs, JOBS_PER_SUBMISSION):
            numbers = range(first, min(jobs, first + JOBS_PER_SUBMISSION))
            queue.submit_many(
                {"task": NO_OP_TASK, "queue": BACKLOG_QUEUE, "args": [f"account-{number:06}"]} for number in numbers
            )
            progress.advance(len(numbers))
    for node in cluster.config.members():
        while call_node(cluster.config, node, "State", 0)["first_log_index"] == 1:
            queue.submit(NO_OP_TASK)
    for node in cluster.config.members():
        cluster.supervisor.stop(node)  # A clean stop checkpoints the write-ahead logs.
        cluster.restart(node)


def count_submitted(cluster: LocalCluster, node: int) -> int:
    """Return the number of jobs that were ever submitted, according to one node's queue file."""
    stats = json.loads(call_node(cluster.config, node, "Stats", True)["stats"])
    return sum(counts["submitted"] for counts in stats["queues"].values())


def _read_repair_stages(cluster: LocalCluster, node: int, since: float) -> list[str]:
    events = read_node(cluster.event_log_directory, node)
    return [event["stage"] for event in events if event["event"] == "repair" and event["ts"] >= since]


def _await_repair(cluster: LocalCluster, queue: JobQueue, node: int) -> tuple[float, float]:
    """Request a scrub. Return the times at which it found the damage and at which the node was a full member again."""
    config, ticket = cluster.config, 0

    def has_found_damage() -> bool:
        nonlocal ticket
        response = call_node(config, node, "Scrub", ticket)
        ticket = response["ticket"]
        return bool(response["result"] == "damaged") or len(list_damaged_copies(config.raft_file(node))) > copies

    def has_returned() -> bool:
        committed = queue.stats()["applied_index"]
        state = call_node(config, node, "State", 0)
        is_repaired = len(list_damaged_copies(config.raft_file(node))) > copies and not state["repair"]
        is_voter = is_repaired and node in state["members"] and not state["members_are_changing"]
        return is_voter and state["last_applied"] >= committed

    copies = len(list_damaged_copies(config.raft_file(node)))
    if not poll_until(has_found_damage, REPAIR_TIMEOUT_S, POLL_INTERVAL_S):
        raise GlassraftError(f"n{node} did not find the damage within {REPAIR_TIMEOUT_S:g} s")
    found_at = time.time()
    if not poll_until(has_returned, REPAIR_TIMEOUT_S, POLL_INTERVAL_S):
        errors = format_error_lines(cluster.supervisor.node(node).last_errors())
        raise GlassraftError(f"n{node} did not return within {REPAIR_TIMEOUT_S:g} s{errors}")
    return found_at, time.time()


def measure_repair(cluster: LocalCluster, queue: JobQueue, is_leader: bool, file: File, clients: int) -> RepairResult:
    """Damage one file of a running node under load, and wait until the node has repaired itself."""
    leader, followers = find_leader_and_followers(cluster, REPAIR_TIMEOUT_S)
    # A node stops after three repairs within a day, so spread them.
    follower = min(followers, key=lambda each: len(list_damaged_copies(cluster.config.raft_file(each))))
    node = leader if is_leader else follower
    before = sum(counts["submitted"] for counts in queue.stats()["queues"].values())
    load = SubmissionLoad(queue)
    with background_clients(clients, load.submit):
        time.sleep(LOAD_BEFORE_DAMAGE_S)
        path = NodeDirectory(cluster.config.raft_file(node)).path(file)
        damage_bytes_at(path, Damage.BIT_FLIP, path.read_bytes().index(BYTES_TO_DAMAGE[file]), Random(0))
        damaged_at = time.time()
        found_at, returned_at = _await_repair(cluster, queue, node)
    acknowledged = before + len(load.latencies_s)
    poll_until(lambda: count_submitted(cluster, node) >= acknowledged, CATCH_UP_TIMEOUT_S, POLL_INTERVAL_S)
    return RepairResult(
        f"{'leader' if is_leader else 'follower'}, {file}",
        ", ".join(dict.fromkeys(_read_repair_stages(cluster, node, damaged_at))),
        found_at - damaged_at,
        returned_at - found_at,
        len(load.latencies_s) + len(load.errors),
        len(load.errors),
        max(load.latencies_s, default=0.0),
        max(0, acknowledged - count_submitted(cluster, node)),
    )


def run_benchmark(jobs: int, clients: int) -> list[RepairResult]:
    """Damage each file of a follower and then of a leader. Raise `GlassraftError` if a node does not return."""
    with cluster_with_workers(NODE_COUNT, 1, (), COMPACTION_LIMITS) as (cluster, queue):
        fill_backlog(cluster, queue, jobs)
        results = []
        with Progress("repairs", 2 * len(BYTES_TO_DAMAGE)) as progress:
            for is_leader, file in product((False, True), BYTES_TO_DAMAGE):
                results.append(measure_repair(cluster, queue, is_leader, file, clients))
                progress.advance(1, results[-1].victim)
        return results


def format_results(results: Sequence[RepairResult]) -> str:
    headers = ["damaged", "stages", "found (s)", "back (s)", "submissions", "failed", "slowest (s)", "lost"]
    rows = [
        [
            each.victim, each.repair, f"{each.found_s:.1f}", f"{each.returned_s:.1f}",
            f"{each.submissions:,}", f"{each.failed:,}", f"{each.max_latency_s:.2f}", f"{each.lost:,}",
        ]
        for each in results
    ]  # fmt: skip
    return (
        f"{format_table(headers, rows)}\n\nfound: from the damage until the scrub found it; back: from then until the "
        "node was a voter that had caught up"
    )


def add_options(parser: argparse.ArgumentParser) -> None:
    add_int_option(parser, "--jobs", DEFAULT_BACKLOG_JOBS, "number of waiting jobs", minimum=QUICK_RUN_BACKLOG_JOBS)
    add_int_option(parser, "--clients", DEFAULT_CLIENT_COUNT, "number of threads that submit jobs")
    add_quick_option(parser)


def run_from_cli(options: argparse.Namespace) -> int:
    results = run_benchmark(QUICK_RUN_BACKLOG_JOBS if options.quick else options.jobs, options.clients)
    print(format_results(results))
    return int(any(each.failed or each.lost for each in results))
