"""No lease is lost to an outage: over one of all nodes it lasts, by the world's time, for what was left of it."""

from glassraft.jobqueue.states import RUNNING
from glassraft.simulation.checks.raft_invariants import PropertyViolation
from glassraft.simulation.queue_model.attempts import LEASE_OVER
from glassraft.simulation.queue_model.job import Job
from glassraft.simulation.queue_model.model import QueueModel
from glassraft.simulation.world.clock import FASTEST, SLOWEST, WALL_MS


class OutageChecks:
    """The leases that there were when all nodes were off."""

    def __init__(self, model: QueueModel) -> None:
        self._model = model
        self._last_until_s: dict[Job, tuple[int, int, float]] = {}
        """Of each job the token, the lease's end, and until when (world's time) it lasts at least."""

    def all_is_dark(self, at_s: float, clocks_apart_s: float) -> None:
        """No node runs from now on; not counting how clocks may differ."""
        off_s = clocks_apart_s + (FASTEST - SLOWEST) * at_s
        since_ms = max(0.0, WALL_MS + (at_s + off_s) * 1000 - self._model.now_ms)
        for job in self._model.jobs.values():
            left_ms = job.lease_until_ms - self._model.lease_now_ms - since_ms
            if job.state == RUNNING and left_ms > 0:
                self._last_until_s[job] = (job.token, job.lease_until_ms, at_s + left_ms / 1000 / FASTEST)
                self._model.saw["leases_in_a_blackout"] += 1

    def applied(self, index: int, at_s: float) -> None:
        """An entry was applied for the first time."""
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
