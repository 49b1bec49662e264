"""The simple view's sentences about workers: a lease that drains, a job that runs again, and a rejected token."""

from collections.abc import Iterable
from typing import Final

from glassraft.events import records
from glassraft.gui.model.attempt_facts import describe_rejection, find_own_payment, name_worker
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.recent_jobs import RecentJob, Setback
from glassraft.gui.statements import worker_statements as said
from glassraft.jobqueue.states import READY, RUNNING, SCHEDULED, SUCCEEDED
from glassraft.narration.statement import Statement

RECENT_CLAIM_S: Final = 5.0
"""Seconds for which a claim makes a worker count as busy, because short jobs leave it without a lease in between."""

MIN_BURST_JOBS: Final = 4

CHANGE_DISPLAY_S: Final = 10.0
"""Seconds for which the change of a worker's process is the news, if it affects no job."""


def explain_workers(model: ClusterModel, since: float) -> Statement | None:
    """Return the news about workers, or None. `since` is the time of the latest news about the nodes."""
    if draining := find_draining_lease(model):
        return draining
    job = model.metrics.latest_job
    submitted_at = 0.0 if job is None else job.submitted_at or job.changed_at
    change = model.worker_changes.latest
    if change is not None and (change.at <= max(since, submitted_at) or model.now > change.at + CHANGE_DISPLAY_S):
        change = None
    story = _explain_latest_setback(model, since, submitted_at, 0.0 if change is None else change.at)
    is_burst = job is not None and job.entry_index in find_bursts(model.metrics.jobs.values())
    sharing = explain_sharing(model) if is_burst and model.workers.lease_count else None
    if story is not None and not (sharing and isinstance(story, said.JobRetried)):  # One retry is a detail of a burst.
        return story
    if change is not None and (job is None or job.changed_at < change.at):
        return said.WorkerNews(change)
    if job is None or job.changed_at <= since:
        return None
    return sharing or _explain_first_payment(model, job)


def find_bursts(jobs: Iterable[RecentJob]) -> list[int]:
    """Return the log indexes of the submissions that had several jobs, or that directly followed several others."""
    indexes = sorted(job.entry_index for job in jobs if job.entry_index is not None)
    spans = zip(indexes, indexes[MIN_BURST_JOBS - 1 :], strict=False)
    return [last for first, last in spans if last - first < MIN_BURST_JOBS]


def find_draining_lease(model: ClusterModel) -> said.LeaseDraining | None:
    """Describe the first worker that has leases and is known not to renew them."""
    for worker in model.workers.list_workers():
        oldest = next(iter(worker.leases_by_job.values()), None)
        if oldest is None or not (oldest.is_orphaned or worker.state == "paused"):
            continue
        cause: said.WorkerChangeKind = model.worker_changes.find_fault(worker.name) or "restart"
        count = sum(cause != "restart" or lease.is_orphaned for lease in worker.leases)
        return said.LeaseDraining(worker.short_name, cause, oldest.name, count)
    return None


def explain_stopped_lease_time(model: ClusterModel) -> said.LeaseTimeStopped | None:
    """Explain why the lease bars have stopped, if that is for lack of a leader or a majority."""
    leader, workers = model.leader, model.workers
    if not workers.lease_count or (leader is not None and model.reaches_majority(leader.id)):
        return None
    names = (lease.name for worker in workers.list_workers() for lease in worker.leases)
    return said.LeaseTimeStopped(next(names) if workers.lease_count == 1 else None, has_leader=leader is not None)


def explain_sharing(model: ClusterModel) -> said.JobsShared | None:
    count = 0
    for worker in model.workers.list_workers():
        claim = worker.calls.get("claim")
        count += bool(worker.leases_by_job) or (claim is not None and model.now < claim.at + RECENT_CLAIM_S)
    return said.JobsShared(count) if count > 1 else None


def _explain_first_payment(model: ClusterModel, job: RecentJob) -> said.PaymentMade | None:
    payment = find_own_payment(model, job)
    if job.state != RUNNING or payment is None or payment.count != 1 or payment.skipped:
        return None
    worker = name_worker(model, payment.worker)
    return None if worker is None else said.PaymentMade(job.name, worker)


def _explain_latest_setback(
    model: ClusterModel, since: float, submitted_at: float, changed_at: float
) -> Statement | None:
    """Tell the story of the latest expiry, failure or rejection.

    It ends with a later submission, or with later news about the nodes. Once its job has finished, it also ends with
    the change of a worker at `changed_at`.
    """
    jobs = model.metrics.jobs
    job = max(jobs.values(), key=_find_index_of_setback, default=None)
    setback = None if job is None else job.setback
    rejection = _find_latest_rejection(model)
    if rejection is not None and (setback is None or rejection.index >= setback.log_index):
        is_news = rejection.ts > max(since, submitted_at, changed_at)
        return describe_rejection(model, rejection) if is_news else None
    if setback is None or job is None or setback.at < submitted_at:
        return None
    payment = find_own_payment(model, job)
    active_at = max(job.changed_at, 0.0 if payment is None else payment.ts)
    if active_at <= since or (job.finished_at is not None and active_at < changed_at):
        return None
    return _explain_payments(model, job, jobs.values()) or _explain_rerun(model, job, setback)


def _find_index_of_setback(job: RecentJob) -> int:
    return 0 if job.setback is None else job.setback.log_index


def _find_latest_rejection(model: ClusterModel) -> records.Rejected | None:
    rejections = model.workers.rejections
    return rejections[max(rejections)][0] if rejections else None


def _explain_rerun(model: ClusterModel, job: RecentJob, setback: Setback) -> Statement | None:
    """Return None for the states that `JobProgress` already explains."""
    if setback.is_expiry and job.state in (SCHEDULED, READY):
        return said.LeaseLost(job.name, name_worker(model, setback.worker), setback.log_index)
    if job.state not in (RUNNING, SUCCEEDED) or job.token is None:
        return None
    worker = name_worker(model, job.worker)
    is_done = job.state == SUCCEEDED
    if setback.is_expiry:
        old_worker = name_worker(model, setback.worker)
        return said.JobMoved(job.name, old_worker, setback.log_index, worker, job.token, is_done)
    if setback.attempt is None or job.attempt is None:
        return None
    return said.JobRetried(job.name, setback.attempt, job.attempt, worker, is_done)


def _explain_payments(model: ClusterModel, job: RecentJob, jobs: Iterable[RecentJob]) -> Statement | None:
    """Explain a job's second payment or its omission, next to the latest job that did the opposite."""
    own = _describe_repeated_payment(model, job)
    if own is None:
        return None
    others = filter(None, (_describe_repeated_payment(model, each) for each in jobs))
    opposites = [each for each in others if each.is_skipped != own.is_skipped]
    if not opposites:
        return own
    return said.PaymentsCompared(opposites[-1], own) if own.is_skipped else said.PaymentsCompared(own, opposites[-1])


def _describe_repeated_payment(model: ClusterModel, job: RecentJob) -> said.PaymentRepeated | None:
    payment = find_own_payment(model, job)
    if payment is None or job.setback is None or not job.setback.is_expiry or job.state not in (RUNNING, SUCCEEDED):
        return None
    if payment.count < 2 and not payment.skipped:
        return None
    attempt = job.attempt if job.attempt != 1 else None
    return said.PaymentRepeated(job.name, payment.count, payment.skipped, attempt)
