"""The secrets file, which lists accounts with their secrets and rights, and is reloaded when it changes.

{"nodes": {"secret": "...", "may": ["peer"]}, "reports": {"secret": ["new", "old"], "may": ["client"]}}
"""

import os
import stat
import time
from pathlib import Path
from typing import Any, Final

from glassraft.errors import BadArgument, ConfigError
from glassraft.rpc.authorization import ACCESS_RIGHTS, Account, AccountAuthenticator
from glassraft.util import text_file_decoding
from glassraft.util.non_raising_logging import log_warning
from glassraft.util.suggested_commands import format_command

SECRETS_ENV_VAR: Final = "GLASSRAFT_SECRETS"
"""The environment variable whose JSON content, if set, is used instead of the secrets file."""

SECRETS_RELOAD_INTERVAL_S: Final = 1.0
MIN_SECRET_LENGTH: Final = 16
"""Minimum number of characters in a secret. Short, hand-picked secrets are easy to guess."""


class AccountsFile:
    """A thread-safe view of the secrets file that reloads it when it changes."""

    def __init__(self, path: Path, *, require_peer: bool = False) -> None:
        """Load the secrets file or raise `ConfigError`. With `require_peer`, it must have an account for Raft peers."""
        self._path, self._require_peer = path, require_peer
        text = os.environ.get(SECRETS_ENV_VAR)
        if text == "":
            raise ConfigError(f"{SECRETS_ENV_VAR} is empty: set it to the contents of {path.name}")
        self._is_from_environment = text is not None
        self._fingerprint = _file_fingerprint(path)  # before reading, so that a concurrent change triggers a reload
        self._accounts = self._require_peer_account(
            _read_accounts(path) if text is None else parse_accounts(text, SECRETS_ENV_VAR)
        )
        self._next_check_at = time.monotonic() + SECRETS_RELOAD_INTERVAL_S

    def __call__(self) -> AccountAuthenticator:
        """Return the current accounts. If the file has become invalid, log a warning and keep the previous ones."""
        now = time.monotonic()
        if now >= self._next_check_at and not self._is_from_environment:
            self._next_check_at = now + SECRETS_RELOAD_INTERVAL_S
            self._reload_if_changed()
        return self._accounts

    def _reload_if_changed(self) -> None:
        fingerprint = _file_fingerprint(self._path)
        if fingerprint == self._fingerprint:
            return
        self._fingerprint = fingerprint
        try:
            self._accounts = self._require_peer_account(_read_accounts(self._path))
        except ConfigError as error:
            log_warning(f"{error}; keeping the previous secrets")

    def _require_peer_account(self, accounts: AccountAuthenticator) -> AccountAuthenticator:
        if self._require_peer and not any("peer" in account.rights for account in accounts.by_name.values()):
            raise ConfigError(
                f'{self._path}: no account has the "peer" permission, which nodes need to call each other'
            )
        return accounts


def _file_fingerprint(path: Path) -> tuple[int, int, int, int] | None:
    """Return a value that changes with the file's contents or permissions, or None if the file is inaccessible."""
    try:
        status = path.stat()
    except OSError:
        return None
    return status.st_mtime_ns, status.st_ctime_ns, status.st_size, status.st_ino


def _read_accounts(path: Path) -> AccountAuthenticator:
    try:
        if not path.exists():
            raise ConfigError(
                f"{path}: no such file. In a new clone of a project, run {format_command('init')} next to config.json "
                "to create it. For an existing cluster, copy it from another node"
            )
        text = text_file_decoding.read_text(path)
        if os.name == "posix" and stat.S_IMODE(path.stat().st_mode) & 0o077:
            raise ConfigError(f"{path}: the secrets file is accessible to other users; run chmod 600 {path}")
    except (BadArgument, OSError) as error:
        raise ConfigError(str(error)) from error
    return parse_accounts(text, path)


def parse_accounts(text: str, source: object) -> AccountAuthenticator:
    """Parse the JSON of a secrets file. Raises `ConfigError`, whose message never contains a secret."""
    try:
        value = text_file_decoding.parse_json(text, source)
    except BadArgument as error:
        raise ConfigError(str(error)) from error
    if not isinstance(value, dict) or not value:
        raise ConfigError(
            f'{source}: expected an object of accounts, such as {{"nodes": {{"secret": "...", "may": ["peer"]}}}}'
        )
    return AccountAuthenticator([_parse_account(source, account_name, row) for account_name, row in value.items()])


def _parse_account(source: object, account_name: str, row: Any) -> Account:
    if (
        not account_name
        or not account_name.isascii()
        or not account_name.isprintable()
        or ":" in account_name
        or " " in account_name
    ):
        raise ConfigError(f"{source}: {account_name[:40]!r} is not a valid account name: use letters, digits, - or _")
    if not isinstance(row, dict) or row.keys() != {"secret", "may"}:
        raise ConfigError(f'{source}: the account {account_name} must have exactly the keys "secret" and "may"')
    secrets = row["secret"] if isinstance(row["secret"], list) else [row["secret"]]
    if not secrets or not all(isinstance(each, str) and len(each) >= MIN_SECRET_LENGTH for each in secrets):
        raise ConfigError(f"{source}: the secret of {account_name} has fewer than {MIN_SECRET_LENGTH} characters")
    rights = row["may"]
    if not isinstance(rights, list) or not rights or not set(map(str, rights)) <= set(ACCESS_RIGHTS):
        raise ConfigError(
            f'{source}: "may" of the account {account_name} must be a list of one or more of {", ".join(ACCESS_RIGHTS)}'
        )
    return Account(account_name, tuple(secrets), frozenset(rights))
