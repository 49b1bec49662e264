"""Server-side access control: accounts, their rights, and the check that precedes each request."""

import base64
import binascii
import hmac
import secrets
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from types import MappingProxyType
from typing import Final, Literal, get_args

from glassraft.rpc.client_credentials import (
    AUTHENTICATION_PROBE,
    BAD_CREDENTIALS_MESSAGE,
    NO_CREDENTIALS_MESSAGE,
    encode_basic_auth_token,
)
from glassraft.util.non_raising_logging import log_warning

AccessRight = Literal["peer", "client", "worker", "watch", "admin", "faults"]
ACCESS_RIGHTS: Final[tuple[AccessRight, ...]] = get_args(AccessRight)

DEFAULT_RIGHTS: Final[tuple[AccessRight, ...]] = ("admin",)
"""The rights for a method or page that is not listed, so that a new one is not opened by accident."""

ANY_ACCOUNT: Final[tuple[AccessRight, ...]] = ()
"""The rights for a method that requires only a valid name and secret."""

UNAUTHENTICATED_HTTP_PATHS: Final = frozenset({"/healthz", "/readyz"})
"""HTTP health check paths that need no authentication, because the supervisors that poll them have no secret."""

MAX_UNAUTHORISED_CALLERS_LOGGED: Final = 100
"""Maximum number of distinct callers to log a warning about while access control is not enforced."""

CREDENTIALS_SYNTAX_HINT: Final = "://NAME:SECRET@HOST:PORT, or set GLASSRAFT_SECRET=NAME:SECRET"


@dataclass(frozen=True, slots=True)
class Account:
    """An RPC caller's account: its name, its secrets (newest first, all valid) and its access rights."""

    name: str
    secrets: tuple[str, ...] = field(repr=False)
    rights: frozenset[AccessRight]

    def basic_auth_tokens(self) -> Sequence[bytes]:
        return [encode_basic_auth_token(self.name, secret) for secret in self.secrets]


class AccountAuthenticator:
    """The accounts that may call a node, as loaded from the secrets file at one point in time."""

    def __init__(self, accounts: Iterable[Account] = ()) -> None:
        self.by_name = {account.name: account for account in accounts}
        self._verified_tokens: dict[bytes, Account] = {}
        self._dummy_account = Account("", (secrets.token_hex(16),), frozenset())

    def authenticate(self, token: bytes) -> Account | None:
        """Return the account for an HTTP Basic token, or None if the name or the secret is wrong.

        The comparison takes the same time for every wrong name or secret.
        """
        cached = self._verified_tokens.get(token)
        if cached is not None:
            return cached
        try:
            name, _, secret = base64.b64decode(token, validate=True).decode().partition(":")
        except binascii.Error, UnicodeDecodeError:
            return None
        account = self.by_name.get(name, self._dummy_account)
        matches = [hmac.compare_digest(secret.encode(), each.encode()) for each in account.secrets]
        if account is self._dummy_account or not any(matches):
            return None
        # Cache only the canonical encoding: a valid secret can be encoded in many ways.
        if token == encode_basic_auth_token(name, secret):
            self._verified_tokens[token] = account
        return account


class AccessPolicy:
    """The access policy that a server checks before it runs a method or serves a page."""

    def __init__(
        self,
        accounts: Callable[[], AccountAuthenticator | None],
        rights: Mapping[str, Collection[AccessRight]],
        *,
        included_methods: Mapping[str, str] = MappingProxyType({}),
        open_pages: Collection[str] = (),
        is_strict: bool = True,
        needs_tls: bool = False,
    ) -> None:
        """Configure the policy.

        Args:
            accounts: Returns the current accounts, or None if no secret is required.
            rights: The rights for each method or page; any one suffices. Unlisted ones require `DEFAULT_RIGHTS`.
            included_methods: For a method that also does the work of another, that method. The rights of both apply.
            open_pages: Pages that need no authentication.
            is_strict: If False, count and log violations but allow the request.
        """
        self._accounts, self._rights, self._open_pages = accounts, rights, open_pages
        self._included_methods = included_methods
        self._is_strict, self._needs_tls = is_strict, needs_tls
        self.tolerated_violations = 0
        """Number of unauthorised requests that were served only because access control is not enforced yet."""
        self._warned_callers: set[tuple[str, frozenset[str]]] = set()

    def requires_secret(self) -> bool:
        return self._is_strict and self._accounts() is not None

    def denial_reason(
        self, resource: str, token: bytes | None, *, uses_tls: bool, host: str, is_served: bool = True
    ) -> str:
        """Return the reason to deny `host` access to a method or page, or "" if access is allowed.

        Any account may call an unlisted method that is not served. A newer client relies on `unknown_method`.
        """
        required = self._rights.get(resource, DEFAULT_RIGHTS if is_served else ANY_ACCOUNT)
        reason = self._find_access_violation(resource, required, token, uses_tls)
        if not reason and resource in self._included_methods:
            included = self._included_methods[resource]
            reason = self._find_access_violation(included, self._rights[included], token, uses_tls)
        if self._is_strict or not reason or resource == AUTHENTICATION_PROBE:
            return reason
        self.tolerated_violations += 1
        # Warn separately about a node and a worker on the same host.
        caller = host, frozenset(required)
        if caller not in self._warned_callers and len(self._warned_callers) < MAX_UNAUTHORISED_CALLERS_LOGGED:
            self._warned_callers.add(caller)
            log_warning(f'{host} called {resource}, which will be rejected once access is "required": {reason}')
        return ""

    def _find_access_violation(
        self, resource: str, required: Collection[AccessRight], token: bytes | None, uses_tls: bool
    ) -> str:
        if resource in self._open_pages:
            return ""
        if self._needs_tls and not uses_tls:
            return "this cluster requires TLS: start each address with https://"
        accounts = self._accounts()
        if accounts is None:
            return ""
        if token is None:
            return f"{NO_CREDENTIALS_MESSAGE}: use {'https' if self._needs_tls else 'http'}{CREDENTIALS_SYNTAX_HINT}"
        account = accounts.authenticate(token)
        if account is None:
            return BAD_CREDENTIALS_MESSAGE
        if required == ANY_ACCOUNT or account.rights & set(required):
            return ""
        return f"{account.name} is not allowed to call {resource}: it requires the permission {' or '.join(required)}"
