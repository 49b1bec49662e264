"""The `watch` and `export` commands."""

import argparse
import json
import sys
import time
from collections.abc import Mapping
from itertools import count
from typing import Any, Final

from glassraft.cli import options as args
from glassraft.cli.commands.inspect_jobs import add_filters, wanted_jobs
from glassraft.cli.commands.workers import workers_of
from glassraft.cli.format import jobs, output
from glassraft.cli.options import Commands, seconds
from glassraft.client.client import JobQueue
from glassraft.errors import BadArgument, NoQuorum
from glassraft.util.argparse_types import at_least

EVERY_S: Final = 1.0
PAGE: Final = 1_000

_CLEAR: Final = "\x1b[H\x1b[J"


def add_commands(commands: Commands) -> None:
    made = commands.add("watch", _watch, "show queues, rates and workers until stopped with Ctrl-C")
    made.add_argument("--every", type=seconds, default=EVERY_S, metavar="S", help="how often (1 s)")
    made.add_argument("--times", type=int, default=0, metavar="N", help="how often in all (without end)")
    made = commands.add("export", _export, "print jobs as JSON lines, the newest first")
    add_filters(made)
    made.add_argument("--limit", type=at_least(1), metavar="N", help="how many at most (all)")
    made.add_argument("--full", action="store_true", help="with arguments, result and history")
    args.add_stale(made)


def _watch(options: argparse.Namespace) -> None:
    if options.every <= 0:
        raise BadArgument("--every must be more than 0 seconds")
    with args.queue_of(options) as queue:
        before: Mapping[str, Any] | None = None
        for turn in range(options.times) if options.times else count():
            if turn:
                time.sleep(options.every)
            before = _look(queue, before, options)


def _look(
    queue: JobQueue, before: Mapping[str, Any] | None, options: argparse.Namespace
) -> Mapping[str, Any] | None:
    """Poll and print the statistics, and return them. Without a quorum, print the error and return `previous`."""
    try:
        stats, workers = queue.stats(), workers_of(queue)
    except NoQuorum as error:
        print(f"{error}; still looking", file=sys.stderr, flush=True)
        return before
    if options.json:
        print(json.dumps({**stats, "workers": workers}), flush=True)
    else:
        text = jobs.watched(stats, before, workers) + "\n"
        if output.is_seen():
            print(_CLEAR, end="")
            text = output.fitted(text)
        output.write(text)
    return stats


def _export(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        for job in wanted_jobs(queue, options, PAGE, options.limit, whole=options.full):
            print(json.dumps(job))
