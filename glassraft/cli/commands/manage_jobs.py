"""The commands that modify jobs: `cancel`, `retry`, `purge` and `update`."""

import argparse
from collections.abc import Mapping, Sequence
from typing import Any

from glassraft.cli import exit_codes
from glassraft.cli import options as args
from glassraft.cli.commands import bulk
from glassraft.cli.format import jobs
from glassraft.cli.format.output import show
from glassraft.cli.options import Commands, instant, seconds
from glassraft.jobqueue.fields import typed_name
from glassraft.util import text_input


def add_commands(commands: Commands) -> None:
    bulk.add_ids_or_filter(
        commands.add("cancel", _cancel, "cancel jobs; what runs is told to stop, and has 30 s for it")
    )
    made = commands.add("retry", _retry, "run dead or cancelled jobs again")
    bulk.add_ids_or_filter(made)
    made.add_argument("--attempts", type=int, default=0, metavar="N", help="how many each gets (as at first)")
    made.add_argument("--alone", action="store_true", help="not the jobs that were cancelled because of it")
    bulk.add_ids_or_filter(
        commands.add("purge", _purge, "remove finished jobs, with their results and histories")
    )
    made = commands.add("update", _update, "change a job that does not run yet")
    made.add_argument("id", metavar="ID")
    made.add_argument("--args", metavar="JSON", help="its arguments, as a JSON list")
    made.add_argument("--kwargs", metavar="JSON", help="its arguments by name, as a JSON object")
    made.add_argument("--priority", type=int)
    start = made.add_mutually_exclusive_group()
    start.add_argument("--delay", type=seconds, metavar="S", help="how long from now before it may run")
    start.add_argument("--at", type=instant, metavar="TIME", help="when it may run")
    made.add_argument("--queue", type=typed_name)


def _cancel(options: argparse.Namespace) -> int:
    wanted = bulk.wanted_by(options)
    with args.queue_of(options) as queue:
        if wanted:
            return bulk.follow(options, lambda: queue.cancel_where(**wanted))
        return _answer(options, queue.cancel_many(options.ids))


def _retry(options: argparse.Namespace) -> int:
    wanted = bulk.wanted_by(options)
    attempts, dependents = options.attempts, not options.alone
    with args.queue_of(options) as queue:
        if wanted:
            return bulk.follow(
                options, lambda: queue.retry_where(attempts=attempts, dependents=dependents, **wanted)
            )
        return _answer(options, queue.retry_many(options.ids, attempts, dependents=dependents))


def _purge(options: argparse.Namespace) -> int:
    wanted = bulk.wanted_by(options)
    with args.queue_of(options) as queue:
        if wanted:
            return bulk.follow(options, lambda: queue.purge_where(**wanted))
        return _answer(options, queue.purge_many(options.ids))


def _answer(options: argparse.Namespace, answers: Sequence[Mapping[str, Any]]) -> int:
    show(options, answers, jobs.done_by_hand)
    return 0 if all(answer["ok"] for answer in answers) else exit_codes.REFUSED


def _update(options: argparse.Namespace) -> None:
    wanted = args.given(options, ("priority", "delay", "at", "queue"))
    for name, text in args.given(options, ("args", "kwargs")).items():
        wanted[name] = text_input.parse(text, f"--{name}")
    with args.queue_of(options) as queue:
        state = queue.update(options.id, **wanted)
    show(options, {"job": options.id, "state": state}, lambda _: f"{options.id}  {state}")
