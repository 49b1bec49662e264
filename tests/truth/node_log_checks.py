"""The checks of the lines about entries and jobs, and of the completeness of node-N.log."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from glassraft.events.job_changes import JobChange
from glassraft.jobqueue.ids import IDS_PER_LOG_ENTRY, parse_job_id
from glassraft.narration.entry_statements import LeaderCommitted
from glassraft.narration.job_statements import JobChanged, JobsChanged
from glassraft.narration.node_log_line import Line
from glassraft.narration.node_log_statements import CommitLearned, EntriesAppended, JobsRemoved
from tests.truth.registry import Run, checks, each_run
from tests.truth.state import ERROR_BY_FAILURE_KIND, History, TrueChange, TrueNode, Truth

AppliedChanges = Sequence[tuple[float, TrueChange]]
"""The changes that one process applied, each after its time."""


def _states_so_far(truth: Truth) -> list[TrueNode]:
    """Return the subject's states up to now. A summary is dated after some of the events that it covers."""
    return truth.history.states[truth.subject][: truth.history.span_at(truth.subject, truth.ts).stop]


@checks(EntriesAppended)
def check_append(appended: EntriesAppended, truth: Truth) -> None:
    states = _states_so_far(truth)
    steps = truth.steps(truth.subject)
    # A leader that resumes after a pause can append entries and lose them in the same instant.
    leading = [step for step in steps if step.role == "leader" and appended.sender is None]
    node = (leading or steps)[-1]
    truth = replace(truth, nodes={**truth.nodes, node.id: node})
    assert appended.first <= appended.last <= node.last_index
    assert {appended.first - 1, appended.last} <= {state.last_index for state in states}
    if appended.operations is not None:
        entries = [truth.entry(node.id, index) for index in range(appended.first, appended.last + 1)]
        assert appended.operations == tuple(entry and entry.operation for entry in entries)
    leaders = {truth.history.leaders.get(step.term) for step in steps}
    assert (appended.sender or node.id) in leaders
    assert appended.sender != node.id
    assert appended.replicates == (appended.sender is None and len(node.voters) > 1)


@checks(CommitLearned)
def check_commit_of_follower(commit: CommitLearned, truth: Truth) -> None:
    assert commit.first <= commit.last
    assert {commit.first - 1, commit.last} <= {state.commit_index for state in _states_so_far(truth)}
    assert any(step.role == "follower" and step.commit_index >= commit.last for step in truth.steps(truth.subject))


@checks(LeaderCommitted)
def check_commit_of_leader(commit: LeaderCommitted, truth: Truth) -> None:
    assert commit.leader == truth.subject
    assert commit.first <= commit.last
    states = _states_so_far(truth)
    # A restart resets commitIndex, so the latest time that it passed an index counts.
    before_first = max(position for position, state in enumerate(states) if state.commit_index < commit.first)
    since = states[before_first + 1 :]
    leader = next((state for state in since if state.commit_index >= commit.last), None)
    assert leader is not None
    assert since[0].role == leader.role == "leader"
    assert commit.voter_count in (None, len(leader.voters))
    if commit.holders:
        stored_indexes = {**leader.match_index, leader.id: leader.durable_index}
        assert set(commit.holders) == {id for id in leader.voters if stored_indexes[id] >= leader.commit_index}


def _applied_changes(first: int, last: int, truth: Truth) -> list[TrueChange]:
    assert first <= last <= truth.nodes[truth.subject].applied_index
    return truth.changes_in(first, last)


def _describes(change: JobChange, true: TrueChange) -> bool:
    attempt = true.failures + 1 if true.cause in ("taken", "completed") else true.failures
    return (
        (change.before, change.after) == (true.before, true.after)
        and change.log_index in (None, true.log_index)
        and change.cause in (None, true.cause)
        and change.task in (None, true.task)
        and change.worker in (None, true.worker)
        and change.attempt in (None, attempt)
    )


def check_job_name(job: str, name: str, submission: TrueChange) -> None:
    position = parse_job_id(submission.job) % IDS_PER_LOG_ENTRY
    if job != submission.job:  # A script has named the job.
        assert name == submission.task
    else:
        assert name == f"{submission.log_index}.{position}".removesuffix(".0")


