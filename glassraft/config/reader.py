"""From the text of a config.json to a checked `Config`: each thing that can be wrong has its one line.

Only parsing and checking belongs here; what the values are for is in model.py. A message
names the file, the setting by its path (`nodes[2].port`), its value, and what to write instead.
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
"""The checkout's own config.json, which the programs beside it use when none is named."""

MAX_NAME = 100
MAX_MS = 3_600_000
MAX_LIMIT = 2**40
MAX_SLOTS = 256

HEARTBEATS_A_TIMEOUT = 3
"""A follower must be able to miss a heartbeat or two before it starts an election (§5.6)."""

GROWTH_IN_XML = 5
"""A character of an entry takes up to five in a call ("&amp;"), so a body must hold a batch this often."""

LEAST_BODY_BYTES = 21 * 1024 * 1024
"""A call must hold the largest command, 4 MiB, however it grows: one that a leader took and its followers refuse
would be sent for ever, and nothing behind it be committed."""

LIKENESS = 0.7
"""How alike two keys must be (difflib's ratio) for "did you mean": a slip, not another word."""

_HOST_NAME = re.compile(r"(?!-)[A-Za-z0-9_-]{1,63}(?<!-)(\.(?!-)[A-Za-z0-9_-]{1,63}(?<!-))*\.?")
_UNSEEN = re.compile(r"[\x00-\x1f\x7f-\x9f\ud800-\udfff]")
_REQUIRED = object()

Check = Callable[["Section", str, Any], Any]


def load(path: Path | str | None = None) -> Config:
    """Read and check a config.json; without `path`, the checkout's own.

    Raises ConfigError, in one line, for the first thing that is wrong with it.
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
    """What may have been meant instead."""
    if named is None:
        return "; name another with --config FILE"
    if _HOST_NAME.fullmatch(str(named)) and not str(named).endswith(".json"):
        return f"; a node's address has a port, as in {named}:7401"
    if str(named).count(":") > 1:
        return "; a node's address of IPv6 has brackets and a port, as in [fd00::1]:7401"
    return "" if Path(named).is_absolute() else f" in {Path.cwd()}"


def parse(text: str, path: Path) -> Config:
    """Check the text of a config.json. Relative folders are taken from `path`'s folder.

    Raises ConfigError for the first thing that is wrong.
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
    """One object of the file: gives its settings out one by one and, at the end, refuses those left."""

    def __init__(self, path: Path, where: str, value: object) -> None:
        self.path = path
        self.where = where
        if not isinstance(value, dict):
            self.refuse(f"{where or 'the file'} is {_shown(value)}; write an object, {{...}}")
        self._values: dict[str, Any] = dict(value)
        self._known: list[str] = []

    def take(self, key: str, check: Check, default: object = _REQUIRED) -> Any:
        """The checked value under `key`, or the default where the file has none."""
        self._known.append(key)
        if key not in self._values:
            if default is _REQUIRED:
                self.done(keep_unknown=True)
                self.refuse(f"{self.name(key)} is missing")
            return default
        return check(self, self.name(key), self._values.pop(key))

    def section(self, key: str) -> "Section":
        """The object under `key`; an empty one where the file has none."""
        self._known.append(key)
        return Section(self.path, self.name(key), self._values.pop(key, {}))

    def done(self, keep_unknown: bool = False) -> None:
        """Refuse what nobody took: a misspelt setting must not be silently without effect.

        With `keep_unknown`, only a key that looks like a misspelling of a known one is refused.
        """
        for key in self._values:
            close = difflib.get_close_matches(key, self._known, n=1, cutoff=LIKENESS)
            if close:
                self.refuse(f"unknown key {_shown(key)}{self._place()}; did you mean {_shown(close[0])}?")
            if not keep_unknown:
                known = ", ".join(sorted(self._known))
                self.refuse(f"unknown key {_shown(key)}{self._place()}; known here are {known}")

    def refuse(self, problem: str) -> NoReturn:
        """Raise ConfigError with the file's name before the problem."""
        raise ConfigError(f"{self.path}: {problem}")

    def name(self, key: str) -> str:
        """The path of a setting within the file, such as limits.max_body_bytes."""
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
    """Why no node can serve there for others, and what to write instead; "" where one may."""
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
    """A folder as people mean it: "D:\\temp" with one backslash is JSON for a tab, and would be made so."""
    text = _text(section, name, value)
    if _UNSEEN.search(text):
        section.refuse(
            f"{name} is {_shown(text)}, which has a character that cannot be seen; "
            r"JSON wants each backslash of a path twice, such as D:\\temp"
        )
    try:
        return Path(text).expanduser()
    except RuntimeError:  # pathlib's word for it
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
    """A value as it stands in the file, cut where it is long."""
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= 60 else text[:57] + "..."
