"""Bulk operations, which cancel, retry or purge all jobs that match a filter, and the `bulk` command."""

import argparse
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final

from glassraft.cli import options as args
from glassraft.cli.format import batches
from glassraft.cli.format.output import show
from glassraft.cli.options import Commands, seconds
from glassraft.client.batches import Bulk, polled
from glassraft.errors import BadArgument
from glassraft.jobqueue.states import STATES
from glassraft.util.progress_bar import Progress

_FILTERS: Final = ("state", "queue", "task", "tag", "batch", "partition")


def add_commands(commands: Commands) -> None:
    made = commands.add("bulk", _bulk, "show how far cancel, retry or purge of many jobs has come")
    made.add_argument("id", metavar="ID")
    made.add_argument("--wait", action="store_true", help="wait until it is done")


def add_ids_or_filter(made: argparse.ArgumentParser) -> None:
    """Add the arguments that select jobs, either by ID or by filter."""
    made.add_argument("ids", nargs="*", metavar="ID")
    filters = made.add_argument_group("all jobs that have in common, instead of ids")
    filters.add_argument("--state", choices=STATES)
    for name in _FILTERS[1:]:
        filters.add_argument(f"--{name}")
    filters.add_argument("--older-than", type=seconds, metavar="S", help="submitted longer ago: 10m, 2h, 7d")
    filters.add_argument("--detach", action="store_true", help="print the operation's id, and do not wait")


def wanted_by(options: argparse.Namespace) -> dict[str, Any]:
    """Return the job filter, which is empty if IDs were given. Raise `BadArgument` for neither or both."""
    wanted = args.given(options, _FILTERS)
    if options.older_than is not None:
        wanted["before"] = time.time() - options.older_than
    if bool(options.ids) == bool(wanted):
        raise BadArgument("give the jobs' ids, or what they have in common such as --state or --queue")
    return wanted


def follow(options: argparse.Namespace, begin: Callable[[], Bulk]) -> int:
    """Start a bulk operation and show its progress unless --detach is given. Ctrl-C does not stop the operation."""
    bulk = begin()
    if options.detach:
        show(options, {"bulk": bulk}, lambda _: bulk)
        return 0
    return _wait(options, bulk)


def _wait(options: argparse.Namespace, bulk: Bulk) -> int:
    with _told_when_interrupted(bulk), Progress("done", 100, in_percent=True, only_seen=True) as bar:
        for found in polled(bulk.refresh, None):
            bar.is_at(found["done"] // 10, batches.bulk(found))
            if found["is_done"]:
                break
    show(options, found, batches.bulk)
    return 0


@contextmanager
def _told_when_interrupted(bulk: Bulk) -> Iterator[None]:
    try:
        yield
    except KeyboardInterrupt:
        print(f"\nit goes on; bulk {bulk} shows how far it is", file=sys.stderr)
        raise


def _bulk(options: argparse.Namespace) -> int:
    with args.queue_of(options) as queue:
        if options.wait:
            return _wait(options, queue.bulk(options.id))
        show(options, queue.get_bulk(options.id), batches.bulk)
    return 0
