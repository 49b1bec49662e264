"""The `queues` command, which lists, shows, pauses, resumes, limits and drops queues."""

import argparse
import sys
from functools import partial
from typing import Any, Final

from glassraft.cli import options as args
from glassraft.cli.format import queues
from glassraft.cli.format.output import show
from glassraft.cli.options import Commands
from glassraft.client.client import JobQueue
from glassraft.errors import BadArgument
from glassraft.jobqueue.times import seconds
from glassraft.rpc.faults import Fault

NO_LIMIT: Final = "none"


def add_commands(commands: Commands) -> None:
    queues = commands.group(
        "queues", _list, "list queues with their settings; show, pause, resume, limit or drop one"
    )
    args.add_stale(queues.add("list", _list, "list queues with their settings, and what waits in them"))
    made = queues.add("show", _show, "show a queue with its limits and the partitions that have work")
    made.add_argument("name", metavar="QUEUE")
    made.add_argument(
        "--start", default="", metavar="PARTITION", help="where there are many: from this one on"
    )
    args.add_stale(made)
    made = queues.add("pause", partial(_set, paused=True), "hand out no more jobs of a queue")
    made.add_argument("name", metavar="QUEUE")
    made = queues.add("resume", partial(_set, paused=False), "hand out a queue's jobs again")
    made.add_argument("name", metavar="QUEUE")
    _add_limits(queues.add("limit", _limit, "limit how many jobs of a queue or its partitions run, or start"))
    made = queues.add("drop", _drop, "remove a queue that has no jobs, with its settings and counts")
    made.add_argument("name", metavar="QUEUE")


def _add_limits(made: argparse.ArgumentParser) -> None:
    made.add_argument("name", metavar="QUEUE")
    made.add_argument("--max-running", metavar="N", help=f"how many run at a time, or {NO_LIMIT}")
    made.add_argument("--rate", metavar="N/S", help=f"so many starts in so many seconds, or {NO_LIMIT}")
    made.add_argument("--fair", choices=("on", "off"), help="whether takes go round the partitions")
    made.add_argument("--partition-max-running", metavar="N", help="for each partition")
    made.add_argument("--partition-rate", metavar="N/S", help="for each partition")
    made.add_argument(
        "--partition", metavar="NAME", help='--max-running and --rate are for this one; "" is of jobs without'
    )
    made.add_argument("--default", action="store_true", help="this partition is no exception any longer")


def _list(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        stats = queue.stats(stale=args.is_stale(options))
    listed = [
        {"queue": name, **stats["queues"].get(name, {}), "settings": stats["settings"].get(name, {})}
        for name in sorted({*stats["queues"], *stats["settings"]})
    ]
    show(options, listed, queues.queues)


def _limit(options: argparse.Namespace) -> int:
    of_one = _limits(options.max_running, options.rate)
    if options.default and options.partition is None:
        raise BadArgument("--default is about one partition: say which with --partition NAME")
    if options.default and of_one:
        raise BadArgument("--default takes the partition's own limits away: give no others with it")
    wanted: dict[str, Any] = of_one
    if options.partition is not None and (of_one or options.default):
        wanted = {"partitions": {options.partition: of_one or None}}
    of_each = _limits(options.partition_max_running, options.partition_rate)
    if options.partition is not None and (of_each or options.fair):
        raise BadArgument(
            "--partition is about one partition, whose limits are --max-running and --rate: what holds for each, "
            "and --fair, go without it"
        )
    wanted |= {f"partition_{name}": limit for name, limit in of_each.items()}
    if options.fair is not None:
        wanted["fair"] = options.fair == "on"
    if not wanted:
        raise BadArgument("say what to limit: --max-running N, --rate N/S, --partition-max-running N, ...")
    return _set(options, **wanted)


def _limits(max_running: str | None, rate: str | None) -> dict[str, Any]:
    """Parse the concurrency limit and the rate limit, omitting any that was not given."""
    wanted: dict[str, Any] = {}
    if max_running is not None:
        wanted["max_running"] = None if max_running == NO_LIMIT else _number(max_running)
    if rate is not None:
        wanted["rate"] = None if rate == NO_LIMIT else _rate(rate)
    return wanted


def _show(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        found = queue.get_queue(options.name, options.start, stale=options.stale)
    show(options, found, queues.one)


def _drop(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        queue.drop_queue(options.name)
    show(options, {"dropped": options.name}, lambda _: f"dropped {options.name}")


def _set(options: argparse.Namespace, **wanted: Any) -> int:
    with args.queue_of(options) as queue:
        is_new = not _is_there(queue, options.name)
        settings = queue.set_queue(options.name, **wanted)
    show(options, settings, queues.settings)
    if is_new:  # after a typo, the user would otherwise believe that the intended queue is paused
        print(f"queue {options.name!r} is new: there was none of this name", file=sys.stderr)
    return 0


def _is_there(queue: JobQueue, name: str) -> bool:
    try:
        queue.get_queue(name)
    except Fault as fault:
        if fault.name != "not_found":
            raise
        return False
    return True


def _number(text: str) -> int:
    if not text.isdecimal():
        raise BadArgument(f"so many jobs at a time is a whole number, or {NO_LIMIT}, not {text!r}")
    return int(text)


def _rate(text: str) -> tuple[int, float]:
    starts, _, per_s = text.partition("/")
    try:
        return int(starts), seconds(per_s)
    except (ValueError, BadArgument):
        raise BadArgument(
            f"--rate takes starts/seconds such as 100/60, or {NO_LIMIT}, not {text!r}"
        ) from None
