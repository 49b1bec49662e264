"""The declaration of every event type, as a typed record. declaration.py explains the notation.

The validation in types.py and the lists in docs/events.md are derived from these classes and their docstrings.
Declare a new event type here before you write it to the log. A field that older releases lack must be optional.
"""

from collections.abc import Mapping, Sequence
from pathlib import PurePath
from typing import Annotated, Final, cast

from glassraft.events.declaration import REQUIRED, Record, StoredAs
from glassraft.events.field_types import (
    AppendedEntry,
    AttemptRow,
    CauseRow,
    ClaimRow,
    ConfigurationRow,
    LinkFaultRow,
    LogIndexes,
    MoveRow,
    NodeIds,
    PeerProgress,
    RaftRole,
    RenewalRow,
    ReplayedRepair,
    SameTermEntryRange,
)
from glassraft.events.messages import MESSAGE_TYPES, Message
from glassraft.events.network_fault_types import CUT_LINK_FAULT, LinkFault, SlowReplicationEnding

STUDENT_REASON: Final = "student"
"""The `why` of the events that a student's Raft causes. The lab sees what that code did, but not why."""

SIMULATED_HOST_NAME: Final = "sim"

RECORD_TYPES: Final[dict[str, type["EventRecord"]]] = {}
"""The class of each event type, by the name in its `event` field."""


class EventRecord(Record):
    """The fields that all events have. An event of an unknown type is an instance of this class itself."""

    ts: Annotated[float, "the node's wall clock, in seconds since the epoch"]
    mono: Annotated[float, "the monotonic clock, in seconds; comparable only within one process", REQUIRED] = 0.0
    clock: Annotated[int, "the Lamport clock; sorting by (clock, node, seq) gives a causal order"]
    node: Annotated[int, "the ID of the node that wrote the event"]
    seq: Annotated[int, "the node's event counter; increases by one and continues across restarts"]
    event: Annotated[str, "the event type"]
    term: Annotated[int, "the node's currentTerm after the event"]
    why: Annotated[
        str,
        'the name of the Raft rule that caused the event, or the reason for a lost message; "student" if the node '
        "runs a Raft from the lab",
    ] = ""
    omitted: Annotated[int, "the gap in `seq` before this line, if `log_heartbeats` is off"] = 0

    def __init_subclass__(cls, name: str = "") -> None:
        super().__init_subclass__()
        if name:
            RECORD_TYPES[name] = cls

    @property
    def has_term(self) -> bool:
        return "term" in self.__dict__

    @property
    def is_sign_of_life(self) -> bool:
        """Whether the node logged the event itself, rather than a script or the launcher on its behalf."""
        return True


class Start(EventRecord, name="start"):
    """The node's process started, or resumed serving after a repair."""

    pid: Annotated[int, "the process ID", REQUIRED] = 0
    version: Annotated[str, "Glassraft's version", REQUIRED] = ""
    host: Annotated[str, "the host that the node listens on", REQUIRED] = ""
    port: Annotated[int, "the port that the node listens on"]
    cluster: Annotated[str, "the cluster's name"]
    members: Annotated[NodeIds, "the voters", REQUIRED] = ()
    names: Annotated[Mapping[int, str], "the voters' addresses"]
    reason: Annotated[str, "why the node started"]
    last_run: Annotated[
        str | None,
        'how the previous run ended, if known: "clean", "failed", "abrupt" (it logged no `stop`) or "repair" (the '
        "same process continues)",
    ] = None

    @property
    def is_simulated(self) -> bool:
        return self.host == SIMULATED_HOST_NAME


