"""Deciding who a visitor is and what they may do. The first of these rules that applies decides:

1. The application's `authorize` function, if there is one.
2. The dashboard's own `login`, if there is one.
3. The link that `glassraft web` printed, if the visitor has used it.
4. The cluster's accounts, if the nodes require a secret. The visitor's secret is then used for every call.
5. Otherwise no visitor is admitted, unless `trust_loopback` waives the login for this host.
"""

import hashlib
import hmac
from collections.abc import Callable
from typing import Literal, NamedTuple

from flask import Request
from werkzeug.datastructures import WWWAuthenticate
from werkzeug.exceptions import Forbidden, HTTPException, Unauthorized
from werkzeug.wrappers import Response

from glassraft.auth.accounts import MIN_SECRET_LENGTH
from glassraft.client.client import JobQueue
from glassraft.errors import ConfigError
from glassraft.rpc.client_credentials import encode_basic_auth_token
from glassraft.web.cluster_accounts import ClusterAccounts
from glassraft.web.hosts import HostPolicy
from glassraft.web.login_link import LoginLink
from glassraft.web.models import ALL_PERMISSIONS, Permissions
from glassraft.web.sources import InProcessSource, Source

Authorize = Callable[[Request], bool | Literal["read"] | Response | None]
"""A function that returns True to allow a request, "read" to allow only reading, or a response to send instead."""


class Visitor(NamedTuple):
    """An admitted visitor, with the connection through which their requests reach the queue."""

    name: str
    permissions: Permissions
    source: Source


class Authenticator:
    """Admits or rejects the visitors of one dashboard."""

    def __init__(self, queue: JobQueue, login: str | None, authorize: Authorize | None) -> None:
        if login is not None and authorize is not None:
            raise ConfigError("the dashboard accepts either login or authorize, but not both")
        self._login_digest = None if login is None else _digest(_parse_login(login))
        self._authorize = authorize
        self._queue = queue
        self._cluster_accounts: ClusterAccounts | None = None
        self.link: LoginLink | None = None

    @property
    def _accounts(self) -> ClusterAccounts | None:
        """The cluster's accounts, or None for a queue in this process. A test can make a client serve such a queue."""
        cluster = self._queue.cluster
        if cluster is None:
            return None
        if self._cluster_accounts is None:
            self._cluster_accounts = ClusterAccounts(cluster)
        return self._cluster_accounts

    def get_own_source(self) -> Source:
        """Return the connection with the credentials of the dashboard's process."""
        return InProcessSource(self._queue) if self._accounts is None else self._accounts.own_source

    def has_authentication(self) -> bool:
        """Return whether visitors must prove who they are. This may ask a node."""
        return self._authorize is not None or self._login_digest is not None or self._uses_cluster_accounts()

    def lacks_own_secret(self) -> bool:
        """Return whether the cluster requires a secret, and the dashboard's process has none. This may ask a node."""
        cluster = self._queue.cluster
        return cluster is not None and cluster.access.secret_count == 0 and self._uses_cluster_accounts()

    def admit(self, request: Request, hosts: HostPolicy) -> Visitor | Response:
        """Return the visitor, or a response to send instead. Raise `Unauthorized` or `Forbidden` to reject them."""
        if self._authorize is not None:
            return self._admit_by_application(self._authorize, request)
        if self._login_digest is not None:
            name, token = _read_credentials(request)
            if not hmac.compare_digest(_digest(token), self._login_digest):
                raise _ask_for_login("log in with the dashboard's name and secret")
            return self._use_own_account(name)
        if self.link is not None:
            if self.link.has_admitted(request):
                return self._use_own_account("")
            if (response := self.link.respond_to_stranger(request, self._uses_cluster_accounts())) is not None:
                return response
        if self._accounts is not None and self._uses_cluster_accounts():
            name, token = _read_credentials(request)
            account = self._accounts.log_in(token) if token else None
            if account is None:
                raise _ask_for_login("log in with the name and secret of one of the cluster's accounts")
            return Visitor(name, account.permissions, account.source)
        hosts.check_login_is_waived(request)
        return self._use_own_account("")

    def close(self) -> None:
        if self._cluster_accounts is not None:
            self._cluster_accounts.close()

    def _admit_by_application(self, authorize: Authorize, request: Request) -> Visitor | Response:
        decision: object
        try:
            decision = authorize(request)
        except HTTPException as error:
            if error.response is None:
                raise
            decision = error.response  # from Flask's `abort(response)`
        if isinstance(decision, Response):
            return decision
        if decision is True:
            return self._use_own_account(request.remote_user or "")
        if decision == "read":
            return Visitor(request.remote_user or "", Permissions(), self.get_own_source())
        if decision:  # Such as a coroutine or a method that was not called. Being truthy must not admit anyone.
            raise TypeError(f'authorize must return True, "read", False or a response, not {type(decision).__name__}')
        raise Forbidden("you are not allowed to see this dashboard")

    def _uses_cluster_accounts(self) -> bool:
        return self._accounts is not None and self._accounts.requires_secret()

    def _use_own_account(self, name: str) -> Visitor:
        permissions = ALL_PERMISSIONS if self._accounts is None else self._accounts.own_permissions()
        return Visitor(name, permissions, self.get_own_source())


def _parse_login(login: str) -> bytes:
    name, _, secret = login.partition(":")
    if not name or len(secret) < MIN_SECRET_LENGTH:
        raise ConfigError(
            f"the dashboard's login must have the form NAME:SECRET, with a secret of at least {MIN_SECRET_LENGTH} "
            "characters"
        )
    return encode_basic_auth_token(name, secret)


def _read_credentials(request: Request) -> tuple[str, bytes]:
    """Return the name and the token of HTTP Basic authentication, which are empty if there is none."""
    header = request.authorization
    if header is None or header.type != "basic":
        return "", b""
    return header.username or "", encode_basic_auth_token(header.username or "", header.password or "")


def _digest(token: bytes) -> bytes:
    """Hash a token, so that the time that a comparison takes does not reveal its length."""
    return hashlib.sha256(token).digest()


def _ask_for_login(message: str) -> Unauthorized:
    return Unauthorized(message, www_authenticate=WWWAuthenticate("basic", {"realm": "Glassraft", "charset": "UTF-8"}))
