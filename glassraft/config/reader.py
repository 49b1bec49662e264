"""Parsing and validation of config.json.

Each error is one line that names the file, the setting (such as `nodes[2].port`), its value and the remedy.
"""

import difflib
import ipaddress
import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn

from glassraft.config.model import (
    MAX_NODE_ID,
    Config,
    DiskSettings,
    Folders,
    Limits,
    NodeAddress,
    RaftOptions,
    Timings,
    WorkerSettings,
    warnings_for,
)
from glassraft.errors import BadArgument, ConfigError
from glassraft.util import host_port, text_input

DEFAULT_PATH = Path(__file__).resolve().parents[2] / "config.json"
"""The config.json at the root of the checkout, which is used if no other file is specified."""

MAX_NAME = 100
MAX_MS = 3_600_000
MAX_LIMIT = 2**40
MAX_SLOTS = 256

HEARTBEATS_A_TIMEOUT = 3
"""Minimum election timeout in heartbeat intervals, so that a follower can miss one or two heartbeats (§5.6)."""

GROWTH_IN_XML = 5
"""Maximum factor by which XML escaping expands a command ("&" becomes "&amp;")."""

LEAST_BODY_BYTES = 21 * 1024 * 1024
"""Lowest allowed `max_body_bytes`: enough for the largest command (4 MiB) after XML escaping. If followers
rejected an entry as too large, the leader would resend it forever and nothing after it would commit.
"""

LIKENESS = 0.7
"""Minimum `difflib` similarity at which an unknown key is treated as a misspelling of a known one."""

_HOST_NAME = re.compile(r"(?!-)[A-Za-z0-9_-]{1,63}(?<!-)(\.(?!-)[A-Za-z0-9_-]{1,63}(?<!-))*\.?")
_UNSEEN = re.compile(r"[\x00-\x1f\x7f-\x9f\ud800-\udfff]")
_REQUIRED = object()

Check = Callable[["Section", str, Any], Any]


def load(path: Path | str | None = None) -> Config:
    """Read and validate a configuration file.

    Args:
        path: The file to read, or None for `DEFAULT_PATH`.

    Returns:
        The configuration, with relative paths resolved against the file's directory.

    Raises:
        ConfigError: The file is unreadable or invalid. The one-line message describes the first problem.
    """
    file = Path(path) if path is not None else DEFAULT_PATH
    try:
        text = text_input.text(file)
    except BadArgument as error:
        if isinstance(error.__cause__, FileNotFoundError):
            raise ConfigError(f"{file}: there is no such file{_elsewhere(path)}") from None
        raise ConfigError(str(error)) from None
    return parse(text, file.resolve())


def _elsewhere(named: Path | str | None) -> str:
    """Return a hint to append to the error about a missing configuration file."""
    if named is None:
        return "; name another with --config FILE"
    if _HOST_NAME.fullmatch(str(named)) and not str(named).endswith(".json"):
        return f"; a node's address has a port, as in {named}:7401"
    if str(named).count(":") > 1:
        return "; a node's address of IPv6 has brackets and a port, as in [fd00::1]:7401"
    return "" if Path(named).is_absolute() else f" in {Path.cwd()}"


def parse(text: str, path: Path) -> Config:
    """Parse and validate a configuration from a string.

    Args:
        text: The contents of a config.json.
        path: The file name for error messages and for resolving relative paths. The file is not read.

    Returns:
        The configuration, with defaults for all omitted settings.

    Raises:
        ConfigError: `text` is not valid JSON or a setting is invalid. The message describes the first problem.
    """
    try:
        value = text_input.parse(text, path)
    except BadArgument as error:
        raise ConfigError(str(error)) from error
    top = Section(path, "", value)
    cluster = top.take("cluster", _name, "glassraft")
    nodes = _nodes(top)
    timings = _timings(top.section("timings"))
    raft = top.section("raft")
    usual = RaftOptions()
    raft_options = RaftOptions(
        *(raft.take(name, _boolean, getattr(usual, name)) for name in RaftOptions.__slots__)
    )
    raft.done()
    limits = _limits(top.section("limits"))
    disk = _disk(top.section("disk"))
    folders = _folders(top.section("folders"), path.parent)
    worker = top.section("worker")
    slots = worker.take("slots", _whole(1, MAX_SLOTS), WorkerSettings().slots)
    worker.done()
    log_events = top.take("log_events", _boolean, True)
    allow_faults = top.take("allow_faults", _boolean, False)
    secrets = top.take("secrets", _folder, None)
    tls = top.take("tls", _folder, None)
    access = top.take("access", _access, "required")
    top.done()
    secrets = path.parent / secrets if secrets else None
    return Config(
        cluster=cluster,
        nodes=nodes,
        timings=timings,
        raft=raft_options,
        limits=limits,
        disk=disk,
        folders=folders,
        worker=WorkerSettings(slots),
        log_events=log_events,
        allow_faults=allow_faults,
        path=path,
        secrets=secrets,
        tls=path.parent / tls if tls else None,
        access=access,
        warnings=warnings_for(nodes, secrets),
    )