class State(EventRecord, name="state"):
    """The node's full state.

    It is written at the start of every file, after each `start` and periodically, so that replay can begin there.
    """

    role: Annotated[RaftRole, "the node's role", REQUIRED] = "follower"
    voted_for: Annotated[int | None, "votedFor: the candidate that the node voted for in this term"]
    leader_id: Annotated[int | None, "the leader that the node knows of", REQUIRED] = None
    commit_index: Annotated[int, "commitIndex: the highest index known to be committed"]
    last_applied: Annotated[int, "lastApplied: the highest index applied to the state machine", REQUIRED] = 0
    last_log_index: Annotated[int, "the index of the last entry"]
    last_log_term: Annotated[int, "the term of the last entry"]
    first_log_index: Annotated[int, "the index of the first entry that has not been compacted"]
    base_term: Annotated[int | None, "the term of the last compacted entry, or 0"] = None
    log: Annotated[Sequence[SameTermEntryRange], "the terms of all entries in the log", REQUIRED] = ()
    peers: Annotated[Mapping[int, PeerProgress], "on a leader, each peer's replication progress; otherwise empty"]
    members: Annotated[NodeIds, "the voters"]
    learners: Annotated[NodeIds, "the learners, which receive entries but do not vote"] = ()
    configurations: Annotated[
        Sequence[ConfigurationRow], "the configurations in the log and the one before them; the last is in effect"
    ] = ()
    votes: Annotated[NodeIds | None, "on a candidate, the nodes that have voted for it"] = None
    settings: Annotated[Mapping[str, float | bool] | None, "the node's Raft settings (glassraft/raft/settings.py)"] = (
        None
    )
    pid: Annotated[int, "the process ID", REQUIRED] = 0
    cut: Annotated[NodeIds | None, "the peers cut off by fault injection, as in `links`"] = None
    ways: Annotated[Sequence[LinkFaultRow] | None, "the injected delay and loss, as in `links`"] = None
    slow_index: Annotated[int, "the entry of the `slow_replication` in progress"] = 0
    cluster_id: Annotated[str, "the cluster's ID, which distinguishes runs in one directory"] = ""
    repair: Annotated[ReplayedRepair | None, "the repair in progress, as in the `State` RPC"] = None

    @property
    def reports_repair(self) -> bool:
        """Whether the event shows if a repair is in progress. Otherwise `repair` is None in either case."""
        return "repair" in vars(self)


class Links(EventRecord, name="links"):
    """Fault injection cut, delayed, degraded or healed links, in one or both directions.

    A fault applies if either end of the link has it.
    """

    cut: Annotated[NodeIds, "the peers from which the node is now cut off in both directions"]
    ways: Annotated[
        Sequence[LinkFaultRow] | None, "the faults on the node's links, per direction; a cut link has 100 % loss"
    ] = None


def parse_link_faults(event: State | Links) -> dict[tuple[int, int], LinkFault]:
    """Return the network faults that an event lists, by (sender, receiver). Events of older versions list only cuts."""
    if event.ways is not None:
        return {(src, dst): LinkFault(delay_ms, loss) for src, dst, delay_ms, loss in event.ways}
    id = event.node
    return {direction: CUT_LINK_FAULT for peer in event.cut or () for direction in ((id, peer), (peer, id))}


class Submission(EventRecord, name="submission"):
    """The leader appended the entry of a `SubmitSlowly` request, whether or not it delays that entry."""

    request: Annotated[str, "the request's ID, which a retry repeats"]
    index: Annotated[int, "the index of its entry"]


class SlowReplication(EventRecord, name="slow_replication"):
    """Fault injection makes the leader send an entry to one follower at a time. Each step has an event."""

    index: Annotated[int, "the index of the delayed entry"]
    over: Annotated[bool, "true if the fault has ended; `why` gives the reason"]
    next: Annotated[int, "the follower that gets the entry next"] = 0
    wait_s: Annotated[float, "the seconds until then"] = 0.0
    held: Annotated[bool, "true if those seconds do not pass, because a window is paused"] = False

    @property
    def ending(self) -> SlowReplicationEnding | None:
        return cast(SlowReplicationEnding, self.why) if self.over else None


class Remark(EventRecord, name="remark"):
    """A comment from a scenario's script. It occurs only in recordings of scenarios."""

    text: Annotated[str, "the comment"]


