"""The `logs` command, which prints the event logs on this host as sentences."""

import argparse
from pathlib import Path

from glassraft.cli.options import CommandRegistry, selected_config_path
from glassraft.errors import BadArgument
from glassraft.narration import log_command


def add_commands(commands: CommandRegistry) -> None:
    log_command.add_options(commands.add("logs", _logs_command))


def _logs_command(options: argparse.Namespace) -> None:
    log_command.run(options, None if options.directory else _find_config_file(options), as_json=options.json)


def _find_config_file(options: argparse.Namespace) -> Path:
    path = selected_config_path(options)
    if path is None:
        raise BadArgument("logs reads files on this host, not addresses; use --config FILE or --directory DIR")
    return path
