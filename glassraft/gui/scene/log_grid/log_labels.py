"""The labels of log entries, such as "claim job 7". docs/glossary.md defines the plain names of the operations."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from glassraft.events import records
from glassraft.events.field_types import SameTermEntryRange
from glassraft.explain import ClusterState
from glassraft.explain.commit import find_nodes_with_entry
from glassraft.gui.model.attempt_facts import describe_rejection, find_rejections
from glassraft.gui.model.entry_jobs import EntryJobs
from glassraft.gui.scene.client_requests import find_job_names
from glassraft.gui.scene.render_context import RenderContext
from glassraft.gui.statements.worker_statements import WorkerFenced
from glassraft.narration.entry_names import BOOKKEEPING_NAMES_AND_MEANINGS, name_operation
from glassraft.narration.node_and_job_wording import shorten_job_id
from glassraft.narration.statement import Statement
from glassraft.playground.history_tree import HistoryStep

UNKNOWN_OPERATION: Final = ""
GIVEN_OPERATION: Final = "given"
"""The operation of an entry in the logs with which a lesson starts. Its command is a placeholder and is not shown."""

_REPORT_OPERATIONS: Final = ("Complete", "Fail", "Release")


@dataclass(frozen=True, slots=True)
class EntryExpiry(Statement):
    """The entry at `log_index` expired the leases of `job_count` jobs, whatever its command."""

    log_index: int
    job_count: int
    first_job: str

    @property
    def subject(self) -> str:
        return f"job {self.first_job}" if self.job_count == 1 else f"{self.job_count:,} jobs"

    @property
    def text(self) -> str:
        return f"expired {self.subject}"


@dataclass(frozen=True, slots=True)
class EntryRejection(Statement):
    """An entry's command had `job_count` stale tokens, of which `first` describes the first."""

    first: WorkerFenced
    job_count: int

    @property
    def subject(self) -> str:
        return f"job {self.first.job}" + (f" +{self.job_count - 1:,}" if self.job_count > 1 else "")

    @property
    def tokens(self) -> str:
        token, new_token = self.first.token, self.first.new_token
        return f"invalid token {token}" if new_token is None else f"token {token} < {new_token}"

    @property
    def text(self) -> str:
        return f"rejected {self.subject}: {self.tokens}"


@dataclass(frozen=True, slots=True)
class EntryLabel(Statement):
    """The description of the log entry with an index and a term, such as "claim job 7"."""

    log_index: int
    term: int
    operation: str = UNKNOWN_OPERATION
    job_count: int | None = None
    first_job: str = ""
    """The name of the entry's first job. If a submission is not applied yet, that job does not exist yet."""
    first_job_id: str = ""
    task: str = ""
    expiry: EntryExpiry | None = field(default=None, repr=False)
    rejection: EntryRejection | None = field(default=None, repr=False)
    """Like `expiry`, an outcome that the entry's cell shows before its command."""

    @property
    def is_ignored_report(self) -> bool:
        """Whether a worker's report changed no job, because it was a duplicate or had a stale token."""
        return self.operation in _REPORT_OPERATIONS and self.job_count == 0

    @property
    def action(self) -> str:
        if self.is_ignored_report:
            return "report"
        if self.operation == GIVEN_OPERATION:
            return ""
        return "earlier" if self.operation == UNKNOWN_OPERATION else name_operation(self.operation)

    @property
    def job(self) -> str:
        """The name of the job, if the subject is one job."""
        return self.first_job if self.job_count in (None, 1) else ""

    @property
    def subject(self) -> str:
        if self.operation in (UNKNOWN_OPERATION, GIVEN_OPERATION):
            return "entry"
        if self.job:
            return f"job {self.job}"
        if self.job_count is None:
            return ""
        if self.is_ignored_report:
            return "ignored"
        return f"{self.job_count:,} jobs" if self.job_count else "no job"

    @property
    def detail(self) -> str:
        """The job's ID or the meaning of a bookkeeping entry, for the hover text."""
        if self.operation == UNKNOWN_OPERATION:
            return "the window did not see it being appended"
        if self.operation in BOOKKEEPING_NAMES_AND_MEANINGS:
            _, meaning = BOOKKEEPING_NAMES_AND_MEANINGS[self.operation]
            return meaning
        if self.job_count and self.job_count > 1:
            return f"the first is job {self.first_job}"
        return "" if self.first_job_id == self.first_job else self.first_job_id

    @property
    def is_bookkeeping(self) -> bool:
        return self.job_count == 0 or self.operation in (UNKNOWN_OPERATION, *BOOKKEEPING_NAMES_AND_MEANINGS)

    @property
    def text(self) -> str:
        return f"{self.action} {self.subject}".strip()

    @property
    def has_outcome(self) -> bool:
        return self.expiry is not None or self.rejection is not None

    @property
    def effects(self) -> list[str]:
        """The entry's outcomes and its command, which is left out if it did nothing else of note."""
        outcomes = [each.text for each in (self.rejection, self.expiry) if each is not None]
        return outcomes if outcomes and self.is_bookkeeping else [*outcomes, self.text]

    @property
    def is_wide(self) -> bool:
        """Whether the entry needs the room of several cells."""
        return self.rejection is not None or len(self.effects) > 1


