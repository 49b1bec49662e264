"""The hints that lead through the experiments with workers.

`continue_experiment` follows what the user has begun. `suggest_experiment` proposes the first one that is untried: a
dead worker, a double payment, an idempotent payment, fencing, a dead leader, a failing job and a burst.
"""

import signal
from collections.abc import Sequence
from dataclasses import dataclass
from enum import Enum
from typing import Final

from glassraft.gui.model.attempt_facts import find_own_payment
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.recent_jobs import RecentJob
from glassraft.gui.model.workers import Worker
from glassraft.gui.narration.job_cards import SHORT_NAMES_BY_PAYMENT_TASK
from glassraft.gui.narration.worker_summary import CHANGE_DISPLAY_S, find_bursts, find_draining_lease
from glassraft.gui.scene.render_context import RenderContext
from glassraft.jobqueue.states import READY, RUNNING, SCHEDULED
from glassraft.narration.statement import Statement

MAX_AWAITED_CLAIM_S: Final = 30.0
"""Seconds after which a job that is still ready is probably in a queue that no worker serves."""


class WorkerStep(Enum):
    """The things that a hint can ask for. Each value is the template of the hint's text."""

    WATCH_LEASE = "Watch job {job}'s lease run out."
    WATCH_CLAIM = "Watch a worker claim job {job} again."
    WATCH_FIRST_CLAIM = "Watch a worker claim job {job}."
    WATCH_JOB = "Watch job {job} until it finishes."
    WATCH_FENCING = "Watch {worker} use its old token."
    WATCH_PAYMENT = "Watch job {job} reach its payment."
    SUBMIT_AND_KILL = "Submit a job, and then kill its worker."
    KILL = "{click} {worker} to kill it before job {job} finishes."
    RESTART = "{click} {worker} to restart it."
    SUBMIT_AND_PAUSE = "Submit a job, and then pause its worker."
    PAUSE = "{right_click} {worker} and pause it before job {job} finishes."
    RESUME = "{click} {worker} to resume it."
    RESUME_WITH_OLD_TOKEN = "{click} {worker} to resume it. It still has its old token."
    SUBMIT_AND_KILL_LEADER = "Submit a job, and kill the leader while it runs."
    KILL_LEADER = "{click} the leader to kill it, and watch job {job}'s lease stop."
    SUBMIT_PAYMENT = "In the menu next to “Submit a job”, submit a payment."
    SUBMIT_IDEMPOTENT_PAYMENT = "In the menu next to “Submit a job”, submit an idempotent payment."
    SUBMIT_FAILING_JOB = "In the menu next to “Submit a job”, submit a job that fails."
    SUBMIT_BURST = "In the menu next to “Submit a job”, submit a burst of jobs."


@dataclass(frozen=True, slots=True)
class WorkerHint(Statement):
    action: WorkerStep
    worker: str | None = None
    job: str | None = None
    is_touch: bool = False

    @property
    def text(self) -> str:
        click, right_click = ("Tap", "Long-press") if self.is_touch else ("Click", "Right-click")
        return self.action.value.format(click=click, right_click=right_click, worker=self.worker, job=self.job)


def continue_experiment(context: RenderContext) -> WorkerHint | None:
    """Return the next step after a worker's kill or pause, or after the submission of a payment."""
    if not context.does_click_kill_worker:
        return None
    model = context.model
    if draining := find_draining_lease(model):
        return WorkerHint(WorkerStep.WATCH_LEASE, job=draining.job)
    jobs = [*model.metrics.jobs.values()][::-1]
    queued = (job for job in jobs if job.state in (SCHEDULED, READY))
    lost = next((job for job in queued if job.setback is not None and job.setback.is_expiry), None)
    if lost is not None and _list_workers(model, "running"):
        return WorkerHint(WorkerStep.WATCH_CLAIM, job=lost.name)
    return _follow_resumption(model) or _follow_payment(context, jobs) or _choose_recovery(context)


def has_begun(model: ClusterModel) -> bool:
    """Return whether the user has turned to the workers, whatever experiments with Raft are still untried."""
    return model.worker_changes.first_at is not None


def suggest_experiment(context: RenderContext, *, can_replace_leader: bool) -> WorkerHint | None:
    model = context.model
    if not context.does_click_kill_worker or not _list_workers(model, "running"):
        return None
    hint = _choose_untried_experiment(context, can_replace_leader=can_replace_leader)
    job = model.metrics.latest_job
    if hint is None or hint.job is not None or job is None or (job.setback is not None and job.setback.is_expiry):
        return hint
    if job.state == READY and model.now < job.changed_at + MAX_AWAITED_CLAIM_S:  # One job is enough at a time.
        return WorkerHint(WorkerStep.WATCH_FIRST_CLAIM, job=job.name)
    is_unfinished = job.state == RUNNING or (job.state == SCHEDULED and job.setback is not None)
    return WorkerHint(WorkerStep.WATCH_JOB, job=job.name) if is_unfinished else hint


