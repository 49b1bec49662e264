"""Asking the nodes whether they require a secret, whether a secret is valid, and what it allows.

The dashboard has no copy of the cluster's accounts. It passes a visitor's name and secret on to the nodes with every
call, so the nodes enforce the permissions. The checks here only decide when to ask for a login and which buttons
to show.
"""

import hashlib
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from glassraft.errors import ConfigError, NoCluster
from glassraft.rpc.client import ConnectionFailed, call_once
from glassraft.rpc.client_credentials import ClientCredentials, NodeAddressesAndCredentials
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.util.at_fork import init_now_and_after_fork
from glassraft.util.host_port import format_address
from glassraft.web.cluster_source import ClusterSource
from glassraft.web.models import ALL_PERMISSIONS, Permissions
from glassraft.web.node_survey import NODE_TIMEOUT_S, Address, ask_in_parallel

RECHECK_INTERVAL_S: Final = 5.0
"""Seconds for which the result of a check is reused."""
MAX_ACCOUNTS: Final = 64
"""Maximum number of secrets for which connections are kept."""


class _Verdict(NamedTuple):
    """One node's responses to a caller without a secret and to a caller with one."""

    requires_secret: bool
    permissions: Permissions | None
    """The permissions of the secret, or None if it was rejected."""


@dataclass(slots=True)
class Account:
    """A connection to the cluster with one secret, and the last check of that secret."""

    source: ClusterSource
    access: ClientCredentials
    verdict: _Verdict | None = None
    checked_at: float = -RECHECK_INTERVAL_S

    @property
    def permissions(self) -> Permissions:
        return (self.verdict and self.verdict.permissions) or Permissions()


class ClusterAccounts:
    """The accounts with which the dashboard calls a cluster: that of its process, and those of its visitors."""

    def __init__(self, cluster: NodeAddressesAndCredentials) -> None:
        self._addresses = list(cluster.addresses)
        """The nodes to ask. The first is the one that responded last."""
        self._own = Account(ClusterSource(cluster), cluster.access)
        self._anonymous = _replace_tokens(cluster.access, [])
        self._visitors: dict[bytes, Account] = {}
        self.own_source = self._own.source
        init_now_and_after_fork(self)

    def init_fork_unsafe_state(self) -> None:
        self._lock = threading.Lock()

    def requires_secret(self) -> bool:
        """Return whether the nodes reject callers without a secret. Until one responds, assume so if we have one."""
        verdict = self._check(self._own)
        return self._own.access.secret_count > 0 if verdict is None else verdict.requires_secret

    def own_permissions(self) -> Permissions:
        self._check(self._own)
        return self._own.permissions

    def log_in(self, token: bytes) -> Account | None:
        """Return the account for an HTTP Basic token, or None unless a node that requires secrets has accepted it.

        A visitor stays logged in while no node responds. For a new visitor, this raises `NoCluster`.
        """
        key = hashlib.sha256(token).digest()
        account = self._visitors.get(key)
        if account is None:
            access = _replace_tokens(self._own.access, [token])
            account = Account(ClusterSource(NodeAddressesAndCredentials(list(self._addresses), access)), access)
        verdict = self._check(account)
        if verdict is None:
            addresses = ", ".join(format_address(*address) for address in self._addresses)
            raise NoCluster(f"your secret cannot be checked, because no node is reachable at {addresses}")
        with self._lock:
            self._visitors.pop(key, None)
            if not verdict.requires_secret or verdict.permissions is None:
                return None
            self._visitors[key] = account
            if len(self._visitors) > MAX_ACCOUNTS:
                del self._visitors[next(iter(self._visitors))]
        return account

    def close(self) -> None:
        for account in [self._own, *self._visitors.values()]:
            account.source.close()

    def _check(self, account: Account) -> _Verdict | None:
        """Return the latest verdict on an account's secret, or None if no node has ever given one."""
        if account.verdict is None or time.monotonic() - account.checked_at >= RECHECK_INTERVAL_S:
            verdict = self._ask_any_node(lambda address: self._ask(address, account.access))
            account.verdict, account.checked_at = verdict or account.verdict, time.monotonic()
        return account.verdict

    def _ask_any_node(self, ask: Callable[[Address], _Verdict | None]) -> _Verdict | None:
        first, *others = self._addresses
        if verdict := ask(first):
            return verdict
        for address, verdict in ask_in_parallel(others, ask).items():
            if verdict:
                self._addresses = list(dict.fromkeys([address, *self._addresses]))
                return verdict
        return None

    def _ask(self, address: Address, access: ClientCredentials) -> _Verdict | None:
        try:
            if self._is_allowed(address, self._anonymous, "Ping"):
                return _Verdict(False, ALL_PERMISSIONS)
            if not self._is_allowed(address, access, "Ping"):
                return _Verdict(True, None)
            # A node checks the permission before the parameters, so a call without them only tests the permission.
            may_change, may_manage = (self._is_allowed(address, access, each) for each in ("Retry", "QuietWorker"))
            return _Verdict(True, Permissions(may_change, may_manage))
        except ConnectionFailed, Fault:
            return None

    def _is_allowed(self, address: Address, access: ClientCredentials, method: str) -> bool:
        try:
            response = call_once(address, method, timeout_s=NODE_TIMEOUT_S, access=access)
        except Fault as fault:
            if fault.name == "unauthorised" and " TLS: " in fault.message:  # An account's name has no spaces.
                raise ConfigError(fault.message) from fault
            if fault.name not in ("unauthorised", "bad_argument"):
                raise
            return fault.name == "bad_argument"
        members = [(host, port) for host, port in response.get("nodes", ())]
        self._addresses = list(dict.fromkeys([*self._addresses, *members]))
        return True


def _replace_tokens(access: ClientCredentials, tokens: Sequence[bytes]) -> ClientCredentials:
    """Return credentials with the same TLS settings and other secrets."""
    return ClientCredentials.deserialize([[token.decode() for token in tokens], *access.serialize()[1:]])
