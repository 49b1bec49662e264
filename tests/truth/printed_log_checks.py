"""The checks of the statements that only the `logs` command and the window's list of events make."""

from glassraft.events import records
from glassraft.events.gaps import GapDetector
from glassraft.jobqueue.ids import parse_job_id
from glassraft.narration.entry_statements import FollowerCatchesUp, LeaderAppended
from glassraft.narration.job_narrator import JobNarrator
from glassraft.narration.job_statements import JobChanged
from glassraft.narration.log_filter import LogFilter
from glassraft.narration.log_narrator import LogNarrator
from glassraft.narration.printed_log_statements import FaultOccurred, FirstKnownState, LeadershipBegan
from tests.truth.log_line_checks import check_line
from tests.truth.registry import Run, checks, each_run
from tests.truth.state import Truth


@each_run
def check_life_of_the_most_eventful_job(run: Run):
    if not run.history.changes_by_job or run.history.setting == "playground":  # A playground's jobs have no IDs.
        return
    job, changes = max(run.history.changes_by_job.items(), key=lambda item: len(item[1]))
    narrator = JobNarrator(LogFilter(), parse_job_id(job))
    lines = [line for event in run.events for line in narrator.narrate(event)] + narrator.finish_summaries()
    for line in lines:
        check_line(line, run.history)
    told = [line.statement.change for line in lines if isinstance(line.statement, JobChanged)]
    assert [(each.log_index, each.after) for each in told] == [(each.log_index, each.after) for each in changes]


@each_run
def check_logs_that_begin_at_a_later_state(run: Run):
    for event in run.events:
        if isinstance(event, records.State):
            narrator = LogNarrator(LogFilter())
            for each in GapDetector().insert_gap(event):
                for line in narrator.narrate(each):
                    check_line(line, run.history)


@checks(LeaderAppended)
def check_leader_appended(statement: LeaderAppended, truth: Truth):
    index, term, _, operation = statement.entry
    assert truth.history.leaders[term] == truth.subject
    assert truth.steps(truth.subject)[0].last_index < index
    assert truth.entry(truth.subject, index)[:3] == (index, term, operation)


@checks(FollowerCatchesUp)
def check_follower_catches_up(statement: FollowerCatchesUp, truth: Truth):
    steps = [step for step in truth.steps(truth.subject) if truth.history.leaders.get(step.term) == statement.leader]
    follower = next((step for step in steps if step.last_index == statement.last), None)
    assert follower is not None
    assert statement.first <= statement.last
    if statement.has_caught_up:
        states = truth.history.states[follower.id]
        joined_at = next(each.ts for each in states if each.term == follower.term)
        assert statement.last >= truth.history.at(joined_at).nodes[statement.leader].commit_index


@checks(FaultOccurred)
def check_fault(statement: FaultOccurred, truth: Truth):
    is_wiped = f"empty n{truth.subject}" in truth.history.script
    assert statement.exit_reason == ("its disk was wiped" if is_wiped else None)
    if statement.participle == "damaged":
        assert truth.nodes[truth.subject].disk.is_damaged
        return
    process = "running" if statement.participle == "resumed" else statement.participle
    assert process in [step.process for step in truth.steps(truth.subject)]


@checks(FirstKnownState)
def check_first_known_state(statement: FirstKnownState, truth: Truth):
    steps = truth.steps(truth.subject)
    assert (statement.role, statement.commit_index) in [(step.role, step.commit_index) for step in steps]
    assert statement.repair is None or truth.nodes[truth.subject].disk.repair_stage


@checks(LeadershipBegan)
def check_leadership_began(statement: LeadershipBegan, truth: Truth):
    before, *steps = truth.steps(truth.subject)
    assert before.role != "leader"
    assert ("leader", statement.term) in [(step.role, step.term) for step in steps]
