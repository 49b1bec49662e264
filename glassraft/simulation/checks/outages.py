"""The check that an outage of all nodes does not use up the remaining time of any job lease."""

from glassraft.jobqueue.states import RUNNING
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.queue_model.attempts import LEASE_OVER
from glassraft.simulation.queue_model.job import Job
from glassraft.simulation.queue_model.model import QueueModel
from glassraft.simulation.world.clock import FASTEST, SLOWEST, WALL_MS


class OutageChecks:
    """A check that the job leases held at the start of a blackout do not expire early."""

    def __init__(self, model: QueueModel) -> None:
        self._model = model
        self._last_until_s: dict[Job, tuple[int, int, float]] = {}
        """Per job: fencing token, lease expiry in ms, and earliest permitted expiry in simulated seconds."""

    def all_is_dark(self, at_s: float, clocks_apart_s: float) -> None:
        """Record the minimum remaining time of each job lease at a blackout, allowing for clock skew."""
        off_s = clocks_apart_s + (FASTEST - SLOWEST) * at_s
        since_ms = max(0.0, WALL_MS + (at_s + off_s) * 1000 - self._model.now_ms)
        for job in self._model.jobs.values():
            left_ms = job.lease_until_ms - self._model.lease_now_ms - since_ms
            if job.state == RUNNING and left_ms > 0:
                self._last_until_s[job] = (job.token, job.lease_until_ms, at_s + left_ms / 1000 / FASTEST)
                self._model.saw["leases_in_a_blackout"] += 1

    def applied(self, index: int, at_s: float) -> None:
        """Check that a newly applied entry has not expired a recorded job lease too early."""
        for job, (token, until_ms, until_s) in tuple(self._last_until_s.items()):
            if job.state == RUNNING and (job.token, job.lease_until_ms) == (token, until_ms):
                continue
            del self._last_until_s[job]
            is_over = any((event, of) == (LEASE_OVER, token) for event, of, _ in job.history)
            if is_over and at_s < until_s:
                raise PropertyViolation(
                    "No lease is lost to an outage",
                    f"{index} at {at_s:.3f} s ends that of {job.name}, not {until_s}",
                )
