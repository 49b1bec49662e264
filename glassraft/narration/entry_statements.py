"""The statements about the entries that a leader appends and commits, and that a lagging follower receives."""

from dataclasses import dataclass
from typing import Self

from glassraft.events import ReplayedNode, records
from glassraft.events.field_types import AppendedEntry
from glassraft.narration.entry_names import name_operation
from glassraft.narration.node_and_job_wording import format_entry_range, format_nodes
from glassraft.narration.statement import Statement


@dataclass(frozen=True, slots=True)
class LeaderCommitted(Statement):
    """A leader committed the entries `first` to `last`, and knew that the `holders` store them."""

    leader: int
    first: int
    last: int
    holders: tuple[int, ...] | None
    voter_count: int | None

    @classmethod
    def from_record(cls, commit: records.Commit, leader: ReplayedNode) -> Self:
        # A student's matchIndex, from which the holders come, may be wrong.
        holders = None if leader.runs_student_code or commit.holders is None else tuple(commit.holders)
        return cls(leader.id, commit.was + 1, commit.index, holders, len(leader.members) or None)

    @property
    def text(self) -> str:
        text = f"commits {format_entry_range(self.first, self.last)}"
        if not self.holders:
            return text
        text += f", stored on {format_nodes(self.holders, self.leader)}"
        return text if self.voter_count is None else f"{text} ({len(self.holders)} of {self.voter_count})"


@dataclass(frozen=True, slots=True)
class LeaderAppended(Statement):
    """A leader appended an entry to its own log."""

    entry: AppendedEntry

    @property
    def text(self) -> str:
        entry = f"entry {self.entry.log_index} ({name_operation(self.entry.operation)})"
        return f"appends {entry} to its log, to be replicated with AppendEntries"


@dataclass(frozen=True, slots=True)
class FollowerCatchesUp(Statement):
    """A follower that had missed entries appended those from `first` to `last`."""

    first: int
    last: int
    leader: int
    has_caught_up: bool
    """Whether it has every entry that the leader had committed when the follower last appended."""

    @property
    def text(self) -> str:
        text = f"appends {format_entry_range(self.first, self.last)} from n{self.leader}'s AppendEntries"
        return f"{text} and has caught up" if self.has_caught_up else text
