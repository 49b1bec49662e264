"""The simple view's statements about the replication of an entry. `narration/summary.py` chooses them."""

from dataclasses import dataclass
from typing import NamedTuple

from glassraft.narration.entry_names import name_operation
from glassraft.narration.node_and_job_wording import format_entry_range, format_nodes
from glassraft.narration.statement import Statement


class NamedEntry(NamedTuple):
    """An entry in a leader's log. `operation` is None unless the entry is known to be a request about jobs."""

    leader: int
    log_index: int
    operation: str | None = None
    jobs: str | None = None
    """The subject of the entry's label, such as "job 2" or "20 jobs"."""

    def __str__(self) -> str:
        if self.operation is None:
            return f"entry {self.log_index}"
        jobs = "" if self.jobs is None else f" {self.jobs}"
        return f"entry {self.log_index} ({name_operation(self.operation)}{jobs})"


@dataclass(frozen=True, slots=True)
class SlowedOnPurpose(Statement):
    """The leader is under the injected fault that delays an entry."""

    leader: int
    is_committed: bool

    @property
    def text(self) -> str:
        if self.is_committed:
            return "The entry is safe now. The artificial delay is still on."
        return f"An artificial delay is on: n{self.leader} sends to one follower at a time."


@dataclass(frozen=True, slots=True)
class TooManyRequests(Statement):
    @property
    def text(self) -> str:
        return "Requests arrive too often for their messages to be drawn."


@dataclass(frozen=True, slots=True)
class CopiesConfirmed(Statement):
    entry: NamedEntry
    copy_count: int
    voter_count: int
    is_committed: bool

    @property
    def text(self) -> str:
        count = f"{self.copy_count} of {self.voter_count} copies confirmed"
        return f"Committed: {count}" if self.is_committed else count


@dataclass(frozen=True, slots=True)
class EntryPending(Statement):
    """The leader has yet to commit an entry that is not a submission, such as its no-op."""

    entry: NamedEntry
    majority: int

    @property
    def text(self) -> str:
        if self.majority == 1:
            return f"It commits {self.entry} once it has stored it."
        return f"It replicates {self.entry}, and commits once {self.majority} nodes have confirmed a copy."


@dataclass(frozen=True, slots=True)
class LeaderInMinority(Statement):
    leader: int
    reachable_count: int
    voter_count: int
    stuck_entry: NamedEntry | None
    successor: int | None

    @property
    def text(self) -> str:
        if self.successor is None:
            start = "It is cut off from the majority."
        else:
            start = f"n{self.leader} does not know that a majority has elected n{self.successor}."
        stuck = self.stuck_entry or "anything new"
        return (
            f"{start} It reaches only {self.reachable_count} of {self.voter_count} nodes, so it cannot commit {stuck}."
        )


@dataclass(frozen=True, slots=True)
class EntriesOverwritten(Statement):
    """Nodes have deleted the entries `first` to `last`, and `leader` has committed another entry at `first`."""

    nodes: tuple[int, ...]
    first: int
    last: int
    leader: int
    has_submission: bool
    jobs: str | None
    """The subject of the label of the first submission among the entries, such as "job 2"."""
    retried_job: str | None = None
    """The name of the job that a retry of that submission is known to have created."""

    @property
    def text(self) -> str:
        entries = format_entry_range(self.first, self.last)
        start = f"{format_nodes(self.nodes)} deleted {entries} because of a conflict with n{self.leader}'s log."
        if not self.has_submission:
            return f"{start} The newest leader's log always wins. A deleted entry was never committed."
        if self.retried_job is not None:
            return f"{start} No job is missing: the client's retry has already created job {self.retried_job}."
        return (
            f"{start} The newest leader's log wins, so that request for {self.jobs or 'a job'} is gone. "
            "It was never committed, so only a retry by its client can create the job."
        )
