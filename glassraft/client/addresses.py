"""Resolution of a cluster's addresses and credentials from an address list, a config.json or the environment."""

__lazy_modules__ = [
    "glassraft.auth.credentials",
    "glassraft.config",
    "glassraft.config.reader",
    "glassraft.rpc.client_credentials",
]

import os
import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final
from urllib.parse import unquote

from glassraft.auth.credentials import basic_auth_tokens_from_env, credentials_from_environment, load_cluster_endpoints
from glassraft.config import load
from glassraft.config.reader import find_default_path, find_default_path_for_command
from glassraft.errors import BadArgument, ConfigError
from glassraft.rpc.client_credentials import NodeAddressesAndCredentials, encode_basic_auth_token
from glassraft.util.secret_hiding import HIDDEN, may_contain_secret
from glassraft.util.suggested_commands import format_command

CLUSTER_ENV_VAR: Final = "GLASSRAFT_CLUSTER"
"""Environment variable that holds the default cluster, as comma-separated addresses or a config.json path."""

_HIDDEN_CLUSTER_ENV_VAR: Final = "GLASSRAFT_HIDDEN_CLUSTER"
"""Environment variable that holds the default cluster which an isolated test and its subprocesses must not use."""

type ClusterLocation = Sequence[tuple[str, int]] | Sequence[str] | str | os.PathLike[str]
"""A cluster's location: `(host, port)` pairs, `HOST:PORT` strings (listed or comma-separated), or a config.json
path. A string address can include a scheme and credentials: `https://NAME:SECRET@HOST:PORT`.
"""

_ADDRESS_PATTERN: Final = re.compile(
    r"(?:(?P<scheme>https?)://)?(?:(?P<name>[^\s:@/]+):(?P<secret>[^\s@/]*)@)?"
    r"(?P<host>\[[^\]@/]+\]|[^\s/\\:@]+):(?P<port>\d{1,5})(?:/(?:RPC2)?)?"
)


def parse_cluster_location(text: str) -> list[tuple[str, int]] | Path:
    """Parse `HOST:PORT,HOST:PORT` into addresses, and treat any other string as a path."""
    matches = _regex_match_address_list(text)
    return [_extract_host_and_port(match) for match in matches] if matches else Path(text)


def _regex_match_address_list(text: str) -> list[re.Match[str]]:
    """Return a regex match for each comma-separated address, or an empty list if any part is not an address."""
    matches = [_ADDRESS_PATTERN.fullmatch(part.strip()) for part in text.split(",")]
    return [match for match in matches if match] if all(matches) else []


def _extract_host_and_port(match: re.Match[str]) -> tuple[str, int]:
    return match["host"].strip("[]"), int(match["port"])


def default_cluster_location(*, for_command: bool = False) -> str | Path:
    """Return `GLASSRAFT_CLUSTER`, or else the path of the default config.json. Raise `BadArgument` without either.

    docs/config.md states this rule, which every command and script follows. A hidden cluster also raises `BadArgument`.
    """
    location = _find_default_cluster_location(for_command)
    hidden = os.environ.get(_HIDDEN_CLUSTER_ENV_VAR)
    if hidden and hidden == _normalise_location(location):
        raise BadArgument(
            "the default cluster is hidden from a test that uses job_queue or isolated_queue(), and from its "
            "subprocesses. To reach that cluster anyway, use --cluster FILE or --cluster HOST:PORT (in Python, "
            "JobQueue(...))"
        )
    return location


@contextmanager
def hide_default_cluster() -> Iterator[None]:
    """Make this process, and those that it starts within the block, reject the cluster that is the default now.

    Another cluster that becomes the default later is the test's own choice, and stays usable in nested blocks too.
    """
    if _HIDDEN_CLUSTER_ENV_VAR in os.environ:
        yield
        return
    try:
        hidden = _normalise_location(_find_default_cluster_location(for_command=False))
    except BadArgument:
        hidden = "none"  # This matches no location. Windows would drop an empty value.
    os.environ[_HIDDEN_CLUSTER_ENV_VAR] = hidden
    try:
        yield
    finally:
        os.environ.pop(_HIDDEN_CLUSTER_ENV_VAR, None)


def _normalise_location(location: str | Path) -> str:
    """Return a text that is equal for all paths of one config.json."""
    text = os.fspath(location)
    return text if _regex_match_address_list(text) else os.path.realpath(text)


def _find_default_cluster_location(for_command: bool) -> str | Path:
    text = os.environ.get(CLUSTER_ENV_VAR)
    if text:
        return text
    path = find_default_path_for_command() if for_command else find_default_path()
    if path.exists():
        return path
    raise BadArgument(
        "no cluster is specified: use --cluster FILE or --cluster HOST:PORT,HOST:PORT (in Python, JobQueue(...)), "
        f"set {CLUSTER_ENV_VAR}, or change to the directory that contains config.json. "
        f"To create a config.json, run {format_command('init')}"
    )


def default_config_path() -> Path:
    """Return the file that `GLASSRAFT_CLUSTER` names, or the default config.json if it is unset or holds addresses."""
    default = find_default_path_for_command()
    location = parse_cluster_location(os.environ.get(CLUSTER_ENV_VAR) or os.fspath(default))
    return location if isinstance(location, Path) else default


def resolve_cluster(nodes: ClusterLocation | None) -> NodeAddressesAndCredentials:
    """Look up the addresses and credentials of a cluster (None: the default). Raise `BadArgument` or `ConfigError`."""
    nodes = default_cluster_location() if nodes is None else nodes
    if isinstance(nodes, str) and not _regex_match_address_list(nodes):
        if scheme := re.match(r"(redis|rediss|amqp|amqps|pyamqp|sqs)://", nodes):
            raise ConfigError(f"{scheme[0]} is a broker's URL, but Glassraft has its own nodes: pass their HOST:PORT")
        nodes = Path(nodes)
    if isinstance(nodes, os.PathLike):
        return load_cluster_endpoints(load(os.fspath(nodes)))
    addresses = nodes.split(",") if isinstance(nodes, str) else nodes
    matches = [match for each in addresses if isinstance(each, str) for match in _regex_match_address_list(each)]
    url_tokens = [
        encode_basic_auth_token(unquote(match["name"]), unquote(match["secret"])) for match in matches if match["name"]
    ]
    tokens = url_tokens[:1] or basic_auth_tokens_from_env()
    uses_tls = any(match["scheme"] == "https" for match in matches)
    return NodeAddressesAndCredentials(
        [_parse_address(node, addresses) for node in addresses], credentials_from_environment(tokens, uses_tls=uses_tls)
    )


def _parse_address(node: object, addresses: object) -> tuple[str, int]:
    match node:
        case (str(host), int(port)) if not may_contain_secret(f"{host}:{port}"):
            return host, port
        case str(text) if len(found := _regex_match_address_list(text)) == 1:
            return _extract_host_and_port(found[0])
    # A list that was split at a comma in a secret has a piece of that secret in each of two items.
    shown = HIDDEN if may_contain_secret(str(addresses)) else repr(str(node)[:60])
    raise BadArgument(f'a node\'s address must be (host, port) or "HOST:PORT", not {shown}')
