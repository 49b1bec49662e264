"""The `queues` command, which lists, shows, pauses, resumes, limits and drops queues."""

import argparse
import sys
from functools import partial
from typing import Any, Final

from glassraft.cli import options as args
from glassraft.cli.format import queues
from glassraft.cli.format.jobs import format_obstacles
from glassraft.cli.format.output import print_as_json_or_text
from glassraft.cli.options import CommandRegistry
from glassraft.errors import BadArgument
from glassraft.jobqueue.time_parsing import parse_duration
from glassraft.rpc.xmlrpc_faults import call_unless_not_found

NO_LIMIT_KEYWORD: Final = "none"


def add_commands(commands: CommandRegistry) -> None:
    group = commands.add_group("queues", _list_queues_command)
    args.add_stale_read_option(
        group.add("list", _list_queues_command, "list queues with their job counts and settings")
    )
    parser = group.add(
        "show",
        _show_queue_command,
        "show a queue's limits and its partitions (tenants) that have ready or running jobs",
    )
    parser.add_argument("name", metavar="QUEUE", help="name of the queue")
    parser.add_argument("--start", default="", metavar="PARTITION", help="start the list of partitions at this one")
    args.add_stale_read_option(parser)
    parser = group.add(
        "pause", partial(_update_queue_settings, paused=True), "pause a queue, so that workers cannot claim its jobs"
    )
    parser.add_argument("name", metavar="QUEUE", help="name of the queue")
    parser = group.add("resume", partial(_update_queue_settings, paused=False), "resume a paused queue")
    parser.add_argument("name", metavar="QUEUE", help="name of the queue")
    _add_limit_options(
        group.add(
            "limit",
            _set_queue_limits_command,
            "set concurrency and rate limits for a queue or its partitions (tenants)",
        )
    )
    parser = group.add("drop", _drop_queue_command, "delete an empty queue with its settings and counters")
    parser.add_argument("name", metavar="QUEUE", help="name of the queue")


def _add_limit_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("name", metavar="QUEUE", help="name of the queue")
    parser.add_argument(
        "--max-running", metavar="N", help=f"concurrency limit: maximum number of running jobs, or {NO_LIMIT_KEYWORD}"
    )
    parser.add_argument(
        "--rate", metavar="N/S", help=f"rate limit: at most N job starts per S seconds, or {NO_LIMIT_KEYWORD}"
    )
    parser.add_argument(
        "--fair", choices=("on", "off"), help="whether workers claim jobs from the partitions in round-robin order"
    )
    parser.add_argument("--partition-max-running", metavar="N", help="default concurrency limit of each partition")
    parser.add_argument("--partition-rate", metavar="N/S", help="default rate limit of each partition")
    parser.add_argument(
        "--partition",
        metavar="NAME",
        help='apply --max-running and --rate to this partition only; "" selects the jobs without a partition',
    )
    parser.add_argument(
        "--default", action="store_true", help="reset the partition to the queue's default partition limits"
    )


def _list_queues_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        stats = queue.stats(stale=args.allows_stale_reads(options))
    listed = [
        {"queue": name, **stats["queues"].get(name, {}), "settings": stats["settings"].get(name, {})}
        for name in sorted({*stats["queues"], *stats["settings"]})
    ]
    print_as_json_or_text(options, listed, lambda _: queues.format_queue_list(listed) + format_obstacles(stats))


def _set_queue_limits_command(options: argparse.Namespace) -> int:
    limits = _parse_limits(options.max_running, options.rate)
    if options.default and options.partition is None:
        raise BadArgument("--default applies to one partition: specify it with --partition NAME")
    if options.default and limits:
        raise BadArgument(
            "--default removes the partition's own limits and cannot be combined with --max-running or --rate"
        )
    changes: dict[str, Any] = limits
    if options.partition is not None and (limits or options.default):
        changes = {"partitions": {options.partition: limits or None}}
    per_partition = _parse_limits(options.partition_max_running, options.partition_rate)
    if options.partition is not None and (per_partition or options.fair):
        raise BadArgument(
            "--partition cannot be combined with --partition-max-running, --partition-rate or --fair, "
            "which apply to all partitions: use --max-running and --rate to limit one partition"
        )
    changes |= {f"partition_{name}": limit for name, limit in per_partition.items()}
    if options.fair is not None:
        changes["fair"] = options.fair == "on"
    if not changes:
        raise BadArgument("specify a limit: --max-running N, --rate N/S, --partition-max-running N, ...")
    return _update_queue_settings(options, **changes)


def _parse_limits(max_running: str | None, rate: str | None) -> dict[str, Any]:
    """Parse the concurrency limit and the rate limit, omitting any that was not given."""
    changes: dict[str, Any] = {}
    if max_running is not None:
        changes["max_running"] = None if max_running == NO_LIMIT_KEYWORD else _parse_max_running_jobs(max_running)
    if rate is not None:
        changes["rate"] = None if rate == NO_LIMIT_KEYWORD else _parse_rate_limit(rate)
    return changes


def _show_queue_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        details = queue.get_queue(options.name, options.start, stale=options.stale)
        obstacles = "" if options.json else format_obstacles(queue.stats(stale=options.stale), [details["queue"]])
    print_as_json_or_text(options, details, lambda _: queues.format_queue_details(details) + obstacles)


def _drop_queue_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        queue.drop_queue(options.name)
    print_as_json_or_text(options, {"dropped": options.name}, lambda _: f"dropped {options.name}")


def _update_queue_settings(options: argparse.Namespace, **changes: Any) -> int:
    with args.open_queue(options) as queue:
        is_new = call_unless_not_found(partial(queue.get_queue, options.name)) is None
        settings = queue.set_queue(options.name, **changes)
    print_as_json_or_text(options, settings, queues.format_queue_settings)
    if is_new:  # after a typo, the user would otherwise believe that the intended queue is paused
        print(f"queue {options.name!r} did not exist and has been created", file=sys.stderr)
    return 0


def _parse_max_running_jobs(text: str) -> int:
    if not text.isdecimal():
        raise BadArgument(f"a concurrency limit must be an integer or {NO_LIMIT_KEYWORD}, not {text!r}")
    return int(text)


def _parse_rate_limit(text: str) -> tuple[int, float]:
    starts, _, per_s = text.partition("/")
    if not starts.strip().isdecimal() or not per_s:
        raise BadArgument(f"a rate limit must be STARTS/SECONDS, such as 100/60, or {NO_LIMIT_KEYWORD}, not {text!r}")
    return int(starts), parse_duration(per_s)
