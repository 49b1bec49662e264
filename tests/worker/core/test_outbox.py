"""Tests of how a worker reports outcomes."""

import pytest

from glassraft.attempts.attempt_outcome import AttemptOutcome
from glassraft.errors import BadArgument, NoQuorum
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.worker.core import actions, events, outbox
from tests.support.stepped_worker import FAILURE, OK, ONE_ATTEMPT, PLAIN, PREFETCHED, STALE, SUCCESS, SteppedWorker


@pytest.mark.parametrize(
    "done", [SUCCESS, FAILURE, AttemptOutcome(False, snooze_s=1), AttemptOutcome(False, cancel=True)]
)
def test_every_outcome_carries_the_run_time_and_the_last_progress_and_frees_the_arguments(done):
    worker = SteppedWorker(prefetch=0)
    [attempt] = worker.start(PLAIN)
    worker.wait(0.5)
    worker.end(attempt, done, (0.9, "uploading"))
    [outcome] = worker.acknowledge()
    assert (outcome.run_ms, outcome.progress, attempt.job["args"]) == (500, (0.9, "uploading"), None)


@pytest.mark.parametrize(
    ("job", "done", "is_held"),
    [
        (PLAIN, SUCCESS, True),
        (PLAIN, FAILURE, False),
        (PLAIN, AttemptOutcome(True, f'"{"x" * 5_000}"'), False),
        (PLAIN, AttemptOutcome(True, "1", submit=[{"task": "t"}]), False),
        ({**ONE_ATTEMPT, "started": True}, SUCCESS, False),
    ],
)
def test_only_a_small_completion_whose_loss_costs_no_attempt_waits_briefly_for_a_refill(job, done, is_held):
    worker = SteppedWorker(prefetch=1)
    worker.end(*worker.start(job, PREFETCHED, PREFETCHED), done)
    assert len(worker.endings()) == (not is_held)
    worker.wait(outbox.MAX_HOLD_S)
    assert len(worker.endings()) == is_held


def end_jobs(outcomes):
    worker = SteppedWorker(len(outcomes), prefetch=0)
    for attempt, done in zip(worker.start(*[PLAIN] * len(outcomes)), outcomes, strict=True):
        worker.end(attempt, done, (1, "last"))
    return worker


def respond(worker, error=None):
    [request] = worker.pop(actions.SendOutcomes)
    worker.step(events.ReportFailed(error) if error else events.Reported([OK] * len(request.outcomes)))
    return len(request.outcomes)


@pytest.mark.parametrize(
    ("outcomes", "sizes"),
    [
        ([SUCCESS, FAILURE] * 3, [1, 3, 2]),
        ([SUCCESS] * 600, [1, 500, 99]),
        ([AttemptOutcome(True, f'"{"x" * 600_000}"')] * 4, [1, 2, 1]),
    ],
    ids=["kind", "number", "bytes"],
)
def test_request_is_limited_in_kind_number_and_bytes(outcomes, sizes):
    worker = end_jobs(outcomes)
    assert [respond(worker) for _ in sizes] == sizes


def test_report_is_repeated_after_an_outage():
    worker = end_jobs([SUCCESS])
    respond(worker, NoQuorum("no leader"))
    assert not worker.endings()
    worker.wait(0.2)
    assert worker.endings() == ["j1 Complete"]


@pytest.mark.parametrize(("fault", "retry"), [("too_large", False), ("full", True)])
def test_rejected_request_is_split_and_only_the_invalid_completion_fails(fault, retry):
    worker, error = end_jobs([SUCCESS] * 3), Fault.named(fault, "no")
    assert [respond(worker, each) for each in (None, error, error, None)] == [1, 2, 1, 1]
    [failure] = worker.acknowledge()
    assert (failure.op, failure.job, failure.retry, failure.progress) == ("Fail", "j2", retry, (1, "last"))


@pytest.mark.parametrize(
    ("done", "event", "text"),
    [(SUCCESS, events.Reported([STALE]), "too late"), (FAILURE, events.ReportFailed(BadArgument("no")), "rejected")],
)
def test_report_that_can_never_succeed_is_logged_and_dropped(done, event, text):
    worker = end_jobs([done])
    worker.step(event)
    assert text in worker.pop_log()
    assert worker.claim


@pytest.mark.parametrize("bound", ["MAX_UNREPORTED_OUTCOMES", "MAX_UNREPORTED_BYTES"])
def test_no_job_starts_while_the_unreported_outcomes_are_at_their_bound(bound, monkeypatch):
    monkeypatch.setattr(outbox, bound, 1)
    worker = SteppedWorker()
    worker.end(*worker.start(PLAIN, PREFETCHED), FAILURE)
    assert (worker.pop_assigned(), worker.claim) == ([], None)
    worker.acknowledge()
    assert worker.pop_assigned()


def test_completion_during_a_claim_is_carried_by_the_next_one():
    worker = SteppedWorker(2)
    for attempt in worker.start(PLAIN, {**ONE_ATTEMPT, "started": True}):
        worker.end(attempt)
        worker.wait(0.01)
    worker.grant()
    assert (worker.endings(), [each.job for each in worker.claim.completions]) == ([], ["j2"])


@pytest.mark.parametrize(
    ("state", "is_retried"), [("scheduled", True), ("ready", True), ("dead", False), ("cancelled", False)]
)
def test_log_announces_a_retry_only_if_the_failed_job_is_unfinished(state, is_retried):
    worker = end_jobs([FAILURE])
    worker.step(events.Reported([{**OK, "state": state}]))
    log = worker.pop_log()
    assert "failed" in log
    assert ("it will be retried" in log) == is_retried
