"""Measure a node's memory and startup time with a long history.

The benchmark writes a log through a single node's own storage layer, with three entries per job: submit, take and
complete. It then starts the node on those files, and measures the time until it serves requests and its memory
use. Linux only: memory use is read from /proc.
"""

import argparse
import os
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.cli_options import add_int_option, check_linux
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.machine.cluster_ids import derive_log_index_to_job_id_offset
from glassraft.raft.log import Log
from glassraft.raft.messages import Entry
from glassraft.storage.node_files import open_files
from glassraft.storage.node_identity import Identity
from glassraft.supervisor import wait_for_leader
from glassraft.supervisor.leader_discovery import fetch_node_status
from glassraft.supervisor.local_cluster import LocalCluster
from glassraft.util.progress_bar import Progress

DEFAULT_JOB_COUNT = 100_000
LOG_ENTRIES_PER_WRITE = 1_000
LEADER_WAIT_TIMEOUT_S = 20.0


def generate_job_log_entries(log: Log, jobs: int, timestamp_ms: int, id_base: int) -> Iterator[Entry]:
    """Yield log entries that submit, claim and complete each job. `id_base` is the offset of the cluster's job IDs."""
    index, term = log.last.index, log.last.term
    submit = commands.check_submit_jobs_command([{"task": "primes", "args": [1, 200_000]}])
    take = commands.check_claim_jobs_command("w1", ["default"], 1, 30_000)
    for number in range(jobs):
        timestamp = timestamp_ms + number
        job = ids.format_job_id(ids.make_job_id(id_base + index + 1, 0))
        complete = commands.check_complete_jobs_command([[job, index + 2, 17_984]])
        for op, arguments in (("Submit", submit), ("Take", take), ("Complete", complete)):
            index += 1
            yield Entry(index, term, "command", commands.encode_command(op, arguments, timestamp))


def prefill_node_with_finished_jobs(cluster: LocalCluster, jobs: int) -> int:
    """Write a history of finished jobs into the files of the cluster's stopped node. Return the last log index."""
    config = cluster.config
    members = {node.id: str(node) for node in config.nodes}
    files = open_files(config.raft_file(1), Identity("", config.cluster, 1, members))
    id_base = derive_log_index_to_job_id_offset(files.raft.identity.cluster_id)
    try:
        files.queue.apply_entries(files.raft.read_entries(files.queue.machine.applied_index + 1, files.log.last.index))
        batch: list[Entry] = []
        with Progress("filling the queue", 3 * jobs) as progress:
            for entry in generate_job_log_entries(files.log, jobs, time.time_ns() // 1_000_000, id_base):
                batch.append(entry)
                if len(batch) == LOG_ENTRIES_PER_WRITE or entry.index == files.log.last.index + 3 * jobs:
                    files.raft.save_hard_state_and_log(None, None, batch)
                    files.queue.apply_entries(batch)
                    files.queue.commit_transaction()
                    progress.advance(len(batch))
                    batch.clear()
        return files.queue.machine.applied_index
    finally:
        files.close()


def read_resident_memory_mb(pid: int, *, peak: bool = False) -> float:
    """Return the current resident memory of a process, or with `peak`, the most that it has ever had."""
    for line in Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("VmHWM:" if peak else "VmRSS:"):
            return int(line.split()[1]) / 1024
    raise GlassraftError(f"/proc does not report the memory usage of process {pid}")


def read_cpu_time_s(pid: int) -> float:
    """Return the CPU seconds that a process has used: fields 14 and 15 in proc_pid_stat(5)."""
    if sys.platform == "win32":
        raise GlassraftError("measuring the CPU time of another process needs Linux")
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def add_options(parser: argparse.ArgumentParser) -> None:
    add_int_option(parser, "--jobs", DEFAULT_JOB_COUNT, "number of finished jobs", minimum=0)


def run_from_cli(options: argparse.Namespace) -> int:
    if not check_linux("footprint"):
        return 2
    with LocalCluster(1) as cluster:
        cluster.kill_leader()
        entries = prefill_node_with_finished_jobs(cluster, options.jobs)
        started_at = time.perf_counter()
        cluster.restart(1)
        startup_s = time.perf_counter() - started_at
        wait_for_leader(cluster.config, LEADER_WAIT_TIMEOUT_S)
        with JobQueue([(node.host, node.port) for node in cluster.config.nodes]) as queue:
            states = queue.stats()["states"]
            queue.list(limit=100)
            queue.submit("primes", 1, 10)
        print(f"jobs succeeded       {states['succeeded']:>10,}")
        print(f"log entries          {entries:>10,}")
        print(f"startup time         {startup_s:>10.2f} s")
        print(f"memory               {read_resident_memory_mb(fetch_node_status(cluster.config, 1)['pid']):>10.1f} MiB")
    return 0
