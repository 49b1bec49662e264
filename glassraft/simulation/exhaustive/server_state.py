"""A server as a value: all of it that matters for what it does next, and the real server made of that again.

What is left out changes when something happens, and never what: timers, since a search lets any of them run out at
any time, and whether a leader waits for an answer before it sends more, since a search tries both. Next: steps.py.
"""

from random import Random
from typing import Final, NamedTuple

from glassraft.raft.log import Log
from glassraft.raft.messages import Entry
from glassraft.raft.progress import Progress
from glassraft.raft.ready import INITIAL_HARD_STATE, HardState
from glassraft.raft.server import Role, Server
from glassraft.raft.settings import Settings
from glassraft.simulation.scenario.commands.cluster import AS_PRINTED
from glassraft.simulation.world.components import REAL, Components

ALL: Final = 1 << 30
"""More than any log here has, in entries and in bytes."""


class Follower(NamedTuple):
    """What a leader knows of one."""

    id: int
    next_index: int
    match_index: int


class Frozen(NamedTuple):
    """One server between two steps, when its disk has all that it knows."""

    id: int
    term: int = 0
    voted_for: int | None = None
    saved: HardState = INITIAL_HARD_STATE
    """Term and vote as the disk has them; only a broken rule lets these differ from what the server goes by."""
    log: tuple[Entry, ...] = ()
    commit_index: int = 0
    applied: int = 0
    role: Role = "follower"
    votes: tuple[int, ...] = ()
    """Who has voted for this candidate."""
    followers: tuple[Follower, ...] = ()


def freeze(server: Server, saved: HardState) -> Frozen:
    """The server as a value; `saved` is what its disk has."""
    return Frozen(
        server.id,
        server.current_term,
        server.voted_for,
        saved,
        server.log.slice(1, max_entries=ALL, max_bytes=ALL),
        server.commit_index,
        server.last_applied,
        server.role,
        tuple(sorted(voter for voter, granted in server.votes.items() if granted)),
        tuple(Follower(id, of.next_index, of.match_index) for id, of in sorted(server.progress.items())),
    )


class Kind(NamedTuple):
    """What all servers of a cluster have in common."""

    members: tuple[int, ...]
    parts: Components = REAL
    settings: Settings = AS_PRINTED


def thaw(frozen: Frozen, kind: Kind) -> Server:
    """The real server that it was."""
    server = start(frozen.id, kind, frozen.saved, log_of(frozen.log), frozen.applied)
    server.current_term, server.voted_for = frozen.term, frozen.voted_for
    server.commit_index = frozen.commit_index
    server.role = frozen.role
    server.votes = dict.fromkeys(frozen.votes, True)
    server.progress = {
        id: Progress(next_index, match_index, must_send=False)
        for id, next_index, match_index in frozen.followers
    }
    if frozen.role == "leader":
        server.leader_id = frozen.id
    return server


def start(id: int, kind: Kind, hard_state: HardState, log: Log, applied: int) -> Server:
    """A server's process begins with what its disks have."""
    return kind.parts.server(
        id,
        kind.members,
        random=Random(0),
        hard_state=hard_state,
        log=log,
        applied=applied,
        settings=kind.settings,
        rules=kind.parts.rules,
        assertions=kind.parts.assertions,
    )


def log_of(entries: tuple[Entry, ...]) -> Log:
    """A log that holds these."""
    begins = [entry for entry in entries if entry.index == 1 or entries[entry.index - 2].term != entry.term]
    return Log(terms=[(entry.term, entry.index) for entry in begins], tail=entries)
