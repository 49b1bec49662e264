"""The one-line statements of the simple view's list of past events. `model/notable_events.py` collects them."""

from dataclasses import dataclass, field
from typing import Final, Literal, assert_never

from glassraft.gui.event_sources.base import ConnectionState
from glassraft.gui.statements.fault_statements import ConnectionChanged, ProcessEnded
from glassraft.gui.statements.leader_change_statements import LeaderDisrupted, LeaderSteppedDown
from glassraft.narration.election_records import BecameLeader
from glassraft.narration.entry_statements import FollowerCatchesUp
from glassraft.narration.node_and_job_wording import format_entry_range, format_nodes
from glassraft.narration.node_records import NodeStarted, NodeStopped
from glassraft.narration.replication_records import EntriesDeleted, MembershipChanged, SnapshotInstalled
from glassraft.narration.statement import Statement
from glassraft.util.plurals import format_count

DenialRule = Literal["candidate_log_is_up_to_date", "leader_is_alive"]

CONNECTION_PHRASES: Final[dict[ConnectionState, str]] = {
    "refusing": "was killed",
    "silent": "stopped responding",
    "running": "responded again",
    "unreachable": "became unreachable",
}


@dataclass(frozen=True, slots=True)
class PastEvent(Statement):
    """Something that happened on `node` at the wall-clock time `at`."""

    node: int
    at: float
    rank: int = field(default=0, kw_only=True, compare=False, repr=False)
    """If a list is too long, the event with the lowest rank leaves it first."""

    @property
    def short_text(self) -> str:
        """The wording for a row in which `text` would wrap."""
        return self.text

    @property
    def card_text(self) -> str:
        """The wording for the card with all events, which has more room."""
        return self.text


@dataclass(frozen=True, slots=True)
class PastProcessChange(PastEvent):
    fact: ConnectionChanged | ProcessEnded | NodeStarted | NodeStopped
    stored_term: int = field(default=0, repr=False)
    """The term that a restarted node has read from its disk, or 0 if it had none or the events do not show it."""

    @property
    def card_text(self) -> str:
        if not self.stored_term:
            return self.text
        return f"n{self.node} restarted as a follower, with term {self.stored_term} and its log from disk."

    @property
    def text(self) -> str:
        match self.fact:
            case ConnectionChanged(state=state):
                return f"n{self.node} {CONNECTION_PHRASES[state]}."
            case ProcessEnded(is_failed_start=is_failed_start):
                return f"n{self.node} {'failed to start' if is_failed_start else 'went down'}."
            case NodeStarted():
                return f"n{self.node} restarted as a follower, as every node does."
            case NodeStopped(has_failed=has_failed):
                return f"n{self.node} {'stopped with an error' if has_failed else 'shut down'}."
            case _:
                assert_never(self.fact)


@dataclass(frozen=True, slots=True)
class PastElection(PastEvent):
    fact: BecameLeader
    predecessor: int | None = None
    """The leader of the previous term, if it had one. It shows which of several faults caused the election."""

    @property
    def text(self) -> str:
        start = f"n{self.node} was elected leader of term {self.fact.term}"
        return f"{start}." if self.predecessor in (None, self.node) else f"{start}, replacing n{self.predecessor}."


@dataclass(frozen=True, slots=True)
class PastTransfer(PastEvent):
    """The leader `node` began a leadership transfer, or abandoned it."""

    target: int
    is_abandoned: bool

    @property
    def text(self) -> str:
        if self.is_abandoned:
            return f"n{self.node} gave up the transfer to n{self.target}."
        return f"n{self.node} began to transfer its leadership to n{self.target}."


@dataclass(frozen=True, slots=True)
class PastStepDown(PastEvent):
    fact: LeaderDisrupted | LeaderSteppedDown
    silent_voters: tuple[int, ...] = ()
    """The voters whose missing replies cost the leader its majority, if the events show them."""
    sender: int | None = None
    """The node whose message carried the higher term, if the events show it."""

    @property
    def short_text(self) -> str:
        count = len(self.silent_voters)
        return self._describe_silence(f"{count} nodes") if count > 1 else self.text

    @property
    def text(self) -> str:
        start = f"n{self.node} stepped down"
        if isinstance(self.fact, LeaderDisrupted):
            return f"{start}: {self.fact.reason}."
        match self.fact.cause:
            case "no_majority" if self.silent_voters:
                return self._describe_silence(format_nodes(self.silent_voters))
            case "no_majority":
                return f"{start}: it had lost contact with a majority."
            case "higher_term" if self.sender is not None:
                return f"{start}: n{self.sender} sent it the higher term {self.fact.term}."
            case "higher_term":
                return f"{start}: it saw the higher term {self.fact.term}."
            case "transfer":
                return f"{start} in a leadership transfer."
            case "removal":
                return f"{start}: its removal was committed."
            case _:
                assert_never(self.fact.cause)

    def _describe_silence(self, voters: str) -> str:
        return f"n{self.node} stepped down: no reply from {voters}, so no majority."


