"""What a program calls a cluster with, and what a node asks of its callers, by config.json and the environment.

Who may call which method, and see which page: docs/security.md says what each right is for.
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
"""NAME:SECRET of who calls, where the file of secrets is not for him."""

OWN_AUTHORITY: Final = "GLASSRAFT_AUTHORITY"
"""The file of who signed the nodes' certificates, where the cluster is named by addresses."""


def guard_of(config: Config) -> Guard | None:
    """What a node of this cluster asks; None where it takes everybody's calls. Raises ConfigError."""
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
    """A node's certificate, where the cluster speaks TLS. Raises ConfigError."""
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
    """As a node calls the others. Raises ConfigError."""
    if config.secrets is None:
        return _access(config, tuple)
    accounts = AccountsFile(config.secrets, is_nodes=True)
    return _access(
        config, lambda: next(each.tokens() for each in accounts().by_name.values() if "peer" in each.may)
    )


def own_access(config: Config) -> Access:
    """As whoever runs this program calls the cluster: by his own secret, or as the most able in the file."""
    tokens = own_tokens()
    is_known = VARIABLE in os.environ or (config.secrets is not None and os.access(config.secrets, os.R_OK))
    if tokens or config.secrets is None or not is_known:
        return _access(config, lambda: tokens)
    accounts = AccountsFile(config.secrets)

    def rank(account: Account) -> int:
        return len(account.may - {"peer"})

    return _access(config, lambda: max(accounts().by_name.values(), key=rank).tokens())


def cluster_of(config: Config) -> Cluster:
    """Its nodes, for whoever runs this program. Raises ConfigError."""
    return Cluster([(node.host, node.port) for node in config.nodes], own_access(config))


def own_tokens() -> Sequence[bytes]:
    """What the environment says of who calls; nothing where it says nothing. Raises ConfigError."""
    text = os.environ.get(OWN_SECRET, "")
    name, colon, secret = text.partition(":")
    if text and not (name and colon and secret):
        raise ConfigError(f"{OWN_SECRET} is not NAME:SECRET")
    return [basic(name, secret)] if text else ()


def access_by_environment(tokens: Sequence[bytes], *, speaks_tls: bool) -> Access:
    """Where only addresses are known. Raises ConfigError."""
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
"""Whoever starts processes again asks these, and has no secret."""

RIGHTS_OF: Final[Mapping[str, tuple[Right, ...]]] = {
    what: rights for rights, methods in _METHODS.items() for what in methods.split()
}
"""What is not in it, as Ping and system.listMethods, is for everybody who has a name."""
