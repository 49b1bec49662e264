"""The `submit` command."""

import argparse
import sys
from contextlib import suppress
from typing import Any, Final

from glassraft.cli import options as args
from glassraft.cli.commands.inspect_jobs import answer_with_result
from glassraft.cli.commands.submit_file import submit_from
from glassraft.cli.format.output import show
from glassraft.cli.options import Commands, instant, seconds
from glassraft.cli.task_call import add_call, call_of, tell_of_unknown
from glassraft.client.client import JobQueue
from glassraft.errors import BadArgument, GlassraftError
from glassraft.jobqueue.commands.job_options import ON_CONFLICT, ON_DEPENDENCY
from glassraft.jobqueue.fields import typed_name
from glassraft.jobqueue.states import CANCELLED, DEAD
from glassraft.tasks.job import Job

JOB_OPTIONS: Final = (
    *("queue", "priority", "delay", "at", "deadline", "start_within", "timeout", "lease", "max_attempts"),
    *("retention", "after", "on_dependency", "key", "on_conflict", "unique_for", "tags", "batch", "on_dead"),
    "partition",
)
"""The command-line options that are passed to the client as job options of the same name."""


def add_commands(commands: Commands) -> None:
    made = commands.add("submit", _submit, "submit a job; prints its id, or with --wait its result")
    add_call(made, nargs="?")
    many = made.add_argument_group("many jobs from a file, instead of one task")
    many.add_argument(
        "--from",
        dest="source",
        metavar="FILE.jsonl",
        help='a job a line: {"task": "primes", "args": [1, 100], "delay": 60}; "-" is standard input',
    )
    many.add_argument("--skip", type=int, metavar="N", help="not the file's first N jobs")
    _add_job_options(made)
    made.add_argument("--wait", action="store_true", help="wait for the job and print its result")
    args.add_within(made)


def _add_job_options(made: argparse.ArgumentParser) -> None:
    made.add_argument("--queue", type=typed_name, help="(default)")
    made.add_argument("--priority", type=int, help="-1000 to 1000, higher first (0)")
    start = made.add_mutually_exclusive_group()
    start.add_argument("--delay", type=seconds, metavar="S", help="how long before it may run: 90, 10m, 2h")
    start.add_argument("--at", type=instant, metavar="TIME", help="when it may run: 2026-12-24T18:00")
    end = made.add_mutually_exclusive_group()
    end.add_argument("--start-within", type=seconds, metavar="S", help="after which it is not started")
    end.add_argument("--deadline", type=instant, metavar="TIME", help="when it is not started any more")
    made.add_argument("--timeout", type=seconds, metavar="S", help="how long an attempt may run")
    made.add_argument("--lease", type=seconds, metavar="S", help="after which a silent worker loses it (30)")
    made.add_argument("--max-attempts", type=int, metavar="N", help="how often it is tried (10)")
    made.add_argument("--retention", type=seconds, metavar="S", help="how long it is kept once finished")
    made.add_argument(
        "--after", action="append", metavar="ID", help="a job or batch that has to succeed first"
    )
    made.add_argument("--on-dependency", choices=ON_DEPENDENCY, help="if one of those does not (cancel)")
    made.add_argument(
        "--partition", type=typed_name, metavar="NAME", help="whose it is: for limits and fairness"
    )
    made.add_argument("--key", type=typed_name, help="unique in its queue while the job is not finished")
    made.add_argument("--on-conflict", choices=ON_CONFLICT, help="if another job holds the key (return it)")
    made.add_argument(
        "--unique-for", type=seconds, metavar="S", help="how long it keeps its key once finished"
    )
    made.add_argument(
        "--tag", dest="tags", type=typed_name, action="append", metavar="NAME", help="a name to find it by"
    )
    made.add_argument("--batch", type=typed_name, metavar="NAME", help="the open batch that it belongs to")
    made.add_argument("--on-dead", metavar="TASK", help="submitted with its id if it dies")


def _submit(options: argparse.Namespace) -> int:
    if (options.task is None) == (options.source is None):
        raise BadArgument("submit takes a task with its arguments, or --from FILE.jsonl")
    if options.source is not None:
        return submit_from(options, args.given(options, JOB_OPTIONS))
    arguments, kwargs = call_of(options)
    tell_of_unknown([options.task])
    wanted = args.given(options, JOB_OPTIONS)
    with args.queue_of(options) as queue:
        job = queue.submit(options.task, *arguments, kwargs=kwargs or None, **wanted)
        if job.how != "new":
            print(f"job {job} holds the key {options.key!r}: {_came_of(queue, job)}", file=sys.stderr)
        if not options.wait:
            show(options, {"id": job, "how": job.how}, lambda _: job)
            return 0
        if not options.json and job.how == "new":
            print(f"submitted {job}", file=sys.stderr)
        return answer_with_result(queue, job, options)


def _came_of(queue: JobQueue, job: Job[Any]) -> str:
    """Describe the effect of a submission whose key `job` holds, with a remedy if that job is dead or cancelled."""
    if job.how == "replaced":
        return "it has the new arguments"
    # The submission succeeded, even if the job has since been removed or the cluster has lost its leader.
    with suppress(GlassraftError):
        state = queue.get(job)["state"]
        if state in (DEAD, CANCELLED):
            return f"nothing was submitted. It is {state}: retry it, or purge it, which frees the key"
    return "nothing was submitted"
