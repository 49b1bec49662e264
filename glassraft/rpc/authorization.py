"""Server-side access control: accounts, their rights, and the check that precedes each request."""

import base64
import binascii
import hmac
import secrets
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal, get_args

from glassraft.rpc.client_credentials import NOT_KNOWN, basic
from glassraft.util.diagnostics import log_warning

Right = Literal["peer", "client", "worker", "watch", "admin", "faults"]
RIGHTS: Final[tuple[Right, ...]] = get_args(Right)

MOST_NAMED: Final = 100
"""Maximum number of distinct callers to log a warning about while access control is not enforced."""

HOW_TO: Final = "://NAME:SECRET@HOST:PORT, or GLASSRAFT_SECRET=NAME:SECRET"


@dataclass(frozen=True, slots=True)
class Account:
    """A caller's name, secrets (newest first, all valid) and rights."""

    name: str
    secrets: tuple[str, ...] = field(repr=False)
    may: frozenset[Right]

    def tokens(self) -> Sequence[bytes]:
        """Return the HTTP Basic token for each of the account's secrets."""
        return [basic(self.name, secret) for secret in self.secrets]


class Accounts:
    """The accounts from one version of the secrets file."""

    def __init__(self, accounts: Iterable[Account] = ()) -> None:
        self.by_name = {account.name: account for account in accounts}
        self._proven: dict[bytes, Account] = {}
        self._nobody = Account("", (secrets.token_hex(16),), frozenset())

    def whose(self, token: bytes) -> Account | None:
        """Return the account for an HTTP Basic token, or None if the name or the secret is wrong.

        The comparison takes the same time for every wrong name or secret.
        """
        known = self._proven.get(token)
        if known is not None:
            return known
        try:
            name, _, secret = base64.b64decode(token, validate=True).decode().partition(":")
        except (binascii.Error, UnicodeDecodeError):
            return None
        account = self.by_name.get(name, self._nobody)
        same = [hmac.compare_digest(secret.encode(), each.encode()) for each in account.secrets]
        if account is self._nobody or not any(same):
            return None
        # Cache only the canonical encoding: a valid secret can be encoded in many ways.
        if token == basic(name, secret):
            self._proven[token] = account
        return account


class Guard:
    """The access policy that a server checks before it runs a method or serves a page."""

    def __init__(
        self,
        accounts: Callable[[], Accounts | None],
        rights: Mapping[str, Collection[Right]],
        *,
        open_pages: Collection[str] = (),
        is_strict: bool = True,
        needs_tls: bool = False,
    ) -> None:
        """Configure the policy.

        Args:
            accounts: Returns the current accounts, or None if no secret is required.
            rights: The rights for each method or page; any one suffices. Unlisted ones are open to all accounts.
            open_pages: Pages that need no authentication.
            is_strict: If False, count and log violations but allow the request.
        """
        self._accounts, self._rights, self._open_pages = accounts, rights, open_pages
        self._is_strict, self._needs_tls = is_strict, needs_tls
        self.let_in = 0
        """Number of requests that were allowed only because the policy is not strict."""
        self._named: set[tuple[str, frozenset[str]]] = set()

    def objection_to(self, what: str, token: bytes | None, *, by_tls: bool, host: str) -> str:
        """Return the reason to deny `host` access to a method or page, or "" if access is allowed."""
        why = self._missing(what, token, by_tls)
        if self._is_strict or not why:
            return why
        self.let_in += 1
        # Warn separately about a node and a worker on the same host.
        kind = host, frozenset(self._rights.get(what, ()))
        if kind not in self._named and len(self._named) < MOST_NAMED:
            self._named.add(kind)
            log_warning(f'{host} calls {what}, which will be refused once access is "required": {why}')
        return ""

    def _missing(self, what: str, token: bytes | None, by_tls: bool) -> str:
        if what in self._open_pages:
            return ""
        if self._needs_tls and not by_tls:
            return "this cluster speaks TLS: call https:// in place of http://"
        accounts = self._accounts()
        if accounts is None:
            return ""
        if token is None:
            return f"this cluster wants to know who calls: {'https' if self._needs_tls else 'http'}{HOW_TO}"
        account = accounts.whose(token)
        if account is None:
            return NOT_KNOWN
        wanted = self._rights.get(what)
        if wanted is None or account.may & set(wanted):
            return ""
        return f"{account.name} may not call {what}: that takes the right {' or '.join(wanted)}"
