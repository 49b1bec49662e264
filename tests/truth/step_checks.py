"""Checks of the list of a submission's steps."""

from glassraft.gui.narration import submission_steps as steps
from glassraft.gui.narration.unaccepted_requests import RequestUnaccepted
from glassraft.replica.loop_inputs import CommandApplied
from tests.truth.registry import checks
from tests.truth.state import TrueEntry, TrueNode, TrueRequest, Truth


def _find_entry(step: steps.Step, truth: Truth) -> TrueEntry:
    entry = truth.history.entries[step.log_index, step.term]
    assert entry.operation == "Submit"
    assert truth.history.leaders[step.term] == step.leader
    return entry


def _list_states(id: int, truth: Truth) -> list[TrueNode]:
    """Return a node's states up to the displayed one."""
    shown = truth.nodes[id]
    return [state for state in truth.history.states[id] if (state.ts, state.seq) <= (shown.ts, shown.seq)]


def _find_last_state_in_term(id: int, term: int, truth: Truth) -> TrueNode:
    return next((state for state in reversed(_list_states(id, truth)) if state.term == term), TrueNode(id))


def _had_entry_in_its_term(id: int, entry: TrueEntry, truth: Truth) -> bool:
    logs = (state.log for state in reversed(_list_states(id, truth)) if state.term == entry.term)
    return any(term == entry.term and last >= entry.log_index for log in logs for _, last, term in log)


def is_committed_in_own_term(entry: TrueEntry, truth: Truth) -> bool:
    leader = truth.history.leaders[entry.term]
    return _find_last_state_in_term(leader, entry.term, truth).highest_commit_index >= entry.log_index


def list_attempts(entry: TrueEntry, truth: Truth) -> list[TrueEntry]:
    """Return the entries of all attempts of the same request, oldest first."""
    return [each for each in truth.history.entries.values() if each.request == entry.request]


def list_created_jobs(entry: TrueEntry, truth: Truth) -> list[str]:
    """Return the names of the jobs that all attempts of the same request have created so far."""
    indexes = {each.log_index for each in list_attempts(entry, truth) if _is_committed(each, truth)}
    changes = truth.changes_in(1, truth.applied_index)
    return [str(change.log_index) for change in changes if change.log_index in indexes and not change.before]


def _is_committed(entry: TrueEntry, truth: Truth) -> bool:
    return entry.log_index <= truth.commit_index and truth.history.committed.get(entry.log_index) is entry


def _list_requests(entry: TrueEntry, truth: Truth) -> list[TrueRequest]:
    return [
        each for each in truth.history.requests if (each.request, each.arguments) == (entry.request, entry.arguments)
    ]


def _find_request(entry: TrueEntry, truth: Truth) -> TrueRequest:
    """Return the request for which a leader appended an entry."""
    sent = [each for each in _list_requests(entry, truth) if each.node == truth.history.leaders[entry.term]]
    return [each for each in sent if each.arrived_at <= entry.appended_at][-1]


def _check_response(step: steps.Step, requests: list[TrueRequest], truth: Truth) -> None:
    """Assert that a step is ticked off when one of the requests succeeds. Simultaneous events may be on either side."""
    times = [each.answered_at for each in requests if isinstance(each.result, CommandApplied)]
    if step.mark == "done":
        assert any(ts <= truth.ts for ts in times)
    else:
        assert step.mark == "pending"
        assert all(ts >= truth.ts for ts in times)


@checks(steps.SendStep)
def check_send(step: steps.SendStep, truth: Truth) -> None:
    assert _find_request(_find_entry(step, truth), truth)
    assert step.mark == "done"


@checks(steps.AppendStep)
def check_append(step: steps.AppendStep, truth: Truth) -> None:
    assert step.voter_count == len(truth.nodes)
    assert step.mark == ("done" if _had_entry_in_its_term(step.leader, _find_entry(step, truth), truth) else "pending")


@checks(steps.CommitStep)
def check_commit(step: steps.CommitStep, truth: Truth) -> None:
    entry = _find_entry(step, truth)
    assert (step.majority, step.voter_count) == (truth.majority, len(truth.nodes))
    assert step.mark == ("done" if _is_committed(entry, truth) else "pending")
    assert step.mark == "pending" or len(truth.holders(entry)) >= truth.majority


@checks(steps.RespondStep)
def check_respond(step: steps.RespondStep, truth: Truth) -> None:
    _check_response(step, [_find_request(_find_entry(step, truth), truth)], truth)


@checks(steps.InterruptionStep)
def check_interruption(step: steps.InterruptionStep, truth: Truth) -> None:
    entry = _find_entry(step, truth)
    assert not is_committed_in_own_term(entry, truth)
    assert step.copy_count + step.late_copy_count == sum(_had_entry_in_its_term(id, entry, truth) for id in truth.nodes)
    assert step.voter_count == len(truth.nodes)
    states = [state for state in _list_states(step.leader, truth) if state.ts >= entry.appended_at]
    if step.cause == "killed":
        assert any((state.process, state.role, state.term) == ("killed", "leader", step.term) for state in states)
        killed_at = next(state.ts for state in states if state.process == "killed")
        before = truth.history.at(killed_at - 1e-6)
        assert step.copy_count >= sum(_had_entry_in_its_term(id, entry, before) for id in before.nodes)
    else:
        is_replaced = any(truth.nodes[id].term >= term > step.term for term, id in truth.history.leaders.items())
        assert step.cause == "deposed"
        assert is_replaced or any(state.role != "leader" for state in states)


@checks(steps.NoResponseStep)
def check_missing_response(step: steps.NoResponseStep, truth: Truth) -> None:
    request = _find_request(_find_entry(step, truth), truth)
    if request.answered_at < truth.ts:
        assert step.may_have_error
        assert not isinstance(request.result, CommandApplied)


@checks(steps.SurvivalStep)
def check_survival(step: steps.SurvivalStep, truth: Truth) -> None:
    entry = _find_entry(step, truth)
    committed = [each for index, each in truth.history.committed.items() if index <= truth.commit_index]
    if step.mark == "pending":
        assert all(each.term <= entry.term and each is not entry for each in committed)
        return
    assert step.mark == ("done" if _is_committed(entry, truth) else "failed")
    later_leaders = {truth.history.leaders[each.term] for each in committed if each.term > entry.term}
    assert later_leaders
    assert step.successor in (None, *later_leaders)


@checks(steps.RetryStep)
def check_retry(step: steps.RetryStep, truth: Truth) -> None:
    entry = _find_entry(step, truth)
    _check_response(step, _list_requests(entry, truth), truth)
    if step.mark == "done":
        assert len(list_attempts(entry, truth)) > 1
        assert list_created_jobs(entry, truth) == [step.job]
        assert step.is_duplicate == _is_committed(entry, truth)


@checks(RequestUnaccepted)
def check_unaccepted_request(step: RequestUnaccepted, truth: Truth) -> None:
    assert step.kind == "submit", "the simulated user adds no node"
    clicks = [each.sent_at for each in truth.context.latest_cluster_model.user_requests if each.sent_at <= truth.ts]
    entries = [each for each in truth.history.entries.values() if each.operation == "Submit"]
    assert not any(clicks[-1] < each.appended_at < truth.ts for each in entries)
