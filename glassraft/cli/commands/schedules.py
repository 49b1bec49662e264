"""The `schedules` command, which adds, lists, shows, drops and fires schedules."""

import argparse
from typing import Final

from glassraft.cli import exit_codes
from glassraft.cli import options as args
from glassraft.cli.format import schedules
from glassraft.cli.format.output import show
from glassraft.cli.options import Commands, seconds
from glassraft.cli.task_call import add_call, call_of, tell_of_unknown
from glassraft.jobqueue.commands.job_options import ON_CONFLICT
from glassraft.jobqueue.commands.schedule_options import CATCH_UP, OVERLAP
from glassraft.jobqueue.fields import typed_name

_OPTIONS: Final = (
    *("every", "cron", "zone", "overlap", "catch_up", "queue", "priority", "start_within", "retention"),
    *("timeout", "max_attempts", "key", "on_conflict"),
)


def add_commands(commands: Commands) -> None:
    about = "submit jobs again and again: add, list, show, drop or run schedules"
    add = commands.group("schedules", _list, about).add
    made = add("add", _add, "make a schedule, or change the one of this name")
    made.add_argument("name", metavar="NAME")
    add_call(made)
    times = made.add_mutually_exclusive_group(required=True)
    times.add_argument("--every", type=seconds, metavar="S", help="submit the job so often: 90, 10m, 2h")
    times.add_argument(
        "--cron", metavar="LINE", help="minute hour day month weekday, such as '30 2 * * mon-fri'"
    )
    made.add_argument("--zone", metavar="ZONE", help="whose clocks --cron means, such as Europe/Berlin (UTC)")
    made.add_argument("--overlap", choices=OVERLAP, help="where the last job is unfinished (skip)")
    made.add_argument("--catch-up", choices=CATCH_UP, help="of what was due while no node led (one)")
    _add_job_options(made)
    args.add_stale(add("list", _list, "list the schedules, and when each is due"))
    made = add("show", _show, "show all about a schedule, with its history")
    made.add_argument("name", metavar="NAME")
    args.add_stale(made)
    made = add("drop", _drop, "remove a schedule; the jobs that it submitted stay")
    made.add_argument("name", metavar="NAME")
    made = add("run", _run, "fire a schedule now, whenever it is due")
    made.add_argument("name", metavar="NAME")


def _add_job_options(made: argparse.ArgumentParser) -> None:
    made.add_argument("--queue", type=typed_name, help="(default)")
    made.add_argument("--priority", type=int, help="-1000 to 1000, higher first (0)")
    made.add_argument("--start-within", type=seconds, metavar="S", help="after which it is not started")
    made.add_argument("--retention", type=seconds, metavar="S", help="how long it is kept once finished")
    made.add_argument("--timeout", type=seconds, metavar="S", help="how long an attempt may run")
    made.add_argument("--max-attempts", type=int, metavar="N", help="how often it is tried (10)")
    made.add_argument("--key", type=typed_name, help="unique in its queue while the job is not finished")
    made.add_argument("--on-conflict", choices=ON_CONFLICT, help="if another job holds the key (return it)")


def _add(options: argparse.Namespace) -> None:
    arguments, kwargs = call_of(options)
    tell_of_unknown([options.task])
    wanted = args.given(options, _OPTIONS)
    with args.queue_of(options) as queue:
        answer = queue.schedules.set(options.name, options.task, *arguments, kwargs=kwargs or None, **wanted)
    show(options, answer, schedules.was_set)


def _list(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        listed = queue.schedules.list(stale=args.is_stale(options))
    show(options, listed, schedules.schedules)


def _show(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        schedule = queue.schedules.get(options.name, stale=options.stale)
    show(options, schedule, schedules.schedule)


def _drop(options: argparse.Namespace) -> None:
    with args.queue_of(options) as queue:
        queue.schedules.drop(options.name)
    show(options, {"dropped": options.name}, lambda _: f"dropped {options.name}")


def _run(options: argparse.Namespace) -> int:
    with args.queue_of(options) as queue:
        answer = queue.schedules.run(options.name)
    show(options, answer, schedules.firing)
    return 0 if answer["event"] == "fired" else exit_codes.REFUSED
