"""Lookups of the facts about attempts, with the names under which the window shows workers and jobs."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from glassraft.events import records
from glassraft.gui.statements.worker_statements import WorkerFenced
from glassraft.narration.node_and_job_wording import shorten_job_id

if TYPE_CHECKING:
    from glassraft.gui.model.cluster_model import ClusterModel
    from glassraft.gui.model.recent_jobs import RecentJob


def name_worker(model: "ClusterModel", name: str | None) -> str | None:
    """Return a worker's short name, or None if the model does not know that worker."""
    worker = model.workers.find_worker(name) if name else None
    return None if worker is None else worker.short_name


def name_owner(model: "ClusterModel", job: "RecentJob") -> str | None:
    """Return the short name of the worker that has a job's lease, or None."""
    lease = model.workers.find_lease(job.id)
    return None if lease is None else name_worker(model, lease.worker)


def find_own_payment(model: "ClusterModel", job: "RecentJob") -> records.Payment | None:
    """Return what a job's latest attempt has reported about its payment."""
    payment = model.workers.payments.get(job.id)
    return payment if payment is not None and payment.token == job.token else None


def find_rejections(model: "ClusterModel", index: int, term: int) -> Sequence[records.Rejected]:
    """Return the rejections of a log entry. A deposed leader may have another entry at the same index."""
    rejections = model.workers.rejections.get(index, ())
    nodes = model.fold.nodes.values()
    is_committed = rejections and any(node.commit_index >= index and node.term_at(index) == term for node in nodes)
    return rejections if is_committed else ()


def describe_rejection(model: "ClusterModel", event: records.Rejected) -> WorkerFenced:
    is_superseded = event.current_token > event.token
    expiries = (each for group in model.workers.expiries.values() for each in group)
    return WorkerFenced(
        event.index,
        event.op,
        shorten_job_id(event.job, model.node(event.node)),
        name_worker(model, event.worker),
        event.token,
        has_expired=any((each.job, each.token) == (event.job, event.token) for each in expiries),
        new_token=event.current_token if is_superseded else None,
        new_worker=name_worker(model, event.current_worker) if is_superseded else None,
    )
