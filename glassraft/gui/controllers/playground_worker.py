"""The worker of a running playground, which claims one job at a time and completes it after a while.

Its requests are ordinary steps of the script, and it decides from those alone. Undo and saved scripts therefore work
as for the user's own actions.
"""

from typing import Final

from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.playground.history_tree import HistoryStep

WORKER_NAME: Final = "worker"
_CLAIM_LABEL: Final = f"{WORKER_NAME}'s Take"

JOB_DURATION_S, LEASE_S, RETRY_INTERVAL_S = 4.0, 10, 1.0
"""Simulated seconds. At normal speed, a job runs for 20 seconds on screen, which is enough to replace the leader."""


def is_worker_step(step: HistoryStep) -> bool:
    return step.line.split()[1:2] == [WORKER_NAME]


def choose_worker_command(current: HistoryStep, model: ClusterModel) -> str:
    """Return the worker's next scenario command, or "" if it has nothing to do yet."""
    leader, states = model.leader, {job.state for job in model.metrics.jobs.values()}
    if leader is None or not states & {"ready", "running"}:
        return ""
    elapsed_s, is_claim_acknowledged = 0.0, False
    for step in reversed(current.path_from_root):  # Back to the worker's last claim.
        elapsed_s += step.played_s
        is_claim_acknowledged |= any(each.claimed_jobs for each in step.responses if each.label == _CLAIM_LABEL)
        if is_worker_step(step) and elapsed_s < RETRY_INTERVAL_S:
            return ""
        if is_worker_step(step) and step.line.startswith("take"):
            break
    if "running" not in states:
        return f"take {WORKER_NAME} n{leader.id} lease={LEASE_S}"
    # If the response to the claim was lost, the job runs again after its lease has expired.
    is_finished = is_claim_acknowledged and elapsed_s >= JOB_DURATION_S
    return f"complete {WORKER_NAME} n{leader.id} result=ok" if is_finished else ""
