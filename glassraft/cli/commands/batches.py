"""The `batches` command, which lists, shows, opens and closes batches (named sets of jobs)."""

import argparse

from glassraft.cli import options as args
from glassraft.cli.format import batches
from glassraft.cli.format.output import print_result
from glassraft.cli.options import CommandRegistry


def add_commands(commands: CommandRegistry) -> None:
    group = commands.add_group("batches", _run_list, "named sets of jobs: list, show, open or close them")
    args.add_stale_option(group.add("list", _run_list, "list the newest batches, with their counts"))
    parser = group.add("show", _run_show, "show one batch, by its name or id")
    parser.add_argument("name", metavar="NAME")
    args.add_stale_option(parser)
    parser = group.add("open", _run_open, "open a batch, or go on with the open one of this name; prints its id")
    parser.add_argument("name", metavar="NAME", nargs="?", default="")
    parser = group.add("close", _run_close, "close a batch: what comes after it can begin once its jobs are finished")
    parser.add_argument("name", metavar="NAME")


def _run_list(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        listed = queue.list_batches(stale=args.allows_stale_reads(options))["batches"][:50]
    print_result(options, listed, batches.format_batch_list)


def _run_show(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        batch = queue.get_batch(options.name, stale=options.stale)
    print_result(options, batch, batches.format_batch_details)


def _run_open(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        batch = queue.batch(options.name)
    print_result(options, {"batch": batch.id, "name": batch.name}, lambda _: batch.id)


def _run_close(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        queue.close_batch(options.name)
        batch = queue.get_batch(options.name)
    print_result(options, batch, batches.format_batch_details)
