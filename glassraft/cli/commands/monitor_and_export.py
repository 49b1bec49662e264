"""The `watch` command, which shows live queue statistics, and `export`, which prints jobs as JSON lines."""

import argparse
import json
import sys
import time
from itertools import count
from typing import Final

from glassraft.api_types import Stats
from glassraft.cli import options as args
from glassraft.cli.commands.inspect_jobs import add_filter_options, iter_matching_jobs
from glassraft.cli.commands.workers import fetch_workers
from glassraft.cli.exported_jobs import omit_max_attempts_unless_given
from glassraft.cli.format import jobs, output
from glassraft.cli.options import CommandRegistry, parse_duration
from glassraft.client.client import JobQueue
from glassraft.errors import BadArgument, NoQuorum
from glassraft.util.argparse_types import int_at_least

DEFAULT_WATCH_INTERVAL_S: Final = 1.0
EXPORT_PAGE_SIZE: Final = 1_000

_ANSI_CLEAR_SCREEN: Final = "\x1b[H\x1b[J"


def add_commands(commands: CommandRegistry) -> None:
    parser = commands.add("watch", _watch_queues_command)
    parser.add_argument(
        "--every",
        type=parse_duration,
        default=DEFAULT_WATCH_INTERVAL_S,
        metavar="S",
        help="refresh interval (default: 1 s)",
    )
    parser.add_argument(
        "--times", type=int, default=0, metavar="N", help="exit after this many refreshes (default: no limit)"
    )
    parser = commands.add("export", _export_jobs_command)
    add_filter_options(parser)
    parser.add_argument("--limit", type=int_at_least(1), metavar="N", help="maximum number of jobs (default: no limit)")
    parser.add_argument("--full", action="store_true", help="include each job's arguments, result and history")
    args.add_stale_read_option(parser)


def _watch_queues_command(options: argparse.Namespace) -> None:
    if options.every <= 0:
        raise BadArgument("--every must be greater than 0 seconds")
    with args.open_queue(options, reports_outage_early=True) as queue:
        previous: Stats | None = None
        for iteration in range(options.times) if options.times else count():
            if iteration:
                time.sleep(options.every)
            previous = _refresh_screen(queue, previous, options)


def _refresh_screen(queue: JobQueue, previous: Stats | None, options: argparse.Namespace) -> Stats | None:
    """Poll and print the statistics, and return them. Without a quorum, print the error and return `previous`."""
    try:
        stats, workers = queue.stats(), fetch_workers(queue)
    except NoQuorum as error:
        print(f"{error}; retrying", file=sys.stderr, flush=True)
        return previous
    if options.json:
        print(json.dumps({**stats, "workers": workers}), flush=True)
    else:
        text = jobs.format_queue_and_worker_dashboard(stats, previous, workers) + "\n"
        if output.is_terminal():
            print(_ANSI_CLEAR_SCREEN, end="")
            text = output.crop_to_terminal(text)
        output.print_text(text)
    return stats


def _export_jobs_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        for job in iter_matching_jobs(queue, options, EXPORT_PAGE_SIZE, options.limit, full=options.full):
            print(json.dumps(omit_max_attempts_unless_given(job)))
