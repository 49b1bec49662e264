"""The secrets file, which lists accounts with their secrets and rights, and is reloaded when it changes.

{"nodes": {"secret": "...", "may": ["peer"]}, "reports": {"secret": ["new", "old"], "may": ["client"]}}
"""

import os
import stat
import time
from pathlib import Path
from typing import Any, Final

from glassraft.errors import BadArgument, ConfigError
from glassraft.rpc.authorization import RIGHTS, Account, Accounts
from glassraft.util import text_input
from glassraft.util.diagnostics import log_warning

VARIABLE: Final = "GLASSRAFT_SECRETS"
"""The environment variable whose JSON content, if set, is used instead of the secrets file."""

LOOK_EVERY_S: Final = 1.0
LEAST_LENGTH: Final = 16
"""Minimum number of characters in a secret. Short, hand-picked secrets are easy to guess."""


class AccountsFile:
    """A thread-safe view of the secrets file that reloads it when it changes."""

    def __init__(self, path: Path, *, is_nodes: bool = False) -> None:
        """Load the secrets file or raise `ConfigError`. Nodes set `require_peer`, since they need a peer account."""
        self._path, self._is_nodes = path, is_nodes
        text = os.environ.get(VARIABLE)
        self._is_fixed = text is not None
        self._stamp = _stamp(path)  # before reading, so that a concurrent change triggers a reload
        self._accounts = self._checked(_read(path) if text is None else accounts_in(text, VARIABLE))
        self._look_at = time.monotonic() + LOOK_EVERY_S

    def __call__(self) -> Accounts:
        """Return the current accounts. If the file has become invalid, log a warning and keep the previous ones."""
        now = time.monotonic()
        if now >= self._look_at and not self._is_fixed:
            self._look_at = now + LOOK_EVERY_S
            self._look()
        return self._accounts

    def _look(self) -> None:
        stamp = _stamp(self._path)
        if stamp == self._stamp:
            return
        self._stamp = stamp
        try:
            self._accounts = self._checked(_read(self._path))
        except ConfigError as error:
            log_warning(f"{error}; the secrets stay as they were")

    def _checked(self, accounts: Accounts) -> Accounts:
        if self._is_nodes and not any("peer" in account.may for account in accounts.by_name.values()):
            raise ConfigError(f'{self._path}: nobody has the right "peer", which nodes need for each other')
        return accounts


def _stamp(path: Path) -> tuple[int, int, int, int] | None:
    """Return a value that changes with the file's contents or permissions, or None if the file is inaccessible."""
    try:
        found = path.stat()
    except OSError:
        return None
    return found.st_mtime_ns, found.st_ctime_ns, found.st_size, found.st_ino


def _read(path: Path) -> Accounts:
    try:
        text = text_input.text(path)
        if os.name == "posix" and stat.S_IMODE(path.stat().st_mode) & 0o077:
            raise ConfigError(f"{path}: others on this machine can read the secrets; chmod 600 {path}")
    except (BadArgument, OSError) as error:
        raise ConfigError(str(error)) from error
    return accounts_in(text, path)


def accounts_in(text: str, name: object) -> Accounts:
    """Parse the JSON of a secrets file. Raises `ConfigError`, whose message never contains a secret."""
    try:
        value = text_input.parse(text, name)
    except BadArgument as error:
        raise ConfigError(str(error)) from error
    if not isinstance(value, dict) or not value:
        raise ConfigError(f'{name}: write names, such as {{"nodes": {{"secret": "...", "may": ["peer"]}}}}')
    return Accounts([_account(name, who, row) for who, row in value.items()])


def _account(file: object, who: str, row: Any) -> Account:
    if not who or not who.isascii() or not who.isprintable() or ":" in who or " " in who:
        raise ConfigError(f"{file}: {who[:40]!r} is no name: write letters, digits, - or _")
    if not isinstance(row, dict) or row.keys() != {"secret", "may"}:
        raise ConfigError(f'{file}: {who} has "secret" and "may", and nothing else')
    secrets = row["secret"] if isinstance(row["secret"], list) else [row["secret"]]
    if not secrets or not all(isinstance(each, str) and len(each) >= LEAST_LENGTH for each in secrets):
        raise ConfigError(f"{file}: the secret of {who} has fewer than {LEAST_LENGTH} characters")
    rights = row["may"]
    if not isinstance(rights, list) or not rights or not set(map(str, rights)) <= set(RIGHTS):
        raise ConfigError(f"{file}: what {who} may do is a list of some of {', '.join(RIGHTS)}")
    return Account(who, tuple(secrets), frozenset(rights))