class Fault(EventRecord, name="fault"):
    """The simulator or the launcher acted on the node, which cannot log that itself.

    It occurs only in recordings of simulations and in launcher.jsonl.
    """

    kind: Annotated[str, '"kill", "pause", "resume" or "damage"']
    text: Annotated[str, "what is damaged, or the reason for an exit that was not requested"] = ""
    process: Annotated[int | None, "in launcher.jsonl, the process ID"] = None
    indexes: Annotated[LogIndexes, "the damaged log entries"] = ()

    @property
    def is_sign_of_life(self) -> bool:
        return False


class WorkerProcess(EventRecord, name="worker"):
    """The launcher or a scenario's script acted on a worker, or the worker's process exited.

    It occurs only in recordings of scenarios and in launcher.jsonl, and does not concern the node in `node`.
    """

    worker: Annotated[str, "the worker's name"]
    kind: Annotated[str, '"start", "kill", "exit", "pause" or "resume"']
    text: Annotated[str, "the reason for an exit"] = ""

    @property
    def is_sign_of_life(self) -> bool:
        return False


class LabCall(EventRecord, name="lab_call"):
    """A student's handler called this method. It occurs only in the runs that the lab's grader records."""

    method: Annotated[str, '"persist" or "reset_election_timer"']


class Verdict(Record):
    """A rule that a student's code broke on one node."""

    node: int
    check: Annotated[str, 'the ID of the check that failed, or "" in a playground']
    rule: Annotated[str, "the broken rule"]
    section: Annotated[str, "where the rule is stated, such as `§5.4.2`"]
    explanation: Annotated[str, "what the student's code did"]
    file: Annotated[str, "the name of the student's file"]
    line: Annotated[int | None, "the line that is responsible, if it is known"] = None
    line_text: Annotated[str, "the text of that line"] = ""

    @property
    def source_location(self) -> str:
        """The responsible line, as in "my_raft.py, line 7: self.role = 'leader'", or "" if none is known."""
        if not self.line:
            return ""
        location, text = f"{PurePath(self.file).name}, line {self.line}", self.line_text.strip()
        return f"{location}: {text}" if text else location


class LabVerdict(EventRecord, Verdict, name="lab_verdict"):
    """The lab found that a student's Raft broke a rule on this node. It is the last event of the run."""


class Stop(EventRecord, name="stop"):
    """The node's process is about to exit."""

    reason: Annotated[str, "what requested the shutdown, or the error", REQUIRED] = ""
    failed: Annotated[bool | None, "whether an error ended the node"] = None


class Role(EventRecord, name="role"):
    """The node changed its role (§5.1)."""

    role: Annotated[RaftRole, "the new role"]
    was: Annotated[RaftRole, "the previous role"]
    leader_id: Annotated[int | None, "the leader that the node knows of"]


class Term(EventRecord, name="term"):
    """The node increased currentTerm to `term` and cleared votedFor (§5.1)."""

    was: Annotated[int, "the previous term"]


class Vote(EventRecord, name="vote"):
    """The node granted or denied a vote. A candidate also logs its vote for itself (§5.2, §5.4.1)."""

    candidate: Annotated[int, "the node that requested the vote"]
    granted: Annotated[bool, "whether the vote was granted"]


class Votes(EventRecord, name="votes"):
    """A candidate's current vote count (§5.2)."""

    granted: Annotated[NodeIds, "the nodes that granted their vote"]
    refused: Annotated[NodeIds, "the nodes that denied it", REQUIRED] = ()
    needed: Annotated[int, "the size of a majority"]


class PreVote(EventRecord, name="pre_vote"):
    """The node responded to a PreVote (diss. §9.6). Its currentTerm and votedFor do not change."""

    candidate: Annotated[int, "the node that requested the vote"]
    granted: Annotated[bool, "whether the vote would be granted"]
    for_term: Annotated[int, "the term of the proposed election"]


