"""The statements about entries that only a node's own log makes."""

from dataclasses import dataclass

from glassraft.narration.entry_names import name_operation
from glassraft.narration.node_and_job_wording import format_entry_range
from glassraft.narration.statement import Statement


@dataclass(frozen=True, slots=True)
class EntriesAppended(Statement):
    """A node appended the entries `first` to `last`, which it received from the leader `sender` if that is given."""

    first: int
    last: int
    operations: tuple[str, ...] | None
    sender: int | None
    replicates: bool
    """Whether the node is the leader, and has other nodes to send the entries to."""

    @property
    def text(self) -> str:
        text = f"appends {format_entry_range(self.first, self.last)}"
        if self.operations is not None:
            text += f" ({', '.join(map(name_operation, self.operations))})"
        if self.sender is not None:
            return f"{text} from n{self.sender}'s AppendEntries"
        return f"{text}, to be replicated with AppendEntries" if self.replicates else text


@dataclass(frozen=True, slots=True)
class CommitLearned(Statement):
    """A follower advanced its commitIndex over the entries `first` to `last`."""

    first: int
    last: int

    @property
    def text(self) -> str:
        return f"learns from AppendEntries that the leader has committed {format_entry_range(self.first, self.last)}"


@dataclass(frozen=True, slots=True)
class JobsRemoved(Statement):
    """A node applied the entries `first` to `last`, which removed `count` jobs. They may have changed others too."""

    first: int
    last: int
    count: int

    @property
    def text(self) -> str:
        return f"applies {format_entry_range(self.first, self.last)}: {self.count:,} jobs removed"


@dataclass(frozen=True, slots=True)
class CustomCommandApplied(Statement):
    """A node applied a command that a user has added. `outcome` is its response or its rejection."""

    log_index: int
    operation: str
    arguments: str
    outcome: str
    is_rejected: bool

    @property
    def text(self) -> str:
        verb = "is rejected with" if self.is_rejected else "returns"
        return f"applies entry {self.log_index}: {self.operation} {self.arguments} {verb} {self.outcome}"
