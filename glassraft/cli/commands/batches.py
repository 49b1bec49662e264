"""The `batches` command, which lists, shows, opens and closes batches."""

import argparse

from glassraft.cli import options as args
from glassraft.cli.format import batches
from glassraft.cli.format.output import show
from glassraft.cli.options import Commands


def add_commands(commands: Commands) -> None:
    group = commands.group("batches", _list, "named sets of jobs: list, show, open or close them")
    args.add_stale(group.add("list", _list, "list the newest batches, with their counts"))
    made = group.add("show", _show, "show one batch, by its name or id")
    made.add_argument("name", metavar="NAME")
    args.add_stale(made)
    made = group.add("open", _open, "open a batch, or go on with the open one of this name; prints its id")
    made.add_argument("name", metavar="NAME", nargs="?", default="")
    made = group.add(
        "close", _close, "close a batch: what comes after it can begin once its jobs are finished"
    )
    made.add_argument("name", metavar="NAME")


def _list(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        listed = queue.list_batches(stale=args.is_stale(options))["batches"][:50]
    show(options, listed, batches.batches)


def _show(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        batch = queue.get_batch(options.name, stale=options.stale)
    show(options, batch, batches.batch)


def _open(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        batch = queue.batch(options.name)
    show(options, {"batch": batch.id, "name": batch.name}, lambda _: batch.id)


def _close(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        queue.close_batch(options.name)
        batch = queue.get_batch(options.name)
    show(options, batch, batches.batch)