class PreVotes(EventRecord, name="pre_votes"):
    """The PreVote count of a node whose election timeout elapsed.

    The node keeps its role and term, and becomes a candidate once a majority has granted the PreVote (diss. §9.6).
    """

    for_term: Annotated[int, "the term of the proposed election"]
    granted: Annotated[NodeIds, "the nodes that granted the PreVote"]
    refused: Annotated[NodeIds, "the nodes that denied it", REQUIRED] = ()
    needed: Annotated[int, "the size of a majority"]


class Leader(EventRecord, name="leader"):
    """The node recognised the leader of its term, or lost contact with it (null)."""

    leader_id: Annotated[int | None, "the leader"]


class Timer(EventRecord, name="timer"):
    """The node reset its election timer."""

    kind: Annotated[str, '"election"', REQUIRED] = ""
    duration: Annotated[float, "the timeout in seconds"]


class Append(EventRecord, name="append"):
    """The node appended entries to its log (§5.3)."""

    entries: Annotated[Sequence[AppendedEntry], 'the new entries; kind is "noop", "command" or "configuration"']

    @property
    def noop(self) -> AppendedEntry | None:
        return next((entry for entry in self.entries if entry.kind == "noop"), None)


class Truncate(EventRecord, name="truncate"):
    """The node deleted entries that conflict with the leader's log (§5.3)."""

    first: Annotated[int, "the first deleted index", StoredAs("from")]
    last: Annotated[int, "the last deleted index"]


class Commit(EventRecord, name="commit"):
    """The node advanced commitIndex (§5.3, §5.4.2)."""

    index: Annotated[int, "the new commitIndex"]
    was: Annotated[int, "the previous commitIndex"]
    holders: Annotated[NodeIds | None, "on a leader, the nodes that store the entry"] = None


class AppliedRange(EventRecord):
    """An `apply` event without its effects on jobs."""

    first: Annotated[int, "the first applied index"]
    last: Annotated[int, "the last applied index"]


class Apply(AppliedRange, name="apply"):
    """The node applied committed entries to its state machine, the job queue."""

    jobs: Annotated[
        Sequence[MoveRow], 'the resulting job state changes; "" is the state before submission and after deletion'
    ]
    causes: Annotated[
        Sequence[CauseRow],
        "the entry and cause of each run of `jobs`; the name is a submission's task, a claim's worker, or \"timeout\""
        ' or "crash" for such a failure',
    ] = ()
    attempts: Annotated[Sequence[AttemptRow] | None, "the attempt of each job that had failed before"] = None
    lease_clock_ms: Annotated[
        int | None, "lease time after the last entry, if a job is running or these entries ended an attempt"
    ] = None
    claims: Annotated[Sequence[ClaimRow], "the leases of the jobs that were claimed, in the order of `jobs`"] = ()
    renewals: Annotated[Sequence[RenewalRow], "the leases that a renewal or a cancellation request changed"] = ()


class AttemptEvent(EventRecord):
    """A fact about one attempt of a job. Every node writes it after the `apply` event of its entry."""

    index: Annotated[int, "the index of the entry"]
    job: Annotated[str, "the job's ID"]
    worker: Annotated[str, 'the worker that claimed the job for this attempt, or "" if that is not known']
    token: Annotated[int, "the attempt's fencing token"]
    others: Annotated[int, "the number of further such events of this entry, which are not written"] = 0


class LeaseExpired(AttemptEvent, name="lease_expired"):
    """An applied entry ended an attempt because its lease had expired."""

    state: Annotated[str, "the job's new state"]


class Rejected(AttemptEvent, name="rejected"):
    """The state machine rejected a worker's report or renewal, because its fencing token was not valid.

    A renewal that merely arrives after the same attempt's own report has no such event.
    """

    op: Annotated[str, '"Complete", "Fail", "Release" or "Extend"']
    current_token: Annotated[int, "the token of the job's latest claim, or 0 if there is none"]
    current_worker: Annotated[str, 'the worker of that claim, or ""']
    state: Annotated[str, 'the job\'s state, or "" if it does not exist']


