"""The part of the core that reports the outcomes of attempts to the queue.

Each request carries the reports that are ready, so batches grow with the load and a single report is not delayed.
Only a busy worker holds small completions back for its next claim (claims.py), because every request costs the cluster
a commit. Reports are idempotent, so a request is retried until it succeeds.
"""

import re
from collections.abc import Sequence
from typing import Final

from glassraft.api_types import JobActionResult
from glassraft.errors import BadArgument, GlassraftError
from glassraft.jobqueue.commands.records import NON_RETRYABLE_COMPLETION_ERRORS, Completion, Failure
from glassraft.jobqueue.states import DEAD, FINISHED_STATES
from glassraft.rpc.xmlrpc_faults import Fault
from glassraft.util.plurals import format_count
from glassraft.worker.core.actions import ERROR, INFO, WARNING, SendOutcomes, Step
from glassraft.worker.core.attempt import Attempt, Trigger
from glassraft.worker.core.backoff import RetryBackoff
from glassraft.worker.core.events import Reported, ReportFailed
from glassraft.worker.core.outcome_reports import OutcomeReport, build_failure

MAX_REPORTS_PER_REQUEST: Final = 500
MAX_REPORT_BYTES_PER_REQUEST: Final = 1024 * 1024
"""Bytes of job outcomes that fill one request. A command holds 4 MiB, and nested JSON can double in size."""
MAX_HOLD_S: Final = 0.05
"""Seconds for which a small completion may wait for a claim."""
MAX_SMALL_OUTCOME_BYTES: Final = 4_096
MAX_HELD_REPORTS: Final = MAX_REPORT_BYTES_PER_REQUEST // MAX_SMALL_OUTCOME_BYTES
MAX_UNREPORTED_OUTCOMES: Final = 1_000
MAX_UNREPORTED_BYTES: Final = 4 * 1024 * 1024
"""Size of the unreported outcomes at which a worker stops starting jobs, as it does at `MAX_UNREPORTED_OUTCOMES`."""

_LEASE_LOST_REASONS: Final = ("stale_token", "wrong_state", "not_found")
"""Rejection reasons which mean that the job does not belong to this worker any more."""
_NON_RETRYABLE_RPC_ERRORS: Final = ("bad_argument", "too_large", "full", "key_held", "not_found")
"""Faults that resending a job's outcome cannot fix. "not_found" means that a follow-up job's dependency is missing."""


