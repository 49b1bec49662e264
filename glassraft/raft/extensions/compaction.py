"""Log compaction: which entries are discarded, and when (§7).

An entry may be discarded once the state machine has synced its effects to disk. A tail of further entries is
retained for followers that are slightly behind; the others are sent a snapshot. Entries are discarded in batches,
at most one per clock reading, so that the server never stalls. The tail and the batches hold fewer entries if
those are large, because deleting a thousand entries of a megabyte each takes longer than an election timeout.
"""

import math
from dataclasses import dataclass
from typing import TYPE_CHECKING

from glassraft.raft.extensions import snapshots

if TYPE_CHECKING:
    from glassraft.raft.inputs import StateMachineSynced
    from glassraft.raft.messages import AppendEntries, LogPosition
    from glassraft.raft.server import Server


@dataclass(slots=True)
class CompactionState:
    """How much of the state machine is durable, and when the log was last compacted."""

    synced_index: int = 0
    """The last entry whose effects the state machine has synced to its own disk (§7)."""
    sync_in_progress: bool = False
    compacted_at: float = -math.inf


def skip_compacted_entries(server: "Server", request: "AppendEntries") -> "AppendEntries":
    """Return the request without the entries that this follower has already compacted.

    Those entries were committed, so they match the log of every current leader (§5.4, §7).
    """
    skipped = server.log.base.index - request.prev_log.index
    if skipped <= 0:
        return request
    return request._replace(prev_log=server.log.base, entries=request.entries[skipped:])


def on_state_machine_synced(server: "Server", event: "StateMachineSynced") -> None:
    """Record that the effects of the entries up to `event.index` are durable."""
    server.compaction.synced_index = max(server.compaction.synced_index, event.index)
    server.compaction.sync_in_progress = False


def needs_state_machine_sync(server: "Server", batch: int) -> bool:
    """Return True if the state machine must be synced before the next `batch` entries can be discarded."""
    first_unsynced = max(server.compaction.synced_index, server.log.base.index)
    # This runs for every Ready, so the cheap conditions come first.
    if server.compaction.sync_in_progress or server.last_applied - first_unsynced < batch:
        return False
    server.compaction.sync_in_progress = _may_discard_entries_up_to(server, first_unsynced + batch)
    return server.compaction.sync_in_progress


def discard_oldest_entries_if_due(server: "Server", batch: int) -> "LogPosition | None":
    """Discard the oldest `batch` entries if that is due, and return the log's new base."""
    log = server.log
    if server.compaction.synced_index - log.base.index < batch or server.now <= server.compaction.compacted_at:
        return None
    if not _may_discard_entries_up_to(server, log.base.index + batch):
        return None
    server.compaction.compacted_at = server.now
    was = log.first_index
    log.compact(log.base.index + batch)
    server.configurations.compact(log.base.index)
    server.trace("compact", "highest_compactable", first=log.first_index, was=was, base_term=log.base.term)
    return log.base


def _may_discard_entries_up_to(server: "Server", index: int) -> bool:
    """Return True if `index` is below the retained tail, which is longer while a snapshot is in use."""
    log, settings = server.log, server.settings
    if index > log.last_index - log.scale_entry_count_by_average_size(settings.kept_entries):
        return False
    needed_after = snapshots.log_retention_index(server)
    kept_for_snapshot = log.scale_entry_count_by_average_size(settings.kept_for_snapshot)
    return needed_after is None or index <= max(needed_after, log.last_index - kept_for_snapshot)