class Section:
    """One JSON object in config.json. Settings are removed as they are read, and leftover keys are rejected."""

    def __init__(self, path: Path, where: str, value: object) -> None:
        self.path = path
        self.where = where
        if not isinstance(value, dict):
            self.refuse(f"{where or 'the file'} is {_shown(value)}; write an object, {{...}}")
        self._values: dict[str, Any] = dict(value)
        self._known: list[str] = []

    def take(self, key: str, check: Check, default: object = _REQUIRED) -> Any:
        """Remove, validate and return the setting `key`, or return `default` if it is absent."""
        self._known.append(key)
        if key not in self._values:
            if default is _REQUIRED:
                self.done(keep_unknown=True)
                self.refuse(f"{self.name(key)} is missing")
            return default
        return check(self, self.name(key), self._values.pop(key))

    def section(self, key: str) -> "Section":
        """Remove and return the nested object `key`, or an empty section if it is absent."""
        self._known.append(key)
        return Section(self.path, self.name(key), self._values.pop(key, {}))

    def done(self, keep_unknown: bool = False) -> None:
        """Raise `ConfigError` if a key was not read, so that a misspelt setting is not silently ignored.

        With `keep_unknown`, reject only keys that resemble a known key.
        """
        for key in self._values:
            close = difflib.get_close_matches(key, self._known, n=1, cutoff=LIKENESS)
            if close:
                self.refuse(f"unknown key {_shown(key)}{self._place()}; did you mean {_shown(close[0])}?")
            if not keep_unknown:
                known = ", ".join(sorted(self._known))
                self.refuse(f"unknown key {_shown(key)}{self._place()}; known here are {known}")

    def refuse(self, problem: str) -> NoReturn:
        """Raise a `ConfigError` whose message is the file name followed by `problem`."""
        raise ConfigError(f"{self.path}: {problem}")

    def name(self, key: str) -> str:
        """Return the dotted path of a setting, such as `limits.max_body_bytes`."""
        return f"{self.where}.{key}" if self.where else key

    def _place(self) -> str:
        return f" in {self.where}" if self.where else ""


def _nodes(top: Section) -> tuple[NodeAddress, ...]:
    values = top.take("nodes", _list)
    if not values:
        top.refuse('nodes is empty; list at least one, such as {"id": 1, "host": "127.0.0.1", "port": 7401}')
    nodes: list[NodeAddress] = []
    for position, value in enumerate(values):
        section = Section(top.path, f"nodes[{position}]", value)
        node = NodeAddress(
            id=section.take("id", _whole(1, MAX_NODE_ID)),
            host=section.take("host", _host),
            port=section.take("port", _whole(1, host_port.MAX_PORT)),
        )
        section.done()
        for earlier in nodes:
            if earlier.id == node.id:
                section.refuse(f"the id {node.id} is there twice in nodes; give each node its own")
            if host_port.plain(str(earlier)) == host_port.plain(str(node)):
                section.refuse(
                    f"nodes {earlier.id} and {node.id} both have the address {node}; give each its own"
                )
        nodes.append(node)
    return tuple(nodes)


def _timings(section: Section) -> Timings:
    default = Timings()
    heartbeat = section.take("heartbeat_ms", _whole(1, MAX_MS), default.heartbeat_ms)
    low, high = section.take("election_timeout_ms", _range, default.election_timeout_ms)
    section.done()
    if low < heartbeat * HEARTBEATS_A_TIMEOUT:
        section.refuse(
            f"timings.election_timeout_ms begins at {low}, too close to heartbeat_ms {heartbeat}: a late "
            f"heartbeat would start an election; begin at {heartbeat * HEARTBEATS_A_TIMEOUT} or more"
        )
    return Timings(heartbeat, (low, high))