@dataclass(frozen=True, slots=True)
class EntryCopies(Statement):
    """The number of voters that store an entry, and of those whose commitIndex has reached it."""

    log_index: int
    term: int
    stored: int
    committed: int
    voter_count: int

    @property
    def text(self) -> str:
        if self.committed:
            return f"committed on {self.committed} of {self.voter_count}"
        return f"on {self.stored} of {self.voter_count}, not committed"


class CellText(NamedTuple):
    """The words in a cell of the log panel, such as "claim", "job 7" and, for a narrow cell, "7"."""

    action: str
    subject: str
    short_subject: str
    is_bookkeeping: bool
    task: str = ""
    is_wide: bool = False


class OperationFinder:
    """A lookup of the operations of log entries.

    An index and a term identify an entry (§5.3), so any node can supply its operation, at any point in time. A replayed
    model remembers fewer entries than the present one.
    """

    def __init__(self, context: RenderContext) -> None:
        self._nodes = [*context.model.fold.nodes.values(), *context.latest_cluster_model.fold.nodes.values()]
        self._earlier_entries = context.model.metrics.catalog.entries

    def find(self, index: int, term: int) -> str:
        for node in self._nodes:
            if index in node.recent and node.term_at(index) == term:
                return name_entry_operation(*node.recent[index])
        earlier = self._earlier_entries.get((index, term))
        return UNKNOWN_OPERATION if earlier is None else earlier.operation


def name_entry_operation(kind: str, operation: str | None) -> str:
    """Return an entry's operation, given the kind and the operation that its `append` event states."""
    return "Noop" if kind == "noop" else operation or "command"


def is_collapsible(operation: str) -> bool:
    """Return whether an entry may share a cell with its neighbours. A membership change is too important for that."""
    return operation == UNKNOWN_OPERATION or (
        operation in BOOKKEEPING_NAMES_AND_MEANINGS and operation != "Configuration"
    )


def is_foldable(operation: str) -> bool:
    """Return whether the simple view reduces an entry to a thin gap. A no-op and a membership change are Raft's own."""
    return operation in BOOKKEEPING_NAMES_AND_MEANINGS and operation not in ("Noop", "Configuration")


def find_scripted_names(context: RenderContext) -> Mapping[tuple[int, int], str]:
    """Return the names that a playground's script gives to jobs, by the index and the term of their entries."""
    return {} if context.playground_step is None else find_job_names(context.playground_step)


def list_given_ranges(step: HistoryStep) -> list[SameTermEntryRange]:
    """Return the entries that the setup before `step` has put into the nodes' initial logs."""
    return [run for event in step.path_from_root[0].events if isinstance(event, records.State) for run in event.log]


def _is_given_in_lesson(context: RenderContext, index: int, term: int) -> bool:
    if context.lesson_runner is None or context.playground_step is None:
        return False
    ranges = list_given_ranges(context.playground_step)
    return any(first <= index <= last and range_term == term for first, last, range_term in ranges)


def label_entry(context: RenderContext, index: int, term: int, scripted: Mapping[tuple[int, int], str]) -> EntryLabel:
    """Describe an entry as far as it is known. `scripted` has the job names from a playground's script."""
    label = _label_command(context, index, term, scripted)
    model = context.model
    if expired := model.metrics.expired_jobs.get((index, term)):
        label = replace(label, expiry=EntryExpiry(index, expired.job_count or 0, expired.name))
    if rejections := find_rejections(model, index, term):
        count = len(rejections) + rejections[-1].others
        label = replace(label, rejection=EntryRejection(describe_rejection(model, rejections[0]), count))
    return label


