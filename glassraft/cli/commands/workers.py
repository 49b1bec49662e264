"""The `workers` command, which lists workers, and pauses or resumes their claiming of jobs."""

import argparse
from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.cli import options as args
from glassraft.cli.format import jobs
from glassraft.cli.format.output import show
from glassraft.cli.options import Commands
from glassraft.client.client import JobQueue
from glassraft.jobqueue.states import RUNNING

RUNNING_SEEN: Final = 1_000
"""Maximum number of running jobs, newest first, that are fetched to show what each worker runs."""


def add_commands(commands: Commands) -> None:
    workers = commands.group("workers", _list, "list the workers, and what they run; have one take no more")
    workers.add("list", _list, "list the workers that were heard of lately, and what they run")
    made = workers.add("quiet", _quiet, "have a worker take no more jobs; what it runs goes on")
    made.add_argument("worker")
    made = workers.add("resume", _resume, "have a quiet worker take jobs again")
    made.add_argument("worker")


def workers_of(queue: JobQueue) -> Sequence[Mapping[str, Any]]:
    """Return the workers sorted by name, combining the leader's worker list with the running jobs."""
    running: dict[str, list[Mapping[str, Any]]] = {}
    for job in queue.list(state=RUNNING, limit=RUNNING_SEEN)["jobs"]:
        running.setdefault(job["worker"], []).append(job)
    heard = {each["worker"]: each for each in queue.workers.list()}
    return [
        _worker(name, heard.get(name, {}), running.get(name, ()))
        for name in sorted(running.keys() | heard.keys())
    ]


def _worker(name: str, heard: Mapping[str, Any], jobs: Sequence[Mapping[str, Any]]) -> Mapping[str, Any]:
    return {
        **heard,
        "worker": name,
        "running": len(jobs),
        "queues": heard.get("queues") or sorted({job["queue"] for job in jobs}),
        "tasks": sorted({job["task"] for job in jobs}),
    }


def _list(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        workers = workers_of(queue)
    show(options, workers, jobs.workers)


def _quiet(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        queue.workers.quiet(options.worker)
    show(options, {"worker": options.worker, "quiet": True}, lambda _: f"{options.worker} takes no more jobs")


def _resume(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        queue.workers.resume(options.worker)
    said = f"{options.worker} takes jobs again, within two seconds"
    show(options, {"worker": options.worker, "quiet": False}, lambda _: said)
