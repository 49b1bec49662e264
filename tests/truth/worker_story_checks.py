"""Checks of what the summary, the list of events and the hints say about workers, leases, tokens and payments."""

import re
from collections.abc import Callable
from itertools import pairwise

from glassraft.gui.narration.worker_summary import RECENT_CLAIM_S
from glassraft.gui.scene.simple.worker_hints import WorkerHint
from glassraft.gui.statements import worker_statements as said
from tests.truth.registry import check, checks
from tests.truth.state import EXPIRY_CAUSES, TrueChange, Truth
from tests.truth.summary_checks import find_changes

CHANGE_BY_STATES = {
    ("running", "killed"): "kill",
    ("paused", "killed"): "kill",
    ("running", "paused"): "pause",
    ("paused", "running"): "resume",
    ("killed", "running"): "restart",
}


def _list_states(worker: str, truth: Truth) -> list[str]:
    """Return the state of a worker's process after each step of the playground."""
    steps = truth.context.playground_step.path_from_root
    return [step.workers[worker].state for step in steps if worker in step.workers]


def _list_changes(worker: str, truth: Truth) -> list[str]:
    return [CHANGE_BY_STATES[states] for states in pairwise(_list_states(worker, truth)) if states[0] != states[1]]


def _list_leases(truth: Truth) -> list[TrueChange]:
    return [job for job in truth.jobs.values() if job.after == "running"]


def _find_claim(changes: list[TrueChange], before: float = float("inf")) -> TrueChange:
    return next(each for each in reversed(changes) if each.cause == "taken" and each.log_index < before)


def _find_setback(changes: list[TrueChange]) -> TrueChange:
    """Return the end of the latest attempt that did not succeed."""
    return next(
        each for each in reversed(changes) if each.before == "running" and each.after not in ("running", "succeeded")
    )


def _check_expiry(changes: list[TrueChange], index: int, worker: str | None) -> None:
    setback = _find_setback(changes)
    assert (setback.log_index, setback.cause in EXPIRY_CAUSES) == (index, True)
    assert worker in (None, _find_claim(changes, before=index).worker)


@checks(said.PastWorkerChange)
def check_worker_change(change: said.PastWorkerChange, truth: Truth) -> None:
    assert change.kind in _list_changes(change.worker, truth)


@checks(said.WorkerNews)
def check_worker_news(news: said.WorkerNews, truth: Truth) -> None:
    assert news.change.kind == _list_changes(news.change.worker, truth)[-1]


@checks(said.LeaseDraining)
def check_draining_lease(lease: said.LeaseDraining, truth: Truth) -> None:
    assert lease.cause == _list_changes(lease.worker, truth)[-1] != "resume"
    job = find_changes(lease.job, truth)[-1]
    assert (job.after, job.worker) == ("running", lease.worker)
    if lease.cause == "restart":
        assert truth.context.playground_step.workers[lease.worker].job != lease.job
    else:
        assert lease.job_count == sum(each.worker == lease.worker for each in _list_leases(truth))


@checks(said.LeaseTimeStopped)
def check_stopped_lease_time(stop: said.LeaseTimeStopped, truth: Truth) -> None:
    assert stop.has_leader == (truth.leader is not None)
    assert truth.leader is None or len(truth.reachable_from(truth.leader.id)) < truth.majority
    assert _list_leases(truth)
    assert stop.job is None or find_changes(stop.job, truth)[-1].after == "running"


@checks(said.LeaseLost)
def check_lost_lease(lost: said.LeaseLost, truth: Truth) -> None:
    changes = find_changes(lost.job, truth)
    _check_expiry(changes, lost.log_index, lost.worker)
    assert changes[-1].after in ("scheduled", "ready")


@checks(said.JobMoved)
def check_moved_job(moved: said.JobMoved, truth: Truth) -> None:
    changes = find_changes(moved.job, truth)
    _check_expiry(changes, moved.log_index, moved.old_worker)
    claim = _find_claim(changes)
    assert moved.token == claim.log_index >= moved.log_index
    assert moved.worker in (None, claim.worker)
    assert changes[-1].after == ("succeeded" if moved.is_done else "running")


