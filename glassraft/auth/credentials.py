"""Client credentials and a node's access policy, built from config.json and the environment.

This module also lists the rights that each RPC method and page requires. docs/security.md explains them.
"""

import os
import ssl
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Final

from glassraft.auth.accounts import VARIABLE, AccountsFile
from glassraft.config import Config
from glassraft.errors import ConfigError
from glassraft.rpc.authorization import Account, Guard, Right
from glassraft.rpc.client_credentials import Access, Cluster, basic
from glassraft.rpc.tls import AUTHORITY, for_server

OWN_SECRET: Final = "GLASSRAFT_SECRET"
"""The environment variable with NAME:SECRET for a client that does not use the secrets file."""

OWN_AUTHORITY: Final = "GLASSRAFT_AUTHORITY"
"""The environment variable with the path of the CA certificate, for clients that are given only addresses."""


def guard_of(config: Config) -> Guard | None:
    """Return a node's access policy, or None if neither secrets nor TLS are configured. Raises `ConfigError`."""
    if config.secrets is None and config.tls is None:
        return None
    return Guard(
        (lambda: None) if config.secrets is None else AccountsFile(config.secrets, is_nodes=True),
        RIGHTS_OF,
        open_pages=OPEN_PAGES,
        is_strict=config.access == "required",
        needs_tls=config.tls is not None,
    )


def server_tls(config: Config, node: int) -> ssl.SSLContext | None:
    """Return a node's TLS context, or None if TLS is off. Raises `ConfigError` if its certificate is unusable."""
    if config.tls is None:
        return None
    try:
        return for_server(config.tls, node)
    except OSError as error:
        raise ConfigError(
            f"{config.tls}: node-{node}.pem and node-{node}.key cannot be used ({error.strerror or error}); "
            "`python jobs.py certs` makes them"
        ) from error


def peer_access(config: Config) -> Access:
    """Return the credentials with which a node calls its peers. Raises `ConfigError`."""
    if config.secrets is None:
        return _access(config, tuple)
    accounts = AccountsFile(config.secrets, is_nodes=True)
    return _access(
        config, lambda: next(each.tokens() for each in accounts().by_name.values() if "peer" in each.may)
    )


def own_access(config: Config) -> Access:
    """Return credentials from GLASSRAFT_SECRET, or else those of the most privileged account in the secrets file."""
    tokens = own_tokens()
    is_known = VARIABLE in os.environ or (config.secrets is not None and os.access(config.secrets, os.R_OK))
    if tokens or config.secrets is None or not is_known:
        return _access(config, lambda: tokens)
    accounts = AccountsFile(config.secrets)

    def rank(account: Account) -> int:
        return len(account.may - {"peer"})

    return _access(config, lambda: max(accounts().by_name.values(), key=rank).tokens())


def cluster_of(config: Config) -> Cluster:
    """Return the configured node addresses together with the user's credentials. Raises `ConfigError`."""
    return Cluster([(node.host, node.port) for node in config.nodes], own_access(config))


def own_tokens() -> Sequence[bytes]:
    """Return the HTTP Basic token for GLASSRAFT_SECRET, if it is set. Raises `ConfigError` if it is malformed."""
    text = os.environ.get(OWN_SECRET, "")
    name, colon, secret = text.partition(":")
    if text and not (name and colon and secret):
        raise ConfigError(f"{OWN_SECRET} is not NAME:SECRET")
    return [basic(name, secret)] if text else ()


def access_by_environment(tokens: Sequence[bytes], *, speaks_tls: bool) -> Access:
    """Return credentials for a client without a config file, trusting GLASSRAFT_AUTHORITY. Raises `ConfigError`."""
    file = os.environ.get(OWN_AUTHORITY)
    return _believing(Path(file) if file and speaks_tls else None, lambda: tokens, speaks_tls=speaks_tls)


def _access(config: Config, tokens: Callable[[], Sequence[bytes]]) -> Access:
    authority = None if config.tls is None else config.tls / AUTHORITY
    may_be_plain = config.access == "offered"
    return _believing(authority, tokens, speaks_tls=authority is not None, may_be_plain=may_be_plain)


def _believing(authority: Path | None, tokens: Callable[[], Sequence[bytes]], **how: bool) -> Access:
    try:
        return Access(tokens, authority=authority, **how)
    except OSError as error:
        raise ConfigError(
            f"{authority}: cannot be used as an authority: {error.strerror or error}"
        ) from error


_SUBMIT: Final[tuple[Right, ...]] = ("client",)
_WORK: Final[tuple[Right, ...]] = ("worker",)
_READ: Final[tuple[Right, ...]] = ("client", "worker", "watch", "admin")
_ADMIN: Final[tuple[Right, ...]] = ("admin",)

_METHODS: Final[Mapping[tuple[Right, ...], str]] = {
    ("peer",): "RequestVote AppendEntries InstallSnapshot TimeoutNow Founders Retire",
    _SUBMIT: "Submit SubmitMany Cancel Retry Purge Update SetQueue DropQueue SetSchedule DropSchedule RunSchedule "
    "OpenBatch CloseBatch",
    _WORK: "Take Extend Complete CompleteMany Fail FailMany Release ReleaseMany TellTasks TellEnd",
    _READ: "Get List Why Stats Wait GetQueue GetSchedule ListSchedules GetBatch ListBatches GetBulk GetCluster "
    "ListWorkers",
    ("watch", "admin"): "State Events /metrics /",
    _ADMIN: "AddServer RemoveServer TransferLeadership SetCluster QuietWorker MakeBackup ReadBackup",
    ("faults",): "SetLinks",
}

OPEN_PAGES: Final = frozenset({"/healthz", "/readyz"})
"""Pages that need no authentication, because the process supervisors that poll them have no secret."""

RIGHTS_OF: Final[Mapping[str, tuple[Right, ...]]] = {
    what: rights for rights, methods in _METHODS.items() for what in methods.split()
}
"""The rights that allow each method or page. Unlisted methods, such as Ping, are open to every account."""
