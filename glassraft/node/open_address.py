"""The rule that a node without secrets listens only on loopback, unless config.json says `"access": "offered"`.

The remedy depends on the cluster. A new one can have secrets at once. In a running one, a node that required them at
once would reject its peers and all clients, so it needs the steps in docs/how-to/authentication.md.
"""

import os
from contextlib import suppress
from typing import Final, Literal

from glassraft.auth.accounts import SECRETS_ENV_VAR
from glassraft.config import Config
from glassraft.errors import ConfigError
from glassraft.rpc.sockets import is_loopback, translate_bind_errors
from glassraft.util.suggested_commands import format_command

StartKind = Literal["new cluster", "joining", "has data"]

_GUIDE: Final = "docs/how-to/authentication.md"


def reject_open_address(config: Config, host: str, kind: StartKind) -> None:
    """Raise `ConfigError` if a node at `host` would serve anyone on the network, or ignore the secrets that it has.

    A name that cannot be resolved may turn out to be a network address, so it raises `AddressNotAvailable`.
    """
    if config.secrets is not None or config.access == "offered":
        return
    if os.environ.get(SECRETS_ENV_VAR):
        raise ConfigError(
            f'{SECRETS_ENV_VAR} would be ignored, because {config.path} has no "secrets". Unset it if it belongs to '
            f"another cluster. {_describe_remedy(config, kind, has_secrets=True)}"
        )
    with suppress(UnicodeError), translate_bind_errors(host, 0):  # No node can listen at a malformed name.
        if not is_loopback(host, 0):
            raise ConfigError(
                f"anyone who can reach {host} could read the jobs and run tasks, because {config.path} has no "
                f'"secrets". {_describe_remedy(config, kind, has_secrets=False)}'
            )


def _describe_remedy(config: Config, kind: StartKind, *, has_secrets: bool) -> str:
    """Return the next step. With TLS, it never mentions "offered", which would make TLS optional too."""
    if kind == "joining":
        return 'To join, set "secrets", "tls" and "access" as on the members, and copy the files that they refer to'
    add_key = 'add "secrets": "secrets.json" to it'
    add_secrets = add_key if has_secrets else f"run {format_command('secrets secrets.json')} and {add_key}"
    if kind == "new cluster":
        waiver = "" if config.tls or has_secrets else '. To admit everyone instead, add "access": "offered"'
        return f"To enable authentication, {add_secrets}{waiver}"
    if config.tls:
        return (
            f'TLS alone admits everyone, so {add_secrets}, as "Add secrets to a cluster with TLS" in {_GUIDE} describes'
        )
    return (
        'To keep serving, add "access": "offered" to it, which admits everyone. Then follow '
        f'"Enable authentication without downtime" in {_GUIDE}'
    )
