"""The check that an outage of all nodes does not use up the remaining time of any job lease."""

from glassraft.jobqueue.states import RUNNING
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.queue_model.attempts import LEASE_EXPIRED_EVENT
from glassraft.simulation.queue_model.job import Job
from glassraft.simulation.queue_model.model import QueueModel
from glassraft.simulation.settings import MAX_CLOCK_RATE, MIN_CLOCK_RATE, START_WALL_CLOCK_MS


class JobLeasesSurviveOutageChecks:
    """A check that job leases do not expire early because all nodes were down."""

    def __init__(self, model: QueueModel) -> None:
        self._model = model
        self._tracked_leases: dict[Job, tuple[int, int, float]] = {}
        """Per job: fencing token, lease expiry in ms, and earliest permitted expiry in simulated seconds."""

    def on_total_outage(self, at_s: float, clock_skew_s: float) -> None:
        """Record the minimum remaining time of each job lease when all nodes lose power, allowing for clock skew."""
        max_skew_s = clock_skew_s + (MAX_CLOCK_RATE - MIN_CLOCK_RATE) * at_s
        elapsed_ms = max(0.0, START_WALL_CLOCK_MS + (at_s + max_skew_s) * 1000 - self._model.now_ms)
        for job in self._model.jobs.values():
            remaining_ms = job.lease_until_ms - self._model.lease_clock_now_ms - elapsed_ms
            if job.state == RUNNING and remaining_ms > 0:
                self._tracked_leases[job] = (job.token, job.lease_until_ms, at_s + remaining_ms / 1000 / MAX_CLOCK_RATE)
                self._model.coverage_counts["leases_in_a_blackout"] += 1

    def on_entry_applied(self, index: int, at_s: float) -> None:
        """Check that a newly applied log entry has not prematurely expired a job lease held during an outage."""
        for job, (token, until_ms, until_s) in tuple(self._tracked_leases.items()):
            if job.state == RUNNING and (job.token, job.lease_until_ms) == (token, until_ms):
                continue
            del self._tracked_leases[job]
            has_expired = any(
                (event, event_token) == (LEASE_EXPIRED_EVENT, token) for event, event_token, _ in job.history
            )
            if has_expired and at_s < until_s:
                raise PropertyViolation(
                    "No lease is lost to an outage",
                    f"entry {index} expires the lease of job {job.id_text} at {at_s:.3f} s, before {until_s} s",
                )
