"""The `workers` command, which lists workers, and pauses or resumes their claiming of jobs."""

import argparse
import time
from collections.abc import Mapping, Sequence
from typing import Any, Final

from glassraft.cli import options as args
from glassraft.cli.format import jobs
from glassraft.cli.format.output import print_as_json_or_text
from glassraft.cli.options import CommandRegistry
from glassraft.client.client import JobQueue
from glassraft.errors import NoQuorum, OutcomeUnknown
from glassraft.jobqueue.states import RUNNING
from glassraft.jobqueue.validators import normalise_name
from glassraft.rpc.xmlrpc_faults import Fault

MAX_RUNNING_JOBS_FETCHED: Final = 1_000
"""Maximum number of running jobs, newest first, that are fetched to show what each worker runs."""
ACKNOWLEDGEMENT_TIMEOUT_S: Final = 30.0
"""Seconds to wait for a worker to report its new state. A busy one needs two lease renewals, which are 10 s apart."""
ACKNOWLEDGEMENT_POLL_INTERVAL_S: Final = 0.25


def add_commands(commands: CommandRegistry) -> None:
    workers = commands.add_group("workers", _list_workers_command)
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
    _change_state(options, "has stopped claiming jobs", quiet=True)


def _resume_worker_command(options: argparse.Namespace) -> None:
    _change_state(options, "claims jobs again", quiet=False)


def _change_state(options: argparse.Namespace, effect: str, *, quiet: bool) -> None:
    with args.open_queue(options) as queue:
        _request_until_acknowledged(queue, options.worker, quiet=quiet)
    print_as_json_or_text(options, {"worker": options.worker, "quiet": quiet}, lambda _: f"{options.worker} {effect}")


def _request_until_acknowledged(queue: JobQueue, name: str, *, quiet: bool) -> None:
    """Make a worker quiet or resume it. A new leader knows only what the worker reports, so it is asked again."""
    request = queue.workers.quiet if quiet else queue.workers.resume
    request(name)
    deadline = time.monotonic() + ACKNOWLEDGEMENT_TIMEOUT_S
    while True:
        try:
            workers = {each["worker"]: each for each in queue.workers.list()}
            worker = workers.get(name) or workers.get(normalise_name(name))
            if worker is None or worker["quiet"] != quiet:
                request(name)
            elif not worker.get("quiet_pending"):
                return
        except (NoQuorum, Fault) as error:  # The leader may be changing, or may not know the worker yet.
            if isinstance(error, Fault) and error.detail.get("has_exited"):
                if quiet:
                    return
                raise
        if time.monotonic() >= deadline:
            raise OutcomeUnknown(
                f"worker {name} has not acknowledged the request within {ACKNOWLEDGEMENT_TIMEOUT_S:g} s, so a leader "
                "change may undo it: check that the worker is running, and repeat the command"
            )
        time.sleep(ACKNOWLEDGEMENT_POLL_INTERVAL_S)
