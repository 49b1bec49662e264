"""Typed records of a node's log, snapshots and peers. Each is also the statement that describes it."""

from dataclasses import dataclass
from typing import Final, Literal, assert_never

from glassraft.narration.node_and_job_wording import format_entry_range, format_nodes
from glassraft.narration.node_records import NodeRecord

_LOSS_REASON_WORDING: Final = {
    "": "no response",
    "no answer": "no response",
    "lost on purpose": "injected message loss",
    "an earlier large message is under way": "an earlier large message is still in flight",
    "cut_off": "cut off",
    "shutting_down": "it is shutting down",
    "wrong_cluster": "its address belongs to another cluster",
    "unauthorised": "it rejects this node's secret",
}
"""Display wording for reasons in `lost` events, whose stored values cannot change."""


@dataclass(frozen=True)
class PeerUnreachable(NodeRecord):
    peer: int
    reason: str
    is_known_to_retry: bool

    level = "warning"

    @property
    def rule(self) -> str:
        return "retried_for_ever" if self.is_known_to_retry else ""

    @property
    def reason_text(self) -> str:
        """The reason in words. Several stored reasons can have the same."""
        return _LOSS_REASON_WORDING.get(self.reason, self.reason)

    @property
    def text(self) -> str:
        text = f"cannot reach n{self.peer} ({self.reason_text})"
        return f"{text} and keeps retrying" if self.is_known_to_retry else text


@dataclass(frozen=True)
class PeerReached(NodeRecord):
    peer: int

    @property
    def text(self) -> str:
        return f"reaches n{self.peer} again"


@dataclass(frozen=True)
class AppendRejected(NodeRecord):
    """A rejected AppendEntries. Without `last_index` and `conflict`, the reason is that the sender's term is stale."""

    sender: int
    term: int
    last_index: int | None = None
    """The end of the node's log, if that is too short."""
    conflict: tuple[int, int] | None = None
    """The conflicting term in the node's log, and its first index."""

    @property
    def rule(self) -> str:
        return "term_is_stale" if self.last_index is None and self.conflict is None else "log_holds_previous_entry"

    @property
    def text(self) -> str:
        rejection = f"rejects AppendEntries from n{self.sender}"
        if self.last_index is not None:
            return f"{rejection}: its log ends at index {self.last_index}"
        if self.conflict is not None:
            term, index = self.conflict
            return f"{rejection}: its log has term {term} from index {index}"
        return f"{rejection}, whose term is below {self.term}"


@dataclass(frozen=True)
class NoopAppended(NodeRecord):
    index: int
    term: int

    rule = "opens_term_with_empty_entry"

    @property
    def text(self) -> str:
        return f"appends a no-op entry for term {self.term} at index {self.index}"


@dataclass(frozen=True)
class EntriesDeleted(NodeRecord):
    first: int
    last: int
    leader: int | None

    rule = "entry_conflicts"
    level = "warning"

    @property
    def text(self) -> str:
        entries = format_entry_range(self.first, self.last)
        return f"deletes {entries} because of a conflict with {_name_leader(self.leader)}'s log"


@dataclass(frozen=True)
class OldTermEntryUncommitted(NodeRecord):
    """An entry from an earlier term is on a majority, but the leader may not commit it (§5.4.2, Figure 8)."""

    index: int
    holders: tuple[int, ...]

    rule = "older_term"

    @property
    def text(self) -> str:
        holders = format_nodes(self.holders, self.node)
        return f"cannot commit entry {self.index} yet: it is on {holders}, but from an earlier term"


@dataclass(frozen=True)
class PeerLostEntries(NodeRecord):
    peer: int
    is_voter: bool

    level = "warning"

    @property
    def text(self) -> str:
        reaction = "stops counting it" if self.is_voter else "replicates them again"
        return f"sees that n{self.peer} has lost entries that it acknowledged, and {reaction}"


@dataclass(frozen=True)
class NoQuorumReturned(NodeRecord):
    method: str

    rule = "no_quorum"
    level = "warning"

    @property
    def text(self) -> str:
        request = "a worker's claim" if self.method == "Take" else self.method
        return f"responds to {request} with “no quorum”: it cannot reach a majority"


@dataclass(frozen=True)
class LogCompacted(NodeRecord):
    index: int

    rule = "highest_compactable"

    @property
    def text(self) -> str:
        return f"compacts its log up to index {self.index}"


@dataclass(frozen=True)
class SnapshotTaken(NodeRecord):
    index: int

    rule = "needs_snapshot"

    @property
    def text(self) -> str:
        return f"takes a snapshot up to index {self.index} for a follower that needs compacted entries"


@dataclass(frozen=True)
class SnapshotDiscarded(NodeRecord):
    rule = "snapshot_is_doubted"
    level = "warning"

    @property
    def text(self) -> str:
        return "discards its snapshot as possibly damaged: a follower requested it again"


@dataclass(frozen=True)
class SnapshotInstalled(NodeRecord):
    index: int
    leader: int | None

    rule = "snapshot_is_ahead"

    @property
    def text(self) -> str:
        return f"installs {_name_leader(self.leader)}'s snapshot up to index {self.index}"


@dataclass(frozen=True)
class MembershipChanged(NodeRecord):
    change: Literal["add", "promote", "remove"]
    members: frozenset[int]
    """The nodes that are added, promoted or removed."""
    voter_count: int

    rule = "changes_one_server"

    @property
    def text(self) -> str:
        names = format_nodes(self.members)
        majority = f"a majority is now {self.voter_count // 2 + 1} of {self.voter_count}"
        match self.change:
            case "add":
                return f"adds {names} as a learner (a non-voting member)"
            case "promote":
                return f"promotes {names} to voter: {majority}"
            case "remove":
                return f"removes {names} from the cluster: {majority}"
            case _:
                assert_never(self.change)


def _name_leader(leader: int | None) -> str:
    return f"n{leader}" if leader else "the leader"
