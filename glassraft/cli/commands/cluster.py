"""The `cluster` command, which shows the status of the nodes and changes the cluster's settings."""

import argparse
from typing import Any, Final

from glassraft.cli import options as args
from glassraft.cli.commands.launch import MEMBERSHIP, not_run
from glassraft.cli.format import cluster
from glassraft.cli.format.output import show
from glassraft.cli.options import Commands, whole_number
from glassraft.client.cluster_settings import TIMES
from glassraft.errors import BadArgument

DEFAULT: Final = "default"


def add_commands(commands: Commands) -> None:
    """Register `cluster`. Its `run` and membership subcommands are dispatched by launch.py."""
    cluster = commands.group(
        "cluster", _show, "show how the nodes are and what the cluster allows; change that"
    )
    args.add_stale(cluster.add("show", _show, "show how the nodes are, and what the cluster allows"))
    cluster.add("run", not_run, "start a cluster on this machine, with the window (cluster run --help)")
    for name, what in MEMBERSHIP.items():
        cluster.add(name, not_run, what)
    cluster.add("pause", _pause, "let no job start, and schedules pass over their times")
    cluster.add("resume", _resume, "let jobs start again, in a restored cluster for the first time")
    made = cluster.add("set", _set, "change what the cluster allows")
    made.add_argument(
        "settings",
        nargs="+",
        metavar="NAME=VALUE",
        help=f"such as max_unfinished=5000, unknown_task_for=12h, max_bytes=20GiB, or ={DEFAULT}",
    )


def _show(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        found = queue.get_cluster(stale=args.is_stale(options))
    show(options, found, cluster.cluster)


def _set(options: argparse.Namespace) -> None:
    wanted = dict(_setting(text) for text in options.settings)
    with args.queue_of(options) as queue:
        settings = queue.set_cluster(**wanted)
    show(options, settings, cluster.settings)


def _pause(options: argparse.Namespace) -> None:
    _set_paused(options, 1)


def _resume(options: argparse.Namespace) -> None:
    _set_paused(options, 0)


def _set_paused(options: argparse.Namespace, paused: int) -> None:
    with args.queue_of(options) as queue:
        found = queue.set_cluster(paused=paused)
    show(options, {"paused": found["paused"]}, lambda _: "paused" if paused else "resumed")


def _setting(text: str) -> tuple[str, Any]:
    name, found, value = text.partition("=")
    if not found:
        raise BadArgument(f"a setting is NAME=VALUE such as max_unfinished=5000, not {text!r}")
    if value == DEFAULT:
        return name, None
    return name, value if name in TIMES else whole_number(name, value, is_size=name in cluster.SIZES)
