"""Checks of the simple view's statements about entries. Each ends with the words that the truth supports."""

from itertools import pairwise

from glassraft.gui.model.replication_rounds import CROWDED_INTERVAL_S, MAX_ROUNDS_PER_INTERVAL
from glassraft.gui.statements import replication_statements as replication
from glassraft.narration.node_and_job_wording import format_entry_range, format_nodes
from tests.truth.leadership_checks import list_leaders
from tests.truth.registry import checks
from tests.truth.state import TrueEntry, Truth
from tests.truth.step_checks import list_created_jobs
from tests.truth.summary_checks import name_job

SENDERS_AND_VERBS = {
    "Submit": ("client", "submit"),
    "Cancel": ("client", "cancel"),
    "Retry": ("client", "retry"),
    "Take": ("worker", "claim"),
    "Complete": ("worker", "complete"),
    "Fail": ("worker", "fail"),
    "Release": ("worker", "release"),
}

CAUSES_BY_OPERATION = {
    "Submit": ("submitted",),
    "Cancel": ("cancelled", "cancel_requested"),
    "Retry": ("retried",),
    "Take": ("taken",),
    "Complete": ("completed",),
    "Fail": ("failed",),
    "Release": ("released",),
}


def _check_entry(named: replication.NamedEntry, truth: Truth) -> TrueEntry:
    """Assert that a running leader has appended the entry and that its name is right, and return the entry."""
    leader = truth.nodes[named.leader]
    assert leader in list_leaders(truth)
    entry = truth.entry(leader.id, named.log_index)
    assert entry is not None
    assert entry.term == leader.term
    label = ""
    if named.operation is not None:
        assert named.operation == entry.operation
        action = "done" if entry.operation == "Complete" else SENDERS_AND_VERBS[entry.operation][1]
        label = f" ({action} {named.jobs})" if named.jobs else f" ({action})"
    assert str(named) == f"entry {entry.log_index}{label}"
    assert named.jobs is None or named.jobs in _list_subjects(entry, truth)
    return entry


def _list_subjects(entry: TrueEntry, truth: Truth) -> list[str]:
    """Return the true names for an entry's jobs. A submission may be named after its first job."""
    subjects = []
    if entry.operation == "Submit":
        is_scripted = truth.history.setting == "playground"
        subjects.append(f"job {entry.arguments['jobs'][0]['task'] if is_scripted else entry.log_index}")
    if truth.history.committed.get(entry.log_index) is entry:
        changes = truth.history.changes_by_index[entry.log_index]
        jobs = [change.job for change in changes if change.cause in CAUSES_BY_OPERATION[entry.operation]]
        if len(jobs) == 1:
            subjects.append(f"job {name_job(jobs[0], truth)}")
        else:
            subjects.append(f"{len(jobs):,} jobs" if jobs else "no job")
    return subjects


def _is_committed(named: replication.NamedEntry, truth: Truth) -> bool:
    return named.log_index <= truth.nodes[named.leader].commit_index


@checks(replication.SlowedOnPurpose)
def check_delay(statement: replication.SlowedOnPurpose, truth: Truth) -> None:
    assert statement.leader == truth.leader.id
    assert any(state.paused_followers for state in (truth.leader, *truth.steps(statement.leader)))
    if statement.is_committed:
        assert truth.context.model.leader.slow_index <= truth.leader.commit_index


@checks(replication.TooManyRequests)
def check_heavy_traffic(statement: replication.TooManyRequests, truth: Truth) -> None:
    times = [entry.appended_at for entry in truth.history.entries.values() if entry.operation in SENDERS_AND_VERBS]
    assert sum(0 <= truth.ts - ts <= 2 * CROWDED_INTERVAL_S for ts in times) >= MAX_ROUNDS_PER_INTERVAL
    assert statement.text == "Requests arrive too often for their messages to be drawn."


@checks(replication.CopiesConfirmed)
def check_copies(statement: replication.CopiesConfirmed, truth: Truth) -> None:
    entry = _check_entry(statement.entry, truth)
    copies = truth.confirmed_copies(statement.entry.leader, entry.log_index)
    commit = "Committed: " if _is_committed(statement.entry, truth) else ""
    assert statement.text == f"{commit}{len(copies)} of {len(truth.nodes)} copies confirmed"


@checks(replication.EntryPending)
def check_pending_entry(statement: replication.EntryPending, truth: Truth) -> None:
    _check_entry(statement.entry, truth)
    assert not _is_committed(statement.entry, truth)
    if len(truth.nodes) == 1:
        assert statement.text == f"It commits {statement.entry} once it has stored it."
    else:
        assert statement.text == (
            f"It replicates {statement.entry}, and commits once {truth.majority} nodes have confirmed a copy."
        )


@checks(replication.LeaderInMinority)
def check_leader_in_minority(statement: replication.LeaderInMinority, truth: Truth) -> None:
    old, *newer = list_leaders(truth)
    reachable = truth.reachable_from(old.id)
    assert len(reachable) < truth.majority
    if (stuck := statement.stuck_entry) is not None:
        assert _check_entry(stuck, truth).term == old.term
        assert not _is_committed(stuck, truth)
        assert len(reachable | truth.confirmed_copies(old.id, stuck.log_index)) < truth.majority
    start = "It is cut off from the majority."
    if newer:
        start = f"n{old.id} does not know that a majority has elected n{truth.leader.id}."
    assert statement.text == (
        f"{start} It reaches only {len(reachable)} of {len(truth.nodes)} nodes, "
        f"so it cannot commit {stuck or 'anything new'}."
    )


def _find_deleted_entries(statement: replication.EntriesOverwritten, id: int, truth: Truth) -> list[TrueEntry]:
    """Return the entries from `first` to `last` that a node has cut from the end of its log."""
    states = [state for state in truth.history.states[id] if state.ts <= truth.ts]
    logs = [
        old.log
        for old, new in pairwise(states)
        if (old.last_index, new.last_index) == (statement.last, statement.first - 1)
    ]
    assert logs
    return [
        truth.history.entries[index, term]
        for first, last, term in logs[-1]
        for index in range(max(first, statement.first), last + 1)
    ]


@checks(replication.EntriesOverwritten)
def check_overwritten_entries(statement: replication.EntriesOverwritten, truth: Truth) -> None:
    deleted, *others = [_find_deleted_entries(statement, id, truth) for id in statement.nodes]
    assert all(each == deleted for each in others)
    assert truth.commit_index >= statement.first
    assert all(truth.entry(truth.leader.id, entry.log_index) is not entry for entry in deleted)
    ending = "The newest leader's log always wins. A deleted entry was never committed."
    if statement.has_submission:
        subjects = [each for entry in deleted if entry.operation == "Submit" for each in _list_subjects(entry, truth)]
        assert subjects
        assert statement.jobs in (None, *subjects)
        ending = f"The newest leader's log wins, so that request for {statement.jobs or 'a job'} is gone. "
        ending += "It was never committed, so only a retry by its client can create the job."
    if statement.retried_job is not None:
        [job] = list_created_jobs(next(entry for entry in deleted if entry.operation == "Submit"), truth)
        ending = f"No job is missing: the client's retry has already created job {job}."
    assert statement.text == (
        f"{format_nodes(statement.nodes)} deleted {format_entry_range(statement.first, statement.last)} "
        f"because of a conflict with n{truth.leader.id}'s log. {ending}"
    )
