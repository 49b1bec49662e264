"""Commands that messages suggest, in the form that the reader can run.

A server has only the installed `glassraft` command, and a checkout has only the scripts. Every message that suggests a
command therefore builds it with `format_command`.
"""

import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final

from glassraft.util.console import quote_command
from glassraft.util.entry_script_paths import IS_INSTALLED_PACKAGE
from glassraft.util.host_port import is_loopback
from glassraft.util.non_raising_logging import is_systemd_journal

PROGRAM_NAME: Final = "glassraft"
MODULE_COMMAND: Final = "python -m glassraft"

REQUIREMENTS_BY_EXTRA: Final = {
    "django": ("django>=6.1",),
    "typed": ("pydantic>=2.14",),
    "web": ("flask>=3.1", "waitress>=3.1"),
}
"""The contents of the files in requirements/, which are not installed."""

SCRIPT_COMMAND_BY_SUBCOMMAND: Final[dict[tuple[str, ...], tuple[str, ...]]] = {
    ("node",): ("node.py",),
    ("window",): ("visualizer.py",),
    ("cluster", "run"): ("cluster.py",),
    **{("cluster", name): ("cluster.py", name) for name in ("members", "lead", "add", "remove")},
}
"""The script and leading arguments for each subcommand of `glassraft` that jobs.py does not implement itself."""


def format_command(subcommand: str, *arguments: object) -> str:
    """Return the quoted command line for a subcommand of `glassraft`, or for the equivalent script in a checkout.

    For example, `format_command("cluster remove", 2)` returns "glassraft cluster remove 2" or
    "python cluster.py remove 2". `subcommand` is split at spaces, and each of `arguments` is one word.
    """
    words = [*subcommand.split(), *map(str, arguments)]
    if sys.argv and sys.argv[0].startswith(MODULE_COMMAND):
        return f"{MODULE_COMMAND} {quote_command(*words)}"
    if _uses_installed_command():
        return quote_command(PROGRAM_NAME, *words)
    return quote_command("python", *_translate_to_script(words))


def advise_on_stopped_cluster(hosts: Iterable[str]) -> str:
    """Return the remedy for a cluster whose nodes all refuse connections.

    `cluster run` cannot start nodes on other hosts, and on a server it would take the ports of the nodes' services.
    """
    if is_systemd_journal(sys.stderr) or not all(map(is_loopback, hosts)):
        return "Check the nodes' services and addresses"
    return f"Start it with {format_command('cluster run')}"


def format_install_command(extra: str) -> str:
    """Return the command that installs the packages of an extra.

    It names the packages themselves, because Glassraft is not on PyPI and may be running from a checkout.
    """
    return "pip install " + " ".join(f'"{requirement}"' for requirement in REQUIREMENTS_BY_EXTRA[extra])


def _translate_to_script(words: Sequence[str]) -> list[str]:
    """Translate the arguments of `glassraft` to a script and its arguments."""
    if words[:1] == ["lab"]:
        return ["-m", "glassraft.lab", *words[1:]]
    for subcommand, script_command in SCRIPT_COMMAND_BY_SUBCOMMAND.items():
        if tuple(words[: len(subcommand)]) == subcommand:
            return [*script_command, *words[len(subcommand) :]]
    return ["jobs.py", *words]


def _uses_installed_command() -> bool:
    """Return True if the package is installed, or if `pip install --editable` provided the running program."""
    program = Path(sys.argv[0] if sys.argv else "").stem
    return IS_INSTALLED_PACKAGE or program.partition(" ")[0] == PROGRAM_NAME
