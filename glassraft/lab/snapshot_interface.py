"""The interface of the optional snapshot stage (§7): the messages of Figure 13, and a log that can be compacted."""

from collections.abc import Iterable, MutableSequence
from typing import Any, NamedTuple, Protocol, overload

from glassraft.lab.interface import AppendEntries, Entry, Environment, Node, RequestVote


class Snapshot(NamedTuple):
    """The state machine after it has applied the entries up to an index. Raft never inspects `data`."""

    last_included_index: int
    last_included_term: int
    data: Any


NO_SNAPSHOT = Snapshot(last_included_index=0, last_included_term=0, data=())


class InstallSnapshot(NamedTuple):
    """A leader's request to install its snapshot (Figure 13). The lab transfers the snapshot as a whole."""

    term: int
    leader_id: int
    snapshot: Snapshot


class InstallSnapshotReply(NamedTuple):
    """The reply to InstallSnapshot."""

    term: int


Request = RequestVote | AppendEntries | InstallSnapshot

HOW_TO_COMPACT = "To compact the log, assign self.log = Log(snapshot, later_entries)."


class EntryDiscarded(LookupError):
    """An entry was used after a snapshot had replaced it. An `IndexError` would silently end a `for` loop."""


class Log(MutableSequence[Entry]):
    """A snapshot and the entries that follow it. It is indexed like a list that still had every entry.

    The entry at `snapshot.last_included_index` is a placeholder that has only the term. A slice is a list.
    """

    def __init__(self, snapshot: Snapshot, entries: Iterable[Entry] = ()) -> None:
        if not isinstance(snapshot, Snapshot):
            raise TypeError("the first argument of Log() must be a Snapshot")
        self._snapshot = snapshot
        self.retained = [Entry(snapshot.last_included_term, None), *entries]
        """The placeholder and the entries after it."""

    @property
    def snapshot(self) -> Snapshot:
        return self._snapshot

    @snapshot.setter
    def snapshot(self, snapshot: Snapshot) -> None:
        raise AttributeError(f"A log's snapshot cannot be changed. {HOW_TO_COMPACT}")

    def __len__(self) -> int:
        return self._snapshot.last_included_index + len(self.retained)

    @overload
    def __getitem__(self, key: int) -> Entry: ...
    @overload
    def __getitem__(self, key: slice) -> list[Entry]: ...
    def __getitem__(self, key: int | slice) -> Entry | list[Entry]:
        return self.retained[self._locate(key)]

    def __setitem__(self, key: int | slice, value: Any) -> None:
        self.retained[self._locate(key)] = value

    def __delitem__(self, key: int | slice) -> None:
        del self.retained[self._locate(key)]

    def insert(self, index: int, value: Entry) -> None:
        self[index:index] = [value]

    def copy(self) -> "Log":
        return Log(self._snapshot, self.retained[1:])

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Log) and (self._snapshot, self.retained) == (other._snapshot, other.retained)

    def __repr__(self) -> str:
        return f"Log(<snapshot up to index {self._snapshot.last_included_index}>, {self.retained[1:]})"

    def _locate(self, key: int | slice) -> int | slice:
        """Convert an index or a slice of the log into one of `retained`."""
        offset = self._snapshot.last_included_index
        if not offset:
            return key
        if isinstance(key, slice):
            start, stop, step = key.indices(len(self))
            return slice(self._position(start), self._position(stop), step)
        return self._position(key + len(self) if key < 0 else key)

    def _position(self, index: int) -> int:
        offset = self._snapshot.last_included_index
        if index < offset:
            raise EntryDiscarded(f"Index {index} is no longer in the log, whose snapshot ends at index {offset}.")
        return index - offset


class SnapshotEnvironment(Environment, Protocol):
    """An `Environment` that can also transfer and restore snapshots."""

    def send(self, peer: int, request: Request) -> None: ...
    def restore(self, snapshot: Snapshot) -> None: ...


class SnapshotNode(Node):
    """The base class of a Raft that compacts its log. `persist` saves the log together with its snapshot."""

    log: Log  # type: ignore[assignment]
    _environment: SnapshotEnvironment

    # Methods to call

    def send(self, peer: int, request: Request) -> None:
        """Send a request as `Node.send` does. An InstallSnapshot must carry `self.log.snapshot`."""
        self._environment.send(peer, request)

    def restore(self, snapshot: Snapshot) -> None:
        """Replace the state machine with a snapshot. The next entry to apply is the first one after it."""
        self._environment.restore(snapshot)

    # Handlers to write

    def on_snapshot(self, snapshot: Snapshot) -> None:
        """Compact the log with a snapshot of this node's own state machine, which may end before `last_applied`."""

    def on_install_snapshot(self, request: InstallSnapshot) -> InstallSnapshotReply:
        """Handle an InstallSnapshot RPC and return the reply."""
        return InstallSnapshotReply(self.current_term)

    def on_install_snapshot_reply(self, peer: int, request: InstallSnapshot, reply: InstallSnapshotReply) -> None:
        """Handle `peer`'s reply to a request that this node sent, possibly in an earlier term."""