@dataclass(frozen=True, slots=True)
class PastDenial(PastEvent):
    """Each of `voters` denied the candidate `node` a vote for the same reason, though perhaps in different terms."""

    voters: tuple[int, ...]
    rule: DenialRule
    is_pre_vote: bool
    includes_leader: bool = False
    """Whether one of the voters was a leader itself."""

    @property
    def text(self) -> str:
        start = f"{format_nodes(self.voters)} denied n{self.node} a {'PreVote' if self.is_pre_vote else 'vote'}"
        if self.rule == "candidate_log_is_up_to_date":
            return f"{start}: n{self.node}'s log was behind."
        if len(self.voters) > 1:
            return f"{start}: {'there was still' if self.includes_leader else 'they still had'} a leader."
        return f"{start}: n{self.voters[0]} still {'acted as the' if self.includes_leader else 'had a'} leader."


@dataclass(frozen=True, slots=True)
class PastLogRepair(PastEvent):
    fact: EntriesDeleted | FollowerCatchesUp | SnapshotInstalled

    @property
    def text(self) -> str:
        return self.describe(f"n{self.node}")

    def describe(self, subject: str) -> str:
        leader = f"n{self.fact.leader}" if self.fact.leader else "the leader"
        if isinstance(self.fact, SnapshotInstalled):
            return f"{subject} installed {leader}'s snapshot up to entry {self.fact.index}."
        entries = format_entry_range(self.fact.first, self.fact.last)
        if isinstance(self.fact, EntriesDeleted):
            return f"{subject} deleted {entries}, which conflicted with {leader}'s log."
        return f"{subject} caught up: {leader} sent it {entries}."


@dataclass(frozen=True, slots=True)
class PastRepetition(PastEvent):
    """Several nodes were killed, stopped responding, or deleted the same entries. `node` was the last of them."""

    earlier: tuple[PastEvent, ...]
    last: PastProcessChange | PastLogRepair

    @property
    def text(self) -> str:
        names = format_nodes([each.node for each in (*self.earlier, self.last)])
        match self.last:
            case PastLogRepair():
                return self.last.describe(names)
            case PastProcessChange(fact=ConnectionChanged(state="refusing")):
                return f"{names} were killed."
            case _:
                return f"{names} stopped responding."


@dataclass(frozen=True, slots=True)
class PastCatchUps(PastEvent):
    """Several followers caught up from the leader `node`."""

    repairs: tuple[PastLogRepair, ...]

    @property
    def text(self) -> str:
        return f"{format_nodes(sorted(each.node for each in self.repairs))} caught up with n{self.node}'s log."


@dataclass(frozen=True, slots=True)
class PastMembershipChange(PastEvent):
    """A leader appended a change as the entry at `log_index` in `term`, which has since been committed."""

    fact: MembershipChanged
    log_index: int
    term: int

    @property
    def text(self) -> str:
        names = format_nodes(self.fact.members)
        voters = format_count(self.fact.voter_count, "voter")
        match self.fact.change:
            case "add":
                return f"{names} joined as a learner, without a vote."
            case "promote":
                return f"{names} was promoted, and became one of {voters}."
            case "remove":
                return f"{names} was removed from the cluster, which left {voters}."
            case _:
                assert_never(self.fact.change)


@dataclass(frozen=True, slots=True)
class PastLeaseExpiry(PastEvent):
    """The entry at `log_index` ended the expired leases of `job_count` jobs, of which `job` names the last."""

    log_index: int
    job: str
    job_count: int

    @property
    def text(self) -> str:
        if self.job_count > 1:
            return f"No worker renewed the leases on {self.job_count:,} jobs, so they expired."
        return f"No worker renewed the lease on job {self.job}, so it expired."


@dataclass(frozen=True, slots=True)
class PastSubmission(PastEvent):
    """A stage of a submission that `node` refused, or appended at `log_index` in `term`. Only the card lists it."""

    stage: Literal["refused", "appended", "lost", "committed"]
    term: int = 0
    log_index: int = 0
    job: str = ""
    """The name of the first job that the entry created."""
    job_count: int | None = None
    is_retry: bool = False
    """Whether an earlier entry is known to have had the same request. Only the window's button reveals that."""
    is_new: bool = False
    """Whether the entry was appended after the last event of another kind."""
    is_last_of_several: bool = False

    @property
    def entry(self) -> tuple[int, int]:
        return self.log_index, self.term

    @property
    def text(self) -> str:
        entry = f"n{self.node}'s entry {self.log_index}"
        match self.stage, self.is_last_of_several:
            case "refused", _:
                return "A client tried to submit a job, but there was no leader."
            case "appended", False:
                return f"n{self.node} appended a job submission as entry {self.log_index}."
            case "appended", True:
                return f"Several submissions were appended, including {entry}."
            case "lost", False:
                return f"The submission in {entry} was lost before its commit."
            case "lost", True:
                return f"Several submissions were lost before their commit, including {entry}."
            case _, True:
                return f"Several submissions were committed, including {f'job {self.job}' if self.job else entry}."
        subject = "A submission" if self.is_new else f"The submission in {entry}"
        start = "The client's retry was committed" if self.is_retry else f"{subject} was committed"
        if self.job_count == 0:
            return f"{start}, but created no new job."
        return f"{start} as job {self.job}." if self.job_count == 1 else f"{start} as {self.job_count:,} jobs."