class Outbox:
    """The outcomes that the queue has not acknowledged. Each is held for a claim, due to be sent, or in flight."""

    def __init__(self, step: Step) -> None:
        self._step = step
        self.backoff = RetryBackoff(step)
        self.unreported: set[Attempt] = set()
        self._unreported_bytes = 0
        self._held: list[OutcomeReport] = []
        self._held_since = 0.0
        self._due: list[OutcomeReport] = []
        self._in_flight: list[OutcomeReport] = []

    @property
    def is_full(self) -> bool:
        return len(self.unreported) >= MAX_UNREPORTED_OUTCOMES or self._unreported_bytes >= MAX_UNREPORTED_BYTES

    @property
    def has_held_completions(self) -> bool:
        return bool(self._held)

    def add(self, report: OutcomeReport, *, may_hold: bool = False) -> None:
        report.attempt.job = {**report.attempt.job, "args": None, "kwargs": None}  # They could fill the memory.
        self.unreported.add(report.attempt)
        self._unreported_bytes += report.size
        if may_hold and _fits_into_claim(report) and len(self._held) < MAX_HELD_REPORTS:
            if not self._held:
                self._held_since = self._step.now
            self._held.append(report)
        else:
            self._due.append(report)

    def pop_held_completions(self) -> Sequence[OutcomeReport]:
        """Return the completions that a claim can carry. Pass them to `settle` afterwards."""
        held, self._held = self._held, []
        return held

    def send_if_due(self, *, is_claim_imminent: bool) -> None:
        if self._in_flight or not (self._due or self._held) or not self.backoff.may_send():
            return
        if not self._due and is_claim_imminent and not self._step.has_reached(self._held_since + MAX_HOLD_S):
            return
        first, *others = *self._due, *self.pop_held_completions()
        self._in_flight, self._due, size = [first], [], first.size
        for report in others:
            has_room = len(self._in_flight) < MAX_REPORTS_PER_REQUEST and size < MAX_REPORT_BYTES_PER_REQUEST
            if has_room and report.outcome.op == first.outcome.op and not first.is_sent_alone:
                self._in_flight.append(report)
                size += report.size
            else:
                self._due.append(report)
        self._step.emit(SendOutcomes([report.outcome for report in self._in_flight]))

    def on_response(self, event: Reported) -> None:
        reports, self._in_flight = self._in_flight, []
        self.backoff.record_success()
        self.settle(reports, event.responses)

    def on_failure(self, event: ReportFailed) -> None:
        reports, self._in_flight, error = self._in_flight, [], event.error
        if not _is_permanent_error(error):
            self.backoff.record_failure(f"cannot report the outcome of {format_count(len(reports), 'job')}", error)
        elif len(reports) == 1:
            self._handle_rejection(
                reports.pop(), str(error), error.name if isinstance(error, Fault) else "bad_argument"
            )
        else:  # One invalid outcome fails the whole request.
            for report in reports:
                report.is_sent_alone = True
        self._due[:0] = reports

    def settle(self, reports: Sequence[OutcomeReport], responses: Sequence[JobActionResult]) -> None:
        """Handle the queue's responses to reports. If there are no responses, send the reports again."""
        if not responses:
            self._due += reports
            return
        for report, response in zip(reports, responses, strict=True):
            if _is_rejected(response):
                self._handle_rejection(report, response["message"], response["why"])
                continue
            self._close(report)
            if not response["ok"]:
                self._step.log_job(WARNING, report.attempt, "was reported too late: %s", response["message"])
            elif isinstance(report.outcome, Failure):
                self._log_failure(report, response.get("state", ""))
            elif report.log_message:
                self._step.log_job(INFO, report.attempt, "%s", report.log_message)

    def _close(self, report: OutcomeReport) -> None:
        report.attempt.apply(Trigger.CLOSE)
        self.unreported.remove(report.attempt)
        self._unreported_bytes -= report.size

    def _handle_rejection(self, report: OutcomeReport, message: str, reason: str) -> None:
        """Log that the queue rejected a job's outcome. If that was a success, report the attempt as failed instead.

        The job is retried only if another attempt could have a different outcome.
        """
        job, template = report.attempt.job, "%s %s: the %s request was rejected: %s"
        self._step.log(ERROR, template, job["id"], job["task"], report.outcome.op.lower(), message)
        if isinstance(report.outcome, Completion):
            error = f"completion was rejected: {message}"
            failure = build_failure(report.attempt, error, retry=reason not in NON_RETRYABLE_COMPLETION_ERRORS)
            failure.progress = report.outcome.progress
            self._due.append(OutcomeReport(report.attempt, failure, f"failed: {error}", report.size))
        else:
            self._close(report)

    def _log_failure(self, report: OutcomeReport, state: str) -> None:
        """Log a failed attempt that has left its job in `state`.

        The record is an error if the job is dead and its process has not logged the error, and otherwise a warning.

        Error trackers group records that have no exception by their template. The template therefore contains the task
        and the kind of failure, such as "timed out" or the exception's class, and nothing particular to the job.
        """
        job, message, level = report.attempt.job, report.log_message, ERROR
        if state != DEAD or report.is_logged:  # the traceback is in the job's history
            retry = "" if state in FINISHED_STATES else "; it will be retried"
            message, level = message.partition("\n")[0] + retry, WARNING
        duration, _, error = message.removeprefix("failed").partition(": ")
        kind = re.split("[:\n]", error, maxsplit=1)[0]
        template = "%s {} failed%s: {}%s".format(*(text.replace("%", "%%") for text in (job["task"], kind)))
        self._step.log(level, template, job["id"], duration, error.removeprefix(kind))


def _fits_into_claim(report: OutcomeReport) -> bool:
    """Return True for a small completion without follow-up jobs. An invalid follow-up job would fail the claim."""
    outcome = report.outcome
    return isinstance(outcome, Completion) and not outcome.submit and report.size <= MAX_SMALL_OUTCOME_BYTES


def _is_rejected(response: JobActionResult) -> bool:
    """Return True if the queue refused an outcome although the job still belongs to this worker."""
    if response["ok"]:
        return False
    # A "not_found" response with a state refers to a job named by the completion, not to this job.
    return response["why"] not in _LEASE_LOST_REASONS or bool(response["why"] == "not_found" and response["state"])


def _is_permanent_error(error: GlassraftError) -> bool:
    return isinstance(error, BadArgument) or (isinstance(error, Fault) and error.name in _NON_RETRYABLE_RPC_ERRORS)
