"""The `declarations` command, which lists and removes the options of tasks that the cluster stores."""

import argparse

from glassraft.cli import options as args
from glassraft.cli.format.output import print_as_json_or_text
from glassraft.cli.format.tasks import format_declarations
from glassraft.cli.options import CommandRegistry


def add_commands(commands: CommandRegistry) -> None:
    add = commands.add_group("declarations", _list_declarations_command).add
    args.add_stale_read_option(add("list", _list_declarations_command, "list each task's queue and other options"))
    parser = add("drop", _drop_declaration_command, "remove a declaration that no running worker has any more")
    parser.add_argument("task", metavar="TASK", help="name of the task")
    parser.add_argument(
        "--queue", default="", help="queue of the declaration (default: all of the task's declarations)"
    )


def _list_declarations_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        listed = queue.declarations.list(stale=args.allows_stale_reads(options))
    print_as_json_or_text(options, listed, format_declarations)


def _drop_declaration_command(options: argparse.Namespace) -> None:
    with args.open_queue(options) as queue:
        queue.declarations.drop(options.task, options.queue)
    scope = f"its declaration for the queue {options.queue}" if options.queue else "its declarations"
    print_as_json_or_text(options, {"dropped": options.task}, lambda _: f"{options.task}: dropped {scope}")
