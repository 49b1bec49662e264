"""The `batches` command, which lists, shows, opens and closes batches (named sets of jobs)."""

import argparse
from typing import Final

from glassraft.cli import options as args
from glassraft.cli.format import batches
from glassraft.cli.format.jobs import format_obstacles
from glassraft.cli.format.output import print_as_json_or_text, print_warning
from glassraft.cli.options import CommandRegistry

_MAX_LISTED_BATCHES: Final = 50


def add_commands(commands: CommandRegistry) -> None:
    group = commands.add_group("batches", _list_job_batches_command)
    args.add_stale_read_option(
        group.add("list", _list_job_batches_command, "list the newest batches with their job counts")
    )
    parser = group.add("show", _show_job_batch_command, "show a batch, given its name or ID")
    parser.add_argument("name", metavar="NAME", help="name or ID of the batch")
    args.add_stale_read_option(parser)
    parser = group.add(
        "open", _open_job_batch_command, "open a batch, or reuse the open batch with this name, and print its ID"
    )
    parser.add_argument("name", metavar="NAME", nargs="?", default="", help="name of the batch (default: its ID)")
    parser = group.add(
        "close",
        _close_job_batch_command,
        "close a batch, so that jobs that depend on it can start once its jobs have finished",
    )
    parser.add_argument("name", metavar="NAME", help="name or ID of the batch")


def _list_job_batches_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        newest = queue.list_batches(stale=args.allows_stale_reads(options))["batches"]
        listed = newest[:_MAX_LISTED_BATCHES]
        is_plain = options.json or all(batch["is_finished"] for batch in listed)
        obstacles = "" if is_plain else format_obstacles(queue.stats(stale=args.allows_stale_reads(options)))
    print_as_json_or_text(options, listed, lambda _: batches.format_batch_list(listed) + obstacles)
    if len(newest) > len(listed):
        print_warning(f"only the newest {len(listed)} batches are listed; use `batches show NAME` for an older one")


def _show_job_batch_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        batch = queue.get_batch(options.name, stale=options.stale)
        obstacles = "" if options.json or batch["is_finished"] else format_obstacles(queue.stats(stale=options.stale))
    print_as_json_or_text(options, batch, lambda _: batches.format_batch_details(batch) + obstacles)


def _open_job_batch_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        batch = queue.batch(options.name)
    print_as_json_or_text(options, {"batch": batch.id, "name": batch.name}, lambda _: batch.id)


def _close_job_batch_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        queue.close_batch(options.name)
        batch = queue.get_batch(options.name)
    print_as_json_or_text(options, batch, batches.format_batch_details)