def _limits(section: Section) -> Limits:
    default = Limits()
    limits = Limits(
        *(section.take(name, _whole(1, MAX_LIMIT), getattr(default, name)) for name in Limits.__slots__)
    )
    section.done()
    if limits.max_body_bytes < LEAST_BODY_BYTES:
        section.refuse(
            f"limits.max_body_bytes is {limits.max_body_bytes}: the largest command needs {LEAST_BODY_BYTES} "
            "once it is written as XML; write that or more"
        )
    if limits.max_batch_bytes * GROWTH_IN_XML > limits.max_body_bytes:
        section.refuse(
            f"limits.max_batch_bytes is {limits.max_batch_bytes}, more than a fifth of max_body_bytes "
            f"{limits.max_body_bytes}: a batch grows when it is written as XML; lower it, or raise that"
        )
    return limits


def _disk(section: Section) -> DiskSettings:
    default = DiskSettings()
    disk = DiskSettings(
        section.take("min_free_bytes", _whole(0, MAX_LIMIT), default.min_free_bytes),
        section.take("min_free_percent", _whole(0, 90), default.min_free_percent),
    )
    section.done()
    return disk


def _folders(section: Section, base: Path) -> Folders:
    data = section.take("data", _folder, Path("data"))
    logs = section.take("logs", _folder, Path("logs"))
    section.done()
    return Folders(base / data, base / logs)


def _whole(low: int, high: int) -> Check:
    def check(section: Section, name: str, value: Any) -> int:
        if not isinstance(value, int) or isinstance(value, bool) or not low <= value <= high:
            section.refuse(f"{name} is {_shown(value)}; write a whole number from {low} to {high}")
        return value

    return check


def _range(section: Section, name: str, value: Any) -> tuple[int, int]:
    if not isinstance(value, list) or len(value) != 2:
        section.refuse(f"{name} is {_shown(value)}; write two numbers, such as [600, 1200]")
    whole = _whole(1, MAX_MS)
    low, high = whole(section, f"{name}[0]", value[0]), whole(section, f"{name}[1]", value[1])
    if low >= high:
        section.refuse(
            f"{name} is [{low}, {high}]; the first must be below the second, or nodes that time out "
            "together split the vote again and again (§5.2)"
        )
    return low, high


def _host(section: Section, name: str, value: Any) -> str:
    host = _text(section, name, value)
    if wrong := wrong_with_host(host):
        section.refuse(f"{name} is {_shown(value)}, {wrong}")
    return host


def wrong_with_host(host: str) -> str:
    """Return why `host` cannot be a node's address and how to correct it, or "" if it is valid."""
    try:
        if ipaddress.ip_address(host).is_unspecified:
            return "to which no other node can connect; write the address by which the others reach it"
    except ValueError:
        numeric = re.fullmatch(r"[\d.]+", host) is not None
        if numeric or len(host) > 253 or not _HOST_NAME.fullmatch(host):
            hint = ", and the port by itself" if ":" in host else ""
            return f"which is no address; write an IP address or a host's name{hint}"
    return ""


def _name(section: Section, name: str, value: Any) -> str:
    text = _text(section, name, value)
    if len(text) > MAX_NAME or not text.isprintable():
        section.refuse(f"{name} is {_shown(text)}; write 1 to {MAX_NAME} printable characters")
    return text


def _text(section: Section, name: str, value: Any) -> str:
    if not isinstance(value, str) or not value.strip() or "\0" in value:
        section.refuse(f"{name} is {_shown(value)}; write a text that is not empty")
    return value


def _folder(section: Section, name: str, value: Any) -> Path:
    r"""Validate a path and expand "~". Control characters are rejected: in JSON, "D:\temp" contains a tab."""
    text = _text(section, name, value)
    if _UNSEEN.search(text):
        section.refuse(
            f"{name} is {_shown(text)}, which has a character that cannot be seen; "
            r"JSON wants each backslash of a path twice, such as D:\\temp"
        )
    try:
        return Path(text).expanduser()
    except RuntimeError:  # the home directory is unknown
        section.refuse(f"{name} is {_shown(text)}, and this machine knows no such home; write the whole path")


def _boolean(section: Section, name: str, value: Any) -> bool:
    if not isinstance(value, bool):
        section.refuse(f"{name} is {_shown(value)}; write true or false")
    return value


def _access(section: Section, name: str, value: Any) -> str:
    if value not in ("required", "offered"):
        section.refuse(f'{name} is {_shown(value)}; write "required", or "offered" while a cluster gets it')
    return str(value)


def _list(section: Section, name: str, value: Any) -> list[Any]:
    if not isinstance(value, list):
        section.refuse(f"{name} is {_shown(value)}; write a list, [...]")
    return value


def _shown(value: object) -> str:
    """Format a value as JSON for an error message, truncated to 60 characters."""
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= 60 else text[:57] + "..."
