"""Checks of a lesson's picture of queues. Any playground could be a lesson's, so all of them are checked."""

from glassraft.gui.scene.client_requests import find_client_requests
from glassraft.gui.scene.lessons.lesson_logs import LoggedChange, list_changes
from glassraft.gui.scene.lessons.lesson_queue_facts import (
    Caller,
    QueueCopy,
    RunCount,
    count_runs,
    find_queue_copies,
    find_workers,
)
from glassraft.replica.loop_inputs import CommandApplied
from tests.truth.entry_label_checks import find_own_changes
from tests.truth.registry import check, checks, each_frame
from tests.truth.state import TrueRequest, Truth

STATES_BY_PHASE = {
    "waiting": ("waiting", "scheduled", "ready"),
    "running": ("running",),
    "done": ("succeeded",),
    "abandoned": ("dead", "cancelled"),
}


def _list_requests(operation: str, truth: Truth) -> list[TrueRequest]:
    return [each for each in truth.history.requests if each.operation == operation and each.arrived_at <= truth.ts]


def _list_claimed_jobs(claim: TrueRequest, truth: Truth) -> list[str]:
    if claim.answered_at > truth.ts or not isinstance(claim.result, CommandApplied):
        return []
    return [change.task for change in find_own_changes(truth.history.committed[claim.result.index], truth)]


@checks(QueueCopy)
def check_queue_copy(copy: QueueCopy, truth: Truth) -> None:
    node = truth.nodes[copy.node]
    assert copy.is_down == (node.process == "killed")
    if copy.is_down:
        return
    assert copy.has_crown == (node.role == "leader")
    assert all((node.id, peer) in truth.cut_links for peer in copy.cut_peers)
    actual = {change.task: change for change in truth.changes_in(1, node.applied_index)}
    assert [job.name for job in copy.jobs] == list(actual)
    for job in copy.jobs:
        assert actual[job.name].after in STATES_BY_PHASE[job.phase]
        assert job.phase != "running" or job.worker == actual[job.name].worker


@checks(Caller)
def check_worker(worker: Caller, truth: Truth) -> None:
    claims = [each for each in _list_requests("Take", truth) if each.arguments["worker"] == worker.name]
    at_node = [each for each in claims if each.node == worker.node]
    if worker.activity == "unanswered":
        assert at_node[-1].answered_at >= truth.ts
    elif worker.activity == "running":
        assert list(worker.jobs) in [_list_claimed_jobs(each, truth) for each in at_node]
    elif worker.activity == "done":
        assert list(worker.jobs) in [_list_claimed_jobs(each, truth) for each in claims]
        assert any(each.node == worker.node for each in _list_requests("Complete", truth))
    else:
        assert (worker.activity, worker.jobs) == ("idle", ())


@checks(RunCount)
def check_run_count(runs: RunCount, truth: Truth) -> None:
    assert runs.count == sum(runs.job in _list_claimed_jobs(each, truth) for each in _list_requests("Take", truth))


@checks(LoggedChange)
def check_logged_change(change: LoggedChange, truth: Truth) -> None:
    entry = truth.entry(truth.subject, change.log_index)
    assert (change.term, change.operation) == (entry.term, entry.operation)
    assert (change.stored, change.server_count) == (len(truth.holders(entry)), len(truth.nodes))
    if change.job and entry.operation == "Submit":
        assert change.job == entry.arguments["jobs"][0]["task"]
    elif change.job:
        assert change.job == find_own_changes(entry, truth)[0].task


@each_frame
def check_lesson_picture(truth: Truth) -> None:
    context = truth.context
    if truth.history.setting != "playground":
        return
    requests = find_client_requests(context.playground_step)
    copies = find_queue_copies(context.model, context.playground_step)
    for statement in filter(None, (*copies, *find_workers(requests), count_runs(requests))):
        check(statement, truth)
    for change in list_changes(context, 1):
        check(change, truth.about(1))
