"""Who may call what: names with secrets, and what each may do.

Next: server.py, which asks before it runs a method; access.py, how a caller says who he is.
"""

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
"""Of so many callers it is said that they still call without a secret, or without TLS."""

HOW_TO: Final = "://NAME:SECRET@HOST:PORT, or GLASSRAFT_SECRET=NAME:SECRET"


@dataclass(frozen=True, slots=True)
class Account:
    """Somebody who calls. All his secrets are taken, the newest first."""

    name: str
    secrets: tuple[str, ...] = field(repr=False)
    may: frozenset[Right]

    def tokens(self) -> Sequence[bytes]:
        """What he calls with."""
        return [basic(self.name, secret) for secret in self.secrets]


class Accounts:
    """All who may call, as a file said at one moment."""

    def __init__(self, accounts: Iterable[Account] = ()) -> None:
        self.by_name = {account.name: account for account in accounts}
        self._proven: dict[bytes, Account] = {}
        self._nobody = Account("", (secrets.token_hex(16),), frozenset())

    def whose(self, token: bytes) -> Account | None:
        """Who calls with this; None where the name or the secret is wrong. A wrong one takes as long as another."""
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
        if token == basic(name, secret):  # whoever knows the secret could write it in many ways
            self._proven[token] = account
        return account


class Guard:
    """What one server asks before it does something."""

    def __init__(
        self,
        accounts: Callable[[], Accounts | None],
        rights: Mapping[str, Collection[Right]],
        *,
        open_pages: Collection[str] = (),
        is_strict: bool = True,
        needs_tls: bool = False,
    ) -> None:
        """`accounts`: as they are now; None where nobody needs a secret.

        `rights`: by method or page, any of which is enough; what is not in it needs only a known name. The
        `open_pages` are for everybody. Who is not `is_strict` counts those who could not call otherwise, and lets them.
        """
        self._accounts, self._rights, self._open_pages = accounts, rights, open_pages
        self._is_strict, self._needs_tls = is_strict, needs_tls
        self.let_in = 0
        """Calls that a strict guard would have refused."""
        self._named: set[tuple[str, frozenset[str]]] = set()

    def objection_to(self, what: str, token: bytes | None, *, by_tls: bool, host: str) -> str:
        """What is missing; nothing for who may call. `host`: from where it is called."""
        why = self._missing(what, token, by_tls)
        if self._is_strict or not why:
            return why
        self.let_in += 1
        kind = host, frozenset(self._rights.get(what, ()))  # a node and a worker are told apart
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