@checks(said.JobRetried)
def check_retried_job(retry: said.JobRetried, truth: Truth) -> None:
    changes = find_changes(retry.job, truth)
    setback = _find_setback(changes)
    assert (setback.cause, setback.failures) == ("failed", retry.failed_attempt)
    assert retry.attempt == changes[-1].failures + 1
    assert retry.worker in (None, _find_claim(changes).worker)
    assert changes[-1].after == ("succeeded" if retry.is_done else "running")


@checks(said.WorkerFenced)
def check_fenced_worker(fact: said.WorkerFenced, truth: Truth) -> None:
    entry = truth.history.committed[fact.log_index]
    changes = [each for each in find_changes(fact.job, truth) if each.log_index <= fact.log_index]
    assert fact.log_index <= truth.applied_index
    assert entry.operation == fact.operation
    assert [changes[0].job, fact.token] in [item[:2] for item in entry.arguments["items"]]
    own, latest = _find_claim(changes, before=fact.token + 1), _find_claim(changes)
    assert own.log_index == fact.token
    assert fact.worker in (None, own.worker)
    assert fact.new_token == (None if latest is own else latest.log_index)
    assert fact.new_worker in (None, latest.worker)
    end = next(each for each in changes[changes.index(own) + 1 :] if each.after != "running")
    assert end.log_index < fact.log_index or end.cause not in ("completed", "failed", "released")
    assert not fact.has_expired or end.cause in EXPIRY_CAUSES


@checks(said.PastRejection)
def check_past_rejection(event: said.PastRejection, truth: Truth) -> None:
    check(event.fact, truth)


@checks(said.PaymentMade)
def check_first_payment(payment: said.PaymentMade, truth: Truth) -> None:
    job = find_changes(payment.job, truth)[-1]
    assert (job.after, job.worker) == ("running", payment.worker)
    assert list(truth.payment_notes_of(job.job).values()) == ["demo ledger: payments=1"]


@checks(said.PaymentRepeated)
def check_repeated_payment(payment: said.PaymentRepeated, truth: Truth) -> None:
    changes = find_changes(payment.job, truth)
    assert _find_setback(changes).cause in EXPIRY_CAUSES
    note = truth.payment_notes_of(changes[0].job)[_find_claim(changes).log_index]
    assert note == f"demo ledger: payments={payment.count}" + " skipped=1" * payment.is_skipped
    assert payment.is_skipped or payment.count > 1
    assert payment.attempt in (None, changes[-1].failures + 1)


@checks(said.PaymentsCompared)
def check_compared_payments(payments: said.PaymentsCompared, truth: Truth) -> None:
    check(payments.repeated, truth)
    check(payments.skipped, truth)
    assert (payments.repeated.is_skipped, payments.skipped.is_skipped) == (False, True)


@checks(said.JobsShared)
def check_shared_jobs(shared: said.JobsShared, truth: Truth) -> None:
    applied_at = truth.history.applied_at.values()
    claims = [each for each in truth.changes_in(1, truth.applied_index) if each.cause == "taken"]
    recent = {
        each.worker
        for each in claims
        if any(times.get(each.log_index, 0.0) >= truth.ts - RECENT_CLAIM_S - 0.1 for times in applied_at)
    }
    owners = {job.worker for job in _list_leases(truth)}
    assert max(2, len(owners)) <= shared.worker_count <= len(owners | recent)


# Hints


def _is_running(truth: Truth, job: str, worker: str | None = None) -> bool:
    latest = find_changes(job, truth)[-1]
    is_alive = _list_states(latest.worker, truth)[-1] == "running"
    return latest.after == "running" and worker in (None, latest.worker) and is_alive


def _is_lease_draining(truth: Truth, job: str) -> bool:
    latest = find_changes(job, truth)[-1]
    worker = truth.context.playground_step.workers[latest.worker]
    return latest.after == "running" and (worker.state != "running" or worker.job != job)


