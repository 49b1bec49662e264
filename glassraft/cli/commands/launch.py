"""The commands that start a node, a local cluster or the window.

Each runs a separate script (node.py, cluster.py or visualizer.py) in this process, with its own arguments.
"""

import argparse
import os
import runpy
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final, NoReturn

from glassraft.cli.options import Commands, everywhere
from glassraft.client.addresses import CLUSTER_VARIABLE, cluster_named
from glassraft.errors import BadArgument
from glassraft.util.paths import IS_INSTALLED, PROGRAMS

MEMBERSHIP: Final = {
    "members": "show who belongs to the cluster",
    "lead": "hand the lead over, so that the leader's machine may be stopped",
    "add": "make a server that runs a member, once it has caught up",
    "remove": "let a member be none any more, once that is committed",
}
"""Help strings of the `cluster` subcommands that are forwarded to cluster.py under the same names."""

PROGRAM_OF: Final[dict[tuple[str, ...], str]] = {
    ("node",): "node.py",
    ("window",): "visualizer.py",
    **{("cluster", name): "cluster.py" for name in ("run", *MEMBERSHIP)},
}


def add_commands(commands: Commands) -> None:
    """Register the commands for --help only. `dispatch_to_script` handles them before the main parser runs."""
    commands.add("node", not_run, "start a node of a cluster here (node --help)")
    commands.add(
        "window", not_run, "open the window on a cluster, a recorded run or a playground (window --help)"
    )


def not_run(options: argparse.Namespace) -> NoReturn:
    """Reject a script command that `dispatch_to_script` missed because an abbreviated option preceded it."""
    raise BadArgument(f"options belong behind the command: {options.command.prog} --config FILE")


def run_program(arguments: Sequence[str]) -> None:
    """Run the script that the arguments select, which then exits. Return if they select no script."""
    try:
        options, given = everywhere(allow_abbrev=False, exit_on_error=False).parse_known_args(arguments)
    except argparse.ArgumentError:
        return  # the main parser reports the error
    for words, program in PROGRAM_OF.items():
        if tuple(given[: len(words)]) == words:
            rest = given[1:] if words[-1] in MEMBERSHIP else given[len(words) :]
            sys.argv[1:] = [*_config_for(words, options), *rest]
            sys.path.insert(0, str(PROGRAMS))
            runpy.run_path(str(PROGRAMS / program), run_name="__main__")


def _config_for(words: Sequence[str], options: argparse.Namespace) -> list[str]:
    """Return the --config arguments for a script. Raise `BadArgument` for options that it does not accept."""
    command = " ".join(words)
    if options.json or options.patience is not None:
        raise BadArgument(f"{command} takes no {'--json' if options.json else '--patience'}")
    named = options.cluster
    if named is None and words[-1] in MEMBERSHIP:
        named = os.environ.get(CLUSTER_VARIABLE) or None
    if named is None:
        # Scripts in a checkout read the config.json next to them; installed ones use the working directory.
        return ["--config", "config.json"] if IS_INSTALLED else []
    if words[-1] not in MEMBERSHIP and not isinstance(cluster_named(named), Path):
        raise BadArgument(f"{command} wants the cluster's config.json: {command} --config FILE")
    return ["--config", named]
