"""The `workers` command, which lists workers, and pauses or resumes their claiming of jobs."""

import argparse
from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.cli import options as args
from glassraft.cli.format import jobs
from glassraft.cli.format.output import print_as_json_or_text
from glassraft.cli.options import CommandRegistry
from glassraft.client.client import JobQueue
from glassraft.jobqueue.states import RUNNING

MAX_RUNNING_JOBS_FETCHED: Final = 1_000
"""Maximum number of running jobs, newest first, that are fetched to show what each worker runs."""


def add_commands(commands: CommandRegistry) -> None:
    workers = commands.add_group("workers", _list_workers_command, "list workers, or stop a worker from claiming jobs")
    workers.add("list", _list_workers_command, "list recently seen workers and their running jobs")
    parser = workers.add(
        "quiet", _pause_worker_command, "stop a worker from claiming new jobs; its running jobs continue"
    )
    parser.add_argument("worker", help="name of the worker")
    parser = workers.add("resume", _resume_worker_command, "let a quiet worker claim jobs again")
    parser.add_argument("worker", help="name of the worker")


def fetch_workers(queue: JobQueue) -> Sequence[Mapping[str, Any]]:
    """Return the workers sorted by name, combining the leader's worker list with the running jobs."""
    running: dict[str, list[Mapping[str, Any]]] = {}
    for job in queue.list(state=RUNNING, limit=MAX_RUNNING_JOBS_FETCHED)["jobs"]:
        running.setdefault(job["worker"], []).append(job)
    registered = {each["worker"]: each for each in queue.workers.list()}
    return [
        _summarise_worker(name, registered.get(name, {}), running.get(name, ()))
        for name in sorted(running.keys() | registered.keys())
    ]


def _summarise_worker(name: str, registered: Mapping[str, Any], jobs: Sequence[Mapping[str, Any]]) -> Mapping[str, Any]:
    # The queue also lists prefetched and unreported jobs as running. Lent slots let a worker exceed its concurrency.
    max_running = max(registered.get("slots", len(jobs)), registered.get("running", 0))
    return {
        **registered,
        "worker": name,
        "running": min(len(jobs), max_running),
        "queues": registered.get("queues") or sorted({job["queue"] for job in jobs}),
        "tasks": sorted({job["task"] for job in [job for job in jobs if not job.get("prefetched")] or jobs}),
    }


def _list_workers_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        workers = fetch_workers(queue)
    print_as_json_or_text(options, workers, jobs.format_workers)


def _pause_worker_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        queue.workers.quiet(options.worker)
    _print_request(options, "stop claiming jobs", quiet=True)


def _resume_worker_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        queue.workers.resume(options.worker)
    _print_request(options, "claim jobs again", quiet=False)


def _print_request(options: argparse.Namespace, effect: str, *, quiet: bool) -> None:
    message = f"asked {options.worker} to {effect}; the list of workers shows this as requested until it acknowledges"
    print_as_json_or_text(options, {"worker": options.worker, "quiet": quiet}, lambda _: message)