def _has_running_worker(truth: Truth) -> bool:
    return any(each.state == "running" for each in truth.context.playground_step.workers.values())


def _can_be_claimed_again(truth: Truth, job: str) -> bool:
    changes = find_changes(job, truth)
    is_queued = changes[-1].after in ("scheduled", "ready")
    return is_queued and _find_setback(changes).cause in EXPIRY_CAUSES and _has_running_worker(truth)


def _is_payment_due(truth: Truth, job: str) -> bool:
    changes = find_changes(job, truth)
    is_reported = _find_claim(changes).log_index in truth.payment_notes_of(changes[0].job)
    return _is_running(truth, job) and re.match("payment|idempotent", job) is not None and not is_reported


def _has_old_token(truth: Truth, worker: str) -> bool:
    snapshot = truth.context.playground_step.workers[worker]
    return snapshot.state == "paused" and _find_setback(find_changes(snapshot.job, truth)).cause in EXPIRY_CAUSES


def _was_resumed_after_expiry(truth: Truth, worker: str) -> bool:
    changes = truth.changes_in(1, truth.applied_index)
    lost = [_find_claim(truth.changes_of(each.job), each.log_index) for each in changes if each.cause in EXPIRY_CAUSES]
    return _list_changes(worker, truth)[-1] == "resume" and any(claim.worker == worker for claim in lost)


def _has_spare_node(truth: Truth) -> bool:
    return len(truth.reachable_from(truth.leader.id)) > truth.majority


CONDITIONS_BY_PATTERN: dict[str, Callable[..., bool]] = {
    r"Watch job (\S+)'s lease run out": _is_lease_draining,
    r"Watch a worker claim job (\S+) again": _can_be_claimed_again,
    r"Watch a worker claim job (\S+)": lambda truth, job: (
        find_changes(job, truth)[-1].after == "ready" and _has_running_worker(truth)
    ),
    r"Watch job (\S+) until it finishes": lambda truth, job: (
        find_changes(job, truth)[-1].after in ("running", "scheduled")
    ),
    r"Watch (\S+) use its old token": _was_resumed_after_expiry,
    r"Watch job (\S+) reach its payment": _is_payment_due,
    r"Submit a job, and then (?:kill|pause) its worker": _has_running_worker,
    r"Click (\S+) to kill it before job (\S+) finishes": lambda truth, worker, job: _is_running(truth, job, worker),
    r"Right-click (\S+) and pause it before job (\S+) finishes": lambda truth, worker, job: _is_running(
        truth, job, worker
    ),
    r"Click (\S+) to restart it": lambda truth, worker: _list_states(worker, truth)[-1] == "killed",
    r"Click (\S+) to resume it": lambda truth, worker: _list_states(worker, truth)[-1] == "paused",
    r"Click (\S+) to resume it. It still has its old token": _has_old_token,
    r"Submit a job, and kill the leader while it runs": lambda truth: (
        _has_spare_node(truth) and _has_running_worker(truth)
    ),
    r"Click the leader to kill it, and watch job (\S+)'s lease stop": lambda truth, job: (
        _has_spare_node(truth) and _is_running(truth, job)
    ),
    r"In the menu next to “Submit a job”, submit (?:(?:a|an idempotent) payment|a job that fails|a burst of jobs)": (
        lambda truth: truth.context.features.can_submit_samples and _has_running_worker(truth)
    ),
}
"""The condition under which each hint can be followed. It receives the truth and the groups of the pattern."""


@checks(WorkerHint)
def check_worker_hint(hint: WorkerHint, truth: Truth) -> None:
    assert truth.context.does_click_kill_worker
    for pattern, is_possible in CONDITIONS_BY_PATTERN.items():
        if words := re.fullmatch(rf"{pattern}\.", hint.text):
            assert is_possible(truth, *words.groups())
            return
    raise AssertionError("the hint has no condition")
