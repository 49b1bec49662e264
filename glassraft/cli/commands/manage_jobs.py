"""The commands that modify jobs: `cancel`, `retry`, `purge` and `update`."""

import argparse
from collections.abc import Sequence
from typing import Final

from glassraft.api_types import JobActionResult
from glassraft.cli import exit_codes
from glassraft.cli import options as args
from glassraft.cli.commands import bulk_operations
from glassraft.cli.format import jobs
from glassraft.cli.format.output import print_as_json_or_text
from glassraft.cli.job_flags import add_job_flags, specified_job_options
from glassraft.cli.options import CommandRegistry
from glassraft.util import text_file_decoding

_UPDATE_FLAGS: Final = ("priority", "delay", "at", "queue")


def add_commands(commands: CommandRegistry) -> None:
    bulk_operations.add_job_selection_arguments(
        commands.add(
            "cancel",
            _cancel_jobs_command,
            "cancel jobs; a running job is asked to stop and has a grace period (30 s by default)",
        )
    )
    parser = commands.add("retry", _retry_jobs_command, "retry dead or cancelled jobs")
    bulk_operations.add_job_selection_arguments(parser)
    parser.add_argument(
        "--attempts",
        type=int,
        default=0,
        metavar="N",
        help="number of attempts that each job gets (default: its original limit)",
    )
    parser.add_argument(
        "--alone", action="store_true", help="do not retry the dependent jobs that were cancelled because of these jobs"
    )
    bulk_operations.add_job_selection_arguments(
        commands.add("purge", _purge_jobs_command, "delete finished jobs with their results and history")
    )
    parser = commands.add("update", _update_job_command, "change a job that is waiting to run")
    parser.add_argument("id", metavar="ID", help="ID of the job")
    parser.add_argument("--args", metavar="JSON", help="new positional arguments, as a JSON list")
    parser.add_argument("--kwargs", metavar="JSON", help="new keyword arguments, as a JSON object")
    add_job_flags(parser, _UPDATE_FLAGS, show_defaults=False)


def _cancel_jobs_command(options: argparse.Namespace) -> int:
    filters = bulk_operations.parse_job_filter(options)
    with args.open_queue(options) as queue:
        if filters:
            return bulk_operations.run_bulk_operation(options, lambda: queue.cancel_where(**filters))
        return _print_per_job_results(options, queue.cancel_many(options.ids))


def _retry_jobs_command(options: argparse.Namespace) -> int:
    filters = bulk_operations.parse_job_filter(options)
    attempts, dependents = options.attempts, not options.alone
    with args.open_queue(options) as queue:
        if filters:
            return bulk_operations.run_bulk_operation(
                options, lambda: queue.retry_where(attempts=attempts, dependents=dependents, **filters)
            )
        return _print_per_job_results(options, queue.retry_many(options.ids, attempts, dependents=dependents))


def _purge_jobs_command(options: argparse.Namespace) -> int:
    filters = bulk_operations.parse_job_filter(options)
    with args.open_queue(options) as queue:
        if filters:
            return bulk_operations.run_bulk_operation(options, lambda: queue.purge_where(**filters))
        return _print_per_job_results(options, queue.purge_many(options.ids))


def _print_per_job_results(options: argparse.Namespace, responses: Sequence[JobActionResult]) -> int:
    print_as_json_or_text(options, responses, jobs.format_job_action_results)
    return 0 if all(response["ok"] for response in responses) else exit_codes.REQUEST_REJECTED


def _update_job_command(options: argparse.Namespace) -> None:
    changes = specified_job_options(options, _UPDATE_FLAGS)
    for name, text in args.specified_options(options, ("args", "kwargs")).items():
        changes[name] = text_file_decoding.parse_json(text, f"--{name}")
    with args.open_queue(options) as queue:
        state = queue.update(options.id, **changes)
    print_as_json_or_text(options, {"job": options.id, "state": state}, lambda _: f"{options.id}  {state}")