def _choose_untried_experiment(context: RenderContext, *, can_replace_leader: bool) -> WorkerHint | None:
    present = context.latest_cluster_model
    payments = present.workers.payments.values()
    has_menu = context.features.can_submit_samples
    if not present.metrics.expired_jobs:
        return _aim_at_running_job(context, WorkerStep.KILL) or WorkerHint(WorkerStep.SUBMIT_AND_KILL)
    if has_menu and not any(each.count > 1 for each in payments):
        return WorkerHint(WorkerStep.SUBMIT_PAYMENT)
    if has_menu and not any(each.skipped for each in payments):
        return WorkerHint(WorkerStep.SUBMIT_IDEMPOTENT_PAYMENT)
    if _can_pause(context) and not present.workers.rejections:
        return _aim_at_running_job(context, WorkerStep.PAUSE) or WorkerHint(WorkerStep.SUBMIT_AND_PAUSE)
    if can_replace_leader and present.leader_changes.elected_at < (present.worker_changes.first_at or 0.0):
        hint = _aim_at_running_job(context, WorkerStep.KILL_LEADER)
        return hint or WorkerHint(WorkerStep.SUBMIT_AND_KILL_LEADER)
    jobs = list(present.metrics.jobs.values())
    if has_menu and not any(job.setback is not None and not job.setback.is_expiry for job in jobs):
        return WorkerHint(WorkerStep.SUBMIT_FAILING_JOB)
    return WorkerHint(WorkerStep.SUBMIT_BURST) if has_menu and not find_bursts(jobs) else None


def _can_pause(context: RenderContext) -> bool:
    """Return whether workers can be paused. Windows has no signal for that."""
    return context.playground_step is not None or hasattr(signal, "SIGSTOP")


def _follow_resumption(model: ClusterModel) -> WorkerHint | None:
    change = model.worker_changes.latest
    if change is None or change.kind != "resume" or model.now > change.at + CHANGE_DISPLAY_S:
        return None
    is_due = any(each.short_name == change.worker and _has_lost_lease(each) for each in _list_workers(model, "running"))
    return WorkerHint(WorkerStep.WATCH_FENCING, change.worker) if is_due else None


def _has_lost_lease(worker: Worker) -> bool:
    """Return whether a worker's last attempt ended with an expiry, and its token has not been rejected yet."""
    return any(each.outcome == "expired" for each in worker.endings[-1:])


def _follow_payment(context: RenderContext, jobs: Sequence[RecentJob]) -> WorkerHint | None:
    """Wait for a running sample task to pay, and then invite the kill of its first worker."""
    payers = [job for job in jobs if job.state == RUNNING and _is_payment(job)]
    if unpaid := [job for job in payers if find_own_payment(context.model, job) is None and job.token is not None]:
        return WorkerHint(WorkerStep.WATCH_PAYMENT, job=unpaid[0].name)
    hints = (_aim_at_job(context, job, WorkerStep.KILL) for job in payers if job.setback is None)
    return next(filter(None, hints), None)


def _is_payment(job: RecentJob) -> bool:
    """Return whether a job is one of the sample payments. A playground numbers the short names of their tasks."""
    is_scripted = job.task == job.name and job.name.rstrip("0123456789") in SHORT_NAMES_BY_PAYMENT_TASK.values()
    return is_scripted or job.task in SHORT_NAMES_BY_PAYMENT_TASK


def _choose_recovery(context: RenderContext) -> WorkerHint | None:
    """Bring back a worker, unless the user has already done so and the picture has yet to show it."""
    for worker in _list_workers(context.model, "paused", "killed"):
        present = context.latest_cluster_model.workers.find_worker(worker.name)
        if present is None or present.state != worker.state:
            continue
        if worker.state == "killed":
            return WorkerHint(WorkerStep.RESTART, worker.short_name)
        has_old_token = _has_lost_lease(worker)
        return WorkerHint(WorkerStep.RESUME_WITH_OLD_TOKEN if has_old_token else WorkerStep.RESUME, worker.short_name)
    return None


def _aim_at_running_job(context: RenderContext, action: WorkerStep) -> WorkerHint | None:
    """Apply an action to the latest job. One that is running again belongs to the previous experiment."""
    job = context.model.metrics.latest_job
    return None if job is None or job.setback is not None else _aim_at_job(context, job, action)


def _aim_at_job(context: RenderContext, job: RecentJob, action: WorkerStep) -> WorkerHint | None:
    """Return a hint about a job's worker, if the job still runs there in the cluster as in the picture."""
    lease = context.model.workers.find_lease(job.id)
    present = context.latest_cluster_model.workers
    latest = present.find_lease(job.id)
    if lease is None or latest is None or latest.token != lease.token or latest.is_orphaned:
        return None
    worker = present.find_worker(lease.worker)
    if worker is None or not worker.is_local or worker.state != "running":
        return None
    return WorkerHint(action, worker.short_name, job.name)


def _list_workers(model: ClusterModel, *states: str) -> list[Worker]:
    return [worker for worker in model.workers.list_workers() if worker.is_local and worker.state in states]
