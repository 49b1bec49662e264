"""The words on a worker's tile, and their counterpart for screen readers.

A tile can be narrow, so most texts have several wordings, the longest first.
"""

import math
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from glassraft.events import records
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.workers import Call, Ending, Lease, Worker
from glassraft.jobqueue.states import RUNNING
from glassraft.util.plurals import format_count

if TYPE_CHECKING:
    from glassraft.playground.history_tree import HistoryStep

REJECTION_DISPLAY_S: Final = 8.0
"""Seconds for which a rejection keeps its row although its worker has other jobs."""

BUSY_JOBS_PER_S: Final = 20.0
MIN_AGE_OF_BUSY_LEASE_S: Final = 1.0
"""The age from which a busy cluster's job is named. Younger ones would change in every frame."""

MAX_DESCRIBED_WORKERS: Final = 8
MAX_DESCRIBED_ATTEMPTS: Final = 3

_WORDS_BY_OUTCOME: Final = {"completed": "done", "failed": "failed", "released": "released", "cancelled": "cancelled"}


def is_cluster_busy(model: ClusterModel) -> bool:
    return model.metrics.submit_and_finish_rates(model.now)[1] > BUSY_JOBS_PER_S


def are_all_leases_known(model: ClusterModel) -> bool:
    """Return whether a worker without a known lease is idle. After a gap, a lease is known only from a renewal."""
    counts = model.metrics.job_counts_by_state()
    return counts is not None and counts[RUNNING] == model.workers.lease_count


def choose_attempts(model: ClusterModel, worker: Worker, count: int, *, is_busy: bool) -> Sequence[Lease | Ending]:
    """Return the attempts to show: a new rejection, the leases, and then the attempts that ended last.

    Among the leases, those of jobs that have paid come first. An ordinary success is shown only on its own.
    """
    leases, endings = worker.leases, worker.endings[::-1]
    if is_busy:
        leases = [each for each in leases if each.claimed_at < model.now - MIN_AGE_OF_BUSY_LEASE_S]
        endings = [each for each in endings if each.outcome == "rejected"]
    if payments := model.workers.payments:
        leases = sorted(leases, key=lambda lease: lease.job not in payments)
    since = model.now - REJECTION_DISPLAY_S
    if count == 1 and leases:
        since = max(since, leases[0].claimed_at)
    urgent = [each for each in endings if each.outcome == "rejected" and each.at > since][:1]
    notable = [each for each in endings if each not in urgent and (each.outcome != "completed" or each.job in payments)]
    attempts: list[Lease | Ending] = [*urgent, *leases[:count], *notable]
    if not attempts[:count]:
        return endings[:1]
    return attempts[:count]


def find_payment(model: ClusterModel, attempt: Lease | Ending) -> records.Payment | None:
    """Return the job's latest payment, unless a later attempt than this one reported it."""
    payment = model.workers.payments.get(attempt.job)
    if payment is None or (isinstance(attempt, Ending) and payment.token != attempt.token):
        return None
    return payment


def word_payment(payment: records.Payment) -> Sequence[str]:
    text = {1: "paid once", 2: "paid twice"}.get(payment.count, f"paid {payment.count:,} times")
    short = f"paid {payment.count:,}x"
    return (f"still {text}", text, short) if payment.skipped else (text, short)


def word_state(worker: Worker, *, are_leases_known: bool, can_click: bool, is_frozen: bool = False) -> Sequence[str]:
    """Return the wordings of what a worker is doing. The last one is empty if it is not essential."""
    if worker.is_dead or worker.state == "paused":
        verb = "restart" if worker.is_dead else "resume"
        return (f"{worker.state} · click to {verb}", worker.state) if can_click else (worker.state,)
    if worker.state in ("starting", "gone"):
        return (worker.state,)
    leases = worker.leases
    if orphan := next((each for each in leases if each.is_orphaned), None):
        return f"restarted without job {orphan.name}", "restarted", ""
    if leases and is_frozen:
        return "lease time frozen", ""
    if not are_leases_known:
        return ("",)
    if leases:
        return format_count(len(leases), "job"), f"({len(leases):,})" if len(leases) > 1 else ""
    return "idle" if worker.state == "running" else "no jobs", ""


def word_fruitless_claim(step: "HistoryStep", worker: Worker) -> Sequence[str]:
    """Return the wordings of a scripted claim that has no response, or got no job in `step`. No event records it."""
    snapshot = step.workers.get(worker.name)
    if snapshot is None or snapshot.state != "running" or snapshot.last_operation != "Take" or snapshot.job:
        return ()
    node, _ = snapshot.last_recipient
    if snapshot.is_awaiting_response:
        return f"waits for n{node}", "waits"
    if any(each.label == f"{worker.name}'s Take" for each in step.responses):
        return f"got no job from n{node}", "got no job", "no job"
    return ()


def word_ending(worker: Worker, ending: Ending) -> Sequence[str]:
    if ending.outcome == "rejected" and ending.current_token > ending.token:
        token = ending.current_token
        return f"rejected: the token is now {token}", f"rejected: now token {token}", "rejected"
    if ending.outcome == "rejected":
        return "rejected: its lease had ended", "rejected"
    if ending.outcome == "expired" and worker.state == "paused":
        return "lease expired; it does not know", "lease expired", "expired"
    if ending.outcome == "expired":
        return "lease expired", "expired"
    return (_WORDS_BY_OUTCOME[ending.outcome],)


def word_remaining_time(remaining_ms: float) -> str:
    """Return a text that changes at most once per second."""
    seconds = math.ceil(remaining_ms / 1000)
    if seconds < 100:
        return f"{seconds} s"
    return f"{round(seconds / 60)} min" if seconds < 6000 else f"{round(seconds / 3600)} h"


def word_call(call: Call) -> str:
    """Return the label of a travelling claim or report."""
    return f"{call.kind} job {call.job_name}" if call.job_count == 1 else f"{call.kind} {call.job_count:,} jobs"


def describe_workers(model: ClusterModel) -> Sequence[str]:
    """Return a line about each worker. It omits the time left on a lease, which would change the line constantly."""
    workers = model.workers.list_workers()
    lines = [" ".join(_describe_worker(model, worker)) for worker in workers[:MAX_DESCRIBED_WORKERS]]
    if len(workers) > len(lines):
        lines.append(f"The picture has {format_count(len(workers) - len(lines), 'more worker')}.")
    if model.workers.lease_count and not model.workers.clock.is_running:
        lines.append("Lease time is frozen.")
    return lines


def _describe_worker(model: ClusterModel, worker: Worker) -> Iterator[str]:
    state = word_state(worker, are_leases_known=are_all_leases_known(model), can_click=False)[0]
    yield f"Worker {worker.short_name}: {state}." if state else f"Worker {worker.short_name}."
    for attempt in choose_attempts(model, worker, MAX_DESCRIBED_ATTEMPTS, is_busy=False):
        facts = [word_ending(worker, attempt)[0] if isinstance(attempt, Ending) else "leased"]
        if payment := find_payment(model, attempt):
            facts.append(word_payment(payment)[0])
        yield f"Job {attempt.name}, token {attempt.token}: {', '.join(facts)}."