class Payment(AttemptEvent, name="payment"):
    """An attempt of a sample task reported its ledger, in the progress note `demo ledger: payments=N`.

    An attempt that paid nothing adds `skipped=1`. No other progress note is logged.
    """

    count: Annotated[int, "the number of payments that the ledger has for this job"]
    skipped: Annotated[bool, "whether this attempt paid nothing, because the job had already paid"]


class CustomCommand(EventRecord, name="command"):
    """The node applied a command that a user has added to the state machine. Built-in commands have no such event."""

    index: Annotated[int, "the index of its entry"]
    op: Annotated[str, "the command's name"]
    arguments: Annotated[str, "its arguments in Python's notation, shortened to 200 characters"]
    outcome: Annotated[str, "its response, or the name and message of its rejection, shortened likewise"]
    rejected: Annotated[bool, "whether the command returned a rejection"]


class Schedule(EventRecord, name="schedule"):
    """An applied entry changed or ran a periodic job (schedule)."""

    schedule: Annotated[str, "the schedule's name"]
    what: Annotated[str, '"set", "dropped", "fired", "skipped" or "refused"']
    due_ms: Annotated[int | None, "when the run was due or, for `set`, is next due; absent for a manual run"] = None
    job: Annotated[str | None, "the job that was submitted"] = None
    reason: Annotated[str | None, "why the run was skipped or rejected"] = None


class Declaration(EventRecord, name="declaration"):
    """An applied entry changed the options that a task's jobs get if they are submitted by name."""

    task: Annotated[str, "the task's name"]
    queues: Annotated[Sequence[str], "the queue of each of its declarations; with several, the name is ambiguous"]


class Trouble(EventRecord, name="trouble"):
    """A health warning: the node keeps running, but an operator should act."""

    about: Annotated[str, "the subject, such as `clock of n2`, `room on n1` or `time zone Mars/Base`"]
    text: Annotated[str, "the problem and its remedy"]
    over: Annotated[bool, "true if the problem has ended, false if it has begun"]


class Damage(EventRecord, name="damage"):
    """The node found damage in one of its own files."""

    file: Annotated[str, '"raft" (the log, term and vote) or "queue" (the state machine)']
    text: Annotated[str, "what is damaged, and how it was detected"]


class Repair(EventRecord, name="repair"):
    """The repair of a damaged node reached a new stage."""

    stage: Annotated[str, '"waiting", "removed", "rejoining", "snapshot", "replay", "compact" or "done"']
    text: Annotated[str, "what the node is doing or waiting for"]


class Batch(EventRecord, name="batch"):
    """An applied entry changed the state of a batch of jobs."""

    batch: Annotated[str, "the batch's name"]
    what: Annotated[str, '"opened", "closed", "finished" or "pruned"']
    jobs: Annotated[int | None, "the number of jobs in a finished batch"] = None
    bad: Annotated[int | None, "the number of those jobs that are dead or cancelled"] = None


class Bulk(EventRecord, name="bulk"):
    """An applied entry started or finished a bulk operation."""

    bulk: Annotated[str, "the operation's ID"]
    op: Annotated[str, '"Cancel", "Retry" or "Purge"']
    what: Annotated[str, '"began" or "done"']
    changed: Annotated[int, "the number of jobs cancelled, retried or purged"]
    refused: Annotated[int, "the number of jobs that could not be changed"]


class Compact(EventRecord, name="compact"):
    """Log compaction: the node discarded entries whose effects are stored in the queue's file (§7)."""

    first: Annotated[int, "the index of the first entry that has not been compacted"]
    was: Annotated[int, "the previous value of `first`"]
    base_term: Annotated[int, "the term of the last compacted entry"]


class SnapshotEvent(EventRecord):
    index: Annotated[int, "the index of the last entry that the snapshot covers"]
    base_term: Annotated[int, "that entry's term"]
    id: Annotated[str, "the snapshot's ID"]
    size: Annotated[int, "the snapshot's size in bytes"]


