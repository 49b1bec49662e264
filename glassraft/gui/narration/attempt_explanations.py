"""The popups for a log entry that expired a lease, and for one whose fencing token was rejected."""

from glassraft.explanation_types import Answer, Condition
from glassraft.gui.model.attempt_facts import describe_rejection, find_rejections, name_worker
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.entry_jobs import EntryJobs
from glassraft.gui.statements.worker_statements import WorkerFenced

_WHY_EXPIRY_IS_REPLICATED = (
    "The nodes' clocks differ, so no node may decide this alone. The leader puts its time into every entry, and the "
    "first entry after a lease's end expires it. All nodes therefore take the job back at the same index, and a later "
    "leader knows that too."
)
_WHAT_A_FENCING_TOKEN_IS = (
    "A fencing token is the log index of a claim, so a later claim has a higher one. A worker sends it with every "
    "renewal and report. The queue accepts only the token of the current lease, so a worker that was merely slow "
    "cannot overwrite another attempt's result. This does not undo what its task has done elsewhere."
)


def explain_attempt_entry(model: ClusterModel, index: int, term: int) -> Answer | None:
    """Explain an entry's rejection or else its expiry. Return None if it had neither."""
    if rejections := find_rejections(model, index, term):
        return _explain_rejection(describe_rejection(model, rejections[0]))
    expired = model.metrics.expired_jobs.get((index, term))
    return None if expired is None else _explain_expiry(model, index, expired)


def _explain_expiry(model: ClusterModel, index: int, expired: EntryJobs) -> Answer:
    leases = f"job {expired.name}'s lease" if expired.job_count == 1 else f"{expired.job_count:,} leases"
    lease = next((each for each in model.workers.expiries.get(index, ()) if each.job == expired.id), None)
    worker = None if lease is None else name_worker(model, lease.worker)
    token = "" if lease is None else f"token {lease.token}"
    conditions = (
        Condition(f"{worker or 'its worker'} did not renew job {expired.name} in time", True, token),
        Condition("an entry with a later time was committed", True, f"entry {index}"),
    )
    return Answer(f"Why did entry {index} expire {leases}?", conditions, _WHY_EXPIRY_IS_REPLICATED)


def _explain_rejection(fact: WorkerFenced) -> Answer:
    conditions = [Condition(f"the request to {fact.request} was committed", True, f"entry {fact.log_index}")]
    if fact.new_token is None:
        conditions.append(Condition("that token has a lease", False, "it expired" if fact.has_expired else ""))
    else:
        tokens = f"{fact.new_worker or 'the latest'} has {fact.new_token}"
        conditions.append(Condition("that token belongs to the latest claim", False, tokens))
    question = f"Why was {fact.worker or 'a worker'}'s request rejected?"
    return Answer(question, tuple(conditions), _WHAT_A_FENCING_TOKEN_IS)
