"""The commands that start a node, a local cluster, the visualizer window or the lab.

Each runs a separate program (node.py, cluster.py, visualizer.py or glassraft.lab) in this process, with its own
arguments.
"""

import argparse
import runpy
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final, NoReturn

from glassraft.cli.options import CommandRegistry, split_global_options
from glassraft.client.addresses import parse_cluster_location
from glassraft.errors import BadArgument
from glassraft.util.entry_script_paths import SCRIPTS_DIR
from glassraft.util.suggested_commands import SCRIPT_COMMAND_BY_SUBCOMMAND

HELP_BY_MEMBERSHIP_SUBCOMMAND: Final = {
    "members": "list the members of the cluster",
    "lead": "transfer leadership to another node, for example before you stop the leader's host",
    "add": "add a running node to the cluster; it becomes a voter once it has caught up",
    "remove": "remove a node from the cluster",
}
"""Help strings of the `cluster` subcommands that are forwarded to cluster.py under the same names."""

SCRIPT_FILE_BY_SUBCOMMAND: Final = {words: command[0] for words, command in SCRIPT_COMMAND_BY_SUBCOMMAND.items()}


def add_commands(commands: CommandRegistry) -> None:
    """List `node`, `window` and `lab` in --help. `dispatch_to_node_or_gui_script` runs them before the main parser
    is reached."""
    commands.add("node", reject_misplaced_global_option)
    commands.add("window", reject_misplaced_global_option)
    commands.add("lab", reject_options_before_lab)


def reject_options_before_lab(options: argparse.Namespace) -> NoReturn:
    """Raise `BadArgument` because an option preceded `lab`, which has none of the global options."""
    raise BadArgument(f"options must follow the lab's command: {options.command.prog} test FILE --json")


def reject_misplaced_global_option(options: argparse.Namespace) -> NoReturn:
    """Raise `BadArgument` because an abbreviated option preceded a command, such as `node`, that runs a script."""
    raise BadArgument(f"options must follow the command: {options.command.prog} --config FILE")


def dispatch_to_node_or_gui_script(arguments: Sequence[str]) -> None:
    """Run node.py, cluster.py, visualizer.py or the lab and exit if the command line selects one. Otherwise return."""
    if list(arguments[:1]) == ["lab"]:
        sys.argv[1:] = arguments[1:]
        runpy.run_module("glassraft.lab", run_name="__main__")
    options, remaining = split_global_options(arguments)
    for subcommand, script in SCRIPT_FILE_BY_SUBCOMMAND.items():
        if tuple(remaining[: len(subcommand)]) == subcommand:
            script_command = SCRIPT_COMMAND_BY_SUBCOMMAND[subcommand][1:]
            if options.json and subcommand == ("cluster", "members"):  # The script has this option itself.
                options.json = False
                remaining.append("--json")
            config_arguments = _build_config_arguments(subcommand, options)
            # The script's usage and error messages start with argv[0], and add the script's own subcommand.
            program = " ".join([Path(sys.argv[0]).name, *subcommand[: len(subcommand) - len(script_command)]])
            sys.argv[:] = [program, *config_arguments, *script_command, *remaining[len(subcommand) :]]
            sys.path.insert(0, str(SCRIPTS_DIR))
            _run_script(SCRIPTS_DIR / script)


def _run_script(path: Path) -> None:
    """Run a script as the main program. Unlike `runpy.run_path`, this leaves `sys.argv[0]` unchanged."""
    exec(compile(path.read_bytes(), path, "exec"), {"__name__": "__main__", "__file__": str(path)})


def _build_config_arguments(subcommand: Sequence[str], options: argparse.Namespace) -> list[str]:
    """Return the --config arguments to pass to a script such as node.py. Raise `BadArgument` for other options."""
    command = " ".join(subcommand)
    if options.json or options.patience is not None:
        timeout_flag = "--timeout" if "has_timeout_flag" in options else "--patience"
        raise BadArgument(f"{command} does not accept {'--json' if options.json else timeout_flag}")
    if options.cluster is None:
        return []
    is_file = isinstance(parse_cluster_location(options.cluster), Path)
    if not is_file and subcommand[-1] not in HELP_BY_MEMBERSHIP_SUBCOMMAND:
        raise BadArgument(f"{command} needs the cluster's config.json: {command} --config FILE")
    return ["--config", options.cluster]
