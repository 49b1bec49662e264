"""The workers of a running playground. Each claims one job at a time, renews its lease, and reports the outcome.

Their requests are ordinary steps of the script, and they decide from the results of those alone. Undo and saved scripts
therefore work as for the user's own actions. A job's name selects its task.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Final

from glassraft.gui.controllers.base import SampleJob
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.playground.history_tree import HistoryStep
from glassraft.playground.playground import START_WORKERS_COMMAND
from glassraft.playground.worker_snapshots import WorkerSnapshot

JOB_NAMES_BY_KIND: Final[Mapping[SampleJob, str]] = {
    "payment": "payment",
    "idempotent_payment": "idempotent",
    "failing": "failing",
}
"""The start of the names of each kind of sample job. A number follows, so that a sentence reads it as a name."""

JOB_DURATION_S: Final = 4.0
"""Simulated seconds. At normal speed, a job runs for 20 seconds on screen, which is enough to replace the leader."""
PAYMENT_DURATION_S: Final = 6.0
FAILING_ATTEMPT_DURATION_S: Final = 0.8
FAILING_ATTEMPTS: Final = 2

RENEWAL_INTERVAL_S: Final = 0.9
"""Simulated seconds between renewals of the lease of 2 s. A leader that is idle for a second would append a Tick."""
RETRY_INTERVAL_S: Final = 1.0

_WORKER_COMMANDS: Final = frozenset({"take", "extend", "pay", "complete", "fail"})


def is_worker_step(step: HistoryStep) -> bool:
    """Return whether a step consists of workers' requests, as opposed to an action of the user."""
    return all(line.partition(" ")[0] in _WORKER_COMMANDS for line in step.line.splitlines())


def choose_worker_commands(current: HistoryStep, model: ClusterModel) -> Sequence[str]:
    """Return the scenario commands of the workers that have something to do now."""
    leader = model.leader
    if leader is None:
        return ()
    ready_count = sum(job.state == "ready" for job in model.metrics.jobs.values())
    if not current.workers:  # The playground comes from a script or from a real cluster.
        return [START_WORKERS_COMMAND] if ready_count else ()
    commands = []
    recipient = leader.id, leader.term
    ready_count -= sum(
        each.last_operation == "Take" and _waits_for(each, recipient) for each in current.workers.values()
    )
    for name, worker in current.workers.items():
        if worker.state != "running" or _waits_for(worker, recipient):
            continue
        is_new_leader = worker.last_recipient != recipient
        if worker.job:
            command, option = _choose_request_about_job(worker, model, is_new_leader=is_new_leader)
            if command:
                commands.append(f"{command} {name} n{leader.id} {option}".rstrip())
        elif ready_count > 0 and (is_new_leader or not _has_just_found_no_job(worker)):
            commands.append(f"take {name} n{leader.id}")
            ready_count -= 1
    return commands


def _waits_for(worker: WorkerSnapshot, recipient: tuple[int, int]) -> bool:
    return worker.is_awaiting_response and worker.last_recipient == recipient


def _has_just_found_no_job(worker: WorkerSnapshot) -> bool:
    return worker.last_operation == "Take" and worker.since_request_s < RETRY_INTERVAL_S


def _choose_request_about_job(worker: WorkerSnapshot, model: ClusterModel, *, is_new_leader: bool) -> tuple[str, str]:
    """Return the command and the option of a busy worker's next request. The command is "" if none is due."""
    kind = _find_kind(worker.job)
    is_payment = kind in ("payment", "idempotent_payment")
    if is_payment and not worker.has_reached_payment:
        return "pay", "idempotent=on" if kind == "idempotent_payment" else ""
    is_request_due = is_new_leader or worker.since_request_s >= RENEWAL_INTERVAL_S
    if worker.last_operation in ("Complete", "Fail") and not is_request_due:
        return "", ""  # The leader has refused the report, as it does during a transfer.
    job = model.metrics.jobs.get(worker.job)
    if kind == "failing" and job is not None and (job.attempt or 0) <= FAILING_ATTEMPTS:
        if worker.run_s >= FAILING_ATTEMPT_DURATION_S:
            return "fail", ""
    elif worker.run_s >= (PAYMENT_DURATION_S if is_payment else JOB_DURATION_S):
        return "complete", "result=ok"
    return "extend" if is_request_due else "", ""


def _find_kind(job: str) -> SampleJob | None:
    return next((kind for kind, name in JOB_NAMES_BY_KIND.items() if re.fullmatch(rf"{name}\d*", job)), None)
