"""The commands that start something: a node, a cluster on this machine, or the window.

Each is a program of its own (node.py, cluster.py, visualizer.py), with its own arguments, and runs in this process.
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
"""Commands of `cluster` that cluster.py has, under the same names."""

PROGRAM_OF: Final[dict[tuple[str, ...], str]] = {
    ("node",): "node.py",
    ("window",): "visualizer.py",
    **{("cluster", name): "cluster.py" for name in ("run", *MEMBERSHIP)},
}


def add_commands(commands: Commands) -> None:
    """Only their names and what they are for: `run_program` comes before any of this is read."""
    commands.add("node", not_run, "start a node of a cluster here (node --help)")
    commands.add(
        "window", not_run, "open the window on a cluster, a recorded run or a playground (window --help)"
    )


def not_run(options: argparse.Namespace) -> NoReturn:
    """For what `run_program` did not recognize, behind an option that is cut short."""
    raise BadArgument(f"options belong behind the command: {options.command.prog} --config FILE")


def run_program(arguments: Sequence[str]) -> None:
    """Run the program that is asked for, and end with it; returns where none is."""
    try:
        options, given = everywhere(allow_abbrev=False, exit_on_error=False).parse_known_args(arguments)
    except argparse.ArgumentError:
        return  # the command's own parser says what is wrong
    for words, program in PROGRAM_OF.items():
        if tuple(given[: len(words)]) == words:
            rest = given[1:] if words[-1] in MEMBERSHIP else given[len(words) :]
            sys.argv[1:] = [*_config_for(words, options), *rest]
            sys.path.insert(0, str(PROGRAMS))
            runpy.run_path(str(PROGRAMS / program), run_name="__main__")


def _config_for(words: Sequence[str], options: argparse.Namespace) -> list[str]:
    """What tells a program its config.json. Raises BadArgument for what no program takes."""
    command = " ".join(words)
    if options.json or options.patience is not None:
        raise BadArgument(f"{command} takes no {'--json' if options.json else '--patience'}")
    named = options.cluster
    if named is None and words[-1] in MEMBERSHIP:
        named = os.environ.get(CLUSTER_VARIABLE) or None
    if named is None:
        # A checkout's programs read the config.json beside them; installed ones, that of the current folder.
        return ["--config", "config.json"] if IS_INSTALLED else []
    if words[-1] not in MEMBERSHIP and not isinstance(cluster_named(named), Path):
        raise BadArgument(f"{command} wants the cluster's config.json: {command} --config FILE")
    return ["--config", named]