@checks(JobChanged)
def check_named_job(statement: JobChanged, truth: Truth) -> None:
    submission = truth.changes_of(statement.change.job)[0]
    check_job_name(statement.change.job, statement.name, submission)
    remaining = (
        true for true in _applied_changes(statement.first, statement.last, truth) if true.job == submission.job
    )
    for change in (*statement.earlier_changes, statement.change):
        true = next((each for each in remaining if _describes(change, each)), None)
        assert true is not None, truth.changes_of(submission.job)
        if change.cause is not None:
            assert change.failure_kind == _find_failure_kind(true, truth)
    if statement.lease is not None:
        assert true.cause in ("lease_expired", "never_started", "timed_out", "cancelled")
        earlier = [each for each in truth.changes_of(submission.job) if each.log_index < true.log_index]
        claim = next(each for each in reversed(earlier) if each.cause == "taken")
        assert statement.lease == (claim.worker, claim.log_index)


def _find_failure_kind(change: TrueChange, truth: Truth) -> str | None:
    if change.cause != "failed":
        return None
    items = truth.history.committed[change.log_index].arguments["items"]
    errors = [error for job, _, error, *_ in items if job == change.job]
    return next((kind for kind, error in ERROR_BY_FAILURE_KIND.items() if error == errors[0]), None)


@checks(JobsChanged)
def check_counted_jobs(statement: JobsChanged, truth: Truth) -> None:
    changes = _applied_changes(statement.first, statement.last, truth)
    assert statement.counts == Counter((change.before, change.after) for change in changes)
    _, _, counts_text = statement.text.partition(": ")
    written = [int(part.split()[0].replace(",", "")) for part in counts_text.split(", ")]
    assert sum(written) == len(changes), "the text leaves changes out"
    assert ("dead" in counts_text) == any(change.after == "dead" for change in changes)


@checks(JobsRemoved)
def check_removed_jobs(statement: JobsRemoved, truth: Truth) -> None:
    assert statement.count == sum(
        not change.after for change in _applied_changes(statement.first, statement.last, truth)
    )


@each_run
def check_node_logs_are_complete(run: Run) -> None:
    for (id, incarnation), lines in run.node_logs.items():
        applied = [
            (ts, change)
            for index, ts in run.history.applied_at[id, incarnation].items()
            for change in run.history.changes_by_index[index]
        ]
        named, counted = _find_reported_changes(lines, run.history)
        assert named | counted <= {change for _, change in applied}, f"n{id} did not apply all that it reports"
        unnamed = [(ts, change) for ts, change in applied if change not in named]
        for ts in {ts for ts, change in unnamed if change.after}:
            assert _was_busy(applied, ts), f"n{id} names no job at {ts}, although it is not busy"
        for ts in {ts for ts, change in unnamed if change.after == "dead"}:
            deaths = [change for at, change in applied if ts - 61 <= at <= ts and change.after == "dead"]
            assert len(named.intersection(deaths)) >= 60, f"n{id} does not name a death at {ts}"
        states = [state for state in run.history.states[id] if state.incarnation == incarnation]
        last_active_at = max(state.ts for state in states if state.process == "running")
        for ts, change in unnamed:
            may_be_lost = states[-1].process == "killed" and last_active_at - ts < 11 and change.after != "dead"
            assert change in counted or may_be_lost, f"n{id} omits {change}"


def _find_reported_changes(lines: Sequence[Line], history: History) -> tuple[set[TrueChange], set[TrueChange]]:
    """Return the changes that a log names and those that it counts. Assert that only deaths are warnings."""
    named: set[TrueChange] = set()
    counted: set[TrueChange] = set()
    for line in lines:
        match line.statement:
            case JobChanged(change=change):
                changes = [true for true in history.at(line.ts).changes_of(change.job) if _describes(change, true)]
                named.update(changes)
            case JobsChanged(first, last):
                changes = history.at(line.ts).changes_in(first, last)
                assert counted.isdisjoint(changes), f"{line} counts changes again"
                counted.update(changes)
            case JobsRemoved(first, last):
                changes = [true for true in history.at(line.ts).changes_in(first, last) if not true.after]
                counted.update(changes)
            case _:
                continue
        assert line.level == ("warning" if any(true.after == "dead" for true in changes) else "info"), line
    return named, counted


def _was_busy(applied: AppliedChanges, ts: float) -> bool:
    """Return whether the average over 30 s can have exceeded the documented rates in the last 10 s."""
    recent = [change for at, change in applied if ts - 41 <= at <= ts]
    simultaneous = Counter(at for at, _ in applied if ts - 11 <= at <= ts)
    submissions = sum(not change.before for change in recent)
    successes = sum(change.after == "succeeded" for change in recent)
    return submissions > 60 or successes > 60 or len(recent) > 1800 or max(simultaneous.values()) > 300
