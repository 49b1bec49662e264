"""Resolution of a cluster's addresses and credentials from an address list, a config.json or the environment."""

import os
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Final, TypeAlias
from urllib.parse import unquote

from glassraft.auth.credentials import access_by_environment, cluster_of, own_tokens
from glassraft.config import DEFAULT_PATH, load
from glassraft.errors import BadArgument
from glassraft.rpc.client_credentials import Cluster, basic

CLUSTER_VARIABLE: Final = "GLASSRAFT_CLUSTER"
"""Environment variable that holds the default cluster, as comma-separated addresses or a config.json path."""

Nodes: TypeAlias = Sequence[tuple[str, int]] | Sequence[str] | str | os.PathLike[str]
"""A cluster's location: `(host, port)` pairs, `HOST:PORT` strings (listed or comma-separated), or a config.json
path. A string address can include a scheme and credentials: `https://NAME:SECRET@HOST:PORT`.
"""

_ADDRESS: Final = re.compile(
    r"(?:(?P<scheme>https?)://)?(?:(?P<name>[^\s:@/]+):(?P<secret>[^\s@/]*)@)?"
    r"(?P<host>\[[^\]]+\]|[^\s/\\:@]+):(?P<port>\d{1,5})(?:/(?:RPC2)?)?"
)


def cluster_named(text: str) -> list[tuple[str, int]] | Path:
    """Parse `HOST:PORT,HOST:PORT` into addresses, and treat any other string as a path."""
    matches = _matches(text)
    return [_place(match) for match in matches] if matches else Path(text)


def _matches(text: str) -> list[re.Match[str]]:
    """Return a regex match for each comma-separated address, or an empty list if any part is not an address."""
    matches = [_ADDRESS.fullmatch(part.strip()) for part in text.split(",")]
    return [match for match in matches if match] if all(matches) else []


def _place(match: re.Match[str]) -> tuple[str, int]:
    return match["host"].strip("[]"), int(match["port"])


def named_here() -> str | Path:
    """Return `GLASSRAFT_CLUSTER`, or else the checkout's config.json. Raise `BadArgument` if neither exists."""
    text = os.environ.get(CLUSTER_VARIABLE)
    if text:
        return text
    if DEFAULT_PATH.exists():
        return DEFAULT_PATH
    raise BadArgument(
        "say which cluster: --cluster FILE or HOST:PORT,HOST:PORT (in Python JobQueue(...)),"
        f" or {CLUSTER_VARIABLE} alike"
    )


def cluster_meant(nodes: Nodes | None) -> Cluster:
    """Return a cluster's addresses and credentials, or raise `BadArgument` or `ConfigError`. None is the default."""
    nodes = named_here() if nodes is None else nodes
    if isinstance(nodes, str) and not _matches(nodes):
        nodes = Path(nodes)
    if isinstance(nodes, os.PathLike):
        return cluster_of(load(os.fspath(nodes)))
    texts = nodes.split(",") if isinstance(nodes, str) else nodes
    matches = [match for each in texts if isinstance(each, str) for match in _matches(each)]
    named = [basic(unquote(match["name"]), unquote(match["secret"])) for match in matches if match["name"]]
    tokens = named[:1] or own_tokens()
    speaks_tls = any(match["scheme"] == "https" for match in matches)
    return Cluster([_pair(node) for node in texts], access_by_environment(tokens, speaks_tls=speaks_tls))


def _pair(node: object) -> tuple[str, int]:
    match node:
        case (str(host), int(port)):
            return host, port
        case str(text) if len(found := _matches(text)) == 1:
            return _place(found[0])
    raise BadArgument(f'a node is (host, port) or "HOST:PORT", not {str(node)[:60]!r}')
