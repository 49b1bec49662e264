"""A summary of a data directory, for `inspect`. Each fact is read separately, so damage hides few of them."""

import json
import os
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from glassraft.errors import BadArgument, StorageError
from glassraft.jobqueue.states import STATES
from glassraft.raft.configuration import parse_configuration
from glassraft.storage import DAMAGED_DIRECTORY
from glassraft.storage.address_overrides import AddressOverrides, load_address_overrides
from glassraft.storage.node_files_copy import FileReport, NodeFilesCopy, copy_node_files, read_row, read_rows
from glassraft.storage.repair import list_damaged_copies
from glassraft.util import host_port
from glassraft.util.file_ownership import explain_os_error

_NODE_FILE_PATTERN: Final = re.compile(r"node-([0-9]+)\.(?:(?:raft|queue(?:\.[0-9]+)?)\.db(?:-\w+)?|repair\.json)")
_NEWEST_CONFIGURATION_SQL: Final = "SELECT configuration FROM membership ORDER BY idx DESC LIMIT 1"
_LAST_ENTRY_SQL: Final = "SELECT idx, term FROM log ORDER BY idx DESC LIMIT 1"


@dataclass(frozen=True, slots=True)
class Member:
    id: int
    address: str
    voter: bool


@dataclass(slots=True)
class NodeReport:
    """The contents of one node's files. A value is None if it could not be read."""

    id: int
    running: bool
    raft_file: FileReport
    queue_file: FileReport
    cluster: str | None = None
    cluster_id: str | None = None
    term: int | None = None
    voted_for: int | None = None
    first_log_index: int | None = None
    """None also if the log has no entries."""
    last_log_index: int | None = None
    last_log_term: int | None = None
    last_applied: int | None = None
    last_applied_ms: int | None = None
    members: list[Member] = field(default_factory=list)
    jobs: dict[str, int] | None = None
    repair: dict[str, str] = field(default_factory=dict)
    damaged_copies: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)

    @property
    def has_problem(self) -> bool:
        return self.raft_file.has_problem or self.queue_file.has_problem


def select_nodes(directory: Path, id: int | None) -> list[int]:
    """Return the IDs of the nodes with files in `directory`, or only `id`. Raises `BadArgument` if there are none."""
    if os.path.isfile(directory):
        raise BadArgument(f"{directory} is a file: name the directory that contains the node's files")
    try:
        names = os.listdir(directory)
    except OSError as error:
        raise BadArgument(f"cannot read the directory {directory}: {explain_os_error(error, directory)}") from error
    ids = sorted({int(match[1]) for match in map(_NODE_FILE_PATTERN.fullmatch, names) if match})
    if not ids:
        below = [*directory.glob("*/node-*.db"), *directory.glob(f"{DAMAGED_DIRECTORY}/*/node-*.db")]
        remedy = f"try {max(below).parent}" if below else "name the directory that is folders.data in config.json"
        raise BadArgument(f"{directory} contains no node's files: {remedy}")
    if id is not None and id not in ids:
        raise BadArgument(f"{directory} contains no files of n{id}, only of {', '.join(f'n{each}' for each in ids)}")
    return ids if id is None else [id]


def inspect_node(directory: Path, id: int) -> NodeReport:
    """Read and verify a node's files without changing them. Raises `StorageError` if they cannot be copied."""
    raft_file = directory / f"node-{id}.raft.db"
    with copy_node_files(directory, id) as copy:
        report = NodeReport(id, copy.is_running, copy.raft, copy.queue)
        _read_raft_file(report, copy)
        _read_queue_file(report, copy.queue_file)
        report.members = _read_members(copy, _load_overrides(report, raft_file))
    report.repair = _read_repair_record(directory / f"node-{id}.repair.json")
    report.damaged_copies = [str(path) for path in list_damaged_copies(raft_file)]
    return report


def _read_raft_file(report: NodeReport, copy: NodeFilesCopy) -> None:
    path = copy.raft_file
    report.cluster, report.cluster_id = read_row(path, "SELECT cluster, cluster_id FROM identity", str, str)
    report.term, report.voted_for = read_row(path, "SELECT term, voted_for FROM hard_state", int, int)
    (report.first_log_index,) = read_row(path, "SELECT min(idx) FROM log", int)
    (has_entries,) = read_row(path, "SELECT EXISTS (SELECT 1 FROM log)", int)
    query = "SELECT idx, term FROM snapshot" if has_entries == 0 else _LAST_ENTRY_SQL
    report.last_log_index, report.last_log_term = read_row(path, query, int, int)
    if copy.retired_by is not None:
        report.notes.append(f"retired, because its cluster was replaced by the one recovered at {copy.retired_by}")


def _read_queue_file(report: NodeReport, path: Path) -> None:
    query = "SELECT cluster_id, applied_index, coalesce(now_ms, 0) FROM applied"
    cluster_id, report.last_applied, report.last_applied_ms = read_row(path, query, str, int, int)
    report.cluster_id = report.cluster_id or cluster_id
    counts = dict(read_rows(path, "SELECT what, sum(n) FROM counts GROUP BY what", str, int))
    if counts or read_row(path, "SELECT count(*) FROM counts", int) == (0,):
        report.jobs = {state: counts.get(state) or 0 for state in STATES}
    if report.last_applied == 0 and report.last_log_index and report.first_log_index != 1:
        report.notes.append("the queue file is empty until the node receives a snapshot from a leader")


def _load_overrides(report: NodeReport, raft_file: Path) -> AddressOverrides:
    try:
        return load_address_overrides(raft_file, report.cluster_id or "")
    except StorageError as error:
        report.notes.append(str(error))
        return AddressOverrides()


def _read_members(copy: NodeFilesCopy, overrides: AddressOverrides) -> list[Member]:
    """Return the newest members in the Raft file or, if those are unreadable, in the queue file."""
    sources = (copy.raft_file, _NEWEST_CONFIGURATION_SQL), (copy.queue_file, "SELECT configuration FROM applied")
    for path, query in sources:
        text = read_row(path, query, str)[0] or ""
        with suppress(ValueError, KeyError, TypeError):
            configuration, addresses = parse_configuration(text), overrides.parse_addresses(text)
            return [
                Member(id, host_port.format_address(*addresses[id]), id in configuration.voters)
                for id in configuration.members
            ]
    return []


def _read_repair_record(path: Path) -> dict[str, str]:
    try:
        record = json.loads(path.read_bytes())
        return {"stage": str(record["stage"]), "cause": str(record["cause"])}
    except FileNotFoundError:
        return {}
    except OSError, ValueError, KeyError, TypeError:
        return {"stage": "unknown", "cause": f"{path.name} is unreadable"}


def find_most_up_to_date(nodes: Sequence[NodeReport]) -> list[int]:
    """Return the IDs of the nodes with the most up-to-date log (§5.4.1) among those with a usable Raft file.

    The result is empty if those nodes belong to different clusters.
    """
    usable = [node for node in nodes if not node.raft_file.has_problem and node.last_log_index is not None]
    if len({node.cluster_id for node in usable}) != 1:
        return []
    positions = {node.id: (node.last_log_term or 0, node.last_log_index or 0) for node in usable}
    return [id for id, position in positions.items() if position == max(positions.values())]
