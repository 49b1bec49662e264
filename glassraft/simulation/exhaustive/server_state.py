"""Conversion between a real Raft `Server` and an immutable, hashable value.

The value omits state that affects only when something happens: timers, because the search may fire any timer at
any time, and whether a leader awaits a reply before it sends more, because the search tries both cases.
"""

from dataclasses import fields
from random import Random
from typing import Final, NamedTuple

from glassraft.raft.core import Role
from glassraft.raft.log import Log
from glassraft.raft.messages import Entry
from glassraft.raft.progress import Progress
from glassraft.raft.ready import INITIAL_HARD_STATE, HardState
from glassraft.raft.server import Server
from glassraft.raft.settings import Settings
from glassraft.simulation.scenario.commands.create_cluster import BASIC_RAFT_SETTINGS
from glassraft.simulation.world.swappable_node_classes import UNMUTATED_NODE_COMPONENTS, NodeComponents

UNLIMITED_LOG_SIZE: Final = 1 << 30
"""A limit that exceeds the size of any log in the model, in entries and in bytes."""

# fmt: off
KNOWN_SERVER_ATTRIBUTES: Final = frozenset({
    # Preserved.
    "id", "current_term", "voted_for", "log", "commit_index", "last_applied", "role", "votes", "progress",
    "durable_state",
    # Constant.
    "members", "peers", "settings", "rules", "assertions", "noop_command", "write_configuration", "read_chunk",
    # Pending output and disk writes, of which there are none between events.
    "durable_index", "next_ready", "trace_events", "_unsaved_from", "_outbox",
    # Timing, and the hint that redirects clients.
    "random", "now", "round", "heartbeat_due", "election_timeout_s", "election_deadline", "_timeout_drawn_at",
    "leader_id",
    # Extensions, which are outside the model.
    "configurations", "is_stopping", "joined_after", "needs_snapshot", "pre_vote", "check_quorum", "flow_control",
    "reads", "membership", "transfer", "compaction", "snapshots",
})
KNOWN_PROGRESS_ATTRIBUTES: Final = frozenset({
    # Preserved.
    "next_index", "match_index",
    # Timing.
    "round_in_flight", "sent_at", "must_send", "waits_for_heartbeat",
    # Extensions.
    "last_reply_at", "sent_index", "round_trip_s", "pipeline", "deferred_until", "deferred_until_bytes", "transfer",
    "retain_after", "unacknowledged_rounds", "lease_start", "first_round", "match_known_in_round", "lost_entry",
    "wants_snapshot", "created_at", "round_without_timeout",
})
# fmt: on


class FollowerProgress(NamedTuple):
    """A leader's nextIndex and matchIndex for one follower."""

    id: int
    next_index: int
    match_index: int


class FrozenServer(NamedTuple):
    """An immutable, hashable copy of a Raft server's state at a time when it has no pending disk writes."""

    id: int
    term: int = 0
    voted_for: int | None = None
    persisted: HardState = INITIAL_HARD_STATE
    """The term and vote on disk. They differ from those in memory only in a server with a deliberate bug."""
    log: tuple[Entry, ...] = ()
    commit_index: int = 0
    applied: int = 0
    role: Role = "follower"
    votes: tuple[int, ...] = ()
    """IDs of the servers that have granted this candidate their vote."""
    followers: tuple[FollowerProgress, ...] = ()


def freeze_server(server: Server, saved: HardState) -> FrozenServer:
    """Return the immutable state of a server whose persisted term and vote are `saved`."""
    return FrozenServer(
        server.id,
        server.current_term,
        server.voted_for,
        saved,
        server.log.slice(1, max_entries=UNLIMITED_LOG_SIZE, max_bytes=UNLIMITED_LOG_SIZE),
        server.commit_index,
        server.last_applied,
        server.role,
        tuple(sorted(voter for voter, granted in server.votes.items() if granted)),
        tuple(
            FollowerProgress(id, progress.next_index, progress.match_index)
            for id, progress in sorted(server.progress.items())
        ),
    )


def find_unknown_attributes(server: Server) -> set[str]:
    """Return the attributes that `freeze_server` neither preserves nor omits deliberately."""
    return {
        *(f"Server.{name}" for name in vars(server).keys() - KNOWN_SERVER_ATTRIBUTES),
        *(f"Progress.{field.name}" for field in fields(Progress) if field.name not in KNOWN_PROGRESS_ATTRIBUTES),
        *(f"Rules.{name}" for name in vars(server.rules)),
    }


class ServerConfig(NamedTuple):
    """The members, implementation and Raft settings that all servers of a modelled cluster share."""

    members: tuple[int, ...]
    components: NodeComponents = UNMUTATED_NODE_COMPONENTS
    settings: Settings = BASIC_RAFT_SETTINGS


def thaw_server(frozen: FrozenServer, config: ServerConfig) -> Server:
    """Rebuild a real `Server` from its immutable state."""
    server = start_server(frozen.id, config, frozen.persisted, build_log(frozen.log), frozen.applied)
    server.current_term, server.voted_for = frozen.term, frozen.voted_for
    server.commit_index = frozen.commit_index
    server.role = frozen.role
    server.votes = dict.fromkeys(frozen.votes, True)
    server.progress = {
        id: Progress(next_index, match_index, must_send=False) for id, next_index, match_index in frozen.followers
    }
    if frozen.role == "leader":
        server.leader_id = frozen.id
    return server


def start_server(id: int, config: ServerConfig, hard_state: HardState, log: Log, applied: int) -> Server:
    """Create a `Server` from persistent state, as a starting process does."""
    return config.components.server(
        id,
        config.members,
        random=Random(0),
        hard_state=hard_state,
        log=log,
        applied=applied,
        settings=config.settings,
        rules=config.components.rules,
        assertions=config.components.assertions,
    )


def build_log(entries: tuple[Entry, ...]) -> Log:
    term_starts = [entry for entry in entries if entry.index == 1 or entries[entry.index - 2].term != entry.term]
    return Log(terms=[(entry.term, entry.index) for entry in term_starts], tail=entries)
