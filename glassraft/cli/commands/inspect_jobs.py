"""The commands that query or wait for jobs: `list`, `show`, `why`, `stats`, `wait` and `result`."""

import argparse
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict
from functools import partial
from typing import Any, Final

from glassraft.cli import exit_codes
from glassraft.cli import options as args
from glassraft.cli.format import jobs as display
from glassraft.cli.format import output
from glassraft.cli.format.output import show, width
from glassraft.cli.options import Commands, seconds
from glassraft.client.client import JobQueue, NotFinished
from glassraft.client.waiting import finished_since, value_of, why_waiting
from glassraft.jobqueue import ids
from glassraft.jobqueue.states import STATES, SUCCEEDED
from glassraft.rpc.faults import Fault
from glassraft.util import console
from glassraft.util.argparse_types import at_least

PAGE: Final = 1_000
"""Maximum number of jobs that a node returns per page."""
WHY_AFTER_S: Final = 3.0
"""Seconds that a command waits for a job before it explains why the job has not finished."""


def add_commands(commands: Commands) -> None:
    made = commands.add("list", _list, "list jobs, the newest first")
    add_filters(made)
    made.add_argument("--limit", type=at_least(1), default=20, metavar="N", help="how many at most (20)")
    args.add_stale(made)
    made = commands.add("show", _show, "show all about a job, with its history")
    made.add_argument("id", metavar="ID")
    args.add_stale(made)
    made = commands.add("why", _why, "say why a job waits, or that it does not")
    made.add_argument("id", metavar="ID")
    args.add_stale(commands.add("stats", _stats, "count jobs by queue and state"))
    made = commands.add("wait", _wait, "wait until jobs have finished")
    args.add_ids(made)
    args.add_within(made)
    made = commands.add("result", _result, "wait for a job and print its result")
    made.add_argument("id", metavar="ID")
    args.add_within(made)


def add_filters(made: argparse.ArgumentParser) -> None:
    made.add_argument("--state", choices=STATES)
    made.add_argument("--queue")
    made.add_argument("--task")
    made.add_argument("--tag")
    made.add_argument("--batch", help="its name")
    made.add_argument("--partition", metavar="NAME")
    made.add_argument(
        "--newer-than",
        "--newer",
        type=seconds,
        metavar="S",
        help="submitted no longer ago: 90, 10m, 2h, 7d",
    )
    made.add_argument("--older-than", "--older", type=seconds, metavar="S", help="submitted longer ago")
    made.add_argument("--after", metavar="ID", help="go on below this job")


def _list(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        jobs = list(wanted_jobs(queue, options, min(options.limit + 1, PAGE), options.limit + 1))
    page = {"jobs": jobs[: options.limit], "next": ""}
    if len(jobs) > options.limit:
        page["next"] = jobs[options.limit - 1]["id"]
    show(options, page, lambda page: display.jobs(page, width()))


def wanted_jobs(
    queue: JobQueue, options: argparse.Namespace, page: int, limit: int | None, *, whole: bool = False
) -> Iterator[Mapping[str, Any]]:
    """Yield up to `limit` jobs that match the filter options, newest first. With `full`, include all fields."""
    wanted = args.given(options, ("state", "queue", "task", "tag", "batch", "partition"))
    for name, age_s in (("since", options.newer_than), ("before", options.older_than)):
        if age_s is not None:
            wanted[name] = max(0.0, time.time() - age_s)
    ask = partial(_whole_page, queue) if whole else queue.list
    after, count = options.after or "", 0
    while True:
        found = ask(**wanted, stale=options.stale, limit=page, after=after)
        for job in found["jobs"]:
            yield job
            count += 1
            if count == limit:
                return
        after = found["next"]
        if not after:
            return


def _whole_page(queue: JobQueue, *, stale: bool, **wanted: Any) -> Mapping[str, Any]:
    """Fetch a page of jobs with all of their fields."""
    try:
        return queue.list(stale=stale, whole=True, **wanted)
    except Fault as fault:
        if fault.name != "bad_argument" or '"whole"' not in fault.message:
            raise
    found = queue.list(stale=stale, **wanted)  # nodes of release ef30842 return details only per job
    return {**found, "jobs": [queue.get(job["id"], stale=stale) for job in found["jobs"]]}


def _show(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        job = queue.get(options.id, stale=options.stale)
    show(options, job, display.job)


def _why(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        answer = queue.why(options.id)
    show(options, asdict(answer), lambda _: str(answer))


def _stats(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        stats = queue.stats(stale=options.stale)
    show(options, stats, display.stats)


def _wait(options: argparse.Namespace) -> int:
    with args.queue_of(options) as queue:
        finished = finished_of(queue, options.ids, options.within)
    outcomes = list(finished.values())
    if outcomes or options.json:
        show(options, outcomes, display.outcomes)
    asked = {ids.from_text(job) for job in options.ids}  # an ID may be given twice, as c16j00 and C16J00
    if len(finished) < len(asked):
        missing = len(asked) - len(finished)
        raise NotFinished(f"{missing} of {len(asked)} jobs have not finished; they go on")
    return 0 if all(each["state"] == SUCCEEDED for each in outcomes) else exit_codes.JOB_FAILED


def finished_of(queue: JobQueue, jobs: Sequence[str], within_s: float | None) -> dict[str, dict[str, Any]]:
    """Wait for jobs like `JobQueue.wait`, and explain once why the first is unfinished if the wait is long.

    On Ctrl-C, print a reminder that the jobs continue.
    """
    first_s = WHY_AFTER_S if within_s is None else min(within_s, WHY_AFTER_S)
    try:
        finished = queue.wait(jobs, first_s)
        left = [job for job in jobs if ids.to_text(ids.from_text(job)) not in finished]
        if left and first_s != within_s:
            if why := why_waiting(queue, left[0]):
                print(console.in_line(f"job {left[0]} waits. {why}"), file=sys.stderr, flush=True)
            finished |= queue.wait(left, None if within_s is None else within_s - first_s)
        return finished
    except KeyboardInterrupt:
        goes_on = f"job {jobs[0]} goes on" if len(jobs) == 1 else f"the {len(jobs)} jobs go on"
        print(f"{goes_on}: `wait` waits again, `cancel` ends what is not wanted", file=sys.stderr)
        raise


def _result(options: argparse.Namespace) -> int:
    with args.queue_of(options) as queue:
        return answer_with_result(queue, options.id, options)


def answer_with_result(queue: JobQueue, job: str, options: argparse.Namespace) -> int:
    """Wait for a job and print its result. Raise `JobFailed`, or `NotFinished` if --within expires."""
    finished = finished_of(queue, [job], options.within)
    outcome = next(iter(finished.values()), None) or finished_since(queue, job, options.within)
    if options.json:
        show(options, outcome, str)
        return 0 if outcome["state"] == SUCCEEDED else exit_codes.JOB_FAILED
    output.write_exactly(display.value(value_of(outcome)))
    return 0