class Snapshot(SnapshotEvent, name="snapshot"):
    """The node took a snapshot of its queue to send to a follower (§7)."""


class Doubt(SnapshotEvent, name="doubt"):
    """A follower requested a fully sent snapshot again. It may be damaged, so the leader will take a new one (§7)."""


class Install(SnapshotEvent, name="install"):
    """The node installed the leader's snapshot, which replaces its queue and its log up to `index` (§7)."""

    keeps_log: Annotated[bool, "whether the entries after the snapshot were kept", REQUIRED] = False


class Progress(EventRecord, name="progress"):
    """The leader updated nextIndex or matchIndex for a follower."""

    peer: Annotated[int, "the follower"]
    next: Annotated[int, "its nextIndex"]
    match: Annotated[int, "its matchIndex"]


class CatchUp(EventRecord, name="catch_up"):
    """On a leader: a learner completed a round of catching up (diss. §4.2.1)."""

    peer: Annotated[int, "the learner"]
    round: Annotated[int, "the number of the round, starting at 1"]
    took: Annotated[float, "the seconds that the learner needed to store the entries that existed when the round began"]
    enough: Annotated[bool, "whether that was fast enough for promotion to voter"]


class MessageEvent(EventRecord):
    """An event that includes the contents of a message."""

    kind: str
    id: str
    msg_term: int | None

    @property
    def message(self) -> Message:
        return MESSAGE_TYPES.get(self.kind, Message).wrap(self.__dict__)

    @property
    def message_term(self) -> int:
        """The term that the message carries. Older releases record only the term of the node."""
        return self.term if self.msg_term is None else self.msg_term


class Send(MessageEvent, name="send"):
    """The node sent a message. The event also has the [message's fields](#message-fields)."""

    to: Annotated[int, "the receiver"]
    kind: Annotated[str, "the message type"]
    id: Annotated[str, "the message's ID, which its `receive` or `lost` event repeats"]
    msg_term: Annotated[int | None, "the message's term"] = None


class Receive(MessageEvent, name="receive"):
    """The node received a message.

    The event repeats the message's fields, in case the sender was killed before it logged the `send`.
    """

    sender: Annotated[int, "the sender", StoredAs("from")]
    kind: Annotated[str, "the message type"]
    id: Annotated[str, "the ID from the `send` event"]
    sent: Annotated[int, "the sender's Lamport clock"]
    sent_ts: Annotated[float, "the sender's wall clock, in seconds"]
    msg_term: Annotated[int | None, "the message's term"] = None


class Lost(EventRecord, name="lost"):
    """The sender gave up on a message. `why` gives the reason."""

    to: Annotated[int, "the intended receiver"]
    kind: Annotated[str, "the message type"]
    id: Annotated[str, "the ID from the `send` event"]
    unnoticed: Annotated[bool, "in a scenario: the message was a reply, or its sender is not running"] = False

    @property
    def is_sign_of_life(self) -> bool:
        return not self.unnoticed


class Answer(EventRecord, name="answer"):
    """The node responded to a client's request."""

    method: Annotated[str, "the method called"]
    ms: Annotated[float, "the time from request to response, in milliseconds"]
    outcome: Annotated[str, '"ok" or the fault\'s name']
    index: Annotated[int | None, "the index of the request's log entry"] = None
    jobs: Annotated[int | None, "the number of jobs that the request concerned"] = None


class Transfer(EventRecord, name="transfer"):
    """A leadership transfer started or ended. The leader accepts no commands during a transfer (diss. §3.10)."""

    target: Annotated[int, "the intended new leader"]
    state: Annotated[str, '"begun", "done" (another node is the leader) or "given up"']


class Membership(EventRecord, name="membership"):
    """The node's configuration changed, because a configuration entry was appended or deleted (diss. §4.1)."""

    members: Annotated[NodeIds, "the voters"]
    learners: Annotated[NodeIds, "the learners, which receive entries but do not vote", REQUIRED] = ()
    index: Annotated[int, "the index of the configuration entry", REQUIRED] = 0
