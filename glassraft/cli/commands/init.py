"""The `init` command, which writes the files of a new project into the current directory.

It never overwrites a file. In a clone of a project, it therefore writes only the secrets, which Git ignores.
"""

import argparse
import os
from pathlib import Path
from typing import Final

from glassraft.auth.accounts import parse_accounts
from glassraft.auth.credentials import CLIENT_SECRET_ENV_VAR
from glassraft.auth.secret_generation import create_secrets_file
from glassraft.cli.options import CommandRegistry
from glassraft.client.addresses import CLUSTER_ENV_VAR
from glassraft.config import Config, load
from glassraft.config.reader import find_default_path_for_command
from glassraft.errors import BadArgument, ConfigError
from glassraft.util import text_file_decoding
from glassraft.util.suggested_commands import format_command

CONFIG_FILE: Final = Path("config.json")
GITIGNORE_FILE: Final = Path(".gitignore")
SECRETS_FILE: Final = Path("secrets.json")
TASKS_FILE: Final = Path("tasks.py")

CONFIG_TEXT: Final = """{
  "nodes": [
    {"id": 1, "host": "127.0.0.1", "port": 7401},
    {"id": 2, "host": "127.0.0.1", "port": 7402},
    {"id": 3, "host": "127.0.0.1", "port": 7403}
  ],
  "secrets": "secrets.json",
  "log_heartbeats": false
}
"""
"""Three nodes on this host, with authentication and small event files. The other defaults suit production."""

TASKS_TEXT: Final = '''from glassraft import task


@task(max_attempts=5, timeout=60, give_up_on=ValueError)
def greet(name: str) -> str:
    """Return a greeting. A job can run more than once, so a task should be idempotent."""
    if not name.strip():
        raise ValueError("the name is empty")
    return f"Hello, {name}!"
'''

_BACKUP_PATTERNS: Final = ("*.backup", "*.backup.cluster-*", "*.backup*.part")
PRIVATE_FILE_PATTERNS: Final = (
    "/tls*/*.key",
    *_BACKUP_PATTERNS,
    "queue.db*",
    ".queue.db.*",
    "*.submitting*",
    "run.pyz",
)
"""Git patterns for the keys, backups, embedded queues, journals and packed runs that the manual's commands create."""


def add_commands(commands: CommandRegistry) -> None:
    commands.add("init", _init_command)


def _init_command(options: argparse.Namespace) -> None:
    if options.cluster or options.json:
        raise BadArgument("init accepts no options: change to the directory in which it should write config.json")
    is_new = _create_file(CONFIG_FILE, CONFIG_TEXT.replace(SECRETS_FILE.name, _choose_secrets_file_name()))
    try:
        config = load(CONFIG_FILE)
    except ConfigError as error:
        raise ConfigError(f"{error}. If the file belongs to another program, use another directory") from None
    _extend_gitignore(_list_private_patterns(config))  # First, so that the secrets never exist without it.
    _create_secrets(config)
    if is_new or config.secrets is None:  # Otherwise this is a clone, which has its own tasks.
        _create_sample(config)


def _create_sample(config: Config) -> None:
    """Write a sample task, and print the commands that run it."""
    job = ("greet", "Ada") if _create_file(TASKS_FILE, TASKS_TEXT) else ("TASK", "ARG...")
    # A checkout's scripts, and any command if the variable is set, would otherwise select another cluster.
    is_default = find_default_path_for_command().resolve() == config.path and not os.environ.get(CLUSTER_ENV_VAR)
    files = ("--tasks", TASKS_FILE) if is_default else ("--tasks", TASKS_FILE, "--config", CONFIG_FILE)
    if config.secrets is not None and os.environ.get(CLIENT_SECRET_ENV_VAR):
        print(f"\nFirst unset {CLIENT_SECRET_ENV_VAR}, which would be used instead of this project's secrets.")
    print(f"\nStart the nodes and a worker:\n    {format_command('cluster run --headless', *files)}")
    print(f"Then submit a job from a second terminal:\n    {format_command('submit', *job, *files, '--wait')}")


def _create_file(path: Path, text: str) -> bool:
    """Write a file unless it exists, report which happened, and return True if it was written."""
    try:
        with path.open("x", encoding="utf-8") as file:
            file.write(text)
    except FileExistsError:
        print(f"Kept {path}, which already exists.")
        return False
    except OSError as error:
        raise ConfigError(f"cannot write {path.absolute()}: {error.strerror}; use another directory") from None
    print(f"Wrote {path}.")
    return True


def _choose_secrets_file_name() -> str:
    """Return "secrets.json", or another name if that file belongs to another program."""
    try:
        if SECRETS_FILE.exists():
            parse_accounts(text_file_decoding.read_text(SECRETS_FILE), SECRETS_FILE)
    except BadArgument, ConfigError:
        return f"glassraft-{SECRETS_FILE}"
    return SECRETS_FILE.name


def _create_secrets(config: Config) -> None:
    """Create the secrets file that `config` names, or report why none is created."""
    if config.secrets is None:
        print(
            f'{CONFIG_FILE} has no "secrets", so anyone who reaches its nodes can read and submit jobs. To close it, '
            f'stop it, add "secrets": "{SECRETS_FILE}", and run this command again.'
        )
        return
    path = _relative_to_project(config.secrets) or config.secrets
    if path.exists():
        print(f"Kept {path}, which already exists.")
    elif all(node.is_loopback for node in config.nodes):
        create_secrets_file(path)
        print(f"Wrote {path}.")
    else:
        print(
            f"Did not write {path}, because the nodes on other hosts would reject new secrets. Copy it from one, or "
            f"for a new cluster, run {format_command('secrets', path)} once and copy that file to every host."
        )


def _list_private_patterns(config: Config) -> list[str]:
    """Return Git patterns for the project's private files.

    They name the nodes' files and not whole directories, because a project may keep its own files in data/ or logs/.
    """
    data, logs = config.folders.data, config.folders.logs
    paths = [data / "node-*", data / "damaged", config.derived_file(), logs / "node-*", logs / "launcher.jsonl"]
    if config.secrets is not None:
        paths.insert(0, config.secrets)
    inside = [f"/{path.as_posix()}" for path in map(_relative_to_project, paths) if path is not None]
    return [*inside, *PRIVATE_FILE_PATTERNS]


def _relative_to_project(path: Path) -> Path | None:
    """Return `path` relative to the current directory, or None if it is outside it."""
    project, path = Path.cwd().resolve(), Path(os.path.normpath(path))
    return path.relative_to(project) if path.is_relative_to(project) else None


def _extend_gitignore(patterns: list[str]) -> None:
    """Append the patterns that .gitignore lacks, and create the file if necessary."""
    try:
        old = GITIGNORE_FILE.read_bytes() if GITIGNORE_FILE.exists() else b""
        missing = [pattern for pattern in map(str.encode, patterns) if pattern not in old.splitlines()]
        if not missing:
            return
        lines = [b"# Glassraft's secrets, and files that contain jobs", *missing, b""]
        with GITIGNORE_FILE.open("ab") as file:
            file.write((b"\r\n" if b"\r\n" in old else b"\n").join([b"", *lines] if old else lines))
    except OSError as error:
        raise ConfigError(f"cannot write {GITIGNORE_FILE.absolute()}: {error.strerror}; make it writable") from None
    print(f"{'Extended' if old else 'Wrote'} {GITIGNORE_FILE}.")