def _label_command(
    context: RenderContext, index: int, term: int, scripted: Mapping[tuple[int, int], str]
) -> EntryLabel:
    if job := scripted.get((index, term)):
        return EntryLabel(index, term, "Submit", first_job=job)
    if _is_given_in_lesson(context, index, term):
        return EntryLabel(index, term, GIVEN_OPERATION)
    operation = OperationFinder(context).find(index, term)
    if operation == UNKNOWN_OPERATION or operation in BOOKKEEPING_NAMES_AND_MEANINGS:
        return EntryLabel(index, term, operation)
    jobs = _find_entry_jobs(context, index, term, operation)
    if jobs is None:
        is_pending = index > context.model.metrics.last_applied
        is_named = operation == "Submit" and is_pending and not is_scripted(context)  # A job is named after its entry.
        return EntryLabel(index, term, operation, first_job=str(index) if is_named else "")
    recent = context.model.metrics.jobs.get(jobs.id) if jobs.job_count == 1 else None
    return EntryLabel(index, term, operation, jobs.job_count, jobs.name, jobs.id, recent.task if recent else "")


def _find_entry_jobs(context: RenderContext, index: int, term: int, operation: str) -> EntryJobs | None:
    metrics = context.model.metrics
    jobs = metrics.entry_jobs.get((index, term))
    if jobs is None and operation == "Submit":  # Unlike a claim, it contains its jobs before it is applied.
        jobs = context.latest_cluster_model.metrics.entry_jobs.get((index, term))
    earlier = metrics.catalog.entries.get((index, term))
    if jobs is not None or earlier is None or not earlier.job_count:
        return jobs
    is_count_exact = operation != "Take"  # For a claim, the node has counted only the jobs that later entries name.
    if not is_count_exact and earlier.job_count > 1:
        return None
    count = earlier.job_count if is_count_exact else None
    node = max(context.model.fold.nodes.values(), key=lambda node: node.last_index)
    return EntryJobs(count, earlier.job, shorten_job_id(earlier.job, node))


def count_copies(context: RenderContext, index: int, term: int) -> EntryCopies:
    model = context.model
    holder_ids = find_nodes_with_entry(ClusterState(model.fold.nodes), index, term)
    holders = [model.node(id) for id in model.voters if id in holder_ids]
    committed = sum(node.commit_index >= index for node in holders)
    return EntryCopies(index, term, len(holders), committed, len(model.voters))


def word_cell(first: EntryLabel, count: int, *, names_only: bool) -> CellText:
    """Describe `count` entries that share a cell, given the label of the first."""
    if first.operation == GIVEN_OPERATION:
        return CellText("", "", "", is_bookkeeping=False)
    if count > 1:
        return CellText(first.action, f"+{count - 1:,} more", f"+{count - 1:,}", is_bookkeeping=True)
    if first.rejection is not None:
        others = ", ".join([first.rejection.tokens, *first.effects[1:]])
        return CellText(
            f"rejected {first.rejection.subject}", others, first.rejection.tokens, is_bookkeeping=False, is_wide=True
        )
    if first.expiry is not None and first.is_wide:
        return CellText(first.expiry.text, first.text, first.text, is_bookkeeping=False, is_wide=True)
    if first.expiry is not None:
        name = first.expiry.first_job if first.expiry.job_count == 1 else first.expiry.subject
        return CellText("expired", first.expiry.subject, name, is_bookkeeping=False)
    action = "" if names_only and first.job else first.action
    return CellText(action, first.subject, first.job or first.subject, first.is_bookkeeping, first.task)


def is_scripted(context: RenderContext) -> bool:
    """Return whether the window shows a simulation that follows a script, which names its jobs itself."""
    is_recorded_simulation = any(node.is_simulated for node in context.model.fold.nodes.values())
    return context.playground_step is not None or (is_recorded_simulation and not context.features.is_live)


def shows_whole_logs(context: RenderContext) -> bool:
    """Return whether the window shows a lesson or a recorded scenario, whose text may mention any entry."""
    is_free_play = context.playground_step is not None and not (context.lesson_runner or context.comparison_title)
    return is_scripted(context) and not is_free_play
